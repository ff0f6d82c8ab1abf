package decide_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

func TestDecide_IgnoresSeqOfAnotherNode(t *testing.T) {
	view := newMemView(t)
	a := rid(1)
	view.decide(t, 1, 1, create(16, a, txt(16, "x")))
	view.decide(t, 1, 2, patch(16, a, 1, txt(16, "y")))
	// A version read at another node, with that node's pending edit 9, is submitted at node 1.
	op := patch(16, a, 1, txt(16, "z"))
	op.BaseVersion.Seq = 9
	wantOutcome(t, view.decide(t, 1, 3, op), crm.Merged, "")
}

func TestDecide_RestoreLeavesTheAccountWhereItWas(t *testing.T) {
	view := newMemView(t)
	a, o := rid(1), rid(2)
	view.decide(t, 1, 1, create(16, a, txt(16, "x")), create(19, o, crm.Input{Field: 16, Value: crm.LinkValue(a)}))
	view.decide(t, 1, 2, crm.Op{Kind: crm.OpDelete, Entity: 16, Record: a, BaseVersion: crm.Version{Rev: 1}})
	restore := crm.Op{Kind: crm.OpRestore, Entity: 16, Record: a, BaseVersion: crm.Version{Rev: 2}}
	wantOutcome(t, view.decideIn(t, 2, decide.Env{HLC: 3, Home: south}, restore), crm.Accepted, "")
	if got := view.records[a].Territory; got != north {
		t.Fatalf("the account came back in territory %d, its order is in %d", got, view.records[o].Territory)
	}
}

func TestDecide_RejectsRestoreIntoUnheldTerritory(t *testing.T) {
	view := newMemView(t)
	a, c := rid(1), rid(2)
	view.decide(t, 1, 1, create(16, a, txt(16, "x"), txt(17, "north")), create(17, c, txt(16, "Ann"), crm.Input{Field: 17, Value: crm.LinkValue(a)}))
	view.decide(t, 1, 2, crm.Op{Kind: crm.OpDelete, Entity: 17, Record: c, BaseVersion: crm.Version{Rev: 1}})
	view.decide(t, 1, 3, patch(16, a, 1, txt(17, "south")))
	env := decide.Env{HLC: 4, Home: north, Writable: func(id crm.TerritoryID) bool { return id == north }}
	restore := crm.Op{Kind: crm.OpRestore, Entity: 17, Record: c, BaseVersion: crm.Version{Rev: 2}}
	wantOutcome(t, view.decideIn(t, 2, env, restore), crm.Rejected, crm.CodeTerritory)
}

func TestDecide_RestoreChecksChildUniqueness(t *testing.T) {
	view := newMemView(t)
	line := view.schema.EntityByID(20)
	line.Fields = append(line.Fields, &crm.Field{ID: 18, Name: "key", Label: "Key", Kind: crm.Text, Unique: true})
	if err := line.Finish(); err != nil {
		t.Fatal(err)
	}
	a, o, p := rid(1), rid(2), rid(5)
	view.decide(t, 1, 1, create(16, a, txt(16, "x")), create(19, o, link(16, a)), create(19, p, link(16, a)),
		create(20, rid(3), link(16, o), txt(18, "K")))
	view.decide(t, 1, 2, crm.Op{Kind: crm.OpDelete, Entity: 19, Record: o, BaseVersion: crm.Version{Rev: 1}})
	wantOutcome(t, view.decide(t, 1, 3, create(20, rid(4), crm.Input{Field: 16, Value: crm.LinkValue(p)}, txt(18, "K"))), crm.Accepted, "")
	restore := crm.Op{Kind: crm.OpRestore, Entity: 19, Record: o, BaseVersion: crm.Version{Rev: 2}}
	wantOutcome(t, view.decide(t, 1, 4, restore), crm.Rejected, crm.CodeDuplicateKey)
}

