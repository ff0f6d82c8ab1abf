package master

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

func TestFeed_EachSiteGetsItsTerritories(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		warsaw, madrid := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid")
		warsaw.connect(m)
		madrid.connect(m)
		northern, southern := newID(), newID()
		r.commit(m, createAccount(northern, "Fjord AS", "north"))
		rev := r.commit(m, createAccount(southern, "Tejo SA", "south"), createNote(newID(), southern, "called"))
		warsaw.applyUntil(rev)
		madrid.applyUntil(rev)
		warsaw.assertDigestsMatch(m, crm.Shared, territory(r, "north"))
		madrid.assertDigestsMatch(m, crm.Shared, territory(r, "south"))

		rev = r.commit(m, edittest.PatchOp(entityAccount, northern, accountPhone, crm.PhoneValue("+47 123 45 678")))
		warsaw.applyUntil(rev)
		warsaw.assertDigestsMatch(m, crm.Shared, territory(r, "north"))

		rev = r.commit(m, crm.Op{Kind: crm.OpDelete, Entity: entityAccount, Record: southern, BaseVersion: crm.Version{Rev: crm.Pending - 1}})
		madrid.applyUntil(rev)
		madrid.assertDigestsMatch(m, crm.Shared, territory(r, "south"))
		if got := madrid.base[store.RecordKey{Entity: entityAccount, ID: southern}]; got == nil || !got.Deleted {
			t.Errorf("the branch holds %+v, want a tombstone", got)
		}
	})
}

func TestFeed_AnAccountMovesWithItsTreeAtOneRev(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		warsaw, madrid := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid")
		id := newID()
		r.commit(m, createAccount(id, "Nomad Ltd", "north"))
		for i := range 40 {
			r.commit(m, createNote(newID(), id, fmt.Sprintf("note %d", i)))
		}
		warsaw.connect(m)
		madrid.connect(m)
		warsaw.applyUntil(m.raftNode.Head())
		madrid.applyUntil(m.raftNode.Head())

		rev := r.commit(m, edittest.PatchOp(entityAccount, id, accountTerritory, crm.TextValue("south")))
		warsaw.applyUntil(rev)
		madrid.applyUntil(rev)
		warsaw.assertDigestsMatch(m, crm.Shared, territory(r, "north"))
		madrid.assertDigestsMatch(m, crm.Shared, territory(r, "south"))
		if n := countOf(warsaw, entityNote); n != 0 {
			t.Errorf("%d notes remain at the old site, want 0", n)
		}
		if n := countOf(madrid, entityNote); n != 40 {
			t.Errorf("%d notes arrived, want 40", n)
		}
	})
}

func countOf(b *branch, e crm.EntityID) (n int) {
	for _, rec := range b.base {
		if rec.Entity == e {
			n++
		}
	}
	return n
}

func TestFeed_MoveBetweenTwoTerritoriesOfOneSite(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		r.setGrants(m, "warsaw", "north", "south")
		b := r.branch("warsaw", "Warsaw")
		id := newID()
		r.commit(m, createAccount(id, "Nomad Ltd", "north"), createNote(newID(), id, "hello"))
		b.connect(m)
		b.applyUntil(m.raftNode.Head())
		for _, to := range []string{"south", "north", "south"} {
			rev := r.commit(m, edittest.PatchOp(entityAccount, id, accountTerritory, crm.TextValue(to)))
			b.applyUntil(rev)
			b.assertDigestsMatch(m, crm.Shared, territory(r, "north"), territory(r, "south"))
		}
	})
}

