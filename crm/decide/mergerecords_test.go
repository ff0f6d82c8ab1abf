package decide_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/history"
)

// envAt returns the Env for a decision at time hlc.
func envAt(hlc crm.HLC) decide.Env { return decide.Env{HLC: hlc, Home: north} }

func withBaseRev(op crm.Op, rev crm.Rev) crm.Op { op.BaseVersion = crm.Version{Rev: rev}; return op }

func link(f crm.FieldID, id crm.RecordID) crm.Input {
	return crm.Input{Field: f, Value: crm.LinkValue(id)}
}

// twoAccounts returns a view with two accounts that have different phone numbers, tags and points. Account
// 2 also has a code, a contact (3) and an order (4) with a line (5). That contact is account 1's main
// contact.
func twoAccounts(t *testing.T) *memView {
	view := newMemView(t)
	for _, ops := range [][]crm.Op{
		{create(16, rid(1),
			txt(16, "Acme"),
			crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 111 111")},
			crm.Input{Field: 19, Value: crm.ChoicesValue("vip")},
			crm.Input{Field: 20, Value: crm.IntegerValue(5)},
		)},
		{create(16, rid(2),
			txt(16, "ACME Ltd"),
			crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 222 222")},
			txt(22, "c2"),
			crm.Input{Field: 19, Value: crm.ChoicesValue("late", "vip")},
			crm.Input{Field: 20, Value: crm.IntegerValue(7)},
		)},
		{create(17, rid(3), txt(16, "Rui"), link(17, rid(2)))},
		{create(19, rid(4), link(16, rid(2))), create(20, rid(5), link(16, rid(4)))},
		{patch(16, rid(1), 9, link(24, rid(3)))},
	} {
		wantOutcome(t, view.decideIn(t, 1, envAt(10), ops...), crm.Accepted, "")
	}
	return view
}

func (view *memView) merge(t *testing.T, node crm.NodeID, source, target int) crm.Decision {
	t.Helper()
	return view.decideIn(t, node, envAt(100), crm.MergeOp(16, rid(source), rid(target), crm.Version{Rev: view.rev}))
}

func (view *memView) unmerge(t *testing.T, source int) crm.Decision {
	t.Helper()
	return view.decideIn(t, 1, envAt(200), withBaseRev(crm.Op{Kind: crm.OpRestore, Entity: 16, Record: rid(source)}, view.rev))
}

func TestMerge_TagsIgnoreCase(t *testing.T) {
	view := twoAccounts(t)
	add := patch(16, rid(2), 9, crm.Input{Field: 19, Value: crm.ChoicesValue("VIP")})
	add.Kind = crm.OpSetAdd
	wantOutcome(t, view.decideIn(t, 1, envAt(20), add), crm.Accepted, "")
	if got := view.records[rid(2)].Value(19).String(); got != "VIP;late" {
		t.Errorf("after the addition: got %q, want the new spelling only", got)
	}
	wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
	if got := view.records[rid(1)].Value(19).String(); got != "late;vip" {
		t.Errorf("after the merge: got %q, want the survivor's spelling only", got)
	}
}

func TestMerge_FillsAndMoves(t *testing.T) {
	view := twoAccounts(t)
	wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
	survivor, source := view.records[rid(1)], view.records[rid(2)]
	if !source.Deleted || survivor.Deleted {
		t.Fatalf("source deleted: %v, survivor deleted: %v; want true, false", source.Deleted, survivor.Deleted)
	}
	for f, want := range map[crm.FieldID]string{16: "Acme", 18: "+351 21 111 111", 19: "late;vip", 20: "12", 22: "c2"} {
		if got := survivor.Value(f).String(); got != want {
			t.Errorf("field %d is %q, want %q", f, got, want)
		}
	}
	for _, r := range []int{3, 4, 5} {
		if root := view.records[rid(r)].Root; root != rid(1) {
			t.Errorf("record %d has root %s, want the survivor", r, root)
		}
	}
	if view.records[rid(3)].Value(17).Link() != rid(1) || view.records[rid(4)].Value(16).Link() != rid(1) {
		t.Error("a link does not point to the survivor")
	}
	found, err := crm.Survivor(view.Record, 16, rid(2))
	if err != nil || found.ID != rid(1) {
		t.Errorf("the old id leads to %v, %v", found, err)
	}
}

