package e2e

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/test/s3test"
)

var fileKills = flag.Int("file-kills", 200, "number of kills in TestFiles_Kills")

// A fileSet attaches random files to one contact, and remembers those that a node has acknowledged.
type fileSet struct {
	t       *testing.T
	contact string
	random  *rand.ChaCha8
	files   []blob.ID
}

func newFileSet(t *testing.T, c *Cluster) *fileSet {
	conn := clientOf(t, c.Masters[0])
	account, err := conn.Records().Create(t.Context(), "account", api.Fields{"name": "Harbor", "territory": "iberia"}, 0)
	must(t, err)
	created, err := conn.Records().Create(t.Context(), "contact", api.Fields{"last_name": "Silva", "account": account.Item.ID}, 0)
	must(t, err)
	s := &fileSet{t: t, contact: created.Item.ID, random: rand.NewChaCha8([32]byte{})}
	for _, p := range slices.Concat(c.Masters, c.Replicas) {
		s.await("the contact at "+p.Name, func() (bool, error) {
			_, _, err := clientOf(t, p).Records().Get(t.Context(), "contact", s.contact, client.ReadOptions{})
			return err == nil, err
		})
	}
	return s
}

func clientOf(t *testing.T, p *Process) *client.Client {
	c, err := p.Client()
	must(t, err)
	return c
}

func (s *fileSet) await(description string, ok func() (bool, error)) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Minute)
	defer cancel()
	must(s.t, awaitEvery(ctx, 100*time.Millisecond, description, ok))
}

func (s *fileSet) attach(p *Process, size int) error {
	content := make([]byte, size)
	_, _ = s.random.Read(content)
	c, err := p.Client()
	if err != nil {
		return err
	}
	info := client.FileInfo{Name: fmt.Sprintf("%x.bin", s.random.Uint64()), Size: int64(size), ModifiedAt: time.Now()}
	upload, err := c.Files().Attach(s.t.Context(), "contact", s.contact, info, bytes.NewReader(content))
	if err != nil {
		return err
	}
	owner, err := crm.ParseRecordID(upload.ID)
	s.files = append(s.files, blob.IDOf(owner, content))
	return err
}

// uploading returns the number of files that p shows as uploading.
func (s *fileSet) uploading(p *Process) (n int) {
	files, err := clientOf(s.t, p).Files().List(s.t.Context(), "contact", s.contact)
	must(s.t, err)
	for _, f := range files {
		acknowledged := slices.ContainsFunc(s.files, func(id blob.ID) bool { return id.Owner.String() == f.ID })
		if acknowledged && f.State == "uploading" {
			n++
		}
	}
	return n
}

func (s *fileSet) awaitUploaded(p *Process) {
	s.t.Helper()
	s.await("the uploads of "+p.Name, func() (bool, error) { n := s.uploading(p); return n == 0, fmt.Errorf("%d left", n) })
}

// awaitStored waits until the nodes have every file on their disks, without asking them for it.
func (s *fileSet) awaitStored(nodes ...*Process) {
	s.t.Helper()
	for _, p := range nodes {
		for _, id := range s.files {
			s.await("a file at "+p.Name, func() (bool, error) { _, err := os.Stat(datadir.Blobs(p.Dir).Path(id)); return err == nil, err })
		}
	}
}

// verify downloads every file once from each node, and returns the number of downloads that failed or differed.
func (s *fileSet) verify(nodes ...*Process) (lost int) {
	s.t.Helper()
	for _, p := range nodes {
		for _, id := range s.files {
			var got bytes.Buffer
			err := clientOf(s.t, p).Files().Download(s.t.Context(), id.Owner.String(), &got)
			if err != nil || blob.IDOf(id.Owner, got.Bytes()) != id {
				s.t.Errorf("%s at %s: got %d bytes, %v", id, p.Name, got.Len(), err)
				lost++
			}
		}
	}
	return lost
}

func (s *fileSet) erase(p *Process) {
	request := api.ErasureRequest{Records: []string{"contact:" + s.contact}, Reason: "asked"}
	_, err := clientOf(s.t, p).Privacy().Erase(s.t.Context(), request)
	must(s.t, err)
}

