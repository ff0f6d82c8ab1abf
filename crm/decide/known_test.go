package decide_test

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

// Node 1 sets a phone number (revision 3), twin is merged into acme (revision 4), and node 1 edits the other record.
func TestMerge_OwnValueInAnotherRecordIsNotSeen(t *testing.T) {
	phone := func(s string) crm.Input { return crm.Input{Field: 18, Value: crm.PhoneValue(s)} }
	for _, c := range []struct {
		name          string
		first, second crm.RecordID
		mergedBy      crm.NodeID
		kind          crm.OpKind
		version       crm.Version
		items         int
	}{
		{"MergedElsewhere", twin, acme, 2, crm.OpPatch, crm.Version{Rev: 2, Seq: 1}, 1},
		{"MergeReceived", twin, acme, 2, crm.OpPatch, crm.Version{Rev: 4, Seq: 1}, 0},
		{"PageOlderThanALocalMerge", twin, acme, 1, crm.OpPatch, crm.Version{Rev: 2}, 1},
		{"PageShowsTheCopyOfALocalMerge", twin, acme, 1, crm.OpPatch, crm.Version{Rev: 2, Seq: 1}, 0},
		{"PageAfterALocalMerge", twin, acme, 1, crm.OpPatch, crm.Version{Rev: 2, Seq: 2}, 0},
		{"Redirected", acme, twin, 2, crm.OpPatch, crm.Version{Rev: 2, Seq: 1}, 1},
		{"SurvivorTwice", acme, acme, 2, crm.OpPatch, crm.Version{Rev: 2, Seq: 1}, 0},
		{"MergedRecordTwice", twin, twin, 2, crm.OpPatch, crm.Version{Rev: 2, Seq: 1}, 0},
		{"Deleted", twin, acme, 2, crm.OpDelete, crm.Version{Rev: 2, Seq: 1}, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			view := structureView(t)
			wantOutcome(t, view.decide(t, 1, 10, seenOp(crm.OpPatch, 16, c.first, phone("+351210000001"))), crm.Accepted, "")
			wantOutcome(t, view.decide(t, c.mergedBy, 20, seenMerge(16, twin, acme)), crm.Accepted, "")
			op := crm.Op{Kind: c.kind, Entity: 16, Record: c.second, BaseVersion: c.version}
			op.BaseVersion.Node = 1
			if c.kind == crm.OpPatch {
				op.Cells = []crm.Input{phone("+351210000002")}
			}
			view.decide(t, 1, 30, op)
			if got := len(view.openItems()); got != c.items {
				t.Errorf("got %d review items, want %d", got, c.items)
			}
		})
	}
}