// snapshot formats the user-visible state of the records.
func (view *memView) snapshot(ids ...int) string {
	var out []string
	for _, id := range ids {
		r := view.records[rid(id)]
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
	for _, tombstoneExpired := range []bool{false, true} {
		view := twoAccounts(t)
		before := view.snapshot(all...)
		wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
		if tombstoneExpired {
			delete(view.records, rid(2))
		}
		wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")
		if after := view.snapshot(all...); after != before {
			t.Errorf("tombstone expired %v: after the unmerge, got\n%s\nwant\n%s", tombstoneExpired, after, before)
		}
		if found, err := crm.Survivor(view.Record, 16, rid(2)); found != nil || err != nil {
			t.Errorf("the id still leads to %v, %v", found, err)
		}
	}
}

func TestMerge_UndoLeavesWhatWasChangedSince(t *testing.T) {
	view := twoAccounts(t)
	view.decideIn(t, 1, envAt(10), create(16, rid(6), txt(16, "Other")))
	wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 1, envAt(110), patch(16, rid(1), view.rev, txt(22, "mine"))), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 1, envAt(110), patch(17, rid(3), view.rev, link(17, rid(6)))), crm.Accepted, "")
	wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")
	if got := view.records[rid(1)].Value(22).Str(); got != "mine" {
		t.Errorf("got code %q, want the value set after the merge", got)
	}
	if got := view.records[rid(3)].Value(17).Link(); got != rid(6) {
		t.Errorf("the contact links to %s, want the account set after the merge", got)
	}
	if got := view.records[rid(4)].Value(16).Link(); got != rid(2) {
		t.Errorf("the order links to %s, want the restored account", got)
	}
}

// A link that a user has set to the survivor stays there, even if other links are redirected after that edit.
func TestMerge_UndoLeavesALinkSetToTheSurvivor(t *testing.T) {
	view := twoAccounts(t)
	view.decideIn(t, 1, envAt(10), create(16, rid(6), txt(16, "Other")))
	wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
	edit := func(op crm.Op) { wantOutcome(t, view.decideIn(t, 1, envAt(110), op), crm.Accepted, "") }
	edit(create(17, rid(7), txt(16, "Eva"), link(17, rid(2)))) // redirected to the survivor
	for _, contact := range []int{3, 7} {
		edit(patch(17, rid(contact), view.rev, link(17, rid(6))))
		edit(patch(17, rid(contact), view.rev, link(17, rid(1))))
	}
	edit(create(17, rid(8), txt(16, "Ana"), link(17, rid(2))))
	wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")
	for contact, want := range map[int]int{3: 1, 7: 1, 8: 2} {
		if r := view.records[rid(contact)]; r.Value(17).Link() != rid(want) || r.Root != rid(want) {
			t.Errorf("contact %d has account %s and root %s, want account %d", contact, r.Value(17).Link(), r.Root, want)
		}
	}
}

// An unmerge cannot change a deleted survivor, which would keep the merged record's points when it is restored.
func TestMerge_UndoNeedsTheSurvivorRestored(t *testing.T) {
	view := twoAccounts(t)
	before := view.snapshot(1, 2, 3, 4, 5)
	wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 1, envAt(110), withBaseRev(crm.Op{Kind: crm.OpDelete, Entity: 16, Record: rid(1)}, view.rev)), crm.Accepted, "")
	wantOutcome(t, view.unmerge(t, 2), crm.Rejected, crm.CodeDeleted)
	wantOutcome(t, view.decideIn(t, 1, envAt(120), withBaseRev(crm.Op{Kind: crm.OpRestore, Entity: 16, Record: rid(1)}, view.rev)), crm.Accepted, "")
	wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")
	if after := view.snapshot(1, 2, 3, 4, 5); after != before {
		t.Errorf("after the unmerge, got\n%s\nwant\n%s", after, before)
	}
}

func TestMerge_AuthorChooses(t *testing.T) {
	view := twoAccounts(t)
	phone := view.records[rid(2)].Value(18)
	choice := patch(16, rid(1), view.rev, crm.Input{Field: 18, Value: phone})
	mergeOp := crm.MergeOp(16, rid(2), rid(1), crm.Version{Rev: view.rev})
	wantOutcome(t, view.decideIn(t, 1, envAt(100), choice, mergeOp), crm.Accepted, "")
	if got := view.records[rid(1)].Value(18); !got.Equal(phone) {
		t.Errorf("the phone is %q", got)
	}
	wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")
	if got := view.records[rid(1)].Value(18).Str(); got != "+351 21 111 111" {
		t.Errorf("after the unmerge, the phone is %q", got)
	}
}

