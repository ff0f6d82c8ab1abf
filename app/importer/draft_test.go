package importer

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestChanges_EmptyCellKeepsACalculatedValue(t *testing.T) {
	total := &crm.Field{ID: crm.FirstField, Name: "total", Kind: crm.Decimal}
	d := &draft{values: map[*crm.Field]crm.Value{total: {}}}
	for want, stamp := range []crm.Stamp{{Rev: 1}, {Rev: 1, Node: 1}} { // derived, then entered
		r := &crm.Record{Cells: []crm.Cell{{Field: total.ID, Value: crm.DecimalValue(500, 2, "EUR"), Stamp: stamp}}}
		if got, err := d.changes(&existingRecord{Record: r}); err != nil || len(got) != want {
			t.Errorf("stamp %v: got %d changes and error %v, want %d", stamp, len(got), err, want)
		}
	}
}
