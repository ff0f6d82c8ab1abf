package crm

import "testing"

func TestVersion_CoversSetElements(t *testing.T) {
	r := &Record{Stamp: Stamp{Rev: Pending, Node: 1, Seq: 7}, Cells: []Cell{
		{Field: 16, Value: TextValue("x"), Stamp: Stamp{Rev: 40}},
		{Field: 19, Value: ChoicesValue("a", "b"), Stamp: Stamp{Rev: Pending, Node: 1, Seq: 7}, Elems: []Stamp{{Rev: 50, Node: 2}, {Rev: Pending, Node: 1, Seq: 7}}},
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
