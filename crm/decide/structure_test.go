package decide_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// The entities that structureView adds, and its records.
const serial, place crm.EntityID = 21, 30

var (
	acme, twin, rui, order, line, lineSerial = rid(1), rid(2), rid(3), rid(4), rid(5), rid(6)
	removedLine, placeA, placeB, placeC      = rid(7), rid(11), rid(12), rid(13)
	added                                    = rid(20)
)

// structureView returns a view with two accounts. Acme has a contact and an order, whose line has a serial
// number. Place B is inside place A.
func structureView(t *testing.T) *memView {
	view := newMemView(t)
	var err error
	view.schema, err = crm.NewSchema(1, append(testEntities(),
		&crm.Entity{ID: serial, Name: "serial", Label: "Serial", Home: crm.HomeRoot, Parent: "line", Owned: true, Fields: []*crm.Field{
			{ID: 16, Name: "line", Kind: crm.Link, Target: "order_line"}, {ID: 17, Name: "text", Kind: crm.Text}}},
		&crm.Entity{ID: place, Name: "place", Label: "Place", Home: crm.HomeRoot, Fields: []*crm.Field{
			{ID: 16, Name: "inside", Kind: crm.Link, Target: "place"}, {ID: 17, Name: "twin_town", Kind: crm.Link, Target: "place", AllowCycles: true}}})...)
	if err != nil {
		t.Fatal(err)
	}
	ops := []crm.Op{
		create(16, acme, txt(16, "Acme"), txt(21, "Acme Ltd"), points(100)),
		create(16, twin, txt(16, "Acme"), txt(21, "Acme Ltd")),
		create(17, rui, txt(16, "Rui"), link(17, acme)),
		create(19, order, link(16, acme)),
		create(20, line, link(16, order)),
		create(20, removedLine, link(16, order)),
		create(serial, lineSerial, link(16, line)),
		create(place, placeA),
		create(place, placeB, link(16, placeA)),
		create(place, placeC),
	}
	wantOutcome(t, view.decide(t, 9, 1, ops...), crm.Accepted, "")
	wantOutcome(t, view.decide(t, 9, 2, seenOp(crm.OpDelete, 20, removedLine)), crm.Accepted, "")
	view.known = view.rev
	return view
}

func points(n int64) crm.Input { return crm.Input{Field: 20, Value: crm.IntegerValue(n)} }

// seenOp returns an op whose author saw the initial state of structureView.
func seenOp(kind crm.OpKind, e crm.EntityID, id crm.RecordID, cells ...crm.Input) crm.Op {
	return crm.Op{Kind: kind, Entity: e, Record: id, BaseVersion: crm.Version{Rev: 2}, Cells: cells}
}

func seenMerge(e crm.EntityID, source, survivor crm.RecordID) crm.Op {
	return crm.MergeOp(e, source, survivor, crm.Version{Rev: 2})
}

// online decides ops from a node that has every edit, and whose user sees the current records.
func (view *memView) online(t *testing.T, atMaster bool, ops ...crm.Op) crm.Decision {
	t.Helper()
	view.known, ops = view.rev, slices.Clone(ops)
	for i := range ops {
		ops[i].BaseVersion = crm.Version{Rev: view.rev}
	}
	return view.decideIn(t, 3, decide.Env{HLC: 50, Home: north, AtMaster: atMaster}, ops...)
}

func (view *memView) openItems() []*crm.Record {
	var out []*crm.Record
	for r := range view.sortedRecords(func(r *crm.Record) bool { return r.Value(crm.ReviewStatus).Str() == "open" }) { //nolint:errcheck // never fails
		out = append(out, r)
	}
	return out
}

func names(item *crm.Record, id crm.RecordID) bool {
	return slices.ContainsFunc(item.Cells, func(c crm.Cell) bool { return strings.Contains(c.Value.String(), id.String()) })
}

// firstRemedy returns the ops of a review item's first remedy, or those that it holds.
func (view *memView) firstRemedy(t *testing.T, item *crm.Record) []crm.Op {
	t.Helper()
	remedies := make([]crm.Remedy, 1)
	if v := item.Value(crm.ReviewRemedies); v.IsNull() {
		mustUnmarshal(t, item.Value(crm.ReviewOps).Str(), &remedies[0].Ops)
	} else {
		mustUnmarshal(t, v.Str(), &remedies)
	}
	for i := range remedies[0].Ops {
		remedies[0].Ops[i].ETag = ""
	}
	ops, err := crm.ParseOps(view.schema, remedies[0].Ops)
	if err != nil {
		t.Fatal(err)
	}
	return ops
}

