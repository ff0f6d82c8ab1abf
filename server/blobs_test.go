package server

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
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// A testFile is an attachment with random content.
type testFile struct {
	blob.ID
	content []byte
}

func attachRandom(t *testing.T, n *testNode, entity, record string, size int) testFile {
	t.Helper()
	content := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(size)}).Read(content)
	info := client.FileInfo{Name: "a.bin", Size: int64(size), ModifiedAt: time.Now()}
	up, err := n.api.Files().Attach(t.Context(), entity, record, info, bytes.NewReader(content))
	must(t, err)
	owner, err := crm.ParseRecordID(up.ID)
	must(t, err)
	return testFile{blob.IDOf(owner, content), content}
}

func (f testFile) download(t *testing.T, n *testNode) error {
	var got bytes.Buffer
	if err := n.api.Files().Download(t.Context(), f.Owner.String(), &got); err != nil || !bytes.Equal(got.Bytes(), f.content) {
		return cmp.Or(err, errors.New("got other content"))
	}
	return nil
}

func (f testFile) path(n *testNode) string { return blob.Dir(n.settings.DataPath("blobs")).Path(f.ID) }

// await waits until the file has the state at each node, without asking for it.
func (f testFile) await(t *testing.T, want blobsync.State, nodes ...*testNode) {
	t.Helper()
	for _, n := range nodes {
		eventually(t, func() error {
			if got := n.blobs.State(f.ID); got != want {
				return fmt.Errorf("node %d: the file is %s, want %s: %+v", n.id.Node, got, want, n.blobs.Status())
			}
			return nil
		})
	}
}

func storedBlobs(t *testing.T, n *testNode) (ids []blob.ID) {
	for info, err := range n.blobs.Store().List(t.Context()) {
		must(t, err)
		ids = append(ids, info.ID)
	}
	return ids
}

func changeSite(t *testing.T, hq, branch *testNode, change api.SiteChange) {
	t.Helper()
	_, err := hq.api.Sites().Update(t.Context(), branch.id.Site, change, 0)
	must(t, err)
	catchUp(t, branch)
}

// overWAN returns an Env that dials through the site "branch" of a simulated link with a round trip of 700 ms.
func overWAN(t *testing.T, kbps int64) (config.Env, *simnet.Network) {
	network := simnet.New(simnet.Config{Matrix: wan.Uniform(700*time.Millisecond, "branch", "hq"), Bandwidth: kbps * 1000 / 8})
	branch, hq, env := network.Host("branch", "branch"), network.Host("hq", "127.0.0.1"), testEnv
	var wg sync.WaitGroup
	t.Cleanup(func() { network.Close(); wg.Wait() })
	pipe := func(to, from net.Conn) { wg.Go(func() { io.Copy(to, from); to.Close(); from.Close() }) }
	forward := func(l net.Listener, addr string) {
		for outer, err := l.Accept(); err == nil; outer, err = l.Accept() {
			if inner, err := testEnv.Dial(t.Context(), addr); err != nil {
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
	inVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		account := d.create(d.lisbon, "account", api.Fields{"name": "Harbor"})

		d.hq.stop()
		offline := attachRandom(t, d.lisbon, "account", account, 300_000)
		d.lisbon.stop()
		d.lisbon = startNode(t, d.lisbon.settings)
		must(t, d.lisbon.blobs.Collect(ctx))
		if files, err := d.lisbon.api.Files().List(ctx, "account", account); err != nil || files[0].State != "uploading" {
			t.Errorf("got %+v, %v, want a file that is uploading", files, err)
		}
		must(t, offline.download(t, d.lisbon))
		d.hq = startNode(t, d.hq.settings)
		offline.await(t, blobsync.Available, d.lisbon, d.hq, d.porto)
		if s := d.lisbon.blobs.Status(); s != (blobsync.Status{Sent: offline.Size}) {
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
		d.hq.awaitRecords(t, "purge", 0)
		if left, _ := filepath.Glob(d.porto.settings.DataPath("blobs", "*", "*_*")); len(left) > 0 {
			t.Errorf("the purge left %v", left)
		}
		wantCode(t, d.porto.blobs.Fetch(ctx, offline.ID), crm.CodeFileUnavailable)
		changeSite(t, d.hq, d.porto, api.SiteChange{Grant: []string{"iberia"}})
		offline.await(t, blobsync.Available, d.porto)

		// The recycle bin keeps its content, and a master keeps content without a record only for a while.
		must(t, d.hq.api.Do(ctx, "DELETE", "/api/v1/file/"+offline.Owner.String(), nil, nil))
		orphan, err := d.hq.blobs.Put(ctx, d.hq.app.NewID(), strings.NewReader("orphan"))
		must(t, err)
		for _, step := range []struct {
			age  time.Duration
			want int
		}{{time.Minute, 3}, {2 * time.Hour, 2}} {
			for _, f := range []testFile{offline, {ID: orphan}} {
				must(t, os.Chtimes(f.path(d.hq), time.Time{}, time.Now().Add(-step.age)))
			}
			must(t, d.hq.blobs.Collect(ctx))
			if got := storedBlobs(t, d.hq); len(got) != step.want || !slices.Contains(got, offline.ID) {
				t.Errorf("after %v the master has %v", step.age, got)
			}
		}
	})
}

func TestBlobs_HashGivesNoAccess(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		secret := attachRandom(t, d.hq, "account", d.create(d.hq, "account", api.Fields{"name": "Fjord", "territory": "nordics"}), 1000)
		own := d.create(d.lisbon, "account", api.Fields{"name": "Harbor"})
		for _, id := range []crm.RecordID{d.lisbon.app.NewID(), secret.Owner} {
			req := crm.Request{Actor: "admin", Intent: "file.complete"}
			d.read(d.lisbon, func(rd *store.Reader) (err error) {
				fields := map[string]json.RawMessage{"entity": queue.JSON("account"), "record": queue.JSON(own),
					"name": queue.JSON("a"), "size": queue.JSON(secret.Size), "sha256": queue.JSON(secret.Hash())}
				req.Ops, err = crm.ParseOps(rd.Schema(), []crm.OpJSON{{Op: "create", Entity: "file", Record: id.String(), Fields: fields}})
				return err
			})
			_, err := d.lisbon.backend().Commit(ctx, req)
			must(t, err)
			d.converge(d.lisbon)
			if err := d.lisbon.blobs.Fetch(ctx, blob.IDOf(id, secret.content)); err == nil || d.hq.blobs.Status().Sent > 0 {
				t.Errorf("the branch got the content through record %s", id)
			}
		}
	})
}

