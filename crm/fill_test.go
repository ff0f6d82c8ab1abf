package crm

import (
	"fmt"
	"slices"
	"testing"
)

// idle is a Business that derives nothing: masters that know fills have one.
type idle struct{}

func (idle) Derive(*Draft) error                           { return nil }
func (idle) Judge(*Draft) error                            { return nil }
func (idle) Tells(*Draft, *Record) (bool, error)           { return true, nil }
func (idle) Derives(*Draft, *Record, *Field) (bool, error) { return false, nil }

func (b *book) fill(tb testing.TB, node NodeID, id RecordID, cells ...Input) Decision {
	tb.Helper()
	return b.decideIn(tb, node, Env{HLC: NewHLC(1000), Home: north, Business: idle{}}, Op{Kind: OpFill, Entity: 16, Record: id, Cells: cells})
}

func TestFill(t *testing.T) {
	b, id := newBook(t), RecordID{}.Derive("account")
	want(t, b.fill(t, 2, id, txt(16, "Acme"), Input{19, ChoicesValue("new")}), Accepted, "")
	if got := b.records[id].Value(23).Str(); got != "warm" {
		t.Errorf("what a fill makes has the default %q", got)
	}
	want(t, b.fill(t, 3, id, txt(16, "Acme"), Input{18, PhoneValue("+351 21 1")}, Input{19, ChoicesValue("offline")}), Accepted, "")
	r := b.records[id]
	if got := r.Value(18).Str() + fmt.Sprint(r.Value(19).Set()); got != "+351 21 1[new offline]" {
		t.Errorf("the second fill makes it %q", got)
	}

	want(t, b.fill(t, 4, id, txt(16, "ACME Ltd"), Input{23, ChoiceValue("hot")}), Merged, "")
	if got := b.records[id].Value(16).Str(); got != "Acme" {
		t.Errorf("the name is %q, and the first should stand", got)
	}
	var lost []string
	for _, n := range b.attention("conflict") {
		lost = append(lost, n.Value(AttentionField).Str()+n.Value(AttentionLost).Str()[:19])
	}
	slices.Sort(lost)
	if want := []string{`name{"value":"ACME Ltd"`, `rating{"value":"hot","act`}; !slices.Equal(lost, want) {
		t.Errorf("the attention list has %q, want %q", lost, want)
	}
}

func TestFill_NeedsBusiness(t *testing.T) {
	b := newBook(t)
	d := b.decideIn(t, 2, Env{HLC: NewHLC(1000), Home: north}, Op{Kind: OpFill, Entity: 16, Record: rid(1), Cells: []Input{txt(16, "Acme")}})
	want(t, d, Rejected, CodeUnavailable)
	if len(d.Refused) != 1 {
		t.Errorf("a later edit of it would not be told why: %v", d.Refused)
	}
}

func TestFill_ADeletedRecordWaitsForAPerson(t *testing.T) {
	b := newBook(t)
	want(t, b.fill(t, 2, rid(1), txt(16, "Acme")), Accepted, "")
	want(t, b.decide(t, 3, 2000, Op{Kind: OpDelete, Entity: 16, Record: rid(1), Seen: Token{Rev: Pending}}), Accepted, "")
	want(t, b.fill(t, 4, rid(1), txt(16, "Acme")), Parked, CodeDeleted)
}