func TestStructure_ConcurrentEditsGetOneItem(t *testing.T) {
	deleteOrder, deleteAcme := seenOp(crm.OpDelete, 19, order), seenOp(crm.OpDelete, 16, acme)
	for _, c := range []struct {
		name  string
		a, b  crm.Op
		named []crm.RecordID // what the item names; none: there is no item
		live  []crm.RecordID // what is live after its first remedy; none: the remedy is not tried
	}{
		{"NewOwnedChild", deleteOrder, create(20, added, link(16, order)), []crm.RecordID{order, added}, []crm.RecordID{order, line, added}},
		{"NewGrandchild", deleteOrder, create(serial, added, link(16, line)), []crm.RecordID{order, added}, []crm.RecordID{order, line, added}},
		{"EditedGrandchild", deleteOrder, seenOp(crm.OpPatch, serial, lineSerial, txt(17, "x")),
			[]crm.RecordID{order, lineSerial}, []crm.RecordID{order, line, lineSerial}},
		{"RestoredChild", deleteOrder, seenOp(crm.OpRestore, 20, removedLine), []crm.RecordID{order, removedLine}, []crm.RecordID{order, removedLine}},
		{"NewChild", deleteAcme, create(17, added, txt(16, "Eva"), link(17, acme)), []crm.RecordID{acme, added}, []crm.RecordID{acme, added}},
		{"EditedChild", deleteAcme, seenOp(crm.OpPatch, 17, rui, txt(16, "Rui Reis")), []crm.RecordID{acme, rui}, []crm.RecordID{acme}},
		{"LineOfItsOrder", deleteAcme, create(20, added, link(16, order)), []crm.RecordID{acme, added}, []crm.RecordID{acme}},
		{"NewLink", seenOp(crm.OpDelete, 17, rui), seenOp(crm.OpPatch, 16, twin, link(24, rui)), []crm.RecordID{rui, twin}, []crm.RecordID{rui}},
		{"DeletedSurvivor", deleteAcme, seenMerge(16, twin, acme), []crm.RecordID{acme, twin}, nil},
		{"DeletedChild", deleteOrder, seenOp(crm.OpDelete, 20, line), nil, nil},
		{"EditedParent", deleteOrder, seenOp(crm.OpPatch, 16, acme, txt(16, "Acme 2")), nil, nil},
		{"MovedAccount", deleteOrder, seenOp(crm.OpPatch, 16, acme, txt(17, "south")), nil, nil},
		{"MergeAndEditedSource", seenMerge(16, twin, acme), seenOp(crm.OpPatch, 16, twin, txt(16, "Twin")), []crm.RecordID{acme}, nil},
		{"MergeAndClearedSource", seenMerge(16, twin, acme), seenOp(crm.OpPatch, 16, twin, crm.Input{Field: 21}), []crm.RecordID{acme}, nil},
		{"MergeAndFilledSource", seenMerge(16, twin, acme), seenOp(crm.OpPatch, 16, twin, txt(22, "c1")), nil, nil},
		{"MergeAndNewChild", seenMerge(16, acme, twin), create(17, added, txt(16, "Eva"), link(17, acme)), nil, nil},
		{"Cycle", seenOp(crm.OpPatch, place, placeA, link(16, placeC)), seenOp(crm.OpPatch, place, placeC, link(16, placeB)),
			[]crm.RecordID{placeA, placeB, placeC}, []crm.RecordID{placeA}},
		{"CycleByMerge", seenMerge(place, placeA, placeC), seenOp(crm.OpPatch, place, placeC, link(16, placeB)), []crm.RecordID{placeB, placeC}, nil},
		{"AllowedCycle", seenOp(crm.OpPatch, place, placeA, link(17, placeC)), seenOp(crm.OpPatch, place, placeC, link(17, placeA)), nil, nil},
	} {
		for arrival, ops := range map[string][2]crm.Op{"AB": {c.a, c.b}, "BA": {c.b, c.a}} {
			t.Run(c.name+"/"+arrival, func(t *testing.T) {
				view := structureView(t)
				wantOutcome(t, view.decide(t, 1, 10, ops[0]), crm.Accepted, "")
				view.decide(t, 2, 20, ops[1])
				items := view.openItems()
				if want := min(len(c.named), 1); len(items) != want {
					t.Fatalf("got %d review items, want %d", len(items), want)
				}
				for _, id := range c.named {
					if !names(items[0], id) {
						t.Errorf("the item %q does not name %s", items[0].Value(crm.ReviewMessage), id)
					}
				}
				if c.live != nil {
					wantOutcome(t, view.online(t, true, view.firstRemedy(t, items[0])...), crm.Accepted, "")
				}
				for _, id := range c.live {
					if view.records[id].Deleted {
						t.Errorf("%s is deleted after the remedy", id)
					}
				}
			})
		}
	}
}