func TestBlobs_UploadOutlivesMoveAndRestore(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := newRestoreDrill(t)
		account := d.create(d.lisbon, "account", api.Fields{"name": "Harbor"})
		d.backUp()
		resent, lost := attachRandom(t, d.lisbon, "account", account, 1000), attachRandom(t, d.hq, "account", account, 2000)
		resent.await(t, blobsync.Available, d.lisbon)
		lost.await(t, blobsync.Available, d.lisbon)
		d.porto.stop()
		d.restore()
		resent.await(t, blobsync.Available, d.hq)
		list := d.list(d.lisbon)
		must(t, d.lisbon.blobs.Collect(t.Context()))
		d.confirm(api.RecoveryRequest{List: list.ID})
		lost.await(t, blobsync.Available, d.hq)

		changeSite(t, d.hq, d.lisbon, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(80)}})
		start := time.Now()
		moved := attachRandom(t, d.lisbon, "account", account, 100_000)
		d.converge(d.lisbon)
		d.patch(d.hq, "account", account, api.Fields{"territory": "nordics"})
		d.converge(d.lisbon)
		d.lisbon.stop()
		d.lisbon = startNode(t, d.lisbon.settings)
		moved.await(t, blobsync.Available, d.hq)
		if took := time.Since(start); took < 9*time.Second {
			t.Errorf("100 kB at 80 kbit/s took %v", took)
		}
		moved.await(t, blobsync.NotDownloaded, d.lisbon)
	})
}

func TestBlobs_DrainWaitsForUploads(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		changeSite(t, hq, branch, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(80)}})
		f := attachRandom(t, branch, "account", branch.mustCreate(t, "account", api.Fields{"name": "Harbor"}), 300_000)
		_, err := hq.api.Nodes().Drain(t.Context(), branch.id.Node, true)
		must(t, err)
		eventually(t, func() error {
			fleet, err := hq.commands.readFleet(t.Context())
			if !slices.ContainsFunc(fleet.Nodes, func(n discovery.Node) bool { return n.Drain.Done() }) {
				return cmp.Or(err, errors.New(branch.commands.drainWaitReason()))
			}
			return nil
		})
		if !hq.blobs.IsLocal(f.ID) {
			t.Error("the branch was drained before the master had its file")
		}
	})
}

