package decide

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// idle is a Business that derives nothing: masters that know fills have one.
type idle struct{}

func (idle) Derive(*Draft) error { return nil }

func (idle) Judge(*Draft) error { return nil }

func (idle) Tells(*Draft, *crm.Record) (bool, error) { return true, nil }

func (idle) Derives(*Draft, *crm.Record, *crm.Field) (bool, error) { return false, nil }

func (b *book) fill(tb testing.TB, node crm.NodeID, id crm.RecordID, cells ...crm.Input) crm.Decision {
	tb.Helper()
	return b.decideIn(tb, node, Env{HLC: crm.NewHLC(1000), Home: north, Business: idle{}}, crm.Op{Kind: crm.OpFill, Entity: 16, Record: id, Cells: cells})
}

func TestFill(t *testing.T) {
	b, id := newBook(t), crm.RecordID{}.Derive("account")
	want(t, b.fill(t, 2, id, txt(16, "Acme"), crm.Input{Field: 19, Value: crm.ChoicesValue("new")}), crm.Accepted, "")
	if got := b.records[id].Value(23).Str(); got != "warm" {
		t.Errorf("what a fill makes has the default %q", got)
	}
	want(t, b.fill(t, 3, id, txt(16, "Acme"), crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 1")}, crm.Input{Field: 19, Value: crm.ChoicesValue("offline")}), crm.Accepted, "")
	r := b.records[id]
	if got := r.Value(18).Str() + fmt.Sprint(r.Value(19).Set()); got != "+351 21 1[new offline]" {
		t.Errorf("the second fill makes it %q", got)
	}

	want(t, b.fill(t, 4, id, txt(16, "ACME Ltd"), crm.Input{Field: 23, Value: crm.ChoiceValue("hot")}), crm.Merged, "")
	if got := b.records[id].Value(16).Str(); got != "Acme" {
		t.Errorf("the name is %q, and the first should stand", got)
	}
	var lost []string
	for _, n := range b.attention("conflict") {
		lost = append(lost, n.Value(crm.AttentionField).Str()+n.Value(crm.AttentionLost).Str()[:19])
	}
	slices.Sort(lost)
	if want := []string{`name{"value":"ACME Ltd"`, `rating{"value":"hot","act`}; !slices.Equal(lost, want) {
		t.Errorf("the attention list has %q, want %q", lost, want)
	}
}

func TestFill_NeedsBusiness(t *testing.T) {
	b := newBook(t)
	d := b.decideIn(t, 2, Env{HLC: crm.NewHLC(1000), Home: north}, crm.Op{Kind: crm.OpFill, Entity: 16, Record: rid(1), Cells: []crm.Input{txt(16, "Acme")}})
	want(t, d, crm.Rejected, crm.CodeUnavailable)
	if len(d.Refused) != 1 {
		t.Errorf("a later edit of it would not be told why: %v", d.Refused)
	}
}

func TestFill_ADeletedRecordWaitsForAPerson(t *testing.T) {
	b := newBook(t)
	want(t, b.fill(t, 2, rid(1), txt(16, "Acme")), crm.Accepted, "")
	want(t, b.decide(t, 3, 2000, crm.Op{Kind: crm.OpDelete, Entity: 16, Record: rid(1), Seen: crm.Token{Rev: crm.Pending}}), crm.Accepted, "")
	want(t, b.fill(t, 4, rid(1), txt(16, "Acme")), crm.Parked, crm.CodeDeleted)
}