func TestStructure_OnlineEdits(t *testing.T) {
	deleteOrder, deleteAcme := seenOp(crm.OpDelete, 19, order), seenOp(crm.OpDelete, 16, acme)
	for _, c := range []struct {
		name    string
		first   crm.Op
		then    []crm.Op
		refused bool
	}{
		{"DeleteAfterNewChild", create(20, added, link(16, order)), []crm.Op{deleteOrder}, false},
		{"DeleteAfterEditedChild", seenOp(crm.OpPatch, 17, rui, txt(16, "x")), []crm.Op{deleteAcme}, false},
		{"EditChildOfDeleted", deleteAcme, []crm.Op{seenOp(crm.OpPatch, 17, rui, txt(16, "x"))}, false},
		{"LinkToDeleted", seenOp(crm.OpDelete, 17, rui), []crm.Op{seenOp(crm.OpPatch, 16, twin, link(24, rui))}, false},
		{"MergeAfterEdit", seenOp(crm.OpPatch, 16, twin, txt(16, "Twin")), []crm.Op{seenMerge(16, twin, acme)}, false},
		{"RestoreChildAndParent", deleteOrder, []crm.Op{seenOp(crm.OpRestore, 20, removedLine), seenOp(crm.OpRestore, 19, order)}, false},
		{"CreateUnderDeleted", deleteAcme, []crm.Op{create(17, added, txt(16, "Eva"), link(17, acme))}, true},
		{"MoveUnderDeleted", seenOp(crm.OpDelete, 16, twin), []crm.Op{seenOp(crm.OpPatch, 17, rui, link(17, twin))}, true},
		{"RestoreUnderDeleted", deleteOrder, []crm.Op{seenOp(crm.OpRestore, 20, line)}, true},
		{"OwnParent", deleteOrder, []crm.Op{seenOp(crm.OpPatch, place, placeC, link(16, placeC))}, true},
		{"CycleOfNewRecords", deleteOrder, []crm.Op{create(place, added, link(16, rid(21))), create(place, rid(21), link(16, added))}, true},
		{"CycleThroughNewRecord", deleteOrder, []crm.Op{create(place, added, link(16, placeB)), seenOp(crm.OpPatch, place, placeA, link(16, added))}, true},
		{"MergeIntoGrandchild", seenOp(crm.OpPatch, place, placeC, link(16, placeB)), []crm.Op{seenMerge(place, placeA, placeC)}, true},
	} {
		for node, atMaster := range map[string]bool{"Master": true, "Branch": false} {
			t.Run(c.name+"/"+node, func(t *testing.T) {
				view := structureView(t)
				wantOutcome(t, view.decide(t, 1, 10, c.first), crm.Accepted, "")
				d := view.online(t, atMaster, c.then...)
				if !c.refused {
					wantOutcome(t, d, crm.Accepted, "")
				} else if err := d.TrialErr("edit"); crm.CodeOf(err) != crm.CodeInvariant {
					t.Errorf("got %v, want %s", err, crm.CodeInvariant)
				}
			})
		}
	}
}

func TestStructure_LaterChildrenJoinTheItem(t *testing.T) {
	view := structureView(t)
	view.decide(t, 1, 10, create(20, added, link(16, order)))
	view.decide(t, 2, 20, seenOp(crm.OpDelete, 19, order))
	wantOutcome(t, view.decide(t, 1, 30, create(20, rid(21), link(16, order))), crm.Merged, crm.CodeInvariant)
	if items := view.openItems(); len(items) != 1 || !names(items[0], added) || !names(items[0], rid(21)) {
		t.Errorf("got %v, want one item that names both lines", items)
	}
}