func TestBlobs_ParkedUploadIsKept(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		hq, branch := newPair(t)
		account := branch.mustCreate(t, "account", api.Fields{"name": "Harbor"})
		hq.stop()
		f := attachRandom(t, branch, "account", account, 1000)
		branch.stop()
		hq = startNode(t, hq.settings)
		eventually(t, hq.app.Ready)
		rule := hq.mustCreate(t, "rule", api.Fields{"name": "small", "entity": "file", "kind": "validation", "expression": "size < 10", "message": "Too large"})
		branch = startNode(t, branch.settings)
		branch.awaitRecords(t, "review", 1)
		must(t, branch.blobs.Collect(ctx))
		time.Sleep(20 * time.Second)
		must(t, branch.blobs.Collect(ctx))
		if s := branch.blobs.Status(); s.Waiting.Files+s.Upload.Files != 0 || !branch.blobs.IsLocal(f.ID) {
			t.Errorf("got %+v, want the file uploaded and kept", s)
		}
		branch.stop()
		hq.mustPatch(t, "rule", rule, api.Fields{"active": false})
		for _, intent := range []string{"file.attach", "file.complete"} {
			for item, err := range hq.api.Records().List(ctx, "review", client.Query{Filter: fmt.Sprintf(`intent == %q && status == "open"`, intent)}) {
				must(t, err)
				must(t, hq.api.Do(ctx, "POST", "/api/v1/reviews/"+item.ID+"/resolve", api.ResolveRequest{Action: "apply"}, nil))
			}
		}
		must(t, f.download(t, hq))
	})
}

// A file that is attached offline to an account that has moved away reaches head office when its edit is applied.
func TestBlobs_AttachedToMovedAccount(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		hq, branch := newPair(t)
		account := branch.mustCreate(t, "account", api.Fields{"name": "Harbor"})
		_, err := hq.api.Territories().Add(ctx, "nordic", "Nordic", 0)
		must(t, err)
		hq.stop()
		f := attachRandom(t, branch, "account", account, 1000)
		branch.stop()
		hq = startNode(t, hq.settings)
		eventually(t, hq.app.Ready)
		hq.mustPatch(t, "account", account, api.Fields{"territory": "nordic"})
		branch = startNode(t, branch.settings)
		time.Sleep(5 * time.Minute) // virtual time, in which the branch purges the account
		must(t, branch.blobs.Collect(ctx))
		time.Sleep(time.Minute) // virtual time
		must(t, branch.blobs.Collect(ctx))
		find := func(n *testNode, filter string) (ids []string) {
			for item, err := range n.api.Records().List(ctx, "review", client.Query{Filter: filter + ` && status == "open"`}) {
				must(t, err)
				ids = append(ids, item.ID)
			}
			return ids
		}
		if notices := find(branch, `kind == "notice"`); len(notices) != 1 {
			t.Errorf("the author has %d notices, want 1", len(notices))
		}
		for _, id := range find(hq, `kind == "rejected" && intent == "file.attach"`) {
			must(t, hq.api.Do(ctx, "POST", "/api/v1/reviews/"+id+"/resolve", api.ResolveRequest{Action: "apply"}, nil))
		}
		if left := find(hq, `kind == "rejected"`); len(left) > 0 {
			t.Fatalf("%d edits are not applied", len(left))
		}
		f.await(t, blobsync.Available, hq)
		must(t, f.download(t, hq))
	})
}

func TestBlobs_Cache(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		changeSite(t, hq, branch, api.SiteChange{SiteSettings: api.SiteSettings{FileCacheMB: new(1)}})
		account := branch.mustCreate(t, "account", api.Fields{"name": "Harbor"})
		own := attachRandom(t, branch, "account", account, 1_100_000)
		own.await(t, blobsync.Available, branch)
		small, large := attachRandom(t, hq, "account", account, 600_000), attachRandom(t, hq, "account", account, 1_200_000)
		time.Sleep(time.Minute)
		if s := branch.blobs.Status(); s.Received > 0 || s.Download.Files > 0 {
			t.Errorf("the site prefetches files: %+v", s)
		}
		must(t, small.download(t, branch))
		time.Sleep(time.Second)
		must(t, errors.Join(large.download(t, branch), branch.blobs.Collect(t.Context())))
		hq.stop()
		must(t, errors.Join(own.download(t, branch), large.download(t, branch)))
		wantCode(t, small.download(t, branch), crm.CodeFileUnavailable)
		startNode(t, hq.settings)
		small.await(t, blobsync.Available, branch)
	})
}

