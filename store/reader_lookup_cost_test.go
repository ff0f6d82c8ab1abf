package store

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Each master runs several searches that find nothing for every imported record.
func TestHaving_MissOpensNoCursor(t *testing.T) {
	withDeals(t, func(r *Reader) {
		e := r.Schema().Entity("deal")
		search := func() {
			for rec, err := range r.Having(e, e.Field("account"), crm.LinkValue(crm.ImportedID("absent"))) {
				t.Fatalf("got %v, %v, want nothing", rec, err)
			}
		}
		search()
		before := r.base.kv.CursorsOpened()
		search()
		if n := r.base.kv.CursorsOpened() - before; n > 0 {
			t.Errorf("%d cursors opened, want none", n)
		}
	})
}
