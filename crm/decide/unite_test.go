package decide

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// atMerge is the Env of a decision after what came before.
func atMerge(hlc crm.HLC) Env { return Env{HLC: hlc, Home: north} }

func seen(op crm.Op, rev crm.Rev) crm.Op { op.Seen = crm.Token{Rev: rev}; return op }

func link(f crm.FieldID, id crm.RecordID) crm.Input {
	return crm.Input{Field: f, Value: crm.LinkValue(id)}
}

// twoAccounts makes account 1 with a phone, and 2 with another phone, a code, tags, points,
// a contact, an order with a line, and a link from 1.
func twoAccounts(t *testing.T) *book {
	b := newBook(t)
	for _, ops := range [][]crm.Op{
		{create(16, rid(1), txt(16, "Acme"), crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 111 111")}, crm.Input{Field: 19, Value: crm.ChoicesValue("vip")}, crm.Input{Field: 20, Value: crm.IntegerValue(5)})},
		{create(16, rid(2), txt(16, "ACME Ltd"), crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 222 222")}, txt(22, "c2"), crm.Input{Field: 19, Value: crm.ChoicesValue("late", "vip")}, crm.Input{Field: 20, Value: crm.IntegerValue(7)})},
		{create(17, rid(3), txt(16, "Rui"), link(17, rid(2)))},
		{create(19, rid(4), link(16, rid(2))), create(20, rid(5), link(16, rid(4)))},
		{patch(16, rid(1), 9, link(24, rid(3)))},
	} {
		want(t, b.decideIn(t, 1, atMerge(10), ops...), crm.Accepted, "")
	}
	return b
}

func (b *book) merge(t *testing.T, node crm.NodeID, gone, into int) crm.Decision {
	t.Helper()
	return b.decideIn(t, node, atMerge(100), crm.MergeOp(16, rid(gone), rid(into), crm.Token{Rev: b.rev}))
}

func (b *book) part(t *testing.T, gone int) crm.Decision {
	t.Helper()
	return b.decideIn(t, 1, atMerge(200), seen(crm.Op{Kind: crm.OpRestore, Entity: 16, Record: rid(gone)}, b.rev))
}

func TestMerge_FillsAndMoves(t *testing.T) {
	b := twoAccounts(t)
	want(t, b.merge(t, 1, 2, 1), crm.Accepted, "")
	kept, gone := b.records[rid(1)], b.records[rid(2)]
	if !gone.Deleted || kept.Deleted {
		t.Fatalf("gone is deleted: %v, kept: %v", gone.Deleted, kept.Deleted)
	}
	for f, want := range map[crm.FieldID]string{16: "Acme", 18: "+351 21 111 111", 19: "late;vip", 20: "12", 22: "c2"} {
		if got := kept.Value(f).String(); got != want {
			t.Errorf("field %d is %q, want %q", f, got, want)
		}
	}
	for _, r := range []int{3, 4, 5} {
		if root := b.records[rid(r)].Root; root != rid(1) {
			t.Errorf("record %d is under %s", r, root)
		}
	}
	if b.records[rid(3)].Value(17).Link() != rid(1) || b.records[rid(4)].Value(16).Link() != rid(1) {
		t.Error("a link does not lead to the record that stays")
	}
	found, err := crm.Survivor(b.Record, 16, rid(2))
	if err != nil || found.ID != rid(1) {
		t.Errorf("the old id leads to %v, %v", found, err)
	}
}

// snapshot is what a person sees of the records.
func (b *book) snapshot(ids ...int) string {
	var out []string
	for _, id := range ids {
		r := b.records[rid(id)]
		text := r.ID.String()[32:] + " under " + r.Root.String()[32:]
		if r.Deleted {
			text += " deleted"
		}
		for _, c := range r.Cells {
			if c.Field >= crm.FirstField && !c.Value.IsNull() {
				text += " " + c.Value.String()
			}
		}
		out = append(out, text)
	}
	return strings.Join(out, "\n")
}

func TestMerge_IsUndone(t *testing.T) {
	all := []int{1, 2, 3, 4, 5}
	for _, trimmed := range []bool{false, true} {
		b := twoAccounts(t)
		before := b.snapshot(all...)
		want(t, b.merge(t, 1, 2, 1), crm.Accepted, "")
		if trimmed {
			delete(b.records, rid(2))
		}
		want(t, b.part(t, 2), crm.Accepted, "")
		if after := b.snapshot(all...); after != before {
			t.Errorf("trimmed %v: undone it is\n%s\nwant\n%s", trimmed, after, before)
		}
		if found, err := crm.Survivor(b.Record, 16, rid(2)); found != nil || err != nil {
			t.Errorf("the id still leads to %v, %v", found, err)
		}
	}
}

func TestMerge_UndoLeavesWhatWasChangedSince(t *testing.T) {
	b := twoAccounts(t)
	b.decideIn(t, 1, atMerge(10), create(16, rid(6), txt(16, "Other")))
	want(t, b.merge(t, 1, 2, 1), crm.Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(110), patch(16, rid(1), b.rev, txt(22, "mine"))), crm.Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(110), patch(17, rid(3), b.rev, link(17, rid(6)))), crm.Accepted, "")
	want(t, b.part(t, 2), crm.Accepted, "")
	if got := b.records[rid(1)].Value(22).Str(); got != "mine" {
		t.Errorf("the code is %q: it was changed after the merge", got)
	}
	if got := b.records[rid(3)].Value(17).Link(); got != rid(6) {
		t.Errorf("the contact is at %s: somebody has moved it after the merge", got)
	}
	if got := b.records[rid(4)].Value(16).Link(); got != rid(2) {
		t.Errorf("the order is at %s", got)
	}
}

func TestMerge_AuthorChooses(t *testing.T) {
	b := twoAccounts(t)
	phone := b.records[rid(2)].Value(18)
	want(t, b.decideIn(t, 1, atMerge(100), patch(16, rid(1), b.rev, crm.Input{Field: 18, Value: phone}), crm.MergeOp(16, rid(2), rid(1), crm.Token{Rev: b.rev})), crm.Accepted, "")
	if got := b.records[rid(1)].Value(18); !got.Equal(phone) {
		t.Errorf("the phone is %q", got)
	}
	want(t, b.part(t, 2), crm.Accepted, "")
	if got := b.records[rid(1)].Value(18).Str(); got != "+351 21 111 111" {
		t.Errorf("undone, the phone is %q", got)
	}
}

// What the author says of the record that stays holds for sets, counters and what is
// emptied as well.
func TestMerge_NothingIsAddedToWhatTheAuthorChose(t *testing.T) {
	b := twoAccounts(t)
	before := b.snapshot(1, 2)
	choice := patch(16, rid(1), b.rev, crm.Input{Field: 19, Value: crm.ChoicesValue("vip")}, crm.Input{Field: 20, Value: crm.IntegerValue(7)}, crm.Input{Field: 22, Value: crm.Value{}})
	want(t, b.decideIn(t, 1, atMerge(100), choice, crm.MergeOp(16, rid(2), rid(1), crm.Token{Rev: b.rev})), crm.Accepted, "")
	kept := b.records[rid(1)]
	for f, want := range map[crm.FieldID]string{19: "vip", 20: "7", 22: ""} {
		if got := kept.Value(f).String(); got != want {
			t.Errorf("field %d is %q, want %q", f, got, want)
		}
	}
	want(t, b.part(t, 2), crm.Accepted, "")
	if after := b.snapshot(1, 2); after != before {
		t.Errorf("undone it is\n%s\nwant\n%s", after, before)
	}
}

// Edits under the old id, made where nobody has heard of the merge.
func TestMerge_EditsOfTheOldID(t *testing.T) {
	b := twoAccounts(t)
	saw := b.rev
	want(t, b.merge(t, 1, 2, 1), crm.Accepted, "")
	later := atMerge(150)
	want(t, b.decideIn(t, 2, later, patch(16, rid(2), saw, txt(22, "c3"))), crm.Accepted, "")
	if got := b.records[rid(1)].Value(22).Str(); got != "c3" {
		t.Errorf("the code is %q: its author had seen the one that came with the merge", got)
	}
	want(t, b.decideIn(t, 2, later, patch(16, rid(2), saw, crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 333 333")})), crm.Merged, "")
	if got := b.records[rid(1)].Value(18).Str(); got != "+351 21 333 333" || len(b.attention("conflict")) != 1 {
		t.Errorf("the phone is %q, with %d conflicts: its author had not seen the other", got, len(b.attention("conflict")))
	}
	want(t, b.decideIn(t, 2, later, create(19, rid(7), link(16, rid(2)))), crm.Accepted, "")
	if r := b.records[rid(7)]; r.Value(16).Link() != rid(1) || r.Root != rid(1) {
		t.Errorf("the new order is at %s under %s", r.Value(16).Link(), r.Root)
	}
	want(t, b.decideIn(t, 2, later, seen(crm.Op{Kind: crm.OpDelete, Entity: 16, Record: rid(2)}, saw)), crm.Parked, crm.CodeConflict)
	if b.records[rid(1)].Deleted {
		t.Error("the deletion of the one has taken the other")
	}
	want(t, b.part(t, 2), crm.Accepted, "")
	if r := b.records[rid(7)]; r.Value(16).Link() != rid(2) || r.Root != rid(2) {
		t.Errorf("undone, the order made under the old id is at %s under %s", r.Value(16).Link(), r.Root)
	}
}

func TestMerge_OfMerged(t *testing.T) {
	b := twoAccounts(t)
	b.decideIn(t, 1, atMerge(10), create(16, rid(6), txt(16, "Third")))
	before := b.snapshot(1, 2, 3, 4, 5, 6)
	want(t, b.merge(t, 1, 2, 1), crm.Accepted, "")
	want(t, b.merge(t, 2, 2, 1), crm.Accepted, "") // the same, elsewhere
	want(t, b.merge(t, 2, 1, 2), crm.Accepted, "") // the other way round
	want(t, b.merge(t, 2, 2, 6), crm.Parked, crm.CodeConflict)
	want(t, b.merge(t, 1, 1, 6), crm.Accepted, "")
	if found, err := crm.Survivor(b.Record, 16, rid(2)); err != nil || found.ID != rid(6) {
		t.Errorf("the id leads to %v, %v", found, err)
	}
	want(t, b.part(t, 2), crm.Rejected, crm.CodeGuard)
	want(t, b.part(t, 1), crm.Accepted, "")
	want(t, b.part(t, 2), crm.Accepted, "")
	if after := b.snapshot(1, 2, 3, 4, 5, 6); after != before {
		t.Errorf("undone it is\n%s\nwant\n%s", after, before)
	}
}

func TestMerge_Refused(t *testing.T) {
	b := twoAccounts(t)
	want(t, b.merge(t, 1, 1, 1), crm.Rejected, crm.CodeInvalid)
	want(t, b.merge(t, 1, 1, 99), crm.Rejected, crm.CodeNotFound)
	want(t, b.decideIn(t, 1, atMerge(10), crm.MergeOp(16, rid(2), rid(1), crm.Token{}), patch(16, rid(1), b.rev, txt(22, "x"))), crm.Rejected, crm.CodeInvalid)
	env := atMerge(10)
	env.Writable = func(t crm.TerritoryID) bool { return t == south }
	want(t, b.decideIn(t, 1, env, crm.MergeOp(16, rid(2), rid(1), crm.Token{})), crm.Rejected, crm.CodeTerritory)
}

// sameName is a Matcher of accounts by name.
type sameName struct{ sure bool }

func (s sameName) Match(t *Draft, r *crm.Record, may func(*crm.Record) bool) (out []Match, err error) {
	e := t.Schema().EntityByID(r.Entity)
	for m, err := range t.Having(e, e.Field("name"), r.Value(16)) {
		if err != nil {
			return nil, err
		}
		if may(m) {
			out = append(out, Match{m, s.sure, "same name"})
		}
	}
	return out, nil
}

func TestMatch_MergesWhatNeitherHadSeen(t *testing.T) {
	for _, c := range []struct {
		name  string
		sure  bool
		knew  crm.Rev
		node  crm.NodeID
		notes int
		one   bool
	}{
		{"Sure", true, 1, 2, 1, true},
		{"Likely", false, 1, 2, 1, false},
		{"Seen", true, 2, 2, 0, false},
		{"OneNode", true, 1, 1, 0, false},
		{"FromAnEarlierRelease", true, 0, 2, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBook(t)
			b.decideIn(t, 1, atMerge(5), create(16, rid(9), txt(16, "First")))
			want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(1), txt(16, "Acme"))), crm.Accepted, "")
			env := atMerge(11)
			env.Matcher = sameName{c.sure}
			d := b.decideIn(t, c.node, env, seen(create(16, rid(2), txt(16, "acme"), txt(22, "c2")), c.knew), create(19, rid(4), link(16, rid(2))))
			if d.Outcome.Kind == crm.Rejected || b.records[rid(2)].Deleted != c.one {
				t.Fatalf("%v %s; one record: %v", d.Outcome.Kind, d.Outcome.Message, b.records[rid(2)].Deleted)
			}
			notes := b.attention("duplicate")
			if len(notes) != c.notes {
				t.Fatalf("%d notes, want %d", len(notes), c.notes)
			}
			if !c.one {
				return
			}
			if b.records[rid(4)].Value(16).Link() != rid(1) || b.records[rid(1)].Value(22).Str() != "c2" {
				t.Error("something of the second one is lost")
			}
			var ops []crm.OpText
			mustUnmarshal(t, notes[0].Value(crm.AttentionOps).Str(), &ops)
			for i := range ops {
				ops[i].Seen = ""
			}
			undo, err := crm.ParseOps(b.schema, ops)
			if err != nil {
				t.Fatal(err)
			}
			want(t, b.decideIn(t, 1, atMerge(20), undo...), crm.Accepted, "")
			if b.records[rid(2)].Deleted || b.records[rid(4)].Value(16).Link() != rid(2) || !b.records[rid(1)].Value(22).IsNull() {
				t.Errorf("undone it is\n%s", b.snapshot(1, 2, 4))
			}
		})
	}
}

// Who takes back that they have made a record which was there already leaves the other one
// as it was before.
func TestUndo_OfWhatWasMadeTwice(t *testing.T) {
	b := newBook(t)
	b.decideIn(t, 1, atMerge(5), create(16, rid(9), txt(16, "First")))
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(1), txt(16, "Acme"))), crm.Accepted, "")
	env := atMerge(11)
	env.Matcher = sameName{true}
	want(t, b.decideIn(t, 2, env, seen(create(16, rid(2), txt(16, "Acme"), txt(22, "c2")), 1)), crm.Merged, "")
	ops, left := b.records[rid(2)].Undo(b.schema.EntityByID(16), nil, b.records[crm.MergeID(16, rid(2))], 2, 1)
	for i := range ops {
		ops[i].Seen = crm.Token{Rev: b.rev}
	}
	want(t, b.decideIn(t, 2, atMerge(20), ops...), crm.Accepted, "")
	if len(left) > 0 || !b.records[rid(2)].Deleted || !b.records[rid(1)].Value(22).IsNull() {
		t.Errorf("left %v of\n%s", left, b.snapshot(1, 2))
	}
	if kept, err := crm.Survivor(b.Record, 16, rid(2)); kept != nil || err != nil {
		t.Errorf("the one that was deleted is still %v, %v", kept, err)
	}
}

