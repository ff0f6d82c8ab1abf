package crm

import (
	"slices"
	"testing"
)

func TestKeysToDestroy_SkipsUnencryptedEntities(t *testing.T) {
	personEntity := &Entity{
		ID: 30, Name: "person", Label: "Person", Plural: "Persons", Home: HomeHeadOffice, Title: []string{"name"},
		Fields: []*Field{
			{ID: 16, Name: "name", Label: "Name", Kind: Text},
			{ID: 17, Name: "number", Label: "Number", Kind: Encrypted},
		},
	}
	s, err := NewSchema(1, append(testEntities(), personEntity)...)
	if err != nil {
		t.Fatal(err)
	}
	erasure := &Record{Entity: EntityErasure, Cells: []Cell{{Field: ErasureRecords, Value: ChoicesValue("person:"+rid(1).String(), "order:"+rid(2).String())},
		{Field: ErasureNameRetained, Value: ChoicesValue("person:" + rid(3).String())}}}
	if got := s.KeysToDestroy(erasure); !slices.Equal(got, []RecordRef{{30, rid(1)}, {30, rid(3)}}) {
		t.Errorf("got keys to destroy %v, want those of records 1 and 3", got)
	}
}