func TestStructure_RepairClosesTheItem(t *testing.T) {
	deleteOrder, restoreOrder, deleteAcme := seenOp(crm.OpDelete, 19, order), seenOp(crm.OpRestore, 19, order), seenOp(crm.OpDelete, 16, acme)
	newLine, newContact := create(20, added, link(16, order)), create(17, added, txt(16, "Eva"), link(17, acme))
	cycle := []crm.Op{seenOp(crm.OpPatch, place, placeA, link(16, placeC)), seenOp(crm.OpPatch, place, placeC, link(16, placeB))}
	for _, c := range []struct {
		name       string
		concurrent []crm.Op
		repair     crm.Op
		open       int
	}{
		{"RestoredOwner", []crm.Op{newLine, deleteOrder}, restoreOrder, 0},
		{"RestoredParent", []crm.Op{deleteAcme, newContact}, seenOp(crm.OpRestore, 16, acme), 0},
		{"MovedChild", []crm.Op{deleteAcme, newContact}, seenOp(crm.OpPatch, 17, added, link(17, twin)), 0},
		{"DeletedChild", []crm.Op{deleteOrder, newLine}, seenOp(crm.OpDelete, 20, added), 0},
		{"OneOfTwoChildren", []crm.Op{deleteOrder, newLine, create(20, rid(21), link(16, order))}, seenOp(crm.OpDelete, 20, added), 1},
		{"RestoredAfterEdit", []crm.Op{seenOp(crm.OpPatch, 19, order, link(16, twin)), deleteOrder}, restoreOrder, 0},
		{"ParkedEdit", []crm.Op{deleteOrder, seenOp(crm.OpPatch, 19, order, link(16, twin))}, restoreOrder, 1},
		{"ClearedLink", cycle, seenOp(crm.OpPatch, place, placeB, crm.Input{Field: 16}), 0},
		{"DeletedMember", cycle, seenOp(crm.OpDelete, place, placeC), 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			view := structureView(t)
			for i, op := range c.concurrent {
				view.decide(t, crm.NodeID(4+i), 10, op)
			}
			if n := len(view.openItems()); n != 1 {
				t.Fatalf("got %d items before the repair, want 1", n)
			}
			wantOutcome(t, view.online(t, true, c.repair), crm.Accepted, "")
			if n := len(view.openItems()); n != c.open {
				t.Errorf("got %d open items, want %d", n, c.open)
			}
		})
	}
}

func TestDelete_UnseenRestore(t *testing.T) {
	deleteTwin := seenOp(crm.OpDelete, 16, twin)
	for name, removal := range map[string]crm.Op{"Restore": deleteTwin, "Unmerge": seenMerge(16, twin, acme)} {
		for _, c := range []struct {
			name   string
			node   crm.NodeID
			synced bool
			items  int
		}{{"Unseen", 2, false, 1}, {"Seen", 2, true, 0}, {"Own", 1, false, 0}} {
			t.Run(name+"/"+c.name, func(t *testing.T) {
				view := structureView(t)
				wantOutcome(t, view.decide(t, 1, 10, removal), crm.Accepted, "")
				wantOutcome(t, view.decide(t, 1, 11, seenOp(crm.OpRestore, 16, twin)), crm.Accepted, "")
				if c.synced {
					view.known = view.rev
				}
				view.decide(t, c.node, 20, deleteTwin)
				if items := view.openItems(); len(items) != c.items || !view.records[twin].Deleted {
					t.Errorf("got %d review items, want %d and the record deleted", len(items), c.items)
				}
			})
		}
	}
}

