package crm

import (
	"slices"
	"testing"
)

func TestDecodeFields(t *testing.T) {
	for rev, want := range map[Rev][]FieldID{2: {18}, Pending: {16, 18, 19}} {
		r := sampleRecord()
		r.Stamp.Rev = rev
		decoded, err := DecodeFields(r.Entity, r.ID, string(AppendRecord(nil, r)), []FieldID{40, 18})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(decoded.Cells, want, func(c Cell, f FieldID) bool { return c.Field == f && c.Value.Equal(r.Value(f)) }) {
			t.Errorf("revision %d: got the cells %v, want those of %v", rev, decoded.Cells, want)
		}
		if got, want := decoded.VersionAt(1), r.VersionAt(1); got != want {
			t.Errorf("revision %d: version %v, want %v", rev, got, want)
		}
	}
}
