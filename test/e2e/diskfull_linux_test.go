package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

// mountTmpfs mounts a tmpfs of the given size and returns its directory.
func mountTmpfs(t *testing.T, size string) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("mounting a tmpfs requires root")
	}
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("cannot mount a tmpfs: %v", err)
	}
	t.Cleanup(func() { must(t, syscall.Unmount(dir, 0)) })
	return dir
}

// fillDisk writes to a file until the disk is full.
func fillDisk(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	must(t, err)
	defer f.Close()
	block := make([]byte, 4096)
	for err == nil {
		_, err = f.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// TestFullDisk_Replica fills a branch's disk. Writes must fail with disk_full while reads keep working.
// Once space is freed, writes must succeed again without a restart, and no acknowledged edit may be lost.
func TestFullDisk_Replica(t *testing.T) {
	t.Parallel()
	dir := mountTmpfs(t, "64m")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := startAt(ctx, t, 1, func(name string) (Location, error) {
		if name == "r-lisbon" {
			return Location{ParentDir: dir}, nil
		}
		return Location{}, nil
	})
	w := newWriter(ctx, t, c.Replicas[0], "worker", 0)
	must(t, w.makeEdits(ctx, 50, "before"))
	ballast := filepath.Join(dir, "ballast")
	fillDisk(t, ballast)
	var apiErr *crm.Error
	if err := w.makeEdits(ctx, 10_000, "full"); !errors.As(err, &apiErr) || apiErr.Code != crm.CodeDiskFull {
		t.Fatalf("write on a full disk: got %v, want disk_full", err)
	}
	acked := w.count()
	if _, _, err := w.client.Records().Get(ctx, "contact", w.contact, client.ReadOptions{}); err != nil {
		t.Errorf("read on a full disk: %v", err)
	}
	// Edits made elsewhere in the meantime must reach the branch once it has space.
	masterClient, err := c.Masters[0].Client()
	must(t, err)
	for range 100 {
		_, err := masterClient.Records().Create(ctx, "account", api.Fields{"name": "from head office", "territory": "iberia"}, 0)
		must(t, err)
	}
	if err := w.makeEdits(ctx, 10_000, "still full"); !errors.As(err, &apiErr) || apiErr.Code != crm.CodeDiskFull {
		t.Fatalf("write on a full disk: got %v, want disk_full", err)
	}
	must(t, os.Remove(ballast))
	start := time.Now()
	must(t, Await(ctx, "an edit to succeed", func() (bool, error) { err := w.makeEdits(ctx, 1, "room"); return err == nil, err }))
	must(t, w.makeEdits(ctx, 50, "after"))
	t.Logf("%d edits acknowledged before the disk was full; recovery after freeing space took %v", acked, time.Since(start).Round(time.Millisecond))
	verifyWithCopy(ctx, t, c, w, c.Replicas[0])
}

// makeEdits makes n edits one at a time, and stops at the first error.
func (w *writer) makeEdits(ctx context.Context, n int, name string) error {
	for range n {
		w.attempts++
		key := name + "-" + time.Now().Format(time.RFC3339Nano)
		if _, err := w.client.Records().Mutate(ctx, w.edit(key), w.wait); err != nil {
			return err
		}
		w.acked[key] = true
	}
	return nil
}

// verifyWithCopy verifies a cluster in which p's directory is on a file system that the test mounted. The
// test process must not memory-map files there, so it reads p's digests from a copy.
func verifyWithCopy(ctx context.Context, t *testing.T, c *Cluster, w *writer, p *Process) {
	t.Helper()
	converge(ctx, t, c, w)
	must(t, c.Stop())
	copyDir := t.TempDir()
	for _, name := range []string{"master.db", "base.db", "journal.db"} {
		copyDatabase(t, name, p.Dir, copyDir)
	}
	p.Dir = copyDir
	compareDigests(t, c)
}

// copyFile copies a file. It does nothing if the source does not exist.
func copyFile(t *testing.T, from, to string) {
	t.Helper()
	in, err := os.Open(from)
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	must(t, err)
	defer in.Close()
	out, err := os.Create(to)
	must(t, err)
	_, err = io.Copy(out, in)
	must(t, errors.Join(err, out.Close()))
}

// TestFullDisk_Files lets a node's disk run out of space in the middle of a file. Nothing incomplete may be acknowledged,
// and the transfer must finish without a restart once there is space.
func TestFullDisk_Files(t *testing.T) {
	const free, size = 50 << 20, 60 << 20
	for _, name := range []string{"m1", "r-lisbon"} {
		t.Run(name, func(t *testing.T) {
			ctx, dir := t.Context(), mountTmpfs(t, "400m")
			c := startAt(ctx, t, 1, func(node string) (Location, error) {
				return map[string]Location{name: {ParentDir: dir}}[node], nil
			})
			s, full, other := newFileSet(t, c), c.Masters[0], c.Replicas[0]
			if other.Name == name {
				full, other = other, full
			}
			ballast := filepath.Join(dir, "ballast")
			available, err := platform.FreeBytes(dir)
			must(t, errors.Join(err, os.WriteFile(ballast, make([]byte, available-free), 0o600)))
			start := time.Now()
			must(t, s.attach(other, size))
			s.await("the node to report its full disk", func() (bool, error) {
				log, err := os.ReadFile(full.log.Name())
				return bytes.Contains(log, []byte("the disk is full")), err
			})
			if !receiving(full, "*", start) || s.countStored(full) > 0 || other == c.Replicas[0] && s.uploading(other) != 1 {
				t.Error("want a partial file that is neither stored nor acknowledged")
			}
			if err := s.attach(full, size); crm.CodeOf(err) != crm.CodeDiskFull {
				t.Errorf("upload to a full disk: got %v, want disk_full", err)
			}
			for i := range 200 { // files must leave space for edits
				_, err := clientOf(t, full).Records().Create(ctx, "account", api.Fields{"name": fmt.Sprint(i), "territory": "iberia"}, 0)
				must(t, err)
			}
			must(t, os.Remove(ballast))
			start = time.Now()
			must(t, s.attach(full, 1<<20))
			s.awaitStored(full, other)
			elapsed := time.Since(start).Round(100 * time.Millisecond)
			t.Logf("finished %v after space was freed; %d of %d files lost", elapsed, s.verify(full, other), len(s.files))
		})
	}
}
