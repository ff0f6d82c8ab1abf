package crm_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestKeysToDestroy_SkipsUnencryptedEntities(t *testing.T) {
	personEntity := &crm.Entity{
		ID: 30, Name: "person", Label: "Person", Plural: "Persons", Home: crm.HomeHeadOffice, Title: []string{"name"},
		Fields: []*crm.Field{
			{ID: 16, Name: "name", Label: "Name", Kind: crm.Text},
			{ID: 17, Name: "number", Label: "Number", Kind: crm.Encrypted},
		},
	}
	s, err := crm.NewSchema(1, append(testEntities(), personEntity)...)
	if err != nil {
		t.Fatal(err)
	}
	erasure := &crm.Record{Entity: crm.EntityErasure,
		Cells: []crm.Cell{{Field: crm.ErasureRecords, Value: crm.ChoicesValue("person:"+rid(1).String(), "order:"+rid(2).String())},
			{Field: crm.ErasureNameRetained, Value: crm.ChoicesValue("person:" + rid(3).String())}}}
	if got := s.KeysToDestroy(erasure); !slices.Equal(got, []crm.RecordRef{{30, rid(1)}, {30, rid(3)}}) {
		t.Errorf("got keys to destroy %v, want those of records 1 and 3", got)
	}
}
