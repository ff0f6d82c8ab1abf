package decide

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestDecide_ASeqOfAnotherNodeShowsNothing(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	b.decide(t, 1, 1, create(16, a, txt(16, "x")))
	b.decide(t, 1, 2, patch(16, a, 1, txt(16, "y")))
	// A screen that another node rendered at its pending edit 9 is saved at node 1.
	op := patch(16, a, 1, txt(16, "z"))
	op.Seen.Seq = 9
	want(t, b.decide(t, 1, 3, op), crm.Merged, "")
}

func TestDecide_RestoreLeavesTheAccountWhereItWas(t *testing.T) {
	b := newBook(t)
	a, o := rid(1), rid(2)
	b.decide(t, 1, 1, create(16, a, txt(16, "x")), create(19, o, crm.Input{Field: 16, Value: crm.LinkValue(a)}))
	b.decide(t, 1, 2, crm.Op{Kind: crm.OpDelete, Entity: 16, Record: a, Seen: crm.Token{Rev: 1}})
	want(t, b.decideIn(t, 2, Env{HLC: 3, Home: south}, crm.Op{Kind: crm.OpRestore, Entity: 16, Record: a, Seen: crm.Token{Rev: 2}}), crm.Accepted, "")
	if got := b.records[a].Territory; got != north {
		t.Fatalf("the account came back in territory %d, its order is in %d", got, b.records[o].Territory)
	}
}

func TestDecide_RestoreIntoATerritoryOfOthers(t *testing.T) {
	b := newBook(t)
	a, c := rid(1), rid(2)
	b.decide(t, 1, 1, create(16, a, txt(16, "x"), txt(17, "north")), create(17, c, txt(16, "Ann"), crm.Input{Field: 17, Value: crm.LinkValue(a)}))
	b.decide(t, 1, 2, crm.Op{Kind: crm.OpDelete, Entity: 17, Record: c, Seen: crm.Token{Rev: 1}})
	b.decide(t, 1, 3, patch(16, a, 1, txt(17, "south")))
	env := Env{HLC: 4, Home: north, Writable: func(id crm.TerritoryID) bool { return id == north }}
	want(t, b.decideIn(t, 2, env, crm.Op{Kind: crm.OpRestore, Entity: 17, Record: c, Seen: crm.Token{Rev: 2}}), crm.Rejected, crm.CodeTerritory)
}

func TestDecide_OwnedComesBackUnique(t *testing.T) {
	b := newBook(t)
	line := b.schema.EntityByID(20)
	line.Fields = append(line.Fields, &crm.Field{ID: 18, Name: "key", Label: "Key", Kind: crm.Text, Unique: true})
	if err := line.Finish(); err != nil {
		t.Fatal(err)
	}
	a, o, p := rid(1), rid(2), rid(5)
	b.decide(t, 1, 1, create(16, a, txt(16, "x")), create(19, o, crm.Input{Field: 16, Value: crm.LinkValue(a)}), create(19, p, crm.Input{Field: 16, Value: crm.LinkValue(a)}),
		create(20, rid(3), crm.Input{Field: 16, Value: crm.LinkValue(o)}, txt(18, "K")))
	b.decide(t, 1, 2, crm.Op{Kind: crm.OpDelete, Entity: 19, Record: o, Seen: crm.Token{Rev: 1}})
	want(t, b.decide(t, 1, 3, create(20, rid(4), crm.Input{Field: 16, Value: crm.LinkValue(p)}, txt(18, "K"))), crm.Accepted, "")
	want(t, b.decide(t, 1, 4, crm.Op{Kind: crm.OpRestore, Entity: 19, Record: o, Seen: crm.Token{Rev: 2}}), crm.Rejected, crm.CodeDuplicateKey)
}

