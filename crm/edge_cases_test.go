package crm_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestVersion_CoversSetElements(t *testing.T) {
	pending := crm.Stamp{Rev: crm.Pending, Node: 1, Seq: 7}
	r := &crm.Record{Stamp: pending, Cells: []crm.Cell{
		{Field: 16, Value: crm.TextValue("x"), Stamp: crm.Stamp{Rev: 40}},
		{Field: 19, Value: crm.ChoicesValue("a", "b"), Stamp: pending, Elems: []crm.Stamp{{Rev: 50, Node: 2}, pending}},
	}}
	if got := r.VersionAt(9); got != (crm.Version{Timeline: 9, Node: 1, Rev: 50, Seq: 7}) {
		t.Fatalf("version %v does not cover element a, so its removal would be ignored", got)
	}
}

func TestNewSchema_ParentNeedsTarget(t *testing.T) {
	_, err := crm.NewSchema(1, &crm.Entity{ID: 30, Name: "place", Home: crm.HomeRoot, Parent: "inside",
		Fields: []*crm.Field{{ID: 16, Name: "inside", Kind: crm.Link}}})
	if err == nil {
		t.Fatal("got no error for a parent link without a target")
	}
}