func TestFeed_GrantRevokeGrantAgain(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		existingID, deletedID := newID(), newID()
		r.commit(m, createAccount(existingID, "Tejo SA", "south"))
		r.commit(m, createAccount(deletedID, "Douro SA", "south"))
		south := territory(r, "south")

		b.applyUntil(r.setGrants(m, "warsaw", "north", "south"))
		b.assertDigestsMatch(m, crm.Shared, territory(r, "north"), south)

		b.applyUntil(r.setGrants(m, "warsaw", "north"))
		r.commit(m, crm.Op{Kind: crm.OpDelete, Entity: entityAccount, Record: deletedID, BaseVersion: crm.Version{Rev: crm.Pending - 1}})
		rev := r.commit(m, createAccount(newID(), "Minho SA", "south"))
		for b.cursor < rev {
			batch := expectFrame[*syncproto.Batch](b)
			for _, it := range batch.Items {
				if it.Entity == entityAccount {
					t.Errorf("account %s was replicated without a grant", it.ID)
				}
			}
			b.apply(batch)
		}

		// The branch kept the records while the grant was revoked, because purging is the replica's job.
		rev = r.setGrants(m, "warsaw", "north", "south")
		for b.cursor < rev {
			batch := expectFrame[*syncproto.Batch](b)
			if batch.To >= rev && !slices.Equal(batch.FullTerritories, []crm.TerritoryID{south}) {
				t.Errorf("batch.FullTerritories = %v, want [%d]", batch.FullTerritories, south)
			}
			for _, it := range batch.Items {
				if it.Kind == syncproto.ItemDeleted {
					t.Errorf("a full territory copy contains a tombstone: %s", it.ID)
				}
			}
			b.apply(batch)
		}
		b.assertDigestsMatch(m, crm.Shared, territory(r, "north"), south)
	})
}

func TestFeed_ReconnectResumesFromCursor(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		id := newID()
		r.commit(m, createAccount(id, "Fjord AS", "north"))
		b.connect(m)
		b.applyUntil(m.raftNode.Head())
		b.disconnect()

		for i := range 100 { // coalesced: one item, with one cell
			r.commit(m, edittest.PatchOp(entityAccount, id, accountPhone, crm.PhoneValue(fmt.Sprintf("+48 22 1000%03d", i))))
		}
		b.connect(m)
		batch := expectFrame[*syncproto.Batch](b)
		changed := slices.DeleteFunc(slices.Clone(batch.Items), func(it syncproto.Item) bool { return it.Entity == crm.EntityNode }) // ignore lease updates
		if len(changed) != 1 || !changed[0].Partial || len(batch.Digests) != 2 {
			t.Errorf("got %d items and %d digests, want 1 partial item and 2 digests: %+v", len(changed), len(batch.Digests), changed)
		}
		b.apply(batch)
		b.assertDigestsMatch(m, crm.Shared, territory(r, "north"))

		b.disconnect()
		b.timeline++ // as after a cluster restore
		f, err := b.dial(m, b.hello())
		if err != nil {
			t.Fatal(err)
		}
		w := f.(*syncproto.Welcome)
		b.timeline, b.cursor, b.base = w.Timeline, 0, map[store.RecordKey]*crm.Record{}
		b.listen()
		b.applyUntil(w.Head)
		b.assertDigestsMatch(m, crm.Shared, territory(r, "north"))
	})
}

func TestFeed_ResendsRequestedTerritory(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		id := newID()
		r.commit(m, createAccount(id, "Fjord AS", "north"))
		b.connect(m)
		b.applyUntil(m.raftNode.Head())
		delete(b.base, store.RecordKey{Entity: entityAccount, ID: id}) // simulate a disk error
		h := b.hello()
		h.Resend = []crm.TerritoryID{territory(r, "north")}
		if _, err := b.dial(m, h); err != nil {
			t.Fatal(err)
		}
		b.listen()
		batch := expectFrame[*syncproto.Batch](b)
		if !slices.Equal(batch.FullTerritories, h.Resend) {
			t.Errorf("batch.FullTerritories = %v, want %v", batch.FullTerritories, h.Resend)
		}
		b.apply(batch)
		b.assertDigestsMatch(m, crm.Shared, territory(r, "north"))
	})
}

// emptyBatchDelay is the approximate delay before a replica is sent a revision that has no changes for it.
const emptyBatchDelay = 200 * time.Millisecond

func TestFeed_DelaysEmptyBatches(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.applyUntil(m.raftNode.Head())
		start := time.Now()
		var rev crm.Rev
		for i := range 10 {
			rev = r.commit(m, createAccount(newID(), fmt.Sprintf("south %d", i), "south"))
		}
		batches := 0
		for b.cursor < rev {
			batch := expectFrame[*syncproto.Batch](b)
			if len(batch.Items) > 0 {
				t.Errorf("got items %+v, want an empty batch", batch.Items)
			}
			batches++
			b.apply(batch)
		}
		if took := time.Since(start); batches != 1 || took < emptyBatchDelay/2 || took > 3*emptyBatchDelay {
			t.Errorf("%d batches after %v, want 1 after about %v", batches, took, emptyBatchDelay)
		}

		start = time.Now()
		b.push(1, b.mutation(createAccount(newID(), "mine", "north")))
		expectFrame[*syncproto.Pushed](b)
		for b.decidedSeq < 1 {
			b.apply(expectFrame[*syncproto.Batch](b))
		}
		if took := time.Since(start); took > emptyBatchDelay {
			t.Errorf("the branch's own edit took %v", took)
		}
	})
}