func TestDecide_WithoutItsAccountARecordHasNoRoot(t *testing.T) {
	b := newBook(t)
	a, c := rid(1), rid(2)
	b.decide(t, 1, 1, create(16, a, txt(16, "x"), txt(17, "north")), create(17, c, txt(16, "Ann"), crm.Input{Field: 17, Value: crm.LinkValue(a)}))
	b.decide(t, 1, 2, patch(17, c, 1, crm.Input{Field: 17, Value: crm.Value{}}))
	b.decide(t, 1, 3, patch(16, a, 1, txt(17, "south")))
	if r := b.records[c]; r.Territory != north || !r.Root.IsZero() {
		t.Fatalf("a contact of no account moved to territory %d with %s", r.Territory, r.Root)
	}
}

func TestDecide_ANoteMovesWithItsRecord(t *testing.T) {
	b := newBook(t)
	a, a2, c := rid(1), rid(2), rid(3)
	b.decide(t, 1, 1, create(16, a, txt(16, "x"), txt(17, "north")), create(16, a2, txt(16, "y"), txt(17, "south")), create(17, c, txt(16, "Ann"), crm.Input{Field: 17, Value: crm.LinkValue(a)}))
	b.decide(t, 1, 5, patch(17, c, 1, txt(16, "Anna")))
	want(t, b.decide(t, 2, 3, patch(17, c, 1, txt(16, "Anne"), crm.Input{Field: 17, Value: crm.LinkValue(a2)})), crm.Merged, "")
	n := b.attention("conflict")
	if len(n) != 1 || n[0].Territory != south || n[0].Root != a2 || n[0].Value(crm.AttentionAccount).Link() != a2 {
		t.Fatalf("the record is in territory %d, its conflict in %d", b.records[c].Territory, n[0].Territory)
	}
}

func TestDecide_ARingOfParentsIsMovedOnce(t *testing.T) {
	schema, err := crm.NewSchema(1, append(testEntities(), &crm.Entity{ID: 30, Name: "place", Label: "Place", Plural: "Places", Home: crm.HomeRoot, Parent: "inside", Fields: []*crm.Field{
		{ID: 16, Name: "inside", Label: "Inside", Kind: crm.Link, Target: "place"}}})...)
	if err != nil {
		t.Fatal(err)
	}
	b := newBook(t)
	b.schema = schema
	p, q, top := rid(2), rid(3), rid(4)
	b.decide(t, 1, 1, create(30, p), create(30, q, crm.Input{Field: 16, Value: crm.LinkValue(p)}))
	b.decide(t, 1, 2, patch(30, p, 1, crm.Input{Field: 16, Value: crm.LinkValue(q)}))
	b.decideIn(t, 1, Env{HLC: 3, Home: south}, create(30, top))
	want(t, b.decideIn(t, 1, Env{HLC: 4, Home: south}, patch(30, p, 2, crm.Input{Field: 16, Value: crm.LinkValue(top)})), crm.Accepted, "")
	if b.records[p].Territory != south || b.records[q].Territory != south {
		t.Fatalf("territories %d and %d", b.records[p].Territory, b.records[q].Territory)
	}
}