// Two nodes restore a record, and the first deletes it again without having the other's restore.
func TestRestore_ConcurrentWithDeletion(t *testing.T) {
	type edit struct {
		node crm.NodeID
		kind crm.OpKind
	}
	for name, c := range map[string]struct {
		edits   []edit
		deleted bool
		items   int
	}{
		"RestoreArrivesLast":  {[]edit{{1, crm.OpRestore}, {1, crm.OpDelete}, {2, crm.OpRestore}}, false, 1},
		"DeletionArrivesLast": {[]edit{{1, crm.OpRestore}, {2, crm.OpRestore}, {1, crm.OpDelete}}, true, 1},
		"NoDeletion":          {[]edit{{1, crm.OpRestore}, {2, crm.OpRestore}}, false, 0},
		"OneNode":             {[]edit{{1, crm.OpRestore}, {1, crm.OpDelete}, {1, crm.OpRestore}}, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			view := structureView(t)
			wantOutcome(t, view.decide(t, 1, 10, seenOp(crm.OpDelete, 16, twin)), crm.Accepted, "")
			view.known = view.rev
			for _, e := range c.edits {
				view.decide(t, e.node, 20, seenOp(e.kind, 16, twin))
			}
			if items, deleted := len(view.openItems()), view.records[twin].Deleted; items != c.items || deleted != c.deleted {
				t.Errorf("got %d review items and deleted %v, want %d and %v", items, deleted, c.items, c.deleted)
			}
		})
	}
}

// Node 1 and then node 2 restore a record. One of them deletes it when it has received only the first restore.
func TestDelete_AfterTwoRestores(t *testing.T) {
	for node, want := range map[crm.NodeID]int{1: 1, 2: 0} {
		view := structureView(t)
		view.decide(t, 1, 10, seenOp(crm.OpDelete, 16, twin))
		view.known = view.rev
		view.decide(t, 1, 20, seenOp(crm.OpRestore, 16, twin))
		view.decide(t, 2, 20, seenOp(crm.OpRestore, 16, twin))
		view.known++
		view.decide(t, node, 30, seenOp(crm.OpDelete, 16, twin))
		if got := len(view.openItems()); got != want {
			t.Errorf("deletion by node %d: got %d review items, want %d", node, got, want)
		}
	}
}

func TestRestore_ItemNamesDeleterUntilDeletedAgain(t *testing.T) {
	view := structureView(t)
	view.known = view.rev
	view.decide(t, 1, 10, seenOp(crm.OpDelete, 16, twin))
	for _, kind := range []crm.OpKind{crm.OpRestore, crm.OpDelete, crm.OpRestore} {
		view.decide(t, 2, 20, seenOp(kind, 16, twin))
	}
	if items := view.openItems(); len(items) != 1 || items[0].Value(crm.ReviewActor).Str() != "user1" {
		t.Fatalf("got the review items %v, want one for user1", items)
	}
	view.known = view.rev
	view.decide(t, 1, 30, seenOp(crm.OpDelete, 16, twin))
	if items := view.openItems(); len(items) != 0 {
		t.Errorf("%d review items are still open", len(items))
	}
}

func TestMerge_UnseenEditOfSurvivor(t *testing.T) {
	for arrival, edit := range map[string]int{"EditFirst": 0, "MergeFirst": 1} {
		t.Run(arrival, func(t *testing.T) {
			view := structureView(t)
			view.decide(t, 9, 3, seenOp(crm.OpPatch, 16, twin, txt(22, "from source")))
			view.known = view.rev
			ops := slices.Insert([]crm.Op{crm.MergeOp(16, twin, acme, crm.Version{Rev: 3})}, edit, seenOp(crm.OpPatch, 16, acme, txt(22, "edited")))
			view.decide(t, 1, 10, ops[0])
			view.decide(t, 2, 20, ops[1])
			items := view.openItems()
			got := view.records[acme].Value(22).Str()
			if got != "edited" || len(items) != 1 || !strings.Contains(items[0].Value(crm.ReviewLost).Str(), "from source") {
				t.Errorf("the code is %q, with the items %v; want the edit, and the source's value in one item", got, items)
			}
		})
	}
}

func TestMerge_OwnMergesAreSeen(t *testing.T) {
	view := structureView(t)
	view.decide(t, 9, 3, seenOp(crm.OpPatch, 16, twin, txt(22, "c1")), create(16, added, txt(16, "Third"), txt(22, "c2")))
	view.known = view.rev
	wantOutcome(t, view.decide(t, 1, 10, crm.MergeOp(16, twin, acme, crm.Version{Rev: 3})), crm.Accepted, "")
	wantOutcome(t, view.decide(t, 1, 11, crm.MergeOp(16, acme, added, crm.Version{Rev: 3, Seq: 1})), crm.Accepted, "")
}

