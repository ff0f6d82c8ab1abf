package decide_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// noopBusiness is a Business that does nothing.
type noopBusiness struct{}

func (noopBusiness) Prepare(_ crm.View, _ string, ops []crm.Op, _ crm.Value) ([]crm.Op, error) {
	return ops, nil
}

func (noopBusiness) TimestampDependencies(*crm.Schema) []crm.EntityID { return nil }

func (noopBusiness) FixesOwner(*crm.Entity, *crm.Record, *crm.Op) bool { return false }

func (noopBusiness) IsClaimable(*crm.Entity) bool { return false }

func (noopBusiness) Close(*decide.Draft, *crm.Record) {}

func (noopBusiness) DeriveFromOptOuts(*decide.Draft) error { return nil }

func (noopBusiness) Builtins() crm.Builtins { return catalog.Builtins() }

func (noopBusiness) IsAutomation(string) bool { return false }

func (noopBusiness) InboundSite(*decide.Draft) (string, bool, error) { return "", false, nil }

func (noopBusiness) Derive(*decide.Draft) error { return nil }

func (noopBusiness) Validate(*decide.Draft) error { return nil }

func (noopBusiness) AllowsTransition(*decide.Draft, *crm.Record, *crm.Field, crm.Value) bool {
	return false
}

func (noopBusiness) IsRestricted(*decide.Draft) (bool, error)             { return false, nil }
func (noopBusiness) RevocationKey() []byte                                { return nil }
func (noopBusiness) ReachesBeyondSite(*crm.Schema, string) bool           { return false }
func (noopBusiness) MayDisclose(*decide.Draft, *crm.Record) (bool, error) { return true, nil }

func (noopBusiness) Derives(*decide.Draft, *crm.Record, *crm.Field) (bool, error) { return false, nil }

func (view *memView) fill(tb testing.TB, node crm.NodeID, id crm.RecordID, cells ...crm.Input) crm.Decision {
	tb.Helper()
	env := decide.Env{HLC: crm.NewHLC(1000), Home: north}
	return view.decideIn(tb, node, env, crm.Op{Kind: crm.OpFill, Entity: 16, Record: id, Cells: cells})
}

func TestFill(t *testing.T) {
	view, id := newMemView(t), crm.RecordID{}.Derive("account")
	wantOutcome(t, view.fill(t, 2, id, txt(16, "Acme"), crm.Input{Field: 19, Value: crm.ChoicesValue("new")}), crm.Accepted, "")
	if got := view.records[id].Value(23).Str(); got != "warm" {
		t.Errorf("default of a record created by a fill: got %q, want warm", got)
	}
	phone := crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 1")}
	tags := crm.Input{Field: 19, Value: crm.ChoicesValue("offline")}
	wantOutcome(t, view.fill(t, 3, id, txt(16, "Acme"), phone, tags), crm.Accepted, "")
	r := view.records[id]
	if got := r.Value(18).Str() + fmt.Sprint(r.Value(19).Set()); got != "+351 21 1[new offline]" {
		t.Errorf("after the second fill: got %q", got)
	}

	wantOutcome(t, view.fill(t, 4, id, txt(16, "ACME Ltd"), crm.Input{Field: 23, Value: crm.ChoiceValue("hot")}), crm.Merged, "")
	if got := view.records[id].Value(16).Str(); got != "Acme" {
		t.Errorf("got name %q, want the first value", got)
	}
	var lost []string
	for _, n := range view.reviews("conflict") {
		lost = append(lost, n.Value(crm.ReviewField).Str()+n.Value(crm.ReviewLost).Str()[:19])
	}
	slices.Sort(lost)
	if want := []string{`name{"value":"ACME Ltd"`, `rating{"value":"hot","act`}; !slices.Equal(lost, want) {
		t.Errorf("the review queue has %q, want %q", lost, want)
	}
}

func TestFill_ParksOnDeletedRecord(t *testing.T) {
	view := newMemView(t)
	wantOutcome(t, view.fill(t, 2, rid(1), txt(16, "Acme")), crm.Accepted, "")
	deletion := crm.Op{Kind: crm.OpDelete, Entity: 16, Record: rid(1), BaseVersion: crm.Version{Rev: crm.Pending}}
	wantOutcome(t, view.decide(t, 3, 2000, deletion), crm.Accepted, "")
	wantOutcome(t, view.fill(t, 4, rid(1), txt(16, "Acme")), crm.Parked, crm.CodeDeleted)
}
