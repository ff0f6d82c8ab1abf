package crm_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestDecodeFields(t *testing.T) {
	for rev, want := range map[crm.Rev][]crm.FieldID{2: {18}, crm.Pending: {16, 18, 19}} {
		r := sampleRecord()
		r.Stamp.Rev = rev
		decoded := new(crm.Record)
		err := decoded.DecodeFields(r.Entity, r.ID, string(crm.AppendRecord(nil, r)), []crm.FieldID{40, 18})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(decoded.Cells, want, func(c crm.Cell, f crm.FieldID) bool { return c.Field == f && c.Value.Equal(r.Value(f)) }) {
			t.Errorf("revision %d: got the cells %v, want those of %v", rev, decoded.Cells, want)
		}
		if got, want := decoded.VersionAt(1), r.VersionAt(1); got != want {
			t.Errorf("revision %d: version %v, want %v", rev, got, want)
		}
	}
}