// Values that the author sets on the survivor win, including sets, counters and cleared fields.
func TestMerge_ExplicitValuesWin(t *testing.T) {
	view := twoAccounts(t)
	before := view.snapshot(1, 2)
	choice := patch(16, rid(1), view.rev,
		crm.Input{Field: 19, Value: crm.ChoicesValue("vip")},
		crm.Input{Field: 20, Value: crm.IntegerValue(7)},
		crm.Input{Field: 22, Value: crm.Value{}})
	wantOutcome(t, view.decideIn(t, 1, envAt(100), choice, crm.MergeOp(16, rid(2), rid(1), crm.Version{Rev: view.rev})), crm.Accepted, "")
	survivor := view.records[rid(1)]
	for f, want := range map[crm.FieldID]string{19: "vip", 20: "7", 22: ""} {
		if got := survivor.Value(f).String(); got != want {
			t.Errorf("field %d is %q, want %q", f, got, want)
		}
	}
	wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")
	if after := view.snapshot(1, 2); after != before {
		t.Errorf("after the unmerge, got\n%s\nwant\n%s", after, before)
	}
}

// Edits of the merged record that are concurrent with the merge apply to the survivor.
func TestMerge_EditsOfTheOldID(t *testing.T) {
	view := twoAccounts(t)
	baseRev := view.rev
	wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
	later := envAt(150)
	wantOutcome(t, view.decideIn(t, 2, later, patch(16, rid(2), baseRev, txt(22, "c3"))), crm.Accepted, "")
	if got := view.records[rid(1)].Value(22).Str(); got != "c3" {
		t.Errorf("got code %q, want c3: the author had seen the merged value", got)
	}
	wantOutcome(t, view.decideIn(t, 2, later, patch(16, rid(2), baseRev, crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 333 333")})), crm.Merged, "")
	if got := view.records[rid(1)].Value(18).Str(); got != "+351 21 333 333" || len(view.reviews("conflict")) != 1 {
		t.Errorf("got phone %q and %d conflicts, want the new phone and 1 conflict", got, len(view.reviews("conflict")))
	}
	wantOutcome(t, view.decideIn(t, 2, later, create(19, rid(7), link(16, rid(2)))), crm.Accepted, "")
	if r := view.records[rid(7)]; r.Value(16).Link() != rid(1) || r.Root != rid(1) {
		t.Errorf("the new order has account %s and root %s, want the survivor", r.Value(16).Link(), r.Root)
	}
	wantOutcome(t, view.decideIn(t, 2, later, withBaseRev(crm.Op{Kind: crm.OpDelete, Entity: 16, Record: rid(2)}, baseRev)), crm.Parked, crm.CodeConflict)
	if view.records[rid(1)].Deleted {
		t.Error("deleting the merged record deleted the survivor")
	}
	wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")
	if r := view.records[rid(7)]; r.Value(16).Link() != rid(2) || r.Root != rid(2) {
		t.Errorf("after the unmerge, the new order has account %s and root %s, want the restored account", r.Value(16).Link(), r.Root)
	}
}

func TestMerge_KeepsAnUnseenClearing(t *testing.T) {
	view := twoAccounts(t)
	baseRev := view.rev
	wantOutcome(t, view.decideIn(t, 3, envAt(300), patch(16, rid(2), baseRev, crm.Input{Field: 22})), crm.Accepted, "")
	view.known = baseRev
	wantOutcome(t, view.decideIn(t, 2, envAt(100), crm.MergeOp(16, rid(2), rid(1), crm.Version{Rev: baseRev})), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 2, envAt(150), patch(16, rid(1), baseRev, txt(22, "c3"))), crm.Merged, "")
	if got := view.records[rid(1)].Value(22); !got.IsNull() || len(view.reviews("conflict")) != 1 {
		t.Errorf("got code %q and %d conflicts, want no code and 1 conflict", got, len(view.reviews("conflict")))
	}
}

func TestMerge_Chained(t *testing.T) {
	view := twoAccounts(t)
	view.decideIn(t, 1, envAt(10), create(16, rid(6), txt(16, "Third")))
	before := view.snapshot(1, 2, 3, 4, 5, 6)
	wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
	wantOutcome(t, view.merge(t, 2, 2, 1), crm.Accepted, "") // the same merge at another node
	wantOutcome(t, view.merge(t, 2, 1, 2), crm.Accepted, "") // the reverse merge
	wantOutcome(t, view.merge(t, 2, 2, 6), crm.Parked, crm.CodeConflict)
	wantOutcome(t, view.merge(t, 1, 1, 6), crm.Accepted, "")
	if found, err := crm.Survivor(view.Record, 16, rid(2)); err != nil || found.ID != rid(6) {
		t.Errorf("the id leads to %v, %v", found, err)
	}
	wantOutcome(t, view.unmerge(t, 2), crm.Rejected, crm.CodeGuard)
	wantOutcome(t, view.unmerge(t, 1), crm.Accepted, "")
	wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")
	if after := view.snapshot(1, 2, 3, 4, 5, 6); after != before {
		t.Errorf("after the unmerge, got\n%s\nwant\n%s", after, before)
	}
}

func TestMerge_Refused(t *testing.T) {
	view := twoAccounts(t)
	wantOutcome(t, view.merge(t, 1, 1, 1), crm.Rejected, crm.CodeInvalid)
	wantOutcome(t, view.merge(t, 1, 1, 99), crm.Rejected, crm.CodeNotFound)
	mergeThenPatch := []crm.Op{crm.MergeOp(16, rid(2), rid(1), crm.Version{}), patch(16, rid(1), view.rev, txt(22, "x"))}
	wantOutcome(t, view.decideIn(t, 1, envAt(10), mergeThenPatch...), crm.Rejected, crm.CodeInvalid)
	env := envAt(10)
	env.Writable = func(t crm.TerritoryID) bool { return t == south }
	wantOutcome(t, view.decideIn(t, 1, env, crm.MergeOp(16, rid(2), rid(1), crm.Version{})), crm.Rejected, crm.CodeTerritory)
}

// nameMatcher is a Matcher of accounts by name.
type nameMatcher struct{ certain bool }

func (s nameMatcher) Match(t *decide.Draft, r *crm.Record, eligible func(*crm.Record) bool) (out []decide.Match, err error) {
	e := t.Schema().EntityByID(r.Entity)
	for m, err := range t.Having(e, e.Field("name"), r.Value(16)) {
		if err != nil {
			return nil, err
		}
		if eligible(m) {
			out = append(out, decide.Match{m, s.certain, "same name"})
		}
	}
	return out, nil
}

func TestMatch_MergesConcurrentDuplicates(t *testing.T) {
	for _, c := range []struct {
		name     string
		certain  bool
		knownRev crm.Rev
		node     crm.NodeID
		items    int
		merged   bool
	}{
		{"CertainMatchIsMerged", true, 1, 2, 1, true},
		{"LikelyMatchIsSuggested", false, 1, 2, 1, false},
		{"AuthorSawTheOtherRecord", true, 2, 2, 0, false},
		{"BothCreatedAtSameNode", true, 1, 1, 0, false},
		{"NoBaseRevision", true, 0, 2, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			view := newMemView(t)
			view.decideIn(t, 1, envAt(5), create(16, rid(9), txt(16, "First")))
			wantOutcome(t, view.decideIn(t, 1, envAt(10), create(16, rid(1), txt(16, "Acme"))), crm.Accepted, "")
			env := envAt(11)
			env.Matcher = nameMatcher{c.certain}
			duplicate := withBaseRev(create(16, rid(2), txt(16, "acme"), txt(22, "c2")), c.knownRev)
			d := view.decideIn(t, c.node, env, duplicate, create(19, rid(4), link(16, rid(2))))
			if d.Outcome.Kind == crm.Rejected || view.records[rid(2)].Deleted != c.merged {
				t.Fatalf("%v %s; merged: %v", d.Outcome.Kind, d.Outcome.Message, view.records[rid(2)].Deleted)
			}
			items := view.reviews("duplicate")
			if len(items) != c.items {
				t.Fatalf("%d review items, want %d", len(items), c.items)
			}
			if !c.merged {
				return
			}
			if view.records[rid(4)].Value(16).Link() != rid(1) || view.records[rid(1)].Value(22).Str() != "c2" {
				t.Error("data from the duplicate was lost")
			}
			var ops []crm.OpJSON
			mustUnmarshal(t, items[0].Value(crm.ReviewOps).Str(), &ops)
			for i := range ops {
				ops[i].ETag = ""
			}
			undo, err := crm.ParseOps(view.schema, ops)
			if err != nil {
				t.Fatal(err)
			}
			wantOutcome(t, view.decideIn(t, 1, envAt(20), undo...), crm.Accepted, "")
			if view.records[rid(2)].Deleted || view.records[rid(4)].Value(16).Link() != rid(2) || !view.records[rid(1)].Value(22).IsNull() {
				t.Errorf("after the unmerge, got\n%s", view.snapshot(1, 2, 4))
			}
		})
	}
}

// Undoing the creation of an automatically merged duplicate restores the survivor's earlier state.
func TestUndo_AutoMergedDuplicate(t *testing.T) {
	view := newMemView(t)
	view.decideIn(t, 1, envAt(5), create(16, rid(9), txt(16, "First")))
	wantOutcome(t, view.decideIn(t, 1, envAt(10), create(16, rid(1), txt(16, "Acme"))), crm.Accepted, "")
	env := envAt(11)
	env.Matcher = nameMatcher{true}
	wantOutcome(t, view.decideIn(t, 2, env, withBaseRev(create(16, rid(2), txt(16, "Acme"), txt(22, "c2")), 1)), crm.Merged, "")
	ops, skipped := history.Undo(view.schema.EntityByID(16), view.records[rid(2)], nil, view.records[crm.MergeID(16, rid(2))], 2, 1)
	for i := range ops {
		ops[i].BaseVersion = crm.Version{Rev: view.rev}
	}
	wantOutcome(t, view.decideIn(t, 2, envAt(20), ops...), crm.Accepted, "")
	if len(skipped) > 0 || !view.records[rid(2)].Deleted || !view.records[rid(1)].Value(22).IsNull() {
		t.Errorf("skipped %v, records:\n%s", skipped, view.snapshot(1, 2))
	}
	if survivor, err := crm.Survivor(view.Record, 16, rid(2)); survivor != nil || err != nil {
		t.Errorf("the deleted record still resolves to %v, %v", survivor, err)
	}
}

// A record created by a fill, as in a lead conversion, is not checked for duplicates.
func TestMatch_LeavesFillsAlone(t *testing.T) {
	view := newMemView(t)
	wantOutcome(t, view.decideIn(t, 1, envAt(10), create(16, rid(1), txt(16, "Acme"))), crm.Accepted, "")
	env := envAt(11)
	env.Matcher, env.Business = nameMatcher{true}, noopBusiness{}
	fill := create(16, rid(2), txt(16, "Acme"))
	fill.Kind = crm.OpFill
	wantOutcome(t, view.decideIn(t, 2, env, fill), crm.Accepted, "")
	if view.records[rid(2)].Deleted {
		t.Error("a record created by a fill was merged")
	}
}

func TestMergeOp_AsText(t *testing.T) {
	view := newMemView(t)
	op := crm.MergeOp(16, rid(2), rid(1), crm.Version{})
	texts := crm.FormatOps(view.schema, []crm.Op{op})
	raw, err := json.Marshal(texts)
	if err != nil || !strings.Contains(string(raw), `"op":"merge"`) {
		t.Fatalf("%s, %v", raw, err)
	}
	texts[0].ETag = ""
	parsed, err := crm.ParseOps(view.schema, texts)
	if err != nil || len(parsed) != 1 || parsed[0].MergeSurvivorID() != rid(1) || !slices.Equal([]crm.RecordID{parsed[0].Record}, []crm.RecordID{rid(2)}) {
		t.Fatalf("%+v, %v", parsed, err)
	}
}

// Merge records move with the final survivor, so that no other branch keeps the data in them.
func TestMerge_MergeRecordsFollowSurvivor(t *testing.T) {
	view := newMemView(t)
	for _, op := range []crm.Op{
		create(16, rid(1), txt(16, "North"), txt(17, "north")), create(16, rid(2), txt(16, "South"), txt(17, "south")),
		create(17, rid(3), txt(16, "Rui"), link(17, rid(1))), create(17, rid(4), txt(16, "Rui C."), link(17, rid(1))),
		create(17, rid(5), txt(16, "Rui Costa"), link(17, rid(2))),
	} {
		wantOutcome(t, view.decideIn(t, 1, envAt(10), op), crm.Accepted, "")
	}
	merge := func(source, target int) {
		t.Helper()
		wantOutcome(t, view.decideIn(t, 1, envAt(100), crm.MergeOp(17, rid(source), rid(target), crm.Version{Rev: view.rev})), crm.Accepted, "")
	}
	assertLocation := func(when string, source int, account int, home crm.TerritoryID) {
		t.Helper()
		if m := view.records[crm.MergeID(17, rid(source))]; m.Territory != home || m.Root != rid(account) {
			t.Errorf("%s: the merge record of %d is in territory %d under %s, want %d", when, source, m.Territory, m.Root, home)
		}
	}
	merge(4, 3)
	assertLocation("merged", 4, 1, north)
	merge(3, 5)
	assertLocation("merged again", 3, 2, south)
	assertLocation("merged again", 4, 2, south)
	wantOutcome(t, view.decideIn(t, 1, envAt(110), patch(17, rid(5), view.rev, link(17, rid(1)))), crm.Accepted, "")
	assertLocation("moved", 3, 1, north)
	assertLocation("moved", 4, 1, north)
	wantOutcome(t, view.decideIn(t, 1, envAt(110), patch(17, rid(5), view.rev, link(17, rid(2)))), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 1, envAt(200), withBaseRev(crm.Op{Kind: crm.OpRestore, Entity: 17, Record: rid(3)}, view.rev)), crm.Accepted, "")
	assertLocation("unmerged", 4, 1, north)
}