// A stubFeed is a feed that the test reads directly, without a session.
type stubFeed struct {
	*syncserver.Feed
	m *Master
}

func newStubFeed(r *testCluster, b *branch, h *syncproto.Hello) stubFeed {
	m := r.masters[0].Master
	h.Node = crm.NodeID(b.cert.Identity.Node)
	welcome := &syncproto.Welcome{Proto: syncproto.MaxVersion, Timeline: b.timeline}
	return stubFeed{syncserver.NewFeed(m.server.MembershipCache(), b.cert.Identity.Site, h, welcome), m}
}

// nextBatch reads the next batch as a session would send it.
func (f stubFeed) nextBatch(t *testing.T) (batch *syncproto.Batch) {
	t.Helper()
	err := f.m.raftNode.DB().View(func(tx *store.Tx) (err error) {
		batch, err = f.Next(tx)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if raw, err := syncproto.AppendFrame(nil, batch); err != nil || len(raw) > syncproto.MaxFrame {
		t.Fatalf("a batch of %d bytes: %v", len(raw), err)
	}
	f.RecordSent(batch)
	return batch
}

func TestFeed_CatchUpInPartsIsAnExactPrefix(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		r.setGrants(m, "warsaw", "north", "south")
		b := r.branch("warsaw", "Warsaw")
		r.read(m, func(tx *store.Tx) (err error) { b.timeline, err = tx.Timeline(); return err })
		text := strings.Repeat("long text ", 1000)
		var accounts, notes []crm.RecordID
		for i := range 18 {
			id := newID()
			r.commit(m, createAccount(id, fmt.Sprintf("account %d", i), []string{"north", "south"}[i%2]))
			accounts = append(accounts, id)
			for range 10 {
				n := newID()
				r.commit(m, createNote(n, id, text))
				notes = append(notes, n)
			}
		}
		sink := b.sink()
		// Between parts, both sent and unsent records are changed, deleted and moved, one revision each.
		version := crm.Version{Rev: crm.Pending - 1}
		editsBetweenParts := []func(){
			func() { r.commit(m, edittest.PatchOp(entityNote, notes[0], noteText, crm.TextValue("changed"))) },
			func() {
				r.commit(m, crm.Op{Kind: crm.OpDelete, Entity: entityNote, Record: notes[1], BaseVersion: version})
			},
			func() {
				r.commit(m, edittest.PatchOp(entityAccount, accounts[0], accountTerritory, crm.TextValue("south")))
			},
			func() {
				r.commit(m, crm.Op{Kind: crm.OpDelete, Entity: entityAccount, Record: accounts[11], BaseVersion: version})
			},
			func() { r.setGrants(m, "warsaw", "south") },
			func() {
				r.commit(m, edittest.PatchOp(entityAccount, accounts[3], accountTerritory, crm.TextValue("east")))
			},
			func() { r.commit(m, createAccount(newID(), "late", "south")) },
		}

		f := newStubFeed(r, b, &syncproto.Hello{Timeline: b.timeline, NextSeq: 1})
		parts := 0
		for {
			batch := f.nextBatch(t)
			sink.apply(batch)
			if batch.Final {
				break
			}
			if batch.Upto.CompleteRev() >= batch.To {
				t.Errorf("non-final part has Upto %d, want less than To %d", batch.Upto.Rev, batch.To)
			}
			if parts < len(editsBetweenParts) {
				editsBetweenParts[parts]()
				r.awaitHead(m)
			}
			if parts++; parts == 3 { // end the session, revoke and restore the grant, and resume in a new session
				r.setGrants(m, "warsaw", "north")
				r.commit(m, crm.Op{Kind: crm.OpDelete, Entity: entityNote, Record: notes[10], BaseVersion: version})
				r.setGrants(m, "warsaw", "north", "south")
				r.awaitHead(m)
				staged := syncproto.Checkpoint{Since: 1, AsOf: batch.To, Upto: batch.Upto}
				f = newStubFeed(r, b, &syncproto.Hello{Timeline: b.timeline, NextSeq: 1, Staged: staged})
			}
		}
		if parts < len(editsBetweenParts) {
			t.Fatalf("got only %d parts, too few to run every edit between them", parts)
		}
		purge(sink, territory(r, "north"))
		sink.assertDigestsMatch(m, crm.Shared, territory(r, "south"))

		// Repeat as an incremental catch-up of a branch that already has a base.
		cursor := sink.cursor
		for i, n := range notes {
			if i%2 == 0 && i > 0 {
				op := edittest.PatchOp(entityNote, n, noteText, crm.TextValue(fmt.Sprint(i)+text))
				_, err := m.Commit(t.Context(), crm.Request{Actor: "boss", Ops: []crm.Op{op}})
				if err != nil && crm.CodeOf(err) != crm.CodeDeleted {
					t.Fatal(err)
				}
			}
		}
		r.awaitHead(m)
		f = newStubFeed(r, b, &syncproto.Hello{Timeline: b.timeline, NextSeq: 1, Cursor: cursor})
		for parts, done := 0, false; !done; parts++ {
			batch := f.nextBatch(t)
			for _, it := range batch.Items {
				if it.Kind == syncproto.ItemRecord && !it.Partial && it.Entity == entityNote {
					t.Errorf("note %s was sent in full, want only the changed fields", it.ID)
				}
			}
			sink.apply(batch)
			if done = batch.Final; !done {
				r.commit(m, edittest.PatchOp(entityAccount, accounts[1], accountPhone, crm.PhoneValue(fmt.Sprintf("+351 21 000 0%d", parts))))
				r.awaitHead(m)
			}
		}
		sink.assertDigestsMatch(m, crm.Shared, territory(r, "south"))
	})
}

