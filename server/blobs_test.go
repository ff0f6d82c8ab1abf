package server_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// A testFile is an attachment with random content.
type testFile struct {
	blob.ID
	content []byte
}

func attachRandom(t *testing.T, n *servertest.Node, entity, record string, size int) testFile {
	t.Helper()
	content := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(size)}).Read(content)
	info := client.FileInfo{Name: "a.bin", Size: int64(size), ModifiedAt: time.Now()}
	up, err := n.Client.Files().Attach(t.Context(), entity, record, info, bytes.NewReader(content))
	must(t, err)
	owner, err := crm.ParseRecordID(up.ID)
	must(t, err)
	return testFile{blob.IDOf(owner, content), content}
}

func (f testFile) download(t *testing.T, n *servertest.Node) error {
	var got bytes.Buffer
	if err := n.Client.Files().Download(t.Context(), f.Owner.String(), &got); err != nil || !bytes.Equal(got.Bytes(), f.content) {
		return cmp.Or(err, errors.New("got other content"))
	}
	return nil
}

func (f testFile) path(n *servertest.Node) string {
	return blob.Dir(n.Settings.DataPath("blobs")).Path(f.ID)
}

// await waits until the file has the state at each node, without asking for it.
func (f testFile) await(t *testing.T, want blobsync.State, nodes ...*servertest.Node) {
	t.Helper()
	for _, n := range nodes {
		n.AwaitBlob(t, f.ID, want)
	}
}

func changeSite(t *testing.T, hq, branch *servertest.Node, change api.SiteChange) {
	t.Helper()
	_, err := hq.Client.Sites().Update(t.Context(), branch.Identity().Site, change, 0)
	must(t, err)
	branch.CatchUp(t)
}

// overWAN returns an Env that dials through the site "branch" of a simulated link with a round trip of 700 ms.
func overWAN(t *testing.T, kbps int64) (config.Env, *simnet.Network) {
	network := simnet.New(simnet.Config{Matrix: wan.Uniform(700*time.Millisecond, "branch", "hq"), Bandwidth: kbps * 1000 / 8})
	branch, hq, env := network.Host("branch", "branch"), network.Host("hq", "127.0.0.1"), servertest.Env()
	var wg sync.WaitGroup
	t.Cleanup(func() { network.Close(); wg.Wait() })
	pipe := func(to, from net.Conn) { wg.Go(func() { _, _ = io.Copy(to, from); to.Close(); from.Close() }) }
	forward := func(l net.Listener, addr string) {
		for outer, err := l.Accept(); err == nil; outer, err = l.Accept() {
			if inner, err := servertest.Env().Dial(t.Context(), addr); err != nil {
				outer.Close()
			} else {
				pipe(inner, outer)
				pipe(outer, inner)
			}
		}
	}
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(addr)
		if l, err := hq.Listen(port); err == nil { // fails after the first call
			wg.Go(func() { forward(l, addr) })
		}
		return branch.Dial(ctx, addr)
	}
	return env, network
}