// A record that a fill makes, as of a lead that is converted, is matched by nobody.
func TestMatch_LeavesFillsAlone(t *testing.T) {
	b := newBook(t)
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(1), txt(16, "Acme"))), crm.Accepted, "")
	env := atMerge(11)
	env.Matcher, env.Business = sameName{true}, idle{}
	fill := create(16, rid(2), txt(16, "Acme"))
	fill.Kind = crm.OpFill
	want(t, b.decideIn(t, 2, env, fill), crm.Accepted, "")
	if b.records[rid(2)].Deleted {
		t.Error("it was merged")
	}
}

func TestMergeOp_AsText(t *testing.T) {
	b := newBook(t)
	op := crm.MergeOp(16, rid(2), rid(1), crm.Token{})
	texts := crm.FormatOps(b.schema, []crm.Op{op})
	raw, err := json.Marshal(texts)
	if err != nil || !strings.Contains(string(raw), `"op":"merge"`) {
		t.Fatalf("%s, %v", raw, err)
	}
	texts[0].Seen = ""
	back, err := crm.ParseOps(b.schema, texts)
	if err != nil || len(back) != 1 || back[0].Merges() != rid(1) || !slices.Equal([]crm.RecordID{back[0].Record}, []crm.RecordID{rid(2)}) {
		t.Fatalf("%+v, %v", back, err)
	}
}

