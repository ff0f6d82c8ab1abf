package syncserver_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// catchUpInShortSessions catches up in sessions that break after two batches, and calls between after each. It
// fails the test if the replica receives an item or an outcome twice, or needs a repair.
func (w *fixture) catchUpInShortSessions(between func(session int)) {
	w.t.Helper()
	received := map[string]bool{}
	once := func(what ...any) {
		if key := fmt.Sprint(what...); received[key] {
			w.t.Fatalf("received twice: %s", key)
		} else {
			received[key] = true
		}
	}
	for session := 0; w.branch.Status().Cursor != w.fsm.Head(); session++ {
		batches := 0
		w.intercept = func(f syncproto.Frame) []syncproto.Frame {
			if b, ok := f.(*syncproto.Batch); ok {
				if batches++; batches > 2 {
					return []syncproto.Frame{&syncproto.Refused{Code: crm.CodeUnavailable, Message: "cut"}}
				}
				for _, it := range b.Items {
					once(it)
				}
				for _, o := range b.Outcomes {
					once(o)
				}
			}
			return []syncproto.Frame{f}
		}
		w.must(w.connect())
		if w.advance(time.Second) == nil && session < 2 {
			w.t.Fatalf("the catch-up took only %d sessions", session+1)
		}
		w.disconnect()
		between(session)
	}
	w.intercept = nil
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.checkConverged()
	if n := w.branch.Status().RepairedTerritories; n > 0 {
		w.t.Errorf("%d repairs", n)
	}
}

// A grant resumes although its records are older than the cursor and share one revision, and although staged records
// are deleted or move meanwhile.
func TestResume_GrantWithinOneRevision(t *testing.T) {
	w := newFixture(t)
	var accounts []crm.Op
	for i := range 500 {
		accounts = append(accounts, w.create(catalog.Account, accName, crm.TextValue(fmt.Sprint(i)), accTerritory, crm.TextValue("south")))
	}
	slices.SortFunc(accounts, func(a, b crm.Op) int { return bytes.Compare(a.Record[:], b.Record[:]) }) // the order of the feed
	w.commitAtMaster(accounts...)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.disconnect()
	(&grantFixture{fixture: w}).grant("north", "south")
	w.catchUpInShortSessions(func(session int) {
		if session > 0 {
			return
		}
		if left := w.branch.Status().Transfer.RecordsLeft; left < 100 || left >= len(accounts) {
			t.Errorf("%d records are left after the first session", left)
		}
		base, north := crm.Version{Rev: w.fsm.Head()}, []crm.Input{{Field: accTerritory, Value: crm.TextValue("north")}}
		w.commitAtMaster(crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: accounts[0].Record, BaseVersion: base},
			crm.Op{Kind: crm.OpPatch, Entity: catalog.Account, Record: accounts[1].Record, BaseVersion: base, Cells: north})
	})
}

func TestResume_Outcomes(t *testing.T) {
	const edits = 500
	w := newFixture(t)
	w.must(w.connect())
	w.must(w.advance(time.Second))
	w.disconnect()
	w.commitAtMaster(inTerritory(w.account("later"), "north")) // outcomes are sent only if they are after the cursor
	w.rejectEdits(edits)
	w.must(w.branch.Close()) // so that it reads the journal again
	var err error
	w.branch, err = replica.Open(w.config)
	w.must(err)
	w.catchUpInShortSessions(func(int) {})
	for seq := crm.Seq(1); seq <= edits; seq++ {
		if o, ok, err := w.branch.Outcome(seq); err != nil || !ok || o.Message != rejectionMessage(seq) {
			t.Fatalf("edit %d: %+v %v %v", seq, o, ok, err)
		}
	}
}
