package syncserver_test

import (
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A slow replica does not get one batch per commit. Beyond a few thousand unapplied items, two batches are
// outstanding and later commits are coalesced into one. A replica that keeps up gets every commit
// immediately.
func TestSessionMachine_CoalescesBatchesForSlowReplica(t *testing.T) {
	w := newFixture(t)
	commitAccounts := func(items int) {
		for remaining := items; remaining > 0; remaining -= 250 {
			var ops []crm.Op
			for range min(remaining, 250) {
				ops = append(ops, w.create(catalog.Account, accName, crm.TextValue(fmt.Sprint(remaining)), accTerritory, crm.TextValue("north")))
			}
			w.commitAtMaster(ops...)
		}
	}
	commitAccounts(2000) // a large bootstrap opens the window
	w.must(w.connect())
	w.must(w.pump())
	due := func() (batches []*syncproto.Batch) {
		act, err := w.serverSession.Poll()
		w.must(err)
		for _, f := range act.Send {
			if b, ok := f.(*syncproto.Batch); ok {
				batches = append(batches, b)
			}
		}
		return batches
	}
	for i := range 10 {
		commitAccounts(5)
		b := due()
		if len(b) != 1 || len(b[0].Items) != 5 {
			t.Fatalf("small commit %d is not sent at once: %v", i, b)
		}
		w.must(w.sendToReplica(b[0]))
	}
	w.must(w.pump())

	var waiting []*syncproto.Batch
	for i := range 5 {
		commitAccounts(1000)
		b := due()
		if sent := len(b) == 1; sent != (i < 2) {
			t.Fatalf("commit %d of 1,000 items: %d batches are sent", i, len(b))
		}
		waiting = append(waiting, b...)
	}
	w.must(w.sendToReplica(waiting[0]))
	if b := due(); len(b) > 0 {
		t.Fatal("a batch is sent before the replica reports")
	}
	reports, err := w.replicaSession.Poll()
	w.must(err)
	for _, f := range reports {
		w.must(w.sendToMaster(f))
	}
	w.must(w.sendToReplica(waiting[1])) // it was sent first
	items, final := 0, 0
	for range 5 { // the parts of one batch
		for _, b := range due() {
			if items += len(b.Items); b.Final {
				final++
			}
			w.must(w.sendToReplica(b))
		}
	}
	if items != 3000 || final != 1 {
		t.Errorf("after the replica caught up: got %d items in %d final batches, want 3000 in 1", items, final)
	}
	w.must(w.pump())
	w.checkConverged()
}