// Merges of merged records stay with who has the one that stands for them all: no other
// branch may keep what they remember.
func TestMerge_MemoryGoesAlong(t *testing.T) {
	b := newBook(t)
	for _, op := range []crm.Op{
		create(16, rid(1), txt(16, "North"), txt(17, "north")), create(16, rid(2), txt(16, "South"), txt(17, "south")),
		create(17, rid(3), txt(16, "Rui"), link(17, rid(1))), create(17, rid(4), txt(16, "Rui C."), link(17, rid(1))),
		create(17, rid(5), txt(16, "Rui Costa"), link(17, rid(2))),
	} {
		want(t, b.decideIn(t, 1, atMerge(10), op), crm.Accepted, "")
	}
	merge := func(gone, into int) {
		t.Helper()
		want(t, b.decideIn(t, 1, atMerge(100), crm.MergeOp(17, rid(gone), rid(into), crm.Token{Rev: b.rev})), crm.Accepted, "")
	}
	at := func(when string, gone int, account int, home crm.TerritoryID) {
		t.Helper()
		if m := b.records[crm.MergeID(17, rid(gone))]; m.Territory != home || m.Root != rid(account) {
			t.Errorf("%s: what %d was is in territory %d under %s, want %d", when, gone, m.Territory, m.Root, home)
		}
	}
	merge(4, 3)
	at("merged", 4, 1, north)
	merge(3, 5)
	at("merged again", 3, 2, south)
	at("merged again", 4, 2, south)
	want(t, b.decideIn(t, 1, atMerge(110), patch(17, rid(5), b.rev, link(17, rid(1)))), crm.Accepted, "")
	at("moved", 3, 1, north)
	at("moved", 4, 1, north)
	want(t, b.decideIn(t, 1, atMerge(110), patch(17, rid(5), b.rev, link(17, rid(2)))), crm.Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(200), seen(crm.Op{Kind: crm.OpRestore, Entity: 17, Record: rid(3)}, b.rev)), crm.Accepted, "")
	at("parted", 4, 1, north)
}

