package server_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/blob/s3blob"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
	"github.com/tradepost-crm/tradepost/test/s3test"
)

func (f testFile) corrupt(t *testing.T, n *servertest.Node, size int) {
	must(t, os.WriteFile(f.path(n), make([]byte, size), 0o600))
}

func (f testFile) awaitIntact(t *testing.T, n *servertest.Node) {
	t.Helper()
	servertest.Eventually(t, func() error { return blob.Verify(t.Context(), n.Blobs().Store(), f.ID) })
}

func (f testFile) delete(t *testing.T, n *servertest.Node) {
	t.Helper()
	rec, _, err := n.Client.Records().Get(t.Context(), "file", f.Owner.String(), client.ReadOptions{})
	must(t, err)
	_, err = n.Client.Records().Delete(t.Context(), "file", rec.ID, rec.ETag, 0)
	must(t, err)
}

func (f testFile) wantFinding(t *testing.T, check func(context.Context) ([]api.Finding, error)) {
	t.Helper()
	if got, err := check(t.Context()); err != nil || len(got) != 1 || got[0].Item != f.Owner.String() {
		t.Errorf("got %v, %v, want one finding about the file", got, err)
	}
}

func TestBlobDamage_ScrubReplacesContent(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		account := hq.Create(t, "account", api.Fields{"name": "Harbor", "territory": "iberia"})
		changed, truncated := attachRandom(t, hq, "account", account, 100), attachRandom(t, hq, "account", account, 200)
		changed.awaitIntact(t, branch)
		truncated.awaitIntact(t, branch)
		branch.Stop()
		s := branch.Settings
		changed.corrupt(t, branch, 100)
		changed.wantFinding(t, func(ctx context.Context) ([]api.Finding, error) { return integrity.CheckDir(ctx, s.Dir, t.TempDir()) })
		truncated.corrupt(t, branch, 10)
		branch = servertest.Start(t, s, func(_ *config.Settings, env *config.Env) { env.ScrubRound = time.Minute })
		changed.awaitIntact(t, branch)
		truncated.awaitIntact(t, branch)
		families, err := branch.Registry().Gather()
		must(t, err)
		counted := 0.0
		for _, f := range families {
			if f.GetName() == "tradepost_file_damage_total" {
				counted = f.Metric[0].Counter.GetValue()
			}
		}
		if findings, err := branch.Client.Diagnostics().Check(t.Context()); err != nil || len(findings) > 0 || counted != 2 {
			t.Errorf("findings %v, %v; %v files counted as damaged, want 2", findings, err, counted)
		}
	})
}

func TestBlobDamage_OnlyMasterGetsBranchCopy(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		must(t, branch.Blobs().Collect(t.Context())) // the first collection offers all content
		f := attachRandom(t, hq, "account", hq.Create(t, "account", api.Fields{"name": "Harbor", "territory": "iberia"}), 100)
		f.awaitIntact(t, branch)
		must(t, os.Remove(f.path(hq)))
		f.wantFinding(t, hq.Client.Diagnostics().Check)
		f.corrupt(t, hq, 100)
		f.wantFinding(t, hq.Client.Diagnostics().Check)
		f.wantFinding(t, hq.Client.Diagnostics().Check) // although it was set aside
		<-time.After(4 * server.MissingCheckInterval)
		f.awaitIntact(t, hq)
		if rec, _, err := hq.Client.Records().Get(t.Context(), "file", f.Owner.String(), client.ReadOptions{}); err != nil || rec.Fields["missing"] != nil {
			t.Errorf("got %v, %v, want a file that is no longer marked", rec.Fields, err)
		}
	})
}

// The backup has only the record, and the branch has purged its copy with the account.
func TestBlobs_LossInRestoreIsReported(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: runs for an hour of virtual time")
	}
	for _, offline := range []bool{false, true} {
		testLossInRestore(t, offline)
	}
}

func testLossInRestore(t *testing.T, offline bool) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d := newRestoreDrill(t)
		changeSite(t, d.hq, d.lisbon, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(80)}})
		account := d.create(d.lisbon, "account", api.Fields{"name": "Harbor"})
		f := attachRandom(t, d.lisbon, "account", account, 100_000)
		d.backUp()
		d.porto.Stop()
		d.patch(d.hq, "account", account, api.Fields{"territory": "nordics"})
		f.await(t, blobsync.NotDownloaded, d.lisbon)
		<-time.After(30 * time.Minute) // the branch's reports become rare
		if offline {
			d.lisbon.Stop()
		}
		if d.restore(); offline {
			<-time.After(5 * server.MissingCheckInterval)
			if err := f.download(t, d.hq); crm.CodeOf(err) != crm.CodeFileUnavailable {
				t.Errorf("while the branch is offline: got %v, want file_unavailable", err)
			}
			d.lisbon = servertest.Start(t, d.lisbon.Settings)
		}
		<-time.After(4 * server.MissingCheckInterval)
		for _, n := range []*servertest.Node{d.hq, d.lisbon} {
			if err := f.download(t, n); crm.CodeOf(err) != records.CodeFileMissing {
				t.Errorf("at the %s: got %v, want file_missing", n.Identity().Role, err)
			}
		}
		for entity, filter := range map[string]string{"file": "missing", "review": `code == "file_missing"`} {
			count := 0
			for _, err := range d.hq.Client.Records().List(t.Context(), entity, client.Query{Filter: filter}) {
				must(t, err)
				count++
			}
			if count != 1 {
				t.Errorf("%d records of %s match %s, want 1", count, entity, filter)
			}
		}
	})
}

