package crm

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

// atMerge is the Env of a decision after what came before.
func atMerge(hlc HLC) Env { return Env{HLC: hlc, Home: north} }

func seen(op Op, rev Rev) Op { op.Seen = Token{Rev: rev}; return op }

func link(f FieldID, id RecordID) Input { return Input{f, LinkValue(id)} }

// twoAccounts makes account 1 with a phone, and 2 with another phone, a code, tags, points,
// a contact, an order with a line, and a link from 1.
func twoAccounts(t *testing.T) *book {
	b := newBook(t)
	for _, ops := range [][]Op{
		{create(16, rid(1), txt(16, "Acme"), Input{18, PhoneValue("+351 21 111 111")}, Input{19, ChoicesValue("vip")}, Input{20, IntegerValue(5)})},
		{create(16, rid(2), txt(16, "ACME Ltd"), Input{18, PhoneValue("+351 21 222 222")}, txt(22, "c2"), Input{19, ChoicesValue("late", "vip")}, Input{20, IntegerValue(7)})},
		{create(17, rid(3), txt(16, "Rui"), link(17, rid(2)))},
		{create(19, rid(4), link(16, rid(2))), create(20, rid(5), link(16, rid(4)))},
		{patch(16, rid(1), 9, link(24, rid(3)))},
	} {
		want(t, b.decideIn(t, 1, atMerge(10), ops...), Accepted, "")
	}
	return b
}

func (b *book) merge(t *testing.T, node NodeID, gone, into int) Decision {
	t.Helper()
	return b.decideIn(t, node, atMerge(100), MergeOp(16, rid(gone), rid(into), Token{Rev: b.rev}))
}

func (b *book) part(t *testing.T, gone int) Decision {
	t.Helper()
	return b.decideIn(t, 1, atMerge(200), seen(Op{Kind: OpRestore, Entity: 16, Record: rid(gone)}, b.rev))
}

func TestMerge_FillsAndMoves(t *testing.T) {
	b := twoAccounts(t)
	want(t, b.merge(t, 1, 2, 1), Accepted, "")
	kept, gone := b.records[rid(1)], b.records[rid(2)]
	if !gone.Deleted || kept.Deleted {
		t.Fatalf("gone is deleted: %v, kept: %v", gone.Deleted, kept.Deleted)
	}
	for f, want := range map[FieldID]string{16: "Acme", 18: "+351 21 111 111", 19: "late;vip", 20: "12", 22: "c2"} {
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
	found, err := Survivor(b.Record, 16, rid(2))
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
			if c.Field >= FirstField && !c.Value.IsNull() {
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
		want(t, b.merge(t, 1, 2, 1), Accepted, "")
		if trimmed {
			delete(b.records, rid(2))
		}
		want(t, b.part(t, 2), Accepted, "")
		if after := b.snapshot(all...); after != before {
			t.Errorf("trimmed %v: undone it is\n%s\nwant\n%s", trimmed, after, before)
		}
		if found, err := Survivor(b.Record, 16, rid(2)); found != nil || err != nil {
			t.Errorf("the id still leads to %v, %v", found, err)
		}
	}
}

func TestMerge_UndoLeavesWhatWasChangedSince(t *testing.T) {
	b := twoAccounts(t)
	b.decideIn(t, 1, atMerge(10), create(16, rid(6), txt(16, "Other")))
	want(t, b.merge(t, 1, 2, 1), Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(110), patch(16, rid(1), b.rev, txt(22, "mine"))), Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(110), patch(17, rid(3), b.rev, link(17, rid(6)))), Accepted, "")
	want(t, b.part(t, 2), Accepted, "")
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
	want(t, b.decideIn(t, 1, atMerge(100), patch(16, rid(1), b.rev, Input{18, phone}), MergeOp(16, rid(2), rid(1), Token{Rev: b.rev})), Accepted, "")
	if got := b.records[rid(1)].Value(18); !got.Equal(phone) {
		t.Errorf("the phone is %q", got)
	}
	want(t, b.part(t, 2), Accepted, "")
	if got := b.records[rid(1)].Value(18).Str(); got != "+351 21 111 111" {
		t.Errorf("undone, the phone is %q", got)
	}
}