// awaitGone waits until the nodes' directories and buckets have none of the files.
func (s *fileSet) awaitGone(nodes ...*Process) {
	s.t.Helper()
	for _, p := range nodes {
		s.await("the removal of files at "+p.Name, func() (bool, error) { return s.countStored(p) == 0, nil })
	}
}

func (s *fileSet) countStored(p *Process) (n int) {
	blobs, err := datadir.LastBlobs(p.Dir)
	must(s.t, err)
	for info, err := range blobs.List(s.t.Context()) {
		if must(s.t, err); slices.Contains(s.files, info.ID) {
			n++
		}
	}
	return n
}

// receiving reports whether p has written to an incomplete file with the name pattern since the given time.
func receiving(p *Process, pattern string, since time.Time) bool {
	paths, _ := filepath.Glob(datadir.Blobs(p.Dir).Staging().Path(pattern)) // the pattern is valid
	return slices.ContainsFunc(paths, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.Size() > 0 && info.ModTime().After(since)
	})
}

// TestFiles_Kills kills masters and a branch while they send or receive files, and then destroys the disk of the master
// that acknowledged the last file. The other masters must have every acknowledged file without the help of the branch.
func TestFiles_Kills(t *testing.T) {
	ctx, rng := t.Context(), rand.New(rand.NewPCG(1, 2))
	c := startAt(ctx, t, 3, onLoopback)
	s, branch := newFileSet(t, c), c.Replicas[0]
	nodes, kills := append([]*Process{branch, branch}, c.Masters...), map[string]int{}
	for total, attempt := 0, 0; total < *fileKills; attempt++ {
		if attempt > 10+3**fileKills {
			t.Fatalf("only %d of %d uploads were seen in transfer", total, attempt)
		}
		origin, victim := nodes[rng.IntN(len(nodes))], nodes[rng.IntN(len(nodes))]
		size := 2<<20 + attempt // identifies the file
		phase, pattern, receivers := "receiving", fmt.Sprint("*_", size), []*Process{victim}
		if victim == origin {
			if phase, receivers = "sending", c.Masters; rng.IntN(3) == 0 {
				phase, pattern, receivers = "accepting an upload", "*_upload", []*Process{victim}
			}
		}
		start := time.Now()
		attached := inBackground(func() error { return s.attach(origin, size) })
		watchCtx, cancel := context.WithTimeout(ctx, 3*time.Second)
		missed := awaitEvery(watchCtx, time.Millisecond, "a transfer", func() (bool, error) {
			return slices.ContainsFunc(receivers, func(p *Process) bool { return receiving(p, pattern, start) }), nil
		})
		if cancel(); missed == nil {
			must(t, errors.Join(victim.Kill(), victim.Start(), victim.AwaitReady(ctx)))
			kills[phase]++
			total++
		}
		if err := <-attached; err != nil && origin == branch && victim != branch {
			t.Fatalf("an upload at the branch depended on a master: %v", err)
		}
	}
	s.awaitUploaded(branch)
	must(t, branch.Kill())
	destroyed, err := c.Leader(ctx)
	must(t, err)
	id, err := datadir.ReadIdentity(destroyed.Dir)
	must(t, errors.Join(err, s.attach(destroyed, 2<<20), destroyed.Kill(), os.RemoveAll(destroyed.Dir)))
	c.Masters = slices.DeleteFunc(c.Masters, func(p *Process) bool { return p == destroyed })
	leader, err := c.Leader(ctx)
	must(t, err)
	_, err = leader.run(ctx, "node remove", adminArgs(leader, fmt.Sprint(id.Node), "--yes")...)
	must(t, err)
	must(t, c.join(ctx, "m4", "hq", "master", &c.Masters))
	s.awaitStored(c.Masters...)
	lost := s.verify(c.Masters...)
	must(t, errors.Join(branch.Start(), branch.AwaitReady(ctx)))
	s.awaitStored(branch)
	lost += s.verify(branch)
	t.Logf("%d kills %v and one master's disk lost: %d files acknowledged, %d lost", *fileKills, kills, len(s.files), lost)
}

func onLoopback(string) (Location, error) { return Location{}, nil }

// reconfigure restarts the masters one at a time with a configuration file.
func reconfigure(t *testing.T, c *Cluster, settings string) {
	path := filepath.Join(t.TempDir(), "tradepost.yaml")
	must(t, os.WriteFile(path, []byte(settings), 0o600))
	for _, p := range c.Masters {
		p.args = append(p.args, "--config", path)
		must(t, errors.Join(p.Stop(), p.Start(), p.AwaitReady(t.Context())))
	}
}