// An unmerge also moves back records that were only under the account, such as its review items.
func TestMerge_UndoMovesReviewItemsBack(t *testing.T) {
	view := twoAccounts(t)
	wantOutcome(t, view.decideIn(t, 1, envAt(10), create(16, rid(6), txt(16, "Third"))), crm.Accepted, "")
	wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 2, envAt(110), patch(16, rid(1), 0, txt(16, "Acme Inc"))), crm.Merged, "")
	wantOutcome(t, view.merge(t, 1, 1, 6), crm.Accepted, "")
	item := view.reviews("conflict")[0]
	if item.Root != rid(6) {
		t.Fatalf("the review item is under %s", item.Root)
	}
	wantOutcome(t, view.unmerge(t, 1), crm.Accepted, "")
	if m := view.records[crm.MergeID(16, rid(2))]; m.Root != rid(1) {
		t.Errorf("the merge record of 2 is under %s, want its survivor", m.Root)
	}
	if item = view.reviews("conflict")[0]; item.Root != rid(1) || item.Value(crm.ReviewAccount).Link() != rid(1) {
		t.Errorf("the review item has root %s and account %s, want the restored account", item.Root, item.Value(crm.ReviewAccount).Link())
	}
}

// An unmerge may move its own merge record before it marks it as undone. Here the survivor returns to its
// territory with all of its descendants.
func TestMerge_UndoThatMovesItsMergeRecord(t *testing.T) {
	view := newMemView(t)
	wantOutcome(t, view.decideIn(t, 1, envAt(10), create(16, rid(1), txt(16, "North"), txt(17, "north"))), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 1, envAt(10), create(16, rid(2), txt(16, "South"), txt(17, "south"))), crm.Accepted, "")
	moveSouth := patch(16, rid(1), view.rev, txt(17, "south"))
	mergeOp := crm.MergeOp(16, rid(2), rid(1), crm.Version{Rev: view.rev})
	wantOutcome(t, view.decideIn(t, 1, envAt(100), moveSouth, mergeOp), crm.Accepted, "")
	wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")

	merge := view.records[crm.MergeID(16, rid(2))]
	if status := merge.Value(crm.MergeStatus).Str(); status != crm.StatusUndone || merge.Territory != north {
		t.Errorf("the merge record is %s in territory %d, want undone in %d", status, merge.Territory, north)
	}
	if name := merge.Value(crm.MergedCellsOffset + 16); !name.IsNull() {
		t.Errorf("the merge record still holds the name %s", name)
	}
}