// What the author says of the record that stays holds for sets, counters and what is
// emptied as well.
func TestMerge_NothingIsAddedToWhatTheAuthorChose(t *testing.T) {
	b := twoAccounts(t)
	before := b.snapshot(1, 2)
	choice := patch(16, rid(1), b.rev, Input{19, ChoicesValue("vip")}, Input{20, IntegerValue(7)}, Input{22, Value{}})
	want(t, b.decideIn(t, 1, atMerge(100), choice, MergeOp(16, rid(2), rid(1), Token{Rev: b.rev})), Accepted, "")
	kept := b.records[rid(1)]
	for f, want := range map[FieldID]string{19: "vip", 20: "7", 22: ""} {
		if got := kept.Value(f).String(); got != want {
			t.Errorf("field %d is %q, want %q", f, got, want)
		}
	}
	want(t, b.part(t, 2), Accepted, "")
	if after := b.snapshot(1, 2); after != before {
		t.Errorf("undone it is\n%s\nwant\n%s", after, before)
	}
}

// Edits under the old id, made where nobody has heard of the merge.
func TestMerge_EditsOfTheOldID(t *testing.T) {
	b := twoAccounts(t)
	saw := b.rev
	want(t, b.merge(t, 1, 2, 1), Accepted, "")
	later := atMerge(150)
	want(t, b.decideIn(t, 2, later, patch(16, rid(2), saw, txt(22, "c3"))), Accepted, "")
	if got := b.records[rid(1)].Value(22).Str(); got != "c3" {
		t.Errorf("the code is %q: its author had seen the one that came with the merge", got)
	}
	want(t, b.decideIn(t, 2, later, patch(16, rid(2), saw, Input{18, PhoneValue("+351 21 333 333")})), Merged, "")
	if got := b.records[rid(1)].Value(18).Str(); got != "+351 21 333 333" || len(b.attention("conflict")) != 1 {
		t.Errorf("the phone is %q, with %d conflicts: its author had not seen the other", got, len(b.attention("conflict")))
	}
	want(t, b.decideIn(t, 2, later, create(19, rid(7), link(16, rid(2)))), Accepted, "")
	if r := b.records[rid(7)]; r.Value(16).Link() != rid(1) || r.Root != rid(1) {
		t.Errorf("the new order is at %s under %s", r.Value(16).Link(), r.Root)
	}
	want(t, b.decideIn(t, 2, later, seen(Op{Kind: OpDelete, Entity: 16, Record: rid(2)}, saw)), Parked, CodeConflict)
	if b.records[rid(1)].Deleted {
		t.Error("the deletion of the one has taken the other")
	}
	want(t, b.part(t, 2), Accepted, "")
	if r := b.records[rid(7)]; r.Value(16).Link() != rid(2) || r.Root != rid(2) {
		t.Errorf("undone, the order made under the old id is at %s under %s", r.Value(16).Link(), r.Root)
	}
}

func TestMerge_OfMerged(t *testing.T) {
	b := twoAccounts(t)
	b.decideIn(t, 1, atMerge(10), create(16, rid(6), txt(16, "Third")))
	before := b.snapshot(1, 2, 3, 4, 5, 6)
	want(t, b.merge(t, 1, 2, 1), Accepted, "")
	want(t, b.merge(t, 2, 2, 1), Accepted, "") // the same, elsewhere
	want(t, b.merge(t, 2, 1, 2), Accepted, "") // the other way round
	want(t, b.merge(t, 2, 2, 6), Parked, CodeConflict)
	want(t, b.merge(t, 1, 1, 6), Accepted, "")
	if found, err := Survivor(b.Record, 16, rid(2)); err != nil || found.ID != rid(6) {
		t.Errorf("the id leads to %v, %v", found, err)
	}
	want(t, b.part(t, 2), Rejected, CodeGuard)
	want(t, b.part(t, 1), Accepted, "")
	want(t, b.part(t, 2), Accepted, "")
	if after := b.snapshot(1, 2, 3, 4, 5, 6); after != before {
		t.Errorf("undone it is\n%s\nwant\n%s", after, before)
	}
}

func TestMerge_Refused(t *testing.T) {
	b := twoAccounts(t)
	want(t, b.merge(t, 1, 1, 1), Rejected, CodeInvalid)
	want(t, b.merge(t, 1, 1, 99), Rejected, CodeNotFound)
	want(t, b.decideIn(t, 1, atMerge(10), MergeOp(16, rid(2), rid(1), Token{}), patch(16, rid(1), b.rev, txt(22, "x"))), Rejected, CodeInvalid)
	env := atMerge(10)
	env.Writable = func(t TerritoryID) bool { return t == south }
	want(t, b.decideIn(t, 1, env, MergeOp(16, rid(2), rid(1), Token{})), Rejected, CodeTerritory)
}