func TestBlobs_FollowTheirRecords(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		account := d.create(d.lisbon, "account", api.Fields{"name": "Harbor"})

		d.hq.Stop()
		offline := attachRandom(t, d.lisbon, "account", account, 300_000)
		d.lisbon.Stop()
		d.lisbon = servertest.Start(t, d.lisbon.Settings)
		must(t, d.lisbon.Blobs().Collect(ctx))
		if files, err := d.lisbon.Client.Files().List(ctx, "account", account); err != nil || files[0].State != "uploading" {
			t.Errorf("got %+v, %v, want a file that is uploading", files, err)
		}
		must(t, offline.download(t, d.lisbon))
		d.hq = servertest.Start(t, d.hq.Settings)
		offline.await(t, blobsync.Available, d.lisbon, d.hq, d.porto)
		if s := d.lisbon.Blobs().Status(); s != (blobsync.Status{Sent: offline.Size}) {
			t.Errorf("got %+v, want one upload and no download", s)
		}

		for _, damaged := range [][]byte{offline.content[:1000], make([]byte, offline.Size)} {
			must(t, os.WriteFile(offline.path(d.porto), damaged, 0o600))
			must(t, offline.download(t, d.porto))
		}

		changeSite(t, d.hq, d.porto, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(160)}})
		attachRandom(t, d.hq, "account", account, 100_000)
		time.Sleep(2 * time.Second) // it is partly downloaded
		changeSite(t, d.hq, d.porto, api.SiteChange{Revoke: []string{"iberia"}})
		d.hq.AwaitRecords(t, "purge", 0)
		if left, _ := filepath.Glob(d.porto.Settings.DataPath("blobs", "*", "*_*")); len(left) > 0 {
			t.Errorf("the purge left %v", left)
		}
		servertest.WantCode(t, d.porto.Blobs().Fetch(ctx, offline.ID), crm.CodeFileUnavailable)
		changeSite(t, d.hq, d.porto, api.SiteChange{Grant: []string{"iberia"}})
		offline.await(t, blobsync.Available, d.porto)

		// The recycle bin keeps its content, and a master keeps content without a record only for a while.
		must(t, d.hq.Client.Do(ctx, "DELETE", "/api/v1/file/"+offline.Owner.String(), nil, nil))
		orphan, err := d.hq.Blobs().Put(ctx, d.hq.App().NewID(), strings.NewReader("orphan"))
		must(t, err)
		for _, step := range []struct {
			age  time.Duration
			want int
		}{{time.Minute, 3}, {2 * time.Hour, 2}} {
			for _, f := range []testFile{offline, {ID: orphan}} {
				must(t, os.Chtimes(f.path(d.hq), time.Time{}, time.Now().Add(-step.age)))
			}
			must(t, d.hq.Blobs().Collect(ctx))
			if got := d.hq.StoredBlobs(t); len(got) != step.want || !slices.Contains(got, offline.ID) {
				t.Errorf("after %v the master has %v", step.age, got)
			}
		}
	})
}

func TestBlobs_HashGivesNoAccess(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		secret := attachRandom(t, d.hq, "account", d.create(d.hq, "account", api.Fields{"name": "Fjord", "territory": "nordics"}), 1000)
		own := d.create(d.lisbon, "account", api.Fields{"name": "Harbor"})
		for _, id := range []crm.RecordID{d.lisbon.App().NewID(), secret.Owner} {
			req := crm.Request{Actor: "admin", Intent: "file.complete"}
			d.read(d.lisbon, func(rd *store.Reader) (err error) {
				fields := map[string]json.RawMessage{"entity": queue.JSON("account"), "record": queue.JSON(own),
					"name": queue.JSON("a"), "size": queue.JSON(secret.Size), "sha256": queue.JSON(secret.Hash())}
				req.Ops, err = crm.ParseOps(rd.Schema(), []crm.OpJSON{{Op: "create", Entity: "file", Record: id.String(), Fields: fields}})
				return err
			})
			_, err := d.lisbon.Backend().Commit(ctx, req)
			must(t, err)
			d.converge(d.lisbon)
			if err := d.lisbon.Blobs().Fetch(ctx, blob.IDOf(id, secret.content)); err == nil || d.hq.Blobs().Status().Sent > 0 {
				t.Errorf("the branch got the content through record %s", id)
			}
		}
	})
}

func TestBlobs_UploadOutlivesMoveAndRestore(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d := newRestoreDrill(t)
		account := d.create(d.lisbon, "account", api.Fields{"name": "Harbor"})
		d.backUp()
		resent, lost := attachRandom(t, d.lisbon, "account", account, 1000), attachRandom(t, d.hq, "account", account, 2000)
		resent.await(t, blobsync.Available, d.lisbon)
		lost.await(t, blobsync.Available, d.lisbon)
		d.porto.Stop()
		d.restore()
		resent.await(t, blobsync.Available, d.hq)
		list := d.list(d.lisbon)
		must(t, d.lisbon.Blobs().Collect(t.Context()))
		d.confirm(api.RecoveryRequest{List: list.ID})
		lost.await(t, blobsync.Available, d.hq)

		changeSite(t, d.hq, d.lisbon, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(80)}})
		start := time.Now()
		moved := attachRandom(t, d.lisbon, "account", account, 100_000)
		d.converge(d.lisbon)
		d.patch(d.hq, "account", account, api.Fields{"territory": "nordics"})
		d.converge(d.lisbon)
		d.lisbon.Stop()
		d.lisbon = servertest.Start(t, d.lisbon.Settings)
		moved.await(t, blobsync.Available, d.hq)
		if took := time.Since(start); took < 9*time.Second {
			t.Errorf("100 kB at 80 kbit/s took %v", took)
		}
		moved.await(t, blobsync.NotDownloaded, d.lisbon)
	})
}