// fixedMatcher is a Matcher that reports one fixed record as a certain duplicate.
type fixedMatcher struct{ id crm.RecordID }

func (a fixedMatcher) Match(t *decide.Draft, r *crm.Record, _ func(*crm.Record) bool) ([]decide.Match, error) {
	found, err := t.Record(r.Entity, a.id)
	return []decide.Match{{found, true, "same name"}}, err
}

// If an automatic merge fails, the edit must still apply.
func TestMatch_SuggestsMergeThatFailed(t *testing.T) {
	view := newMemView(t)
	wantOutcome(t, view.decideIn(t, 1, envAt(5), create(16, rid(9), txt(16, "First"))), crm.Accepted, "")
	manyPoints := crm.Input{Field: 20, Value: crm.IntegerValue(1 << 62)}
	wantOutcome(t, view.decideIn(t, 1, envAt(10), create(16, rid(1), txt(16, "Acme"), manyPoints)), crm.Accepted, "")
	env := envAt(11)
	env.Matcher = fixedMatcher{rid(1)}
	duplicate := withBaseRev(create(16, rid(2), txt(16, "Acme"), manyPoints), 1)
	d := view.decideIn(t, 2, env, duplicate, create(19, rid(4), link(16, rid(2))))
	if d.Outcome.Kind == crm.Rejected || view.records[rid(2)] == nil || view.records[rid(2)].Deleted || view.records[rid(4)] == nil {
		t.Fatalf("%v: %s", d.Outcome.Kind, d.Outcome.Message)
	}
	if items := view.reviews("duplicate"); len(items) != 1 || !strings.Contains(items[0].Value(crm.ReviewOps).Str(), `"merge"`) {
		t.Errorf("%d review items; want one that suggests to merge", len(items))
	}
}