func TestBlobs_CacheKeepsUploadThatTheBackupLacks(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := newRestoreDrill(t)
		changeSite(t, d.hq, d.lisbon, api.SiteChange{SiteSettings: api.SiteSettings{FileCacheMB: new(1), FileRateKbps: new(800)}})
		account := d.create(d.lisbon, "account", api.Fields{"name": "Harbor"})
		own := attachRandom(t, d.lisbon, "account", account, 1_000_000)
		d.backUp()
		own.await(t, blobsync.Uploading, d.hq)
		backup, err := recovery.VerifySnapshot(t.Context(), d.snapshot)
		must(t, errors.Join(err, d.hq.master.AnnounceBackup(t.Context(), backup)))
		own.await(t, blobsync.Available, d.lisbon)
		d.lisbon.stop()
		d.lisbon = startNode(t, d.lisbon.settings) // the handshake trims the journal
		catchUp(t, d.lisbon)
		if owners, err := d.lisbon.replica.ResendableBlobs(); err != nil || owners[own.Owner] {
			t.Fatalf("the journal still has the edit: %v", err)
		}
		must(t, os.Chtimes(own.path(d.lisbon), time.Time{}, time.Now().Add(-time.Hour)))
		other := attachRandom(t, d.hq, "account", account, 100_000)
		catchUp(t, d.lisbon)
		must(t, errors.Join(other.download(t, d.lisbon), d.lisbon.blobs.Collect(t.Context())))
		if !d.lisbon.blobs.IsLocal(own.ID) {
			t.Fatal("the upload was evicted")
		}
		pin := d.lisbon.settings.DataPath("blobs", "pinned", own.String())
		must(t, os.Chtimes(pin, time.Time{}, time.Now().Add(-replica.DefaultKeepTail)))
		if must(t, d.lisbon.blobs.Collect(t.Context())); d.lisbon.blobs.IsLocal(own.ID) {
			t.Error("the upload was kept after its time")
		}
	})
}

// newRelayedBranch starts a master, a relay, and a branch that can reach only the relay.
func newRelayedBranch(t *testing.T) (hq, relay, branch *testNode) {
	hq, branch = newPair(t)
	relay = startRelay(t, hq)
	eventually(t, func() error { return branch.replica.VerifyUpstream(relay.cert.Identity, "") })
	branch.stop()
	env, s := testEnv, branch.settings
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if addr == hq.settings.Listen.Sync {
			return nil, errors.New("no route")
		}
		return testEnv.Dial(ctx, addr)
	}
	s.Masters = []string{relay.settings.Listen.Sync}
	branch = startNodeWithEnv(t, s, env)
	awaitUpstream(t, branch, relay)
	return hq, relay, branch
}

func TestUpstream_OtherBranchIsRefused(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		ctx, addr := t.Context(), startRelay(t, hq).settings.Listen.Sync
		_, err := hq.api.Territories().Add(ctx, "nordic", "Nordic", 0)
		must(t, err)
		changeSite(t, hq, branch, api.SiteChange{Grant: []string{"nordic"}}) // which the relay does not hold
		_, err = blobNode{branch.Node}.config().Dial(ctx, addr)
		wantCode(t, err, crm.CodeForbidden)
		wantCode(t, branch.keySync.fetch(ctx, addr), crm.CodeForbidden)
		wantCode(t, branch.fleetSync.exchange(ctx, addr, replyAges), crm.CodeForbidden)
	})
}

func TestBlobs_ThroughRelay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, relay, branch := newRelayedBranch(t)
		changeSite(t, hq, relay, api.SiteChange{SiteSettings: api.SiteSettings{FileCacheMB: new(1)}})
		account := branch.mustCreate(t, "account", api.Fields{"name": "Harbor"})
		up := attachRandom(t, branch, "account", account, 200_000)
		up.await(t, blobsync.Available, branch)
		must(t, blob.Verify(t.Context(), hq.blobs.Store(), up.ID))
		attachRandom(t, hq, "account", account, 300_000).await(t, blobsync.Available, branch)
		if s := hq.blobs.Status(); s.Received != 200_000 || s.Sent != 300_000 {
			t.Errorf("got %+v, want each file to cross once", s)
		}
	})
}