// sameName is a Matcher of accounts by name.
type sameName struct{ sure bool }

func (s sameName) Match(t *Draft, r *Record, may func(*Record) bool) (out []Match, err error) {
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
		knew  Rev
		node  NodeID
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
			want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(1), txt(16, "Acme"))), Accepted, "")
			env := atMerge(11)
			env.Matcher = sameName{c.sure}
			d := b.decideIn(t, c.node, env, seen(create(16, rid(2), txt(16, "acme"), txt(22, "c2")), c.knew), create(19, rid(4), link(16, rid(2))))
			if d.Outcome.Kind == Rejected || b.records[rid(2)].Deleted != c.one {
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
			var ops []OpText
			mustUnmarshal(t, notes[0].Value(AttentionOps).Str(), &ops)
			for i := range ops {
				ops[i].Seen = ""
			}
			undo, err := ParseOps(b.schema, ops)
			if err != nil {
				t.Fatal(err)
			}
			want(t, b.decideIn(t, 1, atMerge(20), undo...), Accepted, "")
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
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(1), txt(16, "Acme"))), Accepted, "")
	env := atMerge(11)
	env.Matcher = sameName{true}
	want(t, b.decideIn(t, 2, env, seen(create(16, rid(2), txt(16, "Acme"), txt(22, "c2")), 1)), Merged, "")
	ops, left := b.records[rid(2)].Undo(b.schema.EntityByID(16), nil, b.records[MergeID(16, rid(2))], 2, 1)
	for i := range ops {
		ops[i].Seen = Token{Rev: b.rev}
	}
	want(t, b.decideIn(t, 2, atMerge(20), ops...), Accepted, "")
	if len(left) > 0 || !b.records[rid(2)].Deleted || !b.records[rid(1)].Value(22).IsNull() {
		t.Errorf("left %v of\n%s", left, b.snapshot(1, 2))
	}
	if kept, err := Survivor(b.Record, 16, rid(2)); kept != nil || err != nil {
		t.Errorf("the one that was deleted is still %v, %v", kept, err)
	}
}

// A record that a fill makes, as of a lead that is converted, is matched by nobody.
func TestMatch_LeavesFillsAlone(t *testing.T) {
	b := newBook(t)
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(1), txt(16, "Acme"))), Accepted, "")
	env := atMerge(11)
	env.Matcher, env.Business = sameName{true}, idle{}
	fill := create(16, rid(2), txt(16, "Acme"))
	fill.Kind = OpFill
	want(t, b.decideIn(t, 2, env, fill), Accepted, "")
	if b.records[rid(2)].Deleted {
		t.Error("it was merged")
	}
}

func TestMergeOp_AsText(t *testing.T) {
	b := newBook(t)
	op := MergeOp(16, rid(2), rid(1), Token{})
	texts := FormatOps(b.schema, []Op{op})
	raw, err := json.Marshal(texts)
	if err != nil || !strings.Contains(string(raw), `"op":"merge"`) {
		t.Fatalf("%s, %v", raw, err)
	}
	texts[0].Seen = ""
	back, err := ParseOps(b.schema, texts)
	if err != nil || len(back) != 1 || back[0].Merges() != rid(1) || !slices.Equal([]RecordID{back[0].Record}, []RecordID{rid(2)}) {
		t.Fatalf("%+v, %v", back, err)
	}
}

// Merges of merged records stay with who has the one that stands for them all: no other
// branch may keep what they remember.
func TestMerge_MemoryGoesAlong(t *testing.T) {
	b := newBook(t)
	for _, op := range []Op{
		create(16, rid(1), txt(16, "North"), txt(17, "north")), create(16, rid(2), txt(16, "South"), txt(17, "south")),
		create(17, rid(3), txt(16, "Rui"), link(17, rid(1))), create(17, rid(4), txt(16, "Rui C."), link(17, rid(1))),
		create(17, rid(5), txt(16, "Rui Costa"), link(17, rid(2))),
	} {
		want(t, b.decideIn(t, 1, atMerge(10), op), Accepted, "")
	}
	merge := func(gone, into int) {
		t.Helper()
		want(t, b.decideIn(t, 1, atMerge(100), MergeOp(17, rid(gone), rid(into), Token{Rev: b.rev})), Accepted, "")
	}
	at := func(when string, gone int, account int, home TerritoryID) {
		t.Helper()
		if m := b.records[MergeID(17, rid(gone))]; m.Territory != home || m.Root != rid(account) {
			t.Errorf("%s: what %d was is in territory %d under %s, want %d", when, gone, m.Territory, m.Root, home)
		}
	}
	merge(4, 3)
	at("merged", 4, 1, north)
	merge(3, 5)
	at("merged again", 3, 2, south)
	at("merged again", 4, 2, south)
	want(t, b.decideIn(t, 1, atMerge(110), patch(17, rid(5), b.rev, link(17, rid(1)))), Accepted, "")
	at("moved", 3, 1, north)
	at("moved", 4, 1, north)
	want(t, b.decideIn(t, 1, atMerge(110), patch(17, rid(5), b.rev, link(17, rid(2)))), Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(200), seen(Op{Kind: OpRestore, Entity: 17, Record: rid(3)}, b.rev)), Accepted, "")
	at("parted", 4, 1, north)
}

