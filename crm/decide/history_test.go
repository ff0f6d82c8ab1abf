package decide

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A biography is a record with all that was replaced in it, as a store keeps it.
type biography struct {
	*book
	id   crm.RecordID
	past []*crm.Record
}

// live decides ops on the record and notes what they replace.
func (b *biography) live(t *testing.T, node crm.NodeID, hlc crm.HLC, ops ...crm.Op) crm.Decision {
	t.Helper()
	was := b.records[b.id]
	for i := range ops {
		ops[i].Entity, ops[i].Record = 16, b.id
		if ops[i].Kind != crm.OpCreate {
			ops[i].Seen = crm.Token{Rev: b.rev}
		}
	}
	d := b.decide(t, node, hlc, ops...)
	if now := b.records[b.id]; was != nil && now.Stamp != was.Stamp {
		b.past = append([]*crm.Record{was.ReplacedBy(now)}, b.past...)
	}
	return d
}

func (b *biography) text() []string {
	var out []string
	for _, s := range crm.History(b.records[b.id], b.past) {
		line := fmt.Sprintf("%d %s %s", s.Stamp.HLC, s.Stamp.Actor, s.Kind)
		if s.Kind == crm.StepChanged {
			line += fmt.Sprintf(" %s %q %q", b.schema.EntityByID(16).FieldByID(s.Field).Name, s.From, s.To)
		}
		out = append(out, line)
	}
	return out
}

func set(kind crm.OpKind, cells ...crm.Input) crm.Op { return crm.Op{Kind: kind, Cells: cells} }

// newLife returns a record that three people have worked on.
func newLife(t *testing.T) *biography {
	t.Helper()
	b := &biography{book: newBook(t), id: rid(1)}
	want(t, b.live(t, 1, 10, set(crm.OpCreate, txt(16, "Acme"), crm.Input{Field: 19, Value: crm.ChoicesValue("old", "vip")}, crm.Input{Field: 20, Value: crm.IntegerValue(5)})), crm.Accepted, "")
	want(t, b.live(t, 2, 40, set(crm.OpPatch, txt(16, "Acme Lda"), crm.Input{Field: 18, Value: crm.PhoneValue("112")}), set(crm.OpSetAdd, crm.Input{Field: 19, Value: crm.ChoicesValue("new")}),
		set(crm.OpSetRemove, crm.Input{Field: 19, Value: crm.ChoicesValue("old")}), set(crm.OpCounterAdd, crm.Input{Field: 20, Value: crm.IntegerValue(3)})), crm.Accepted, "")
	want(t, b.live(t, 3, 30, set(crm.OpPatch, crm.Input{Field: 18, Value: crm.PhoneValue("113")}), set(crm.OpCounterAdd, crm.Input{Field: 20, Value: crm.IntegerValue(10)})), crm.Accepted, "")
	return b
}

// TestHistory_AtTheirTime: an edit stands at the time at which it was made, though it
// was decided later.
func TestHistory_AtTheirTime(t *testing.T) {
	b := newLife(t)
	want := []string{
		`40 user2 changed name "Acme" "Acme Lda"`, `40 user2 changed phone "" "112"`, `40 user2 changed tags "old;vip" "new;vip"`, `40 user2 changed points "5" "8"`,
		`30 user3 changed phone "112" "113"`, `30 user3 changed points "8" "18"`, `10 user1 created`,
	}
	if got := b.text(); !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestHistory_Forgotten: of what the store has dropped it is still known who set what
// stands, and not what was there before.
func TestHistory_Forgotten(t *testing.T) {
	b := newLife(t)
	steps := crm.History(b.records[b.id], b.past[:1])
	var known, unknown int
	for _, s := range steps {
		switch {
		case s.Kind != crm.StepChanged:
		case s.Known:
			known++
		default:
			unknown++
		}
	}
	if known != 2 || unknown != 4 {
		t.Errorf("%d steps are known and %d are not: %v", known, unknown, b.text())
	}
}

func TestUndo_LeavesWhatOthersHaveChanged(t *testing.T) {
	b := newLife(t)
	e := b.schema.EntityByID(16)
	ops, left := b.records[b.id].Undo(e, b.past, nil, 2, 1)
	if len(left) != 1 || left[0].Field != 18 || left[0].By.Actor != "user3" {
		t.Errorf("left alone: %+v", left)
	}
	want(t, b.live(t, 1, 50, ops...), crm.Accepted, "")
	r := b.records[b.id]
	if got := fmt.Sprint(r.Value(16), r.Value(18), r.Value(19), r.Value(20)); got != "Acme 113 old;vip 15" {
		t.Errorf("the record is %q", got)
	}

	again, left := r.Undo(e, b.past, nil, 1, 2)
	if len(left) != 0 {
		t.Errorf("the undo of an undo leaves %+v", left)
	}
	want(t, b.live(t, 1, 60, again...), crm.Accepted, "")
	r = b.records[b.id]
	if got := fmt.Sprint(r.Value(16), r.Value(18), r.Value(19), r.Value(20)); got != "Acme Lda 113 new;vip 18" {
		t.Errorf("after the undo of the undo the record is %q", got)
	}
}

func TestUndo_WholeRecords(t *testing.T) {
	b := newLife(t)
	e := b.schema.EntityByID(16)
	if ops, left := b.records[b.id].Undo(e, b.past, nil, 1, 1); len(ops) != 0 || len(left) != 1 || left[0].By.Actor != "user2" {
		t.Errorf("a record that others have worked on would be %v, %+v", ops, left)
	}
	want(t, b.live(t, 1, 50, set(crm.OpDelete)), crm.Accepted, "")
	if ops, _ := b.records[b.id].Undo(e, b.past, nil, 2, 1); len(ops) != 0 {
		t.Errorf("an edit of a deleted record would be undone: %v", ops)
	}
	ops, left := b.records[b.id].Undo(e, b.past, nil, 1, 2)
	want(t, b.live(t, 2, 60, ops...), crm.Accepted, "")
	if b.records[b.id].Deleted || len(left) != 0 {
		t.Errorf("the deletion stands: %v, %+v", ops, left)
	}

	made := &biography{book: newBook(t), id: rid(2)}
	want(t, made.live(t, 1, 10, set(crm.OpCreate, txt(16, "Mistake"))), crm.Accepted, "")
	ops, _ = made.records[made.id].Undo(e, nil, nil, 1, 1)
	want(t, made.live(t, 1, 20, ops...), crm.Accepted, "")
	if !made.records[made.id].Deleted {
		t.Error("the undo of a creation does not delete")
	}
}