func TestDecide_WithoutItsAccountARecordHasNoRoot(t *testing.T) {
	view := newMemView(t)
	a, c := rid(1), rid(2)
	view.decide(t, 1, 1, create(16, a, txt(16, "x"), txt(17, "north")), create(17, c, txt(16, "Ann"), crm.Input{Field: 17, Value: crm.LinkValue(a)}))
	view.decide(t, 1, 2, patch(17, c, 1, crm.Input{Field: 17, Value: crm.Value{}}))
	view.decide(t, 1, 3, patch(16, a, 1, txt(17, "south")))
	if r := view.records[c]; r.Territory != north || !r.Root.IsZero() {
		t.Fatalf("contact without an account: got territory %d and root %s, want north and no root", r.Territory, r.Root)
	}
}

func TestDecide_ReviewItemMovesWithItsRecord(t *testing.T) {
	view := newMemView(t)
	a, a2, c := rid(1), rid(2), rid(3)
	view.decide(t, 1, 1,
		create(16, a, txt(16, "x"), txt(17, "north")),
		create(16, a2, txt(16, "y"), txt(17, "south")),
		create(17, c, txt(16, "Ann"), link(17, a)))
	view.decide(t, 1, 5, patch(17, c, 1, txt(16, "Anna")))
	wantOutcome(t, view.decide(t, 2, 3, patch(17, c, 1, txt(16, "Anne"), crm.Input{Field: 17, Value: crm.LinkValue(a2)})), crm.Merged, "")
	n := view.reviews("conflict")
	if len(n) != 1 || n[0].Territory != south || n[0].Root != a2 || n[0].Value(crm.ReviewAccount).Link() != a2 {
		t.Fatalf("the record is in territory %d, its conflict in %d", view.records[c].Territory, n[0].Territory)
	}
}

// placeEntity returns an entity whose parent is a record of the same entity.
func placeEntity() *crm.Entity {
	return &crm.Entity{
		ID:     30,
		Name:   "place",
		Label:  "Place",
		Plural: "Places",
		Home:   crm.HomeRoot,
		Parent: "inside",
		Fields: []*crm.Field{{ID: 16, Name: "inside", Label: "Inside", Kind: crm.Link, Target: "place"}},
	}
}

func TestDecide_ParentCycleIsMovedOnce(t *testing.T) {
	schema, err := crm.NewSchema(1, append(testEntities(), placeEntity())...)
	if err != nil {
		t.Fatal(err)
	}
	view := newMemView(t)
	view.schema = schema
	p, q, top := rid(2), rid(3), rid(4)
	view.decide(t, 1, 1, create(30, p), create(30, q, crm.Input{Field: 16, Value: crm.LinkValue(p)}))
	view.decide(t, 1, 2, patch(30, p, 1, crm.Input{Field: 16, Value: crm.LinkValue(q)}))
	view.decideIn(t, 1, decide.Env{HLC: 3, Home: south}, create(30, top))
	wantOutcome(t, view.decideIn(t, 1, decide.Env{HLC: 4, Home: south}, patch(30, p, 2, crm.Input{Field: 16, Value: crm.LinkValue(top)})), crm.Accepted, "")
	if view.records[p].Territory != south || view.records[q].Territory != south {
		t.Fatalf("got territories %d and %d, want both south", view.records[p].Territory, view.records[q].Territory)
	}
}

