package decide_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/history"
)

// A trackedRecord is a record with its replaced states, as a store keeps them.
type trackedRecord struct {
	*memView
	id   crm.RecordID
	past []*crm.Record
}

// apply decides ops on the record and saves the state that they replace.
func (tracked *trackedRecord) apply(t *testing.T, node crm.NodeID, hlc crm.HLC, ops ...crm.Op) crm.Decision {
	t.Helper()
	before := tracked.records[tracked.id]
	for i := range ops {
		ops[i].Entity, ops[i].Record = 16, tracked.id
		if ops[i].Kind != crm.OpCreate {
			ops[i].BaseVersion = crm.Version{Rev: tracked.rev}
		}
	}
	d := tracked.decide(t, node, hlc, ops...)
	if after := tracked.records[tracked.id]; before != nil && after.Stamp != before.Stamp {
		tracked.past = append([]*crm.Record{before.PartsReplacedBy(after)}, tracked.past...)
	}
	return d
}

func (tracked *trackedRecord) historyLines() []string {
	var out []string
	for _, s := range history.Steps(tracked.records[tracked.id], tracked.past) {
		line := fmt.Sprintf("%d %s %s", s.Stamp.HLC, s.Stamp.Actor, s.Kind)
		if s.Kind == history.StepChanged {
			line += fmt.Sprintf(" %s %q %q", tracked.schema.EntityByID(16).FieldByID(s.Field).Name, s.From, s.To)
		}
		out = append(out, line)
	}
	return out
}

func newOp(kind crm.OpKind, cells ...crm.Input) crm.Op { return crm.Op{Kind: kind, Cells: cells} }

// newTrackedRecord returns a record that three users have edited.
func newTrackedRecord(t *testing.T) *trackedRecord {
	t.Helper()
	tracked := &trackedRecord{memView: newMemView(t), id: rid(1)}
	tags := crm.Input{Field: 19, Value: crm.ChoicesValue("old", "vip")}
	first := newOp(crm.OpCreate, txt(16, "Acme"), tags, crm.Input{Field: 20, Value: crm.IntegerValue(5)})
	wantOutcome(t, tracked.apply(t, 1, 10, first), crm.Accepted, "")
	second := []crm.Op{
		newOp(crm.OpPatch, txt(16, "Acme Lda"), crm.Input{Field: 18, Value: crm.PhoneValue("112")}),
		newOp(crm.OpSetAdd, crm.Input{Field: 19, Value: crm.ChoicesValue("new")}),
		newOp(crm.OpSetRemove, crm.Input{Field: 19, Value: crm.ChoicesValue("old")}),
		newOp(crm.OpCounterAdd, crm.Input{Field: 20, Value: crm.IntegerValue(3)}),
	}
	wantOutcome(t, tracked.apply(t, 2, 40, second...), crm.Accepted, "")
	third := []crm.Op{
		newOp(crm.OpPatch, crm.Input{Field: 18, Value: crm.PhoneValue("113")}),
		newOp(crm.OpCounterAdd, crm.Input{Field: 20, Value: crm.IntegerValue(10)}),
	}
	wantOutcome(t, tracked.apply(t, 3, 30, third...), crm.Accepted, "")
	return tracked
}

