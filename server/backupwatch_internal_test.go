package server

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestBackupWatch_StoresOptOutsInBatches(t *testing.T) {
	var w backupWatch
	start := time.Unix(1e9, 0)
	revoke := func(body string, rev crm.Rev) {
		statement := crm.Cell{Field: crm.RevocationStatement, Value: crm.TextValue("signature " + body)}
		w.noteSaved(&crm.Record{Entity: crm.EntityRevocation, Cells: []crm.Cell{statement}}, rev)
	}
	versions := map[uint64]bool{}
	for i := range 100 {
		revoke(`{"opt_out":true}`, crm.Rev(1+i))
		versions[w.savedVersion(start.Add(time.Duration(i)*time.Second))] = true
	}
	last := w.savedVersion(start.Add(optOutInterval))
	if len(versions) != 1 || versions[last] {
		t.Errorf("got the versions %v and then %d, want one for the first opt-out and one for the rest", versions, last)
	}
	if revoke(`{}`, 101); w.savedVersion(start.Add(optOutInterval)) == last {
		t.Error("a revocation of access waits for the next batch")
	}
}
