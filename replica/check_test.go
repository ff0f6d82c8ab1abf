package replica

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// Check reports a record in a territory that is not granted to the site, however it got there.
func TestCheck_FindsAForeignTerritory(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		b.wantConsistent()
		err := b.files.base.Update(func(tx *store.Tx) error {
			for rec, err := range tx.Scan(catalog.Account) {
				if err != nil {
					return err
				}
				foreign := rec.Clone()
				foreign.ID[0]++
				foreign.Root, foreign.Territory = foreign.ID, 99
				return tx.Put(foreign)
			}
			t.Fatal("the fixture has no account")
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		findings, err := b.Check(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(findings, func(f Finding) bool { return f.Bucket == "live" && f.File == "base" }) {
			t.Fatalf("got findings %v, want one for the live bucket of the base", findings)
		}
	})
}
