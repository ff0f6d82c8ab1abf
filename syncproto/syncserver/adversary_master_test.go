package syncserver_test

import (
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// tamperBatch returns a function that tampers with the master's batches.
func tamperBatch(tamper func(*fixture, *syncproto.Batch)) func(*fixture, syncproto.Frame) []syncproto.Frame {
	return func(w *fixture, f syncproto.Frame) []syncproto.Frame {
		if b, ok := f.(*syncproto.Batch); ok {
			tamper(w, b)
		}
		return []syncproto.Frame{f}
	}
}

// tamperRecord returns a function that tampers with the records in a batch and removes its digests.
func tamperRecord(tamper func(*fixture, *crm.Record)) func(*fixture, syncproto.Frame) []syncproto.Frame {
	return tamperBatch(func(w *fixture, b *syncproto.Batch) {
		for i := range b.Items {
			it := &b.Items[i]
			rec, err := crm.DecodeRecord(it.Entity, it.ID, it.Body)
			w.must(err)
			tamper(w, rec)
			it.Body = crm.AppendRecord(nil, rec)
		}
		b.Digests = nil
	})
}

// before returns a function that injects frames before each frame of the master.
func before(injected ...syncproto.Frame) func(*fixture, syncproto.Frame) []syncproto.Frame {
	return func(_ *fixture, f syncproto.Frame) []syncproto.Frame { return append(slices.Clone(injected), f) }
}

// When a master sends invalid frames, the replica's base stays at its previous revision. A pending edit
// stays in the outbox and is decided exactly once after the master resumes sending valid frames.
func TestAdversary_Master(t *testing.T) {
	const repaired crm.Code = "repaired" // the replica drops the batch and requests a repair in the same session
	restamp := func(rev crm.Rev) func(*fixture, *crm.Record) {
		return func(_ *fixture, r *crm.Record) {
			r.Stamp.Rev = rev
			for i := range r.Cells {
				r.Cells[i].Stamp.Rev = rev
			}
		}
	}
	for _, tt := range []struct {
		name   string
		tamper func(*fixture, syncproto.Frame) []syncproto.Frame
		code   crm.Code // error code with which the replica ends the session; "" if it continues
	}{
		{"a batch before the cursor", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.From, b.To = b.From-2, b.To-2 }), syncproto.CodeFrame},
		{"a batch that leaves out a rev", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.From++; b.To++ }), syncproto.CodeFrame},
		{"a batch of another timeline", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.Timeline++ }), syncproto.CodeFrame},
		{"a decision on a nonexistent edit", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.DecidedSeq = 1 << 40 }), syncproto.CodeFrame},
		{"a retracted decision", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.DecidedSeq = 0 }), syncproto.CodeFrame},
		{"an outcome of an edit that was never made", tamperBatch(func(_ *fixture, b *syncproto.Batch) {
			b.Outcomes = []crm.Outcome{{Node: branchNode, Seq: 99, Rev: b.To, Kind: crm.Rejected, Code: crm.CodeInvalid}}
		}), syncproto.CodeFrame},
		{"a record with a future revision", tamperRecord(restamp(1 << 40)), syncproto.CodeFrame},
		{"a record that is pending", tamperRecord(restamp(crm.Pending)), syncproto.CodeFrame},
		{"a record with an older revision", tamperRecord(restamp(1)), syncproto.CodeFrame},
		{"a malformed record", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.Items[0].Body = []byte{1, 2, 3} }), syncproto.CodeFrame},
		{"a tombstone with a live record", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.Items[0].Kind = syncproto.ItemDeleted }), syncproto.CodeFrame},
		{"a partial record with the wrong ID", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.Items[0].ID[15]++; b.Items[0].Partial = true }), repaired},
		{"a record of an unknown entity", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.Items[0].Entity = 60_000 }), repaired},
		{"a forged value", tamperBatch(func(w *fixture, b *syncproto.Batch) {
			rec, err := crm.DecodeRecord(b.Items[0].Entity, b.Items[0].ID, b.Items[0].Body)
			w.must(err)
			rec.Cells[0].Value = crm.TextValue("forged")
			b.Items[0].Body = crm.AppendRecord(nil, rec)
		}), repaired},
		{"a removed record", tamperBatch(func(_ *fixture, b *syncproto.Batch) { b.Items = nil }), repaired},
		{"a Hello", before(&syncproto.Hello{NextSeq: 1}), syncproto.CodeFrame},
		{"a Push", before(&syncproto.Push{First: 1, Mutations: [][]byte{make([]byte, 64)}}), syncproto.CodeFrame},
		{"a second Welcome", before(&syncproto.Welcome{Proto: syncproto.MaxVersion, Timeline: 99, Incarnation: 9}), syncproto.CodeFrame},
		{"an acknowledgment of unsent edits", before(&syncproto.Pushed{Seq: 1 << 40}), ""},
		{"a gap beyond the last edit", before(&syncproto.Gap{Expected: 1 << 40}), ""},
		{"a one-hour Busy", before(&syncproto.Busy{RetryAfterMillis: 3_600_000}), ""},
		{"unsolicited replies", before(&syncproto.Answer{ID: 99, Rev: crm.Pending - 1}, &syncproto.Heartbeat{Reply: true, ID: 99}), ""},
		{"a flood of heartbeats", before(slices.Repeat([]syncproto.Frame{&syncproto.Heartbeat{T1: 1}}, 10_000)...), ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newFixture(t)
			account := w.create(catalog.Account, accName, crm.TextValue("NORTHERN"), accTerritory, crm.TextValue("north"))
			w.commitAtMaster(account)
			w.must(w.connect())
			w.must(w.advance(time.Second))
			w.commit(w.account("decided"))
			w.must(w.advance(time.Second))
			cursor := w.branch.Status().Cursor

			w.commitAtMaster(crm.Op{Kind: crm.OpPatch, Entity: catalog.Account, Record: account.Record, BaseVersion: crm.Version{Timeline: 7, Rev: cursor},
				Cells: []crm.Input{{Field: accName, Value: crm.TextValue("Renamed")}}})
			w.intercept = func(f syncproto.Frame) []syncproto.Frame { return tt.tamper(w, f) }
			err := w.deliverDueFrames()
			wantEnd := tt.code != "" && tt.code != repaired
			if (err != nil) != wantEnd || wantEnd && crm.CodeOf(err) != tt.code {
				t.Errorf("ended with %v, want %q", err, tt.code)
			}
			if s := w.branch.Status(); tt.code == repaired && len(s.Diverged) == 0 {
				t.Error("no territory is marked as diverged")
			}
			if s := w.branch.Status(); tt.code != "" && s.Cursor != cursor || s.CommittedSeq != 1 {
				t.Errorf("cursor moved from %d to %d, CommittedSeq = %d", cursor, s.Cursor, s.CommittedSeq)
			}
			seq := w.commit(w.account("waits"))
			w.intercept = nil
			if wantEnd {
				w.must(w.connect())
			}
			w.must(w.advance(2 * time.Minute))
			w.checkConverged()
			if o, ok, err := w.branch.Outcome(seq); err != nil || !ok || o.Kind != crm.Accepted {
				t.Errorf("the pending edit: %+v %v %v", o, ok, err)
			}
		})
	}
}