func TestDecide_OnlyMastersWriteWhatTheClusterTells(t *testing.T) {
	b := newBook(t)
	a := rid(1)
	b.decide(t, 1, 1, create(16, a, txt(16, "x")))
	b.decide(t, 1, 3, patch(16, a, 1, txt(16, "y")))
	b.decide(t, 2, 2, patch(16, a, 1, txt(16, "z")))
	n := b.attention("conflict")[0]
	seen := b.rev
	for name, op := range map[string]crm.Op{
		"forge a note":         create(crm.EntityAttention, rid(9), crm.Input{Field: crm.AttentionKind, Value: crm.ChoiceValue("rejected")}, crm.Input{Field: crm.AttentionStatus, Value: crm.ChoiceValue("open")}),
		"delete a note":        {Kind: crm.OpDelete, Entity: crm.EntityAttention, Record: n.ID, Seen: crm.Token{Rev: seen}},
		"change what was lost": patch(crm.EntityAttention, n.ID, seen, txt(crm.AttentionLost, "{}")),
		"change whose it was":  patch(crm.EntityAttention, n.ID, seen, txt(crm.AttentionActor, "boss")),
		"prove for another":    create(crm.EntityPurge, rid(8), txt(crm.PurgeSite, "oslo"), crm.Input{Field: crm.PurgeNode, Value: crm.IntegerValue(7)}, txt(crm.PurgeTerritory, "north"), crm.Input{Field: crm.PurgeRev, Value: crm.IntegerValue(3)}),
		"take a proof back":    {Kind: crm.OpDelete, Entity: crm.EntityPurge, Record: rid(7), Seen: crm.Token{Rev: seen}},
		"rewrite a proof":      patch(crm.EntityPurge, rid(7), seen, crm.Input{Field: crm.PurgeCount, Value: crm.IntegerValue(1)}),
	} {
		b.records[rid(7)] = &crm.Record{Entity: crm.EntityPurge, ID: rid(7), Territory: crm.HeadOffice, Stamp: crm.Stamp{Rev: 1}}
		d := b.decideIn(t, 2, Env{HLC: 4, Home: north, Writable: func(id crm.TerritoryID) bool { return id == north }}, op)
		if d.Outcome.Kind != crm.Rejected || !slices.Contains([]crm.Code{crm.CodeForbidden, crm.CodeReadOnly}, d.Outcome.Code) {
			t.Errorf("%s: %v %q", name, d.Outcome.Kind, d.Outcome.Code)
		}
	}
	want(t, b.decide(t, 2, 9, patch(crm.EntityAttention, n.ID, b.rev, crm.Input{Field: crm.AttentionStatus, Value: crm.ChoiceValue("resolved")}, txt(crm.AttentionResolved, "kept"))), crm.Accepted, "")
	want(t, b.decide(t, 2, 9, create(crm.EntityPurge, rid(10), txt(crm.PurgeSite, "oslo"), crm.Input{Field: crm.PurgeNode, Value: crm.IntegerValue(2)}, txt(crm.PurgeTerritory, "north"), crm.Input{Field: crm.PurgeRev, Value: crm.IntegerValue(3)})), crm.Accepted, "")
}

func TestDecide_AnUnseenMoveIsKept(t *testing.T) {
	b := newBook(t)
	a, o := rid(1), rid(2)
	b.decide(t, 1, 1, create(16, a, txt(16, "x")), create(19, o, crm.Input{Field: 16, Value: crm.LinkValue(a)}, crm.Input{Field: 17, Value: crm.ChoiceValue("draft")}))
	b.decide(t, 2, 2, patch(19, o, 1, crm.Input{Field: 17, Value: crm.ChoiceValue("open")}))
	want(t, b.decide(t, 1, 1, patch(19, o, 1, crm.Input{Field: 17, Value: crm.ChoiceValue("cancelled")})), crm.Merged, "")
	if got := b.records[o].Value(17).Str(); got != "cancelled" {
		t.Fatalf("status %q", got)
	}
	if n := b.attention("conflict"); len(n) != 1 || n[0].Value(crm.AttentionActor).Str() != "user2" {
		t.Fatalf("the move that was overwritten left no trace: %v", n)
	}
}

func TestDecide_ATreeMovesToItsLeaves(t *testing.T) {
	schema, err := crm.NewSchema(1, append(testEntities(), &crm.Entity{ID: 30, Name: "place", Label: "Place", Plural: "Places", Home: crm.HomeRoot, Parent: "inside", Fields: []*crm.Field{
		{ID: 16, Name: "inside", Label: "Inside", Kind: crm.Link, Target: "place"}}})...)
	if err != nil {
		t.Fatal(err)
	}
	b := newBook(t)
	b.schema = schema
	b.decide(t, 1, 1, create(30, rid(2)), create(30, rid(3), crm.Input{Field: 16, Value: crm.LinkValue(rid(2))}), create(30, rid(4), crm.Input{Field: 16, Value: crm.LinkValue(rid(3))}))
	b.decideIn(t, 1, Env{HLC: 2, Home: south}, create(30, rid(5)))
	b.decide(t, 1, 3, patch(30, rid(2), 1, crm.Input{Field: 16, Value: crm.LinkValue(rid(5))}))
	for _, id := range []crm.RecordID{rid(2), rid(3), rid(4)} {
		if got := b.records[id].Territory; got != south {
			t.Errorf("%s stayed in territory %d", id, got)
		}
	}
}