func TestBlobSnapshot_ReportsMissingAndDamagedFiles(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		changeSite(t, hq, branch, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(80)}})
		account := branch.Create(t, "account", api.Fields{"name": "Harbor"})
		uploading := attachRandom(t, branch, "account", account, 200_000)
		uploading.await(t, blobsync.Uploading, hq)
		damaged, deleted := attachRandom(t, hq, "account", account, 100), attachRandom(t, hq, "account", account, 200)
		deleted.delete(t, hq)
		ctx, path := t.Context(), filepath.Join(t.TempDir(), "snapshot.db")
		b, err := server.SaveBackup(ctx, path, func(w io.Writer) error { return hq.WriteSnapshot(ctx, w) })
		if want := (backupset.FileCount{Files: 2, FileBytes: 300, MissingFiles: 1}); err != nil || b.FileCount != want {
			t.Fatalf("got %+v, %v, want %+v", b.FileCount, err, want)
		}
		later := attachRandom(t, hq, "account", account, 300)
		uploading.awaitIntact(t, hq)
		damaged.awaitIntact(t, branch)
		hq.Stop()

		content, err := os.ReadFile(path)
		must(t, err)
		content[bytes.Index(content, damaged.content)]++
		must(t, os.WriteFile(path, content, 0o600))
		_, err = recovery.VerifySnapshot(ctx, path)
		servertest.WantCode(t, err, crm.CodeCorrupt)
		must(t, errors.Join(os.Remove(uploading.path(hq)), os.Remove(damaged.path(hq)), os.Remove(deleted.path(hq))))
		result, err := recovery.Restore(ctx, hq.Settings, path, servertest.Env())
		if err != nil || result.Files != 1 || len(result.MissingFiles) != 2 || slices.Contains(result.MissingFiles, deleted.Owner) {
			t.Fatalf("got %+v, %v, want the deleted file restored and two missing", result, err)
		}
		must(t, blob.Verify(ctx, datadir.Blobs(result.PreviousDir), later.ID))
		hq = servertest.Start(t, hq.Settings)
		uploading.awaitIntact(t, hq)
		damaged.awaitIntact(t, hq)
	})
}

func TestBlobErasure_CoversRecycleBin(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		account := hq.Create(t, "account", api.Fields{"name": "Harbor", "territory": "iberia"})
		contact := hq.Create(t, "contact", api.Fields{"last_name": "Silva", "account": account})
		f := attachRandom(t, hq, "contact", contact, 100)
		f.awaitIntact(t, branch)
		f.delete(t, hq)
		_, err := hq.Client.Privacy().Erase(t.Context(), api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
		must(t, err)
		f.await(t, blobsync.NotDownloaded, hq, branch)
	})
}

func TestBlobExpiry_FreesSpace(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: runs a master for an hour of virtual time")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		account := hq.Create(t, "account", api.Fields{"name": "Harbor", "territory": "iberia"})
		kept, deleted := attachRandom(t, hq, "account", account, 100), attachRandom(t, hq, "account", account, 200)
		must(t, errors.Join(kept.download(t, hq), deleted.download(t, hq))) // sets their file times to virtual time
		deleted.delete(t, hq)
		awaitVerifiedSync(t, branch)
		<-time.After(10 * time.Minute) // the branch reports its cursor
		branch.Stop()
		hq.Stop()
		<-time.After(crm.DeletedRetention)
		hq = servertest.Start(t, hq.Settings)
		hq.ConfirmClock(t)
		<-time.After(time.Hour + time.Minute) // the leader empties the recycle bin hourly
		must(t, hq.Blobs().Collect(t.Context()))
		if got := hq.StoredBlobs(t); !slices.Equal(got, []blob.ID{kept.ID}) {
			t.Errorf("the master has %v, want only %v", got, kept.ID)
		}
	})
}

// An agedBucket lists its blobs as a year older than they are.
type agedBucket struct{ *s3blob.Store }

func (b agedBucket) List(ctx context.Context) iter.Seq2[blob.Info, error] {
	return func(yield func(blob.Info, error) bool) {
		b.Store.List(ctx)(func(info blob.Info, err error) bool {
			info.StoredAt = info.StoredAt.AddDate(-1, 0, 0)
			return yield(info, err)
		})
	}
}

func TestBlobBucket_KeepsContentOfAnotherTimeline(t *testing.T) {
	ctx, server, dir := t.Context(), s3test.New(t), blob.Dir(t.TempDir())
	settings := s3blob.Settings{Bucket: server.URL("files"), CredentialsFile: server.CredentialsFile}
	bucket, err := s3blob.Open(settings, dir, s3test.Loopback)
	must(t, err)
	hq, _ := newPair(t)
	inTimeline := func(timeline uint64) *blobsync.Replicator {
		cluster := blobsync.Cluster{Position: blobsync.Position{Timeline: timeline, Rev: 1}}
		return blobsync.New(blobsync.Config{Dir: dir, Store: agedBucket{bucket}, Shared: true, Records: hq.Backend(),
			Cluster: func() (blobsync.Cluster, error) { return cluster, nil }})
	}
	original, restored := inTimeline(1), inTimeline(2)
	must(t, original.Collect(ctx))
	id, err := original.Put(ctx, hq.App().NewID(), bytes.NewReader([]byte("after the backup")))
	must(t, errors.Join(err, restored.Collect(ctx), original.Collect(ctx), blob.Verify(ctx, bucket, id)))

	must(t, errors.Join(bucket.RemoveMarks(ctx), restored.Collect(ctx)))
	if kept, err := restored.Has(ctx, id); kept || err != nil {
		t.Errorf("the only user of the bucket kept unused content: %v", err)
	}
}