// What only stands under an account, such as the notes about it, goes back there too.
func TestMerge_WhatIsUnderAnAccountGoesBack(t *testing.T) {
	b := twoAccounts(t)
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(6), txt(16, "Third"))), crm.Accepted, "")
	want(t, b.merge(t, 1, 2, 1), crm.Accepted, "")
	want(t, b.decideIn(t, 2, atMerge(110), patch(16, rid(1), 0, txt(16, "Acme Inc"))), crm.Merged, "")
	want(t, b.merge(t, 1, 1, 6), crm.Accepted, "")
	note := b.attention("conflict")[0]
	if note.Root != rid(6) {
		t.Fatalf("the note is under %s", note.Root)
	}
	want(t, b.part(t, 1), crm.Accepted, "")
	if m := b.records[crm.MergeID(16, rid(2))]; m.Root != rid(1) {
		t.Errorf("what 2 was is under %s, not under what it was merged into", m.Root)
	}
	if note = b.attention("conflict")[0]; note.Root != rid(1) || note.Value(crm.AttentionAccount).Link() != rid(1) {
		t.Errorf("the note is under %s and names %s", note.Root, note.Value(crm.AttentionAccount).Link())
	}
}

// An undo may move its own merge record before it marks the merge as undone: here the
// record that stays returns to its territory and takes everything under it along.
func TestMerge_UndoThatMovesItsMergeRecord(t *testing.T) {
	b := newBook(t)
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(1), txt(16, "North"), txt(17, "north"))), crm.Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(2), txt(16, "South"), txt(17, "south"))), crm.Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(100), patch(16, rid(1), b.rev, txt(17, "south")), crm.MergeOp(16, rid(2), rid(1), crm.Token{Rev: b.rev})), crm.Accepted, "")
	want(t, b.part(t, 2), crm.Accepted, "")

	merge := b.records[crm.MergeID(16, rid(2))]
	if status := merge.Value(crm.MergeStatus).Str(); status != crm.StatusUndone || merge.Territory != north {
		t.Errorf("the merge record is %s in territory %d, want undone in %d", status, merge.Territory, north)
	}
	if name := merge.Value(crm.GoneCells + 16); !name.IsNull() {
		t.Errorf("the merge record still holds the name %s", name)
	}
}