// What only stands under an account, such as the notes about it, goes back there too.
func TestMerge_WhatIsUnderAnAccountGoesBack(t *testing.T) {
	b := twoAccounts(t)
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(6), txt(16, "Third"))), Accepted, "")
	want(t, b.merge(t, 1, 2, 1), Accepted, "")
	want(t, b.decideIn(t, 2, atMerge(110), patch(16, rid(1), 0, txt(16, "Acme Inc"))), Merged, "")
	want(t, b.merge(t, 1, 1, 6), Accepted, "")
	note := b.attention("conflict")[0]
	if note.Root != rid(6) {
		t.Fatalf("the note is under %s", note.Root)
	}
	want(t, b.part(t, 1), Accepted, "")
	if m := b.records[MergeID(16, rid(2))]; m.Root != rid(1) {
		t.Errorf("what 2 was is under %s, not under what it was merged into", m.Root)
	}
	if note = b.attention("conflict")[0]; note.Root != rid(1) || note.Value(AttentionAccount).Link() != rid(1) {
		t.Errorf("the note is under %s and names %s", note.Root, note.Value(AttentionAccount).Link())
	}
}

// always is a Matcher that finds one record, beyond doubt.
type always struct{ id RecordID }

func (a always) Match(t *Draft, r *Record, _ func(*Record) bool) ([]Match, error) {
	found, err := t.Record(r.Entity, a.id)
	return []Match{{found, true, "same name"}}, err
}

// A merge that nobody asked for must not cost the edit that it was made in.
func TestMatch_ThatCannotBeIsSuggested(t *testing.T) {
	b := newBook(t)
	want(t, b.decideIn(t, 1, atMerge(5), create(16, rid(9), txt(16, "First"))), Accepted, "")
	want(t, b.decideIn(t, 1, atMerge(10), create(16, rid(1), txt(16, "Acme"), Input{20, IntegerValue(1 << 62)})), Accepted, "")
	env := atMerge(11)
	env.Matcher = always{rid(1)}
	d := b.decideIn(t, 2, env, seen(create(16, rid(2), txt(16, "Acme"), Input{20, IntegerValue(1 << 62)}), 1), create(19, rid(4), link(16, rid(2))))
	if d.Outcome.Kind == Rejected || b.records[rid(2)] == nil || b.records[rid(2)].Deleted || b.records[rid(4)] == nil {
		t.Fatalf("%v: %s", d.Outcome.Kind, d.Outcome.Message)
	}
	if notes := b.attention("duplicate"); len(notes) != 1 || !strings.Contains(notes[0].Value(AttentionOps).Str(), `"merge"`) {
		t.Errorf("%d notes; want one that suggests to merge", len(notes))
	}
}

// The tombstone of a merged record shows no value, so an edit made from it has seen none.
func TestMerge_TombstoneTokenCoversNoValue(t *testing.T) {
	for name, undone := range map[string]bool{"merged": false, "undone": true} {
		t.Run(name, func(t *testing.T) {
			b := twoAccounts(t)
			want(t, b.merge(t, 1, 2, 1), Accepted, "")
			token := b.records[rid(2)].TokenAt(0)
			if undone {
				want(t, b.part(t, 2), Accepted, "")
			}
			want(t, b.decideIn(t, 2, atMerge(300), patch(16, rid(2), token.Rev, txt(22, "c3"))), Merged, "")
			if notes := b.attention("conflict"); len(notes) != 1 || !strings.Contains(notes[0].Value(AttentionLost).Str(), `"c2"`) {
				t.Errorf("the replaced value is not kept as a conflict: %v", notes)
			}
		})
	}
}
