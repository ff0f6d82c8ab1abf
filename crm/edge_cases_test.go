package crm

import "testing"

func TestVersion_CoversSetElements(t *testing.T) {
	pending := Stamp{Rev: Pending, Node: 1, Seq: 7}
	r := &Record{Stamp: pending, Cells: []Cell{
		{Field: 16, Value: TextValue("x"), Stamp: Stamp{Rev: 40}},
		{Field: 19, Value: ChoicesValue("a", "b"), Stamp: pending, Elems: []Stamp{{Rev: 50, Node: 2}, pending}},
	}}
	if got := r.VersionAt(9); got != (Version{Timeline: 9, Node: 1, Rev: 50, Seq: 7}) {
		t.Fatalf("version %v does not cover element a, so its removal would be ignored", got)
	}
}

func TestNewSchema_ParentNeedsTarget(t *testing.T) {
	_, err := NewSchema(1, &Entity{ID: 30, Name: "place", Home: HomeRoot, Parent: "inside", Fields: []*Field{{ID: 16, Name: "inside", Kind: Link}}})
	if err == nil {
		t.Fatal("got no error for a parent link without a target")
	}
}
