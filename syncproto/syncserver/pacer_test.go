package syncserver_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Each final batch can make a replica decide its pending edits again. A fast upload needs none until its end.
func TestSessionMachine_PacesBatchesDuringAnUpload(t *testing.T) {
	for name, c := range map[string]struct {
		edits, ops int
		reconnect  bool
	}{
		"many small edits":  {600, 1, true},
		"a few large edits": {12, 120, true},
		"within a session":  {600, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t)
			w.must(w.connect())
			w.must(w.pump())
			var last crm.Seq
			for i := range c.edits {
				var ops []crm.Op
				for k := range c.ops {
					ops = append(ops, inTerritory(w.account(fmt.Sprint("account ", i, k)), "north"))
				}
				last = w.commit(ops...)
			}
			if c.reconnect {
				w.must(w.connect())
				w.must(w.do(w.serverSession.Poll()))
			}
			leftPending := 0
			w.intercept = func(f syncproto.Frame) []syncproto.Frame {
				if b, ok := f.(*syncproto.Batch); ok && b.Final {
					leftPending += int(last - min(last, b.DecidedSeq))
				}
				return []syncproto.Frame{f}
			}
			w.pumpWithSlowPushes(time.Duration(c.ops) * 900 * time.Microsecond)
			w.checkConverged() // the end of the upload ends the pause
			if leftPending*c.ops > 200 {
				t.Errorf("the batches left a total of %d edits pending, want at most 200 ops", leftPending)
			}
		})
	}
}

// In a long upload, confirmations wait in proportion to the backlog, and everything else for at most 10 seconds.
func TestSessionMachine_DelaysOnlyConfirmationsDuringALongUpload(t *testing.T) {
	nothing := func(*fixture, crm.RecordID) {}
	patch := func(w *fixture, e crm.EntityID, id crm.RecordID, f crm.FieldID, v crm.Value) crm.Op {
		return crm.Op{Kind: crm.OpPatch, Entity: e, Record: id, BaseVersion: crm.Version{Rev: w.fsm.Head()}, Cells: []crm.Input{{Field: f, Value: v}}}
	}
	for name, c := range map[string]struct {
		event               func(w *fixture, account crm.RecordID) // after 25 seconds
		want                int                                    // seconds until the first batch
		backlog, opsPerEdit int
	}{
		"a huge backlog":      {nothing, 60, 1_000_000, 1},
		"a fifth is accepted": {nothing, 20, 100, 300},
		"nothing else":        {nothing, 50, 50_000, 1},
		"another territory":   {func(w *fixture, _ crm.RecordID) { w.commitAtMaster(inTerritory(w.account("x"), "south")) }, 50, 50_000, 1},
		"another record":      {func(w *fixture, _ crm.RecordID) { w.commitAtMaster(inTerritory(w.account("x"), "north")) }, 30, 50_000, 1},
		"another field": {func(w *fixture, id crm.RecordID) {
			const accNumber = 19
			w.commitAtMaster(patch(w, catalog.Account, id, accNumber, crm.TextValue("7")))
		}, 30, 50_000, 1},
		"a conflict": {func(w *fixture, id crm.RecordID) {
			w.commitAtMaster(patch(w, catalog.Account, id, accName, crm.TextValue("x")))
		}, 30, 50_000, 1},
		"a grant": {func(w *fixture, _ crm.RecordID) {
			w.commitAtMaster(patch(w, crm.EntitySite, w.site, crm.SiteTerritories, crm.ChoicesValue("north", "south")))
		}, 30, 50_000, 1},
		"a waiting read": {func(w *fixture, _ crm.RecordID) {
			_, err := w.serverSession.Receive(&syncproto.Heartbeat{T1: w.clock.UnixMilli(), ReadWaiting: true})
			w.must(err)
		}, 30, 50_000, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t)
			account := inTerritory(w.account("Acme"), "north")
			w.commitAtMaster(account)
			w.must(w.connect())
			w.must(w.pump())
			seconds := 0
			for sent := false; !sent && seconds < 100; {
				seconds++
				if w.clock = w.clock.Add(time.Second); seconds == 25 {
					c.event(w, account.Record)
				}
				op := patch(w, catalog.Account, account.Record, accName, crm.TextValue(fmt.Sprint("Acme ", seconds)))
				_, err := w.branch.Read(t.Context(), crm.Consistency{}, func(r *store.Reader) error {
					rec, err := r.Record(op.Entity, op.Record)
					op.BaseVersion = r.Version(rec)
					return err
				})
				w.must(err)
				w.commit(slices.Repeat([]crm.Op{op}, c.opsPerEdit)...)
				w.intercept = func(f syncproto.Frame) []syncproto.Frame {
					sent = sent || f.Kind() == syncproto.KindBatch
					return []syncproto.Frame{f}
				}
				frames, err := w.replicaSession.Poll()
				w.must(err)
				for _, f := range frames {
					if push, ok := f.(*syncproto.Push); ok {
						push.Remaining = uint32(c.backlog - seconds)
					}
					w.must(w.sendToMaster(f))
				}
				w.must(w.do(w.serverSession.Poll()))
			}
			if seconds != c.want {
				t.Errorf("the first batch came after %d s, want %d s", seconds, c.want)
			}
		})
	}
}

// pumpWithSlowPushes is like pump, but delivers a push only when no other frame is due.
func (w *fixture) pumpWithSlowPushes(timePerEdit time.Duration) {
	var pushes []syncproto.Frame
	for {
		frames, err := w.replicaSession.Poll()
		w.must(err)
		for _, f := range frames {
			if f.Kind() == syncproto.KindPush {
				pushes = append(pushes, f)
			} else {
				w.must(w.sendToMaster(f))
			}
		}
		act, err := w.serverSession.Poll()
		w.must(w.do(act, err))
		if len(frames)+len(act.Send) > 0 || act.Submit != nil {
			continue
		}
		if len(pushes) == 0 {
			return
		}
		w.clock = w.clock.Add(time.Duration(len(pushes[0].(*syncproto.Push).Mutations)) * timePerEdit)
		w.must(w.sendToMaster(pushes[0]))
		pushes = pushes[1:]
	}
}
