package decide

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Node 2 changes a counter or set after node 1 did, and then deletes the record.
func TestDelete_OwnChangeDoesNotHideAConcurrentOne(t *testing.T) {
	tag := func(name string) crm.Op {
		return seenOp(crm.OpSetAdd, 16, acme, crm.Input{Field: 19, Value: crm.ChoicesValue(name)})
	}
	for name, ops := range map[string][2]crm.Op{
		"Counter": {seenOp(crm.OpCounterAdd, 16, acme, points(2)), seenOp(crm.OpCounterAdd, 16, acme, points(3))},
		"Set":     {tag("vip"), tag("new")},
	} {
		for _, c := range []struct {
			name  string
			known crm.Rev // of node 2 when it deletes; node 1's change is revision 3
			items int
		}{{"Unseen", 2, 1}, {"Received", 3, 0}} {
			t.Run(name+"/"+c.name, func(t *testing.T) {
				view := structureView(t)
				wantOutcome(t, view.decide(t, 1, 10, ops[0]), crm.Accepted, "")
				wantOutcome(t, view.decide(t, 2, 20, ops[1]), crm.Accepted, "")
				view.known = c.known
				view.decide(t, 2, 30, crm.Op{Kind: crm.OpDelete, Entity: 16, Record: acme, BaseVersion: crm.Version{Rev: 2, Node: 2, Seq: 1}})
				if got := len(view.openItems()); got != c.items {
					t.Errorf("got %d review items, want %d", got, c.items)
				}
			})
		}
	}
}
