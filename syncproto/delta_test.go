package syncproto

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
)

func stampAt(rev crm.Rev) crm.Stamp {
	return crm.Stamp{Rev: rev, HLC: crm.NewHLC(int64(rev)), Node: 2, Seq: crm.Seq(rev), Actor: "u-1"}
}

func textCell(f crm.FieldID, text string, rev crm.Rev) crm.Cell {
	return crm.Cell{Field: f, Value: crm.TextValue(text), Stamp: stampAt(rev)}
}

func TestDelta(t *testing.T) {
	r := &crm.Record{Entity: 20, ID: crm.RecordID{1}, Territory: 17, Stamp: stampAt(30), Entered: 10,
		Cells: []crm.Cell{textCell(16, "a", 10), textCell(17, "b", 20), textCell(18, "c", 30),
			{Field: 19, Value: crm.Value{}, Stamp: stampAt(10), Elems: []crm.Stamp{stampAt(25)}}}}
	tests := []struct {
		after   crm.Rev
		partial bool
		fields  []crm.FieldID
	}{
		{9, false, []crm.FieldID{16, 17, 18, 19}},
		{10, true, []crm.FieldID{17, 18, 19}},
		{20, true, []crm.FieldID{18, 19}},
		{25, true, []crm.FieldID{18}},
		{30, true, nil},
	}
	for _, tt := range tests {
		delta, partial := Delta(r, tt.after)
		var fields []crm.FieldID
		for _, c := range delta.Cells {
			fields = append(fields, c.Field)
		}
		if partial != tt.partial || !slices.Equal(fields, tt.fields) || delta.Stamp != r.Stamp || delta.Entered != r.Entered {
			t.Errorf("after %d: partial %t, fields %v", tt.after, partial, fields)
		}
	}
	allNew := &crm.Record{Entered: 5, Cells: []crm.Cell{textCell(16, "a", 10)}}
	if delta, partial := Delta(allNew, 5); partial || delta != allNew {
		t.Error("Delta returned a partial record although every cell is new")
	}
}

func TestDelta_RefersToLinkedRoot(t *testing.T) {
	root := crm.RecordID{2}
	cells := []crm.Cell{{Field: 16, Value: crm.LinkValue(root), Stamp: stampAt(10)}, textCell(17, "a", 20)}
	r := &crm.Record{ID: crm.RecordID{1}, Root: root, Entered: 10, Cells: cells}
	delta, _ := Delta(r, 10)
	if merged := MergePartial(r, delta); delta.Root != rootReference(16) || merged.Root != root {
		t.Errorf("the root was sent as %x and merged as %x", delta.Root, merged.Root)
	}
	r.Root = rootReference(16)
	if _, partial := Delta(r, 10); partial {
		t.Error("Delta returned a partial record although its root would be read as a reference")
	}
}

func TestMergePartial_WithoutBase(t *testing.T) {
	if got := MergePartial(nil, &crm.Record{}); got != nil {
		t.Errorf("MergePartial with a nil base = %+v, want nil", got)
	}
}

// Merging the delta at any cursor reproduces the master's record byte for byte, and does not modify the
// base.
func TestDelta_MergesToTheMastersRecord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := &crm.Record{Entity: 20, ID: crm.RecordID{1}, Territory: 17, Stamp: stampAt(1), Entered: 1}
		var versions [][]byte // versions[i] is the encoded record at revision i+1
		for rev := crm.Rev(1); rev <= crm.Rev(rapid.IntRange(1, 12).Draw(t, "revs")); rev++ {
			applyRandomChange(t, r, rev)
			versions = append(versions, crm.AppendRecord(nil, r))
		}
		want := versions[len(versions)-1]
		cursor := crm.Rev(rapid.IntRange(1, len(versions)).Draw(t, "cursor"))
		base := mustRecord(t, versions[cursor-1])
		delta, partial := Delta(r, cursor)
		delta = mustRecord(t, crm.AppendRecord(nil, delta))
		if partial {
			delta = MergePartial(base, delta)
		}
		if got := crm.AppendRecord(nil, delta); !bytes.Equal(got, want) {
			t.Fatalf("at cursor %d, partial %t:\n got %x\nwant %x", cursor, partial, got, want)
		}
		if !bytes.Equal(crm.AppendRecord(nil, base), versions[cursor-1]) {
			t.Fatal("the base was changed")
		}
	})
}

func mustRecord(t *rapid.T, b []byte) *crm.Record {
	r, err := crm.DecodeRecord(20, crm.RecordID{1}, b)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// applyRandomChange edits one to three fields, and may also delete, restore or move the record, or change
// its root.
func applyRandomChange(t *rapid.T, r *crm.Record, rev crm.Rev) {
	r.Stamp, r.Schema = stampAt(rev), rev/3
	switch rapid.IntRange(0, 9).Draw(t, "change") {
	case 0:
		r.Deleted = !r.Deleted
	case 1:
		r.Territory, r.Entered = r.Territory+1, rev
	case 2, 3:
		r.Root = rapid.SampledFrom([]crm.RecordID{{}, r.ID, {2}, {3}, rootReference(16)}).Draw(t, "root")
	}
	for range rapid.IntRange(1, 3).Draw(t, "cells") {
		cell := textCell(crm.FieldID(rapid.IntRange(16, 22).Draw(t, "field")), rapid.StringMatching("[a-z]{1,5}").Draw(t, "text"), rev)
		if rapid.Bool().Draw(t, "is link") {
			cell.Value = crm.LinkValue(crm.RecordID{rapid.ByteRange(1, 3).Draw(t, "link")})
		}
		i, found := slices.BinarySearchFunc(r.Cells, cell.Field, func(c crm.Cell, f crm.FieldID) int { return int(c.Field) - int(f) })
		if found {
			r.Cells[i] = cell
		} else {
			r.Cells = slices.Insert(r.Cells, i, cell)
		}
	}
}