func TestBlobs_DrainWaitsForUploads(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		changeSite(t, hq, branch, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(80)}})
		f := attachRandom(t, branch, "account", branch.Create(t, "account", api.Fields{"name": "Harbor"}), 300_000)
		_, err := hq.Client.Nodes().Drain(t.Context(), branch.Identity().Node, true)
		must(t, err)
		servertest.Eventually(t, func() error {
			fleet, err := hq.ReadFleet(t.Context())
			if !slices.ContainsFunc(fleet.Nodes, func(n discovery.Node) bool { return n.Drain.Done() }) {
				return cmp.Or(err, errors.New(branch.DrainWaitReason()))
			}
			return nil
		})
		if !hq.Blobs().IsLocal(f.ID) {
			t.Error("the branch was drained before the master had its file")
		}
	})
}

func TestBlobs_ParkedUploadIsKept(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		hq, branch := newPair(t)
		account := branch.Create(t, "account", api.Fields{"name": "Harbor"})
		hq.Stop()
		f := attachRandom(t, branch, "account", account, 1000)
		branch.Stop()
		hq = servertest.Start(t, hq.Settings)
		servertest.Eventually(t, hq.App().Ready)
		rule := hq.Create(t, "rule", api.Fields{"name": "small", "entity": "file", "kind": "validation", "expression": "size < 10", "message": "Too large"})
		branch = servertest.Start(t, branch.Settings)
		branch.AwaitRecords(t, "review", 1)
		must(t, branch.Blobs().Collect(ctx))
		time.Sleep(20 * time.Second)
		must(t, branch.Blobs().Collect(ctx))
		if s := branch.Blobs().Status(); s.Waiting.Files+s.Upload.Files != 0 || !branch.Blobs().IsLocal(f.ID) {
			t.Errorf("got %+v, want the file uploaded and kept", s)
		}
		branch.Stop()
		hq.Patch(t, "rule", rule, api.Fields{"active": false})
		for _, intent := range []string{"file.attach", "file.complete"} {
			for item, err := range hq.Client.Records().List(ctx, "review", client.Query{Filter: fmt.Sprintf(`intent == %q && status == "open"`, intent)}) {
				must(t, err)
				must(t, hq.Client.Do(ctx, "POST", "/api/v1/reviews/"+item.ID+"/resolve", api.ResolveRequest{Action: "apply"}, nil))
			}
		}
		must(t, f.download(t, hq))
	})
}

// A file that is attached offline to an account that has moved away reaches head office when its edit is applied.
func TestBlobs_AttachedToMovedAccount(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		hq, branch := newPair(t)
		account := branch.Create(t, "account", api.Fields{"name": "Harbor"})
		_, err := hq.Client.Territories().Add(ctx, "nordic", "Nordic", 0)
		must(t, err)
		hq.Stop()
		f := attachRandom(t, branch, "account", account, 1000)
		branch.Stop()
		hq = servertest.Start(t, hq.Settings)
		servertest.Eventually(t, hq.App().Ready)
		hq.Patch(t, "account", account, api.Fields{"territory": "nordic"})
		branch = servertest.Start(t, branch.Settings)
		time.Sleep(5 * time.Minute) // virtual time, in which the branch purges the account
		must(t, branch.Blobs().Collect(ctx))
		time.Sleep(time.Minute) // virtual time
		must(t, branch.Blobs().Collect(ctx))
		find := func(n *servertest.Node, filter string) (ids []string) {
			for item, err := range n.Client.Records().List(ctx, "review", client.Query{Filter: filter + ` && status == "open"`}) {
				must(t, err)
				ids = append(ids, item.ID)
			}
			return ids
		}
		if notices := find(branch, `kind == "notice"`); len(notices) != 1 {
			t.Errorf("the author has %d notices, want 1", len(notices))
		}
		page, err := hq.Client.Reviews().Page(ctx, client.ReviewQuery{Kind: "rejected"})
		if err != nil || len(page.Items) != 1 {
			t.Fatalf("got %+v, %v, want one item", page.Items, err)
		}
		_, err = hq.Client.Reviews().Resolve(ctx, page.Items[0].ID, "apply", 0)
		must(t, err)
		if left := find(hq, `kind == "rejected"`); len(left) > 0 {
			t.Fatalf("%d edits are not applied", len(left))
		}
		f.await(t, blobsync.Available, hq)
		must(t, f.download(t, hq))
	})
}

