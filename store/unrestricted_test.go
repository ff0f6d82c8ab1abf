package store

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestReader_UnrestrictedRecordsNeedTheProperty(t *testing.T) {
	for _, e := range []crm.EntityID{crm.EntityCredential, crm.EntityWebhook, crm.FirstCustomEntity} {
		if _, err := new(Reader).UnrestrictedRecords(e); err == nil {
			t.Errorf("entity %d was read without a permission check", e)
		}
	}
}
