package importer

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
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

func TestOnlyFalseClearsAnOptOut(t *testing.T) {
	p := planOf(t, "external_id,last_name,do_not_call\n1,Reis,\n2,Reis,NULL\n3,Reis, \n4,Reis,false\n", api.ImportSpec{Entity: "contact"})
	f := p.mapping.entity.Field("do_not_call")
	optedOut := &existingRecord{Record: &crm.Record{Cells: []crm.Cell{{Field: f.ID, Value: crm.BoolValue(true)}}}}
	for i, it := range itemsOf(t, p) {
		changes, err := it.draft.changes(optedOut)
		must(t, err)
		cleared := false
		for _, c := range changes {
			cleared = cleared || c.field == f.ID
		}
		if want := i == 3; cleared != want || it.err != nil {
			t.Errorf("row %d: cleared: %v, want %v; error: %v", i+1, cleared, want, it.err)
		}
	}
}