func bucketSettings(server *s3test.Server, prefix string) string {
	const settings = "egress_allow: [127.0.0.0/8]\nfiles: {bucket: %q, credentials_file: %q}\n"
	return fmt.Sprintf(settings, server.URL(prefix), server.CredentialsFile)
}

// TestFiles_RestoreOnBlankMachine restores a backup and a snapshot without the master's disk, its bucket and the branch.
// The files of a person who was erased after the backup must not return.
func TestFiles_RestoreOnBlankMachine(t *testing.T) {
	t.Run("Directory", func(t *testing.T) { testRestoreFiles(t, func(string) string { return "" }) })
	t.Run("Bucket", func(t *testing.T) {
		server := s3test.New(t)
		testRestoreFiles(t, func(prefix string) string { return bucketSettings(server, prefix) })
	})
}

func testRestoreFiles(t *testing.T, storeSettings func(prefix string) string) {
	ctx, target, safe := t.Context(), t.TempDir(), t.TempDir()
	c := startAt(ctx, t, 1, onLoopback)
	m, branch := &cliNode{c.Masters[0], t}, c.Replicas[0]
	key, err := age.GenerateX25519Identity()
	must(t, err)
	keyFile, snapshot, settings := filepath.Join(safe, "key"), filepath.Join(safe, "snapshot.db"), filepath.Join(safe, "new.yaml")
	must(t, os.WriteFile(keyFile, []byte(key.String()), 0o600))
	reconfigure(t, c, storeSettings("lost")+fmt.Sprintf("backup: {target: %q, recipients: [%s]}", target, key.Recipient()))
	s, erased := newFileSet(t, c), newFileSet(t, c)
	for size := 1; size < 20<<20; size *= 11 {
		must(t, errors.Join(s.attach(branch, size), s.attach(m.Process, size)))
	}
	must(t, erased.attach(branch, 1000))
	s.awaitUploaded(branch)
	erased.awaitUploaded(branch)
	m.cli("backup", "run")
	m.cli("backup", "run", snapshot)
	must(t, copyFiles(m.Dir, safe, keyFiles))
	_, err = m.run(ctx, "backup drill", "--from", target, "--recovery-key", keyFile)
	must(t, err)
	erased.erase(m.Process)
	erased.awaitGone(m.Process, branch)
	s.await("the list of erasures", func() (bool, error) { return datadir.PathExists(filepath.Join(m.Dir, datadir.ErasedFile)), nil })
	must(t, errors.Join(branch.Kill(), datadir.CopyIdentity(m.Dir, safe)))
	erasures, err := os.ReadFile(filepath.Join(safe, datadir.ErasedFile))
	must(t, err)

	m.args = append(m.args, "--config", settings)
	for _, kind := range []string{"backup", "snapshot"} {
		must(t, errors.Join(m.Kill(), os.RemoveAll(m.Dir), os.Mkdir(m.Dir, 0o700)))
		must(t, os.WriteFile(settings, []byte(storeSettings(kind)), 0o600))
		must(t, os.WriteFile(filepath.Join(m.Dir, datadir.ErasedFile), erasures, 0o600))
		args := []string{"backup", "restore", "--yes", "--from", target, "--recovery-key", keyFile}
		if kind == "snapshot" {
			args = []string{"backup", "restore", "--yes", snapshot}
			must(t, errors.Join(datadir.CopyIdentity(safe, m.Dir), copyFiles(safe, m.Dir, keyFiles)))
		}
		_, err = m.run(ctx, "", slices.Concat(args, m.args)...)
		must(t, err)
		if erased.countStored(m.Process) > 0 {
			t.Errorf("the %s brought an erased file back", kind)
		}
		must(t, errors.Join(m.Start(), m.AwaitReady(ctx)))
		t.Logf("%s: %d of %d files returned", kind, len(s.files)-s.verify(m.Process), len(s.files))
		m.cli("node", "check")
	}
}