func TestDecide_ProtectsReviewItemsAndPurgeReceipts(t *testing.T) {
	view := newMemView(t)
	a := rid(1)
	view.decide(t, 1, 1, create(16, a, txt(16, "x")))
	view.decide(t, 1, 3, patch(16, a, 1, txt(16, "y")))
	view.decide(t, 2, 2, patch(16, a, 1, txt(16, "z")))
	n := view.reviews("conflict")[0]
	seen := view.rev
	forgedItem := create(crm.EntityReview, rid(9),
		crm.Input{Field: crm.ReviewKind, Value: crm.ChoiceValue("rejected")},
		crm.Input{Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")})
	purgeReceipt := func(id crm.RecordID, node int64) crm.Op {
		return create(crm.EntityPurge, id,
			txt(crm.PurgeSite, "oslo"), crm.Input{Field: crm.PurgeNode, Value: crm.IntegerValue(node)},
			txt(crm.PurgeTerritory, "north"), crm.Input{Field: crm.PurgeRev, Value: crm.IntegerValue(3)})
	}
	for name, op := range map[string]crm.Op{
		"forge a review item":     forgedItem,
		"delete a review item":    {Kind: crm.OpDelete, Entity: crm.EntityReview, Record: n.ID, BaseVersion: crm.Version{Rev: seen}},
		"change the losing value": patch(crm.EntityReview, n.ID, seen, txt(crm.ReviewLost, "{}")),
		"change the actor":        patch(crm.EntityReview, n.ID, seen, txt(crm.ReviewActor, "boss")),
		"forge a purge receipt":   purgeReceipt(rid(8), 7),
		"delete a purge receipt":  {Kind: crm.OpDelete, Entity: crm.EntityPurge, Record: rid(7), BaseVersion: crm.Version{Rev: seen}},
		"edit a purge receipt":    patch(crm.EntityPurge, rid(7), seen, crm.Input{Field: crm.PurgeCount, Value: crm.IntegerValue(1)}),
	} {
		view.records[rid(7)] = &crm.Record{Entity: crm.EntityPurge, ID: rid(7), Territory: crm.HeadOffice, Stamp: crm.Stamp{Rev: 1}}
		d := view.decideIn(t, 2, decide.Env{HLC: 4, Home: north, Writable: func(id crm.TerritoryID) bool { return id == north }}, op)
		if d.Outcome.Kind != crm.Rejected || !slices.Contains([]crm.Code{crm.CodeForbidden, crm.CodeReadOnly}, d.Outcome.Code) {
			t.Errorf("%s: %v %q", name, d.Outcome.Kind, d.Outcome.Code)
		}
	}
	resolved := crm.Input{Field: crm.ReviewStatus, Value: crm.ChoiceValue("resolved")}
	keepCurrent := patch(crm.EntityReview, n.ID, view.rev, resolved, txt(crm.ReviewResolution, "keep_current"))
	wantOutcome(t, view.decide(t, 2, 9, keepCurrent), crm.Accepted, "")
	wantOutcome(t, view.decide(t, 2, 9, purgeReceipt(rid(10), 2)), crm.Accepted, "")
}

func TestDecide_KeepsOverwrittenTransition(t *testing.T) {
	view := newMemView(t)
	a, o := rid(1), rid(2)
	draftOrder := create(19, o, link(16, a), crm.Input{Field: 17, Value: crm.ChoiceValue("draft")})
	view.decide(t, 1, 1, create(16, a, txt(16, "x")), draftOrder)
	view.decide(t, 2, 2, patch(19, o, 1, crm.Input{Field: 17, Value: crm.ChoiceValue("open")}))
	wantOutcome(t, view.decide(t, 1, 1, patch(19, o, 1, crm.Input{Field: 17, Value: crm.ChoiceValue("cancelled")})), crm.Merged, "")
	if got := view.records[o].Value(17).Str(); got != "cancelled" {
		t.Fatalf("got status %q, want cancelled", got)
	}
	if n := view.reviews("conflict"); len(n) != 1 || n[0].Value(crm.ReviewActor).Str() != "user2" {
		t.Fatalf("the overwritten transition was not kept as a conflict: %v", n)
	}
}

func TestDecide_MovesAllDescendants(t *testing.T) {
	schema, err := crm.NewSchema(1, append(testEntities(), placeEntity())...)
	if err != nil {
		t.Fatal(err)
	}
	view := newMemView(t)
	view.schema = schema
	view.decide(t, 1, 1, create(30, rid(2)), create(30, rid(3), link(16, rid(2))), create(30, rid(4), link(16, rid(3))))
	view.decideIn(t, 1, decide.Env{HLC: 2, Home: south}, create(30, rid(5)))
	view.decide(t, 1, 3, patch(30, rid(2), 1, crm.Input{Field: 16, Value: crm.LinkValue(rid(5))}))
	for _, id := range []crm.RecordID{rid(2), rid(3), rid(4)} {
		if got := view.records[id].Territory; got != south {
			t.Errorf("%s stayed in territory %d", id, got)
		}
	}
}

// A review item is replicated state. Its record versions include the timeline if the mutation has one.
func TestDecide_ReviewItemStoresVersions(t *testing.T) {
	for timeline, want := range map[uint64]string{0: `"etag":"1204.4000"`, 35: `"etag":"z-1204-12.4000"`} {
		view := newMemView(t)
		m := sampleMutation(timeline)
		d, err := decide.Decide(view, m, decide.Env{Business: noopBusiness{}, Rev: 2, HLC: m.HLC, Home: north, Lineage: crm.Lineage{Timeline: timeline}})
		if err != nil || d.Outcome.Kind != crm.Rejected {
			t.Fatalf("%+v, %v", d.Outcome, err)
		}
		if got := d.Writes[0].Value(crm.ReviewOps).Str(); !strings.Contains(got, want) {
			t.Errorf("timeline %d: %s, want %s", timeline, got, want)
		}
	}
	view := newMemView(t)
	view.decide(t, 1, 1, create(16, rid(1), txt(16, "x")))
	view.decide(t, 1, 2, crm.Op{Kind: crm.OpDelete, Entity: 16, Record: rid(1), BaseVersion: crm.Version{Rev: 1}})
	wantOutcome(t, view.decide(t, 2, 3, patch(16, rid(1), 1, txt(16, "y"))), crm.Parked, crm.CodeDeleted)
	want := `"op":"restore","entity":"account","record":"` + rid(1).String() + `","etag":"0.0"}`
	if got := view.reviews("parked")[0].Value(crm.ReviewOps).Str(); !strings.Contains(got, want) {
		t.Errorf("without a timeline: %s", got)
	}
}

// If an edit was made before the masters were restored from a backup, its author counts as having seen
// only the values that were set before the timelines forked.
func TestDecide_AnEditOfAnEarlierTimeline(t *testing.T) {
	for _, c := range []struct {
		name     string
		timeline uint64
		seen     crm.Rev
		want     crm.OutcomeKind
	}{
		{"SawValueBeforeTheFork", 10, 1, crm.Accepted},
		{"SawOtherValueAtSameRev", 10, 2, crm.Merged},
		{"SawValueInCurrentTimeline", 20, 2, crm.Accepted},
		{"SawAnUnknownTimeline", 30, 2, crm.Merged},
		{"UnspecifiedTimeline", 0, 2, crm.Merged},
	} {
		view := newMemView(t)
		a := rid(1)
		view.decide(t, 1, 1, create(16, a, txt(16, "start"), crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 000 000")}))
		view.decide(t, 1, 2, patch(16, a, 1, txt(16, "after the restore")))
		field := txt(16, "theirs")
		if c.seen == 1 {
			field = crm.Input{Field: 18, Value: crm.PhoneValue("+351 22 000 000")} // set at Rev 1, which both timelines have
		}
		op := patch(16, a, c.seen, field)
		op.BaseVersion.Timeline = uint32(c.timeline)
		m := &crm.Mutation{Timeline: c.timeline, Node: 2, Incarnation: 1, Seq: 1, HLC: 3, Actor: "ann", Ops: []crm.Op{op}}
		d, err := decide.Decide(view, m, decide.Env{Business: noopBusiness{}, Rev: 3, HLC: 3, Home: north,
			Lineage: crm.Lineage{Timeline: 20, Forks: []crm.Fork{{Timeline: 10, Rev: 1}}}})
		if err != nil || d.Outcome.Kind != c.want {
			t.Errorf("%s: %v (%s), %v, want %v", c.name, d.Outcome.Kind, d.Outcome.Message, err, c.want)
		}
	}
}