func TestBlobs_Masters(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		m, ctx := newMasterTrio(t), t.Context()
		hq := m.nodes[0]
		_, err := hq.api.Territories().Add(ctx, "iberia", "Iberia", 0)
		must(t, err)
		account := hq.mustCreate(t, "account", api.Fields{"name": "Harbor", "territory": "iberia"})
		m.kill(2)
		first := attachRandom(t, hq, "account", account, 100_000)
		must(t, blob.Verify(ctx, m.nodes[1].blobs.Store(), first.ID))
		must(t, os.WriteFile(first.path(hq), make([]byte, first.Size), 0o600))
		m.start(2)
		first.await(t, blobsync.Available, m.nodes[2])
		must(t, errors.Join(first.download(t, m.nodes[2]), first.download(t, hq)))

		// An upload continues at another master from where it was.
		branch := startRelay(t, hq)
		changeSite(t, hq, branch, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(80)}})
		second := attachRandom(t, branch, "account", account, 200_000)
		time.Sleep(10 * time.Second)
		upstream := slices.IndexFunc(m.settings[:], func(s config.Settings) bool { return s.Listen.Sync == branch.upstreamAddr() })
		m.kill(upstream)
		second.await(t, blobsync.Available, branch)
		if sent := branch.blobs.Status().Sent; sent > second.Size*11/10 {
			t.Errorf("sent %d bytes of %d", sent, second.Size)
		}
		must(t, os.RemoveAll(m.settings[upstream].DataPath("blobs")))
		m.start(upstream)
		first.await(t, blobsync.Available, m.nodes[:]...)
		second.await(t, blobsync.Available, m.nodes[:]...)

		m.isolate(0)
		alone, err := m.nodes[0].blobs.Put(ctx, hq.app.NewID(), strings.NewReader("one copy"))
		must(t, err)
		wantCode(t, m.nodes[0].blobs.Replicate(ctx, alone), crm.CodeUnavailable)
	})
}

func TestBlobs_SlowLink(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		branch.stop()
		env, network := overWAN(t, 64)
		account := hq.mustCreate(t, "account", api.Fields{"name": "Harbor", "territory": "iberia"})
		large := attachRandom(t, hq, "account", account, 400_000)
		branch = startNodeWithEnv(t, branch.settings, env)
		time.Sleep(20 * time.Second)

		start := time.Now()
		var small []testFile
		for range 40 {
			small = append(small, attachRandom(t, hq, "account", account, 500))
		}
		for _, f := range small {
			f.await(t, blobsync.Available, branch)
		}
		if took := time.Since(start); took > 20*time.Second || branch.blobs.State(large.ID) == blobsync.Available {
			t.Errorf("40 small files took %v, or waited for the large one", took)
		}

		must(t, network.ResetSite("branch"))
		time.Sleep(15 * time.Second)
		branch.stop()
		before := branch.blobs.Status().Received
		branch = startNodeWithEnv(t, branch.settings, env)
		large.await(t, blobsync.Available, branch)
		if got, want := before+branch.blobs.Status().Received, large.Size+40*500; got != want {
			t.Errorf("received %d bytes across a reset and a restart, want %d", got, want)
		}
	})
}

func TestEmail_WaitsForAttachment(t *testing.T) {
	e := newEmailTest(t, "")
	ctx := t.Context()
	id := e.send(api.NewEmail{Draft: true}, "rui@acme.test")
	f := attachRandom(t, &testNode{api: e.sales}, "activity", id, 1000)
	must(t, errors.Join(e.blobs.Delete(ctx, f.ID), e.blobs.Collect(ctx)))
	e.wantCode("")(e.sales.Emails().Send(ctx, id))
	for _, running := range []bool{true, false} {
		eventually(t, func() error {
			if (e.queue.Running() > 0) != running {
				return errors.New("the first attempt has not ended")
			}
			return nil
		})
	}
	if m := e.awaitDelivery(id, "queued", ""); m.DeliveryNote != "" || m.Attachments[0].State != "uploading" {
		t.Errorf("got %+v, want no failure and an attachment that is uploading", m)
	}
	must(t, e.blobs.Store().Put(ctx, f.ID, bytes.NewReader(f.content)))
	e.elapsed.Add(int64(10 * time.Second))
	e.awaitDelivery(id, "sent", "")
}