// The tombstone of a merged record has no values, so an edit based on its version conflicts with the value
// that it replaces.
func TestMerge_TombstoneVersionCoversNoValue(t *testing.T) {
	for name, undone := range map[string]bool{"merged": false, "undone": true} {
		t.Run(name, func(t *testing.T) {
			view := twoAccounts(t)
			wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
			version := view.records[rid(2)].VersionAt(0)
			if undone {
				wantOutcome(t, view.unmerge(t, 2), crm.Accepted, "")
			}
			wantOutcome(t, view.decideIn(t, 2, envAt(300), patch(16, rid(2), version.Rev, txt(22, "c3"))), crm.Merged, "")
			if items := view.reviews("conflict"); len(items) != 1 || !strings.Contains(items[0].Value(crm.ReviewLost).Str(), `"c2"`) {
				t.Errorf("the replaced value is not kept as a conflict: %v", items)
			}
		})
	}
}

// failingView fails every read of one record.
type failingView struct {
	*memView
	id crm.RecordID
}

var errRead = errors.New("read failed")

func (v failingView) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	if id == v.id {
		return nil, errRead
	}
	return v.memView.Record(e, id)
}

// A storage error must not become a rejection, which would be permanent and differ between masters.
func TestMerge_ReturnsReadErrors(t *testing.T) {
	view := twoAccounts(t)
	view.decideIn(t, 1, envAt(10), create(16, rid(6), txt(16, "Sixth")), create(16, rid(7), txt(16, "Seventh")))
	wantOutcome(t, view.merge(t, 1, 2, 1), crm.Accepted, "")
	wantOutcome(t, view.merge(t, 1, 1, 6), crm.Accepted, "")
	for name, op := range map[string]crm.Op{
		"merge into a merged record":   crm.MergeOp(16, rid(7), rid(1), crm.Version{Rev: view.rev}),
		"unmerge from a merged record": withBaseRev(crm.Op{Kind: crm.OpRestore, Entity: 16, Record: rid(2)}, view.rev),
	} {
		m := &crm.Mutation{Node: 1, Incarnation: 1, Seq: view.lastSeq[1] + 1, HLC: 200, Actor: "user1", Ops: []crm.Op{op}}
		d, err := decide.Decide(failingView{view, crm.MergeID(16, rid(1))}, m, decide.Env{Business: noopBusiness{}, HLC: 200, Home: north, Rev: view.rev + 1})
		if !errors.Is(err, errRead) {
			t.Errorf("%s: got %+v, %v; want the read error", name, d.Outcome, err)
		}
	}
}