func TestUndo_TakesEffectOnce(t *testing.T) {
	tags := func(kind crm.OpKind) crm.Op {
		return seenOp(kind, 16, acme, crm.Input{Field: 19, Value: crm.ChoicesValue("vip")})
	}
	for _, c := range []struct {
		name          string
		undo, between crm.Op
	}{
		{"Counter", seenOp(crm.OpCounterAdd, 16, acme, points(-30)), seenOp(crm.OpCounterAdd, 16, acme, points(5))},
		{"CounterOfMergedRecord", seenOp(crm.OpCounterAdd, 16, acme, points(-30)), seenMerge(16, acme, twin)},
		{"Value", seenOp(crm.OpPatch, 16, acme, txt(16, "Old")), seenOp(crm.OpPatch, 16, acme, txt(16, "New"))},
		{"Set", tags(crm.OpSetAdd), tags(crm.OpSetRemove)},
		{"Create", seenOp(crm.OpDelete, 19, order), seenOp(crm.OpRestore, 19, order)},
		{"Delete", seenOp(crm.OpRestore, 20, removedLine), seenOp(crm.OpDelete, 20, removedLine)},
	} {
		t.Run(c.name, func(t *testing.T) {
			view := structureView(t)
			c.undo.Undoes = crm.EditID{Node: 9, Seq: 2}
			if d := view.decide(t, 1, 10, c.undo); d.Outcome.Kind != crm.Accepted || len(d.Writes) == 0 {
				t.Fatalf("the first undo: %+v", d)
			}
			wantOutcome(t, view.online(t, true, c.between), crm.Accepted, "")
			if d := view.decide(t, 2, 90, c.undo); d.Outcome.Kind != crm.Accepted || len(d.Writes) != 0 {
				t.Errorf("the second undo is %s and writes %d records, want it accepted without effect", d.Outcome.Kind, len(d.Writes))
			}
		})
	}
}

func TestUndo_AnotherEditOrFieldStillApplies(t *testing.T) {
	view := structureView(t)
	undos := []crm.Op{
		seenOp(crm.OpPatch, 16, acme, txt(16, "Old")),
		seenOp(crm.OpCounterAdd, 16, acme, points(-30)),
		seenOp(crm.OpCounterAdd, 16, acme, points(-1)),
	}
	for i, op := range undos {
		op.Undoes = crm.EditID{Node: 9, Seq: crm.Seq(2 + i/2)}
		view.decide(t, 1, 10, op)
	}
	if got := view.records[acme].Value(20).Int(); got != 69 {
		t.Errorf("got %d points, want 69", got)
	}
}

func TestDecide_ItemResolvedAtTwoNodes(t *testing.T) {
	for _, c := range []struct {
		name, resolution, value string
		want                    crm.OutcomeKind
	}{{"Same", "apply", "x", crm.Accepted}, {"OtherValue", "apply", "y", crm.Rejected}, {"OtherAction", "use_other", "x", crm.Rejected}} {
		t.Run(c.name, func(t *testing.T) {
			view := structureView(t)
			item := view.decide(t, 9, 3, create(16, added)).Writes[0].ID
			view.guards = []crm.Guard{{Kind: crm.GuardEquals, Entity: crm.EntityReview, Record: item, Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")}}
			resolve := func(node crm.NodeID, resolution, value string) crm.Decision {
				resolved := crm.Input{Field: crm.ReviewStatus, Value: crm.ChoiceValue("resolved")}
				return view.decide(t, node, 10,
					create(16, added, txt(16, value)),
					seenOp(crm.OpCounterAdd, 16, acme, points(1)),
					patch(crm.EntityReview, item, 3, resolved, txt(crm.ReviewResolution, resolution)))
			}
			wantOutcome(t, resolve(1, "apply", "x"), crm.Accepted, "")
			if got, n := resolve(2, c.resolution, c.value).Outcome.Kind, view.records[acme].Value(20).Int(); got != c.want || n != 101 {
				t.Errorf("the second resolution is %s and leaves %d points, want %s and 101", got, n, c.want)
			}
		})
	}
}

func TestMerge_OfMergedRecordIntoDeletedOneIsRejected(t *testing.T) {
	view := structureView(t)
	wantOutcome(t, view.decide(t, 1, 10, seenMerge(place, placeB, placeA)), crm.Accepted, "")
	wantOutcome(t, view.decide(t, 1, 20, seenOp(crm.OpDelete, place, placeC)), crm.Accepted, "")
	wantOutcome(t, view.decide(t, 2, 30, seenMerge(place, placeB, placeC)), crm.Rejected, crm.CodeDeleted)
}