func TestBlobs_Cache(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		changeSite(t, hq, branch, api.SiteChange{SiteSettings: api.SiteSettings{FileCacheMB: new(1)}})
		account := branch.Create(t, "account", api.Fields{"name": "Harbor"})
		own := attachRandom(t, branch, "account", account, 1_100_000)
		own.await(t, blobsync.Available, branch)
		small, large := attachRandom(t, hq, "account", account, 600_000), attachRandom(t, hq, "account", account, 1_200_000)
		time.Sleep(time.Minute)
		if s := branch.Blobs().Status(); s.Received > 0 || s.Download.Files > 0 {
			t.Errorf("the site prefetches files: %+v", s)
		}
		must(t, small.download(t, branch))
		time.Sleep(time.Second)
		must(t, errors.Join(large.download(t, branch), branch.Blobs().Collect(t.Context())))
		hq.Stop()
		must(t, errors.Join(own.download(t, branch), large.download(t, branch)))
		servertest.WantCode(t, small.download(t, branch), crm.CodeFileUnavailable)
		servertest.Start(t, hq.Settings)
		small.await(t, blobsync.Available, branch)
	})
}

func TestBlobs_CacheKeepsUploadThatTheBackupLacks(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d := newRestoreDrill(t)
		changeSite(t, d.hq, d.lisbon, api.SiteChange{SiteSettings: api.SiteSettings{FileCacheMB: new(1), FileRateKbps: new(800)}})
		account := d.create(d.lisbon, "account", api.Fields{"name": "Harbor"})
		own := attachRandom(t, d.lisbon, "account", account, 1_000_000)
		d.backUp()
		own.await(t, blobsync.Uploading, d.hq)
		backup, err := recovery.VerifySnapshot(t.Context(), d.snapshot)
		must(t, errors.Join(err, d.hq.Master().AnnounceBackup(t.Context(), backup)))
		own.await(t, blobsync.Available, d.lisbon)
		d.lisbon.Stop()
		d.lisbon = servertest.Start(t, d.lisbon.Settings) // the handshake trims the journal
		d.lisbon.CatchUp(t)
		if owners, err := d.lisbon.Replica().ResendableBlobs(); err != nil || owners[own.Owner] {
			t.Fatalf("the journal still has the edit: %v", err)
		}
		must(t, os.Chtimes(own.path(d.lisbon), time.Time{}, time.Now().Add(-time.Hour)))
		other := attachRandom(t, d.hq, "account", account, 100_000)
		d.lisbon.CatchUp(t)
		must(t, errors.Join(other.download(t, d.lisbon), d.lisbon.Blobs().Collect(t.Context())))
		if !d.lisbon.Blobs().IsLocal(own.ID) {
			t.Fatal("the upload was evicted")
		}
		pin := d.lisbon.Settings.DataPath("blobs", "pinned", own.String())
		must(t, os.Chtimes(pin, time.Time{}, time.Now().Add(-replica.DefaultKeepTail)))
		if must(t, d.lisbon.Blobs().Collect(t.Context())); d.lisbon.Blobs().IsLocal(own.ID) {
			t.Error("the upload was kept after its time")
		}
	})
}

// newRelayedBranch starts a master, a relay, and a branch that can reach only the relay.
func newRelayedBranch(t *testing.T) (hq, relay, branch *servertest.Node) {
	hq, branch = newPair(t)
	relay = hq.AddRelay(t)
	servertest.Eventually(t, func() error { return branch.Replica().VerifyUpstream(relay.Cert().Identity, "") })
	branch.Stop()
	env, s := servertest.Env(), branch.Settings
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if addr == hq.Settings.Listen.Sync {
			return nil, errors.New("no route")
		}
		return servertest.Env().Dial(ctx, addr)
	}
	s.Masters = []string{relay.Settings.Listen.Sync}
	branch = servertest.Start(t, s, servertest.WithEnv(env))
	awaitUpstream(t, branch, relay)
	return hq, relay, branch
}

func TestUpstream_OtherBranchIsRefused(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		ctx, addr := t.Context(), hq.AddRelay(t).Settings.Listen.Sync
		_, err := hq.Client.Territories().Add(ctx, "nordic", "Nordic", 0)
		must(t, err)
		changeSite(t, hq, branch, api.SiteChange{Grant: []string{"nordic"}}) // which the relay does not hold
		_, err = branch.BlobConfig().Dial(ctx, addr)
		servertest.WantCode(t, err, crm.CodeForbidden)
		servertest.WantCode(t, branch.FetchKeys(ctx, addr), crm.CodeForbidden)
		servertest.WantCode(t, branch.ExchangeReports(ctx, addr), crm.CodeForbidden)
	})
}