// TestFiles_Bucket gives a bucket to masters that already have files, and then takes the bucket down.
func TestFiles_Bucket(t *testing.T) {
	ctx, server := t.Context(), s3test.New(t)
	c := startAt(ctx, t, 3, onLoopback)
	s, m, branch := newFileSet(t, c), c.Masters[0], c.Replicas[0]
	must(t, errors.Join(s.attach(m, 1<<20), s.attach(branch, 1<<20)))
	s.awaitStored(c.Masters...)
	withoutBucket := slices.Clone(m.args)
	reconfigure(t, c, bucketSettings(server, "files"))
	for _, p := range c.Masters {
		s.await(p.Name+" to move its files", func() (bool, error) { return sizeOf(t, string(datadir.Blobs(p.Dir))) < 1<<20, nil })
	}
	s.verify(c.Masters...)

	server.Stop()
	must(t, m.Stop())
	if _, err := m.run(ctx, "serve", withoutBucket...); err == nil || !strings.Contains(err.Error(), "files.bucket") {
		t.Errorf("start without the bucket: %v", err)
	}
	must(t, errors.Join(m.Start(), m.AwaitReady(ctx), s.attach(branch, 1<<20)))
	for _, err := range []error{s.attach(m, 1000), clientOf(t, m).Files().Download(ctx, s.files[0].Owner.String(), io.Discard)} {
		if crm.CodeOf(err) != crm.CodeUnavailable || !strings.Contains(err.Error(), "bucket") {
			t.Errorf("got %v, want an error about the bucket", err)
		}
	}
	edit, err := clientOf(t, branch).Records().Create(ctx, "account", api.Fields{"name": "During the outage"}, client.Wait(15*time.Second))
	if n := s.uploading(branch); err != nil || edit.Outcome == nil || n != 1 {
		t.Errorf("during the outage: edit %+v, %v; %d files uploading, want 1", edit, err, n)
	}
	server.Start()
	s.awaitUploaded(branch)
	s.verify(c.Masters...)
	s.erase(m)
	s.awaitGone(append([]*Process{branch}, c.Masters...)...)
}

// sizeOf returns the total size of the files and directories in dir, in bytes.
func sizeOf(t *testing.T, dir string) (size int64) {
	must(t, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			size += info.Size()
		} else if errors.Is(err, fs.ErrNotExist) { // the node is running
			return nil
		}
		return err
	}))
	return size
}

// TestFiles_DiskUsage measures a master's whole data directory and its Raft snapshot, which is its database.
func TestFiles_DiskUsage(t *testing.T) {
	const mb, files = 1e6, 1000
	ctx := t.Context()
	c := startAt(ctx, t, 1, onLoopback)
	s, m, branch := newFileSet(t, c), &cliNode{c.Masters[0], t}, c.Replicas[0]
	measure := func(when string) (disk, snapshot int64) {
		path := filepath.Join(t.TempDir(), "snapshot.db")
		m.cli("backup", "run", path)
		b, err := master.ReadBackup(path)
		must(t, errors.Join(err, os.Remove(path)))
		disk = sizeOf(t, m.Dir)
		t.Logf("%s: master's disk %.1f MB, Raft snapshot %.2f MB", when, float64(disk)/mb, float64(b.Size)/mb)
		return disk, b.Size
	}
	_, emptySnapshot := measure("empty")
	for i := range files {
		must(t, s.attach([]*Process{m.Process, branch}[i%2], mb))
	}
	s.awaitStored(m.Process, branch)
	if disk, snapshot := measure("with 1,000 files of 1 MB"); disk > 1100*mb || snapshot-emptySnapshot > 10*mb {
		t.Error("want at most 1.1 GB on disk, and at most 10 MB more in the snapshot")
	}
	conn := clientOf(t, m.Process)
	for _, id := range s.files {
		file, _, err := conn.Records().Get(ctx, "file", id.Owner.String(), client.ReadOptions{})
		must(t, err)
		_, err = conn.Records().Delete(ctx, "file", file.ID, file.ETag, 0)
		must(t, err)
	}
	if n := s.countStored(m.Process); n != files {
		t.Errorf("the recycle bin has the content of %d files, want %d", n, files)
	}
	s.erase(m.Process) // purges the recycle bin at once
	s.awaitGone(m.Process, branch)
	if disk, snapshot := measure("deleted and purged"); disk > 100*mb || snapshot-emptySnapshot > 10*mb {
		t.Error("want at most 0.1 GB on disk, and at most 10 MB more in the snapshot")
	}
}