// purge drops a territory's records, as a replica does when its grant is revoked.
func purge(b *branch, t crm.TerritoryID) {
	for k, rec := range b.base {
		if rec.Territory == t {
			delete(b.base, k)
		}
	}
}

// awaitHead waits until all evaluated entries are committed to bbolt.
func (r *testCluster) awaitHead(m *testMaster) {
	r.t.Helper()
	if err := m.raftNode.WaitRev(r.t.Context(), m.raftNode.Evaluated()); err != nil {
		r.t.Fatal(err)
	}
}

type discard struct{}

func (discard) Read([]byte) (int, error)    { select {} }
func (discard) Write(p []byte) (int, error) { return len(p), nil }

func TestFeed_OneRevLargerThanAPart(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("madrid", "Madrid")
		id := newID()
		r.commit(m, createAccount(id, "Huge plc", "north"))
		for range 50 {
			r.commit(m, createNote(newID(), id, strings.Repeat("long text ", 1500)))
		}
		b.connect(m)
		b.applyUntil(m.raftNode.Head())
		rev := r.commit(m, edittest.PatchOp(entityAccount, id, accountTerritory, crm.TextValue("south")))
		parts := 0
		for b.cursor < rev {
			batch := expectFrame[*syncproto.Batch](b)
			parts++
			b.apply(batch)
		}
		if parts < 3 {
			t.Errorf("got %d parts, want at least 3", parts)
		}
		b.assertDigestsMatch(m, crm.Shared, territory(r, "south"))
	})
}

func TestFeed_SlowReplicaCatchesUpWithoutBlockingOthers(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		slow, fast := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid")
		if _, err := slow.dial(m, slow.hello()); err != nil { // it then stops reading
			t.Fatal(err)
		}
		slow.timeline = m.Status().Timeline
		fast.connect(m)
		id := newID()
		r.commit(m, createAccount(id, "Fjord AS", "north"))
		for range 200 {
			r.commit(m, createNote(newID(), id, randomText(12<<10)))
		}
		rev := r.commit(m, createAccount(newID(), "Tejo SA", "south"))
		fast.applyUntil(rev)
		fast.assertDigestsMatch(m, crm.Shared, territory(r, "south"))
		for _, l := range r.net.Links() {
			if sent := l.BytesAB + l.BytesBA; (l.A == "Warsaw" || l.B == "Warsaw") && sent > 200_000 {
				t.Errorf("the slow session is not waiting for its replica: it sent %d bytes", sent)
			}
		}
		slow.listen()
		slow.applyUntil(rev)
		slow.assertDigestsMatch(m, crm.Shared, territory(r, "north"))
	})
}

func randomText(bytes int) string {
	b := make([]byte, bytes)
	rand.Read(b)
	return hex.EncodeToString(b)
}