// What a note holds is decided state. It names the timeline of what was seen, if the
// Mutation does.
func TestDecide_WritesWhatWasSeen(t *testing.T) {
	for timeline, want := range map[uint64]string{0: `"seen":"1204.4000"`, 35: `"seen":"z-1204-12.4000"`} {
		b := newBook(t)
		m := sampleMutation(timeline)
		d, err := Decide(b, m, Env{Rev: 2, HLC: m.HLC, Home: north, Lineage: crm.Lineage{Timeline: timeline}})
		if err != nil || d.Outcome.Kind != crm.Rejected {
			t.Fatalf("%+v, %v", d.Outcome, err)
		}
		if got := d.Writes[0].Value(crm.AttentionOps).Str(); !strings.Contains(got, want) {
			t.Errorf("timeline %d: %s, want %s", timeline, got, want)
		}
	}
	b := newBook(t)
	b.decide(t, 1, 1, create(16, rid(1), txt(16, "x")))
	b.decide(t, 1, 2, crm.Op{Kind: crm.OpDelete, Entity: 16, Record: rid(1), Seen: crm.Token{Rev: 1}})
	want(t, b.decide(t, 2, 3, patch(16, rid(1), 1, txt(16, "y"))), crm.Parked, crm.CodeDeleted)
	if got := b.attention("parked")[0].Value(crm.AttentionOps).Str(); !strings.Contains(got, `"op":"restore","entity":"account","record":"`+rid(1).String()+`","seen":"0.0"}`) {
		t.Errorf("without a timeline: %s", got)
	}
}

// An edit that crosses a restore of the masters is judged by what its author saw
// of the history that is left.
func TestDecide_AnEditOfAnEarlierTimeline(t *testing.T) {
	for _, c := range []struct {
		name     string
		timeline uint64
		seen     crm.Rev
		want     crm.OutcomeKind
	}{
		{"SawItBeforeTheFork", 10, 1, crm.Accepted},
		{"SawAnotherUnderTheSameRev", 10, 2, crm.Merged},
		{"SawItInThisTimeline", 20, 2, crm.Accepted},
		{"SawAnUnknownTimeline", 30, 2, crm.Merged},
		{"DoesNotSay", 0, 2, crm.Merged},
	} {
		b := newBook(t)
		a := rid(1)
		b.decide(t, 1, 1, create(16, a, txt(16, "start"), crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 000 000")}))
		b.decide(t, 1, 2, patch(16, a, 1, txt(16, "after the restore")))
		field := txt(16, "theirs")
		if c.seen == 1 {
			field = crm.Input{Field: 18, Value: crm.PhoneValue("+351 22 000 000")} // set at Rev 1, which both timelines have
		}
		op := patch(16, a, c.seen, field)
		op.Seen.Timeline = uint32(c.timeline)
		m := &crm.Mutation{Timeline: c.timeline, Node: 2, Incarnation: 1, Seq: 1, HLC: 3, Actor: "ann", Ops: []crm.Op{op}}
		d, err := Decide(b, m, Env{Rev: 3, HLC: 3, Home: north, Lineage: crm.Lineage{Timeline: 20, Forks: []crm.Fork{{Timeline: 10, Rev: 1}}}})
		if err != nil || d.Outcome.Kind != c.want {
			t.Errorf("%s: %v (%s), %v, want %v", c.name, d.Outcome.Kind, d.Outcome.Message, err, c.want)
		}
	}
}