// always is a Matcher that finds one record, beyond doubt.
type always struct{ id crm.RecordID }

func (a always) Match(t *Draft, r *crm.Record, _ func(*crm.Record) bool) ([]Match, error) {
	found, err := t.Record(r.Entity, a.id)
	return []Match{{found, true, "same name"}}, err
}

// A merge that nobody asked for must not cost the edit that it was made in.
func TestMatch_ThatCannotBeIsSuggested(t *testing.T) {
	b := newBook(t)
	want(t, b.decideIn(t, 1, atMerge(5), create(16, rid(9), txt(16, "First"))), crm.Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(1), txt(16, "Acme"), crm.Input{Field: 20, Value: crm.IntegerValue(1 << 62)})), crm.Accepted, "")
	env := atMerge(11)
	env.Matcher = always{rid(1)}
	d := b.decideIn(t, 2, env, seen(create(16, rid(2), txt(16, "Acme"), crm.Input{Field: 20, Value: crm.IntegerValue(1 << 62)}), 1), create(19, rid(4), link(16, rid(2))))
	if d.Outcome.Kind == crm.Rejected || b.records[rid(2)] == nil || b.records[rid(2)].Deleted || b.records[rid(4)] == nil {
		t.Fatalf("%v: %s", d.Outcome.Kind, d.Outcome.Message)
	}
	if notes := b.attention("duplicate"); len(notes) != 1 || !strings.Contains(notes[0].Value(crm.AttentionOps).Str(), `"merge"`) {
		t.Errorf("%d notes; want one that suggests to merge", len(notes))
	}
}

// The tombstone of a merged record shows no value, so an edit made from it has seen none.
func TestMerge_TombstoneTokenCoversNoValue(t *testing.T) {
	for name, undone := range map[string]bool{"merged": false, "undone": true} {
		t.Run(name, func(t *testing.T) {
			b := twoAccounts(t)
			want(t, b.merge(t, 1, 2, 1), crm.Accepted, "")
			token := b.records[rid(2)].TokenAt(0)
			if undone {
				want(t, b.part(t, 2), crm.Accepted, "")
			}
			want(t, b.decideIn(t, 2, atMerge(300), patch(16, rid(2), token.Rev, txt(22, "c3"))), crm.Merged, "")
			if notes := b.attention("conflict"); len(notes) != 1 || !strings.Contains(notes[0].Value(crm.AttentionLost).Str(), `"c2"`) {
				t.Errorf("the replaced value is not kept as a conflict: %v", notes)
			}
		})
	}
}