// deliverDueFrames sends the master's due frames once.
func (w *fixture) deliverDueFrames() error {
	w.t.Helper()
	act, err := w.serverSession.Poll()
	return w.do(act, err)
}

// If a master sends a territory that the replica is not granted, none of it is readable and its data is
// removed.
func TestAdversary_MasterFeedsAForeignTerritory(t *testing.T) {
	w := newFixture(t)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("x"), accTerritory, crm.TextValue("north")))
	tamper := tamperRecord(func(_ *fixture, r *crm.Record) { r.Territory = 99 })
	w.intercept = func(f syncproto.Frame) []syncproto.Frame { return tamper(w, f) }
	w.must(w.deliverDueFrames())
	found, err := w.branch.Check(t.Context())
	if err != nil || len(found) > 0 {
		t.Errorf("check: %+v %v", found, err)
	}
	accounts := 0
	_, err = w.branch.Read(t.Context(), crm.Consistency{}, func(r *store.Reader) (err error) {
		accounts, err = r.Count(catalog.Account)
		return err
	})
	if err != nil || accounts != 0 {
		t.Errorf("%d accounts can be read, %v", accounts, err)
	}
}

// An invalid Welcome is rejected and does not change the node's files.
func TestAdversary_Welcome(t *testing.T) {
	for _, tt := range []struct {
		name   string
		tamper func(*syncproto.Welcome)
	}{
		{"a head below the Cursor", func(w *syncproto.Welcome) { w.Head = 1 }},
		{"a backup above the head", func(w *syncproto.Welcome) { w.BackupRev = w.Head + 1 }},
		{"no incarnation", func(w *syncproto.Welcome) { w.Incarnation = 0 }},
		{"a version that was not offered", func(w *syncproto.Welcome) { w.Proto = 99 }},
		{"more chain hashes than edits", func(w *syncproto.Welcome) { w.ChainHistory = make([]crm.ChainHash, 2) }},
		{"a wrong chain hash", func(w *syncproto.Welcome) { w.LastHash[0]++ }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newFixture(t)
			w.must(w.connect())
			w.must(w.advance(time.Second))
			w.commit(w.account("one"))
			w.must(w.advance(time.Second))
			w.disconnect()
			before, err := w.branch.Hello()
			w.must(err)
			answer := w.evaluateHello(before).(*syncproto.Welcome)
			tt.tamper(answer)
			if _, err := w.branch.StartSession(before, answer, w.clock); err == nil {
				t.Error("the invalid Welcome was accepted")
			}
			after, err := w.branch.Hello()
			w.must(err)
			if after.Cursor != before.Cursor || after.NextSeq != before.NextSeq || after.Chain != before.Chain || after.Incarnation != before.Incarnation {
				t.Errorf("Hello changed from %+v to %+v", before, after)
			}
			w.must(w.connect())
			w.must(w.advance(time.Second))
			w.checkConverged()
		})
	}
}