// An edit is listed at the time it was made, even if it was decided later.
func TestHistory_OrderedByEditTime(t *testing.T) {
	tracked := newTrackedRecord(t)
	want := []string{
		`40 user2 changed name "Acme" "Acme Lda"`, `40 user2 changed phone "" "112"`,
		`40 user2 changed tags "old;vip" "new;vip"`, `40 user2 changed points "5" "8"`,
		`30 user3 changed phone "112" "113"`, `30 user3 changed points "8" "18"`, `10 user1 created`,
	}
	if got := tracked.historyLines(); !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// After the store drops old history, the author of each current value is still known, but the previous
// value is not.
func TestHistory_Trimmed(t *testing.T) {
	tracked := newTrackedRecord(t)
	steps := history.Steps(tracked.records[tracked.id], tracked.past[:1])
	var known, unknown int
	for _, s := range steps {
		switch {
		case s.Kind != history.StepChanged:
		case s.FromKnown:
			known++
		default:
			unknown++
		}
	}
	if known != 2 || unknown != 4 {
		t.Errorf("got %d steps with a known old value and %d without, want 2 and 4: %v", known, unknown, tracked.historyLines())
	}
}

func TestUndo_LeavesWhatOthersHaveChanged(t *testing.T) {
	tracked := newTrackedRecord(t)
	e := tracked.schema.EntityByID(16)
	ops, skipped := history.Undo(e, tracked.records[tracked.id], tracked.past, nil, 2, 1)
	if len(skipped) != 1 || skipped[0].Field != 18 || skipped[0].BlockedBy.Actor != "user3" {
		t.Errorf("skipped changes: %+v", skipped)
	}
	wantOutcome(t, tracked.apply(t, 1, 50, ops...), crm.Accepted, "")
	r := tracked.records[tracked.id]
	if got := fmt.Sprint(r.Value(16), r.Value(18), r.Value(19), r.Value(20)); got != "Acme 113 old;vip 15" {
		t.Errorf("unexpected record after the undo: %q", got)
	}

	redoOps, skipped := history.Undo(e, r, tracked.past, nil, 1, 2)
	if len(skipped) != 0 {
		t.Errorf("undoing the undo skipped %+v, want nothing skipped", skipped)
	}
	wantOutcome(t, tracked.apply(t, 1, 60, redoOps...), crm.Accepted, "")
	r = tracked.records[tracked.id]
	if got := fmt.Sprint(r.Value(16), r.Value(18), r.Value(19), r.Value(20)); got != "Acme Lda 113 new;vip 18" {
		t.Errorf("after the undo of the undo the record is %q", got)
	}
}

func TestUndo_WholeRecords(t *testing.T) {
	tracked := newTrackedRecord(t)
	e := tracked.schema.EntityByID(16)
	r := tracked.records[tracked.id]
	if ops, skipped := history.Undo(e, r, tracked.past, nil, 1, 1); len(ops) != 0 || len(skipped) != 1 || skipped[0].BlockedBy.Actor != "user2" {
		t.Errorf("undoing the creation of an edited record: got ops %v, skipped %+v", ops, skipped)
	}
	wantOutcome(t, tracked.apply(t, 1, 50, newOp(crm.OpDelete)), crm.Accepted, "")
	if ops, _ := history.Undo(e, tracked.records[tracked.id], tracked.past, nil, 2, 1); len(ops) != 0 {
		t.Errorf("an edit of a deleted record would be undone: %v", ops)
	}
	ops, skipped := history.Undo(e, tracked.records[tracked.id], tracked.past, nil, 1, 2)
	wantOutcome(t, tracked.apply(t, 2, 60, ops...), crm.Accepted, "")
	if tracked.records[tracked.id].Deleted || len(skipped) != 0 {
		t.Errorf("the deletion was not undone: %v, %+v", ops, skipped)
	}

	created := &trackedRecord{memView: newMemView(t), id: rid(2)}
	wantOutcome(t, created.apply(t, 1, 10, newOp(crm.OpCreate, txt(16, "Mistake"))), crm.Accepted, "")
	ops, _ = history.Undo(e, created.records[created.id], nil, nil, 1, 1)
	wantOutcome(t, created.apply(t, 1, 20, ops...), crm.Accepted, "")
	if !created.records[created.id].Deleted {
		t.Error("the undo of a creation does not delete")
	}
}

// Undos of overlapping selections revert each change once, also if an undo is selected together with what it reverted.
func TestUndoAll_OverlappingSelections(t *testing.T) {
	for _, undoNode := range []crm.NodeID{1, 4} {
		tracked := newTrackedRecord(t)
		for i := range 3 {
			name := fmt.Sprint("wrong", i)
			wantOutcome(t, tracked.apply(t, 4, 50,
				newOp(crm.OpPatch, txt(16, name)),
				newOp(crm.OpSetAdd, crm.Input{Field: 19, Value: crm.ChoicesValue(name)}),
				newOp(crm.OpCounterAdd, crm.Input{Field: 20, Value: crm.IntegerValue(100)}),
			), crm.Accepted, "")
		}
		for _, c := range []struct {
			firstSeq crm.Seq
			want     string
		}{{2, "wrong0 new;vip;wrong0 118"}, {2, "wrong0 new;vip;wrong0 118"}, {1, "Acme Lda new;vip 18"}, {1, "Acme Lda new;vip 18"}} {
			selected := func(s crm.Stamp) bool { return s.Node == 4 && s.Seq >= c.firstSeq }
			ops, skipped := history.UndoAll(tracked.schema.EntityByID(16), tracked.records[tracked.id], tracked.past, nil, nil, selected)
			if len(ops) > 0 {
				wantOutcome(t, tracked.apply(t, undoNode, 60, ops...), crm.Accepted, "")
			}
			r := tracked.records[tracked.id]
			if got := fmt.Sprint(r.Value(16), r.Value(19), r.Value(20)); got != c.want || len(skipped) > 0 {
				t.Fatalf("undo at node %d from seq %d: got %q and skipped %+v, want %q", undoNode, c.firstSeq, got, skipped, c.want)
			}
		}
	}
}