func TestBlobs_ThroughRelay(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, relay, branch := newRelayedBranch(t)
		changeSite(t, hq, relay, api.SiteChange{SiteSettings: api.SiteSettings{FileCacheMB: new(1)}})
		account := branch.Create(t, "account", api.Fields{"name": "Harbor"})
		up := attachRandom(t, branch, "account", account, 200_000)
		up.await(t, blobsync.Available, branch)
		must(t, blob.Verify(t.Context(), hq.Blobs().Store(), up.ID))
		attachRandom(t, hq, "account", account, 300_000).await(t, blobsync.Available, branch)
		if s := hq.Blobs().Status(); s.Received != 200_000 || s.Sent != 300_000 {
			t.Errorf("got %+v, want each file to cross once", s)
		}
	})
}

func TestBlobs_Masters(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, ctx := servertest.NewTrio(t), t.Context()
		hq := m.Nodes[0]
		_, err := hq.Client.Territories().Add(ctx, "iberia", "Iberia", 0)
		must(t, err)
		account := hq.Create(t, "account", api.Fields{"name": "Harbor", "territory": "iberia"})
		m.Kill(2)
		first := attachRandom(t, hq, "account", account, 100_000)
		must(t, blob.Verify(ctx, m.Nodes[1].Blobs().Store(), first.ID))
		must(t, os.WriteFile(first.path(hq), make([]byte, first.Size), 0o600))
		m.Start(2)
		first.await(t, blobsync.Available, m.Nodes[2])
		must(t, errors.Join(first.download(t, m.Nodes[2]), first.download(t, hq)))

		// An upload continues at another master from where it was.
		branch := hq.AddRelay(t)
		changeSite(t, hq, branch, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(80)}})
		second := attachRandom(t, branch, "account", account, 200_000)
		time.Sleep(10 * time.Second)
		upstream := slices.IndexFunc(m.Settings[:], func(s config.Settings) bool { return s.Listen.Sync == branch.UpstreamAddr() })
		m.Kill(upstream)
		second.await(t, blobsync.Available, branch)
		if sent := branch.Blobs().Status().Sent; sent > second.Size*11/10 {
			t.Errorf("sent %d bytes of %d", sent, second.Size)
		}
		must(t, os.RemoveAll(m.Settings[upstream].DataPath("blobs")))
		m.Start(upstream)
		first.await(t, blobsync.Available, m.Nodes[:]...)
		second.await(t, blobsync.Available, m.Nodes[:]...)

		m.Isolate(0)
		alone, err := m.Nodes[0].Blobs().Put(ctx, hq.App().NewID(), strings.NewReader("one copy"))
		must(t, err)
		servertest.WantCode(t, m.Nodes[0].Blobs().Replicate(ctx, alone), crm.CodeUnavailable)
	})
}

func TestBlobs_SlowLink(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		branch.Stop()
		env, network := overWAN(t, 64)
		account := hq.Create(t, "account", api.Fields{"name": "Harbor", "territory": "iberia"})
		large := attachRandom(t, hq, "account", account, 400_000)
		branch = servertest.Start(t, branch.Settings, servertest.WithEnv(env))
		time.Sleep(20 * time.Second)

		start := time.Now()
		var small []testFile
		for range 40 {
			small = append(small, attachRandom(t, hq, "account", account, 500))
		}
		for _, f := range small {
			f.await(t, blobsync.Available, branch)
		}
		if took := time.Since(start); took > 20*time.Second || branch.Blobs().State(large.ID) == blobsync.Available {
			t.Errorf("40 small files took %v, or waited for the large one", took)
		}

		must(t, network.ResetSite("branch"))
		time.Sleep(15 * time.Second)
		branch.Stop()
		before := branch.Blobs().Status().Received
		branch = servertest.Start(t, branch.Settings, servertest.WithEnv(env))
		large.await(t, blobsync.Available, branch)
		if got, want := before+branch.Blobs().Status().Received, large.Size+40*500; got != want {
			t.Errorf("received %d bytes across a reset and a restart, want %d", got, want)
		}
	})
}
