package store

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestPutIsSeenEverywhere(t *testing.T) {
	db := openBaseWithSchema(t)
	a := account(1, 16, 2, "Häusler & Söhne")
	d := deal(2, a, 2, "First order", 150_00)
	put(t, db, a, d)
	checkBase(t, db)
	view(t, db, func(tx *Tx) error {
		if n, err := tx.Count(entityDeal); n != 1 || err != nil {
			t.Errorf("Count = %d, %v", n, err)
		}
		e := tx.Schema().Entity("deal")
		children, err := collect(tx.Children(crm.Child{Entity: e, Field: e.Field("account")}, a.ID))
		if err != nil || len(children) != 1 || children[0].ID != d.ID {
			t.Errorf("Children = %v, %v", children, err)
		}
		descendants, err := collect(tx.Under(a.ID))
		if err != nil || len(descendants) != 1 || descendants[0].ID != d.ID {
			t.Errorf("Under = %v, %v", descendants, err)
		}
		r, err := NewReader(tx, nil)
		if err != nil {
			return err
		}
		hits, err := r.Search("hausl", nil, 10)
		if err != nil || len(hits) != 1 || hits[0].Record.ID != a.ID || hits[0].Title != "Häusler & Söhne" {
			t.Errorf("Search = %v, %v", hits, err)
		}
		return nil
	})
}
