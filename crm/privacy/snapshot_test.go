package privacy_test

import (
	"slices"
	"testing"
)

func TestErasure_ReachesIssuedInvoicesAfterTheirRetention(t *testing.T) {
	for date, retained := range map[string]bool{"2025-01-01": true, "2001-01-01": false} {
		tm := newTestMaster(t)
		tm.create("account/acme name=Acme", "contact/anna last_name=Quillfeather email=anna@example.com account=acme",
			"invoice/i account=acme contact=anna status=issued currency=EUR invoice_date="+date)
		tm.erase("anna@example.com")
		if got := tm.entitiesContaining("Quillfeather"); slices.Contains(got, "invoice") != retained {
			t.Errorf("with an invoice of %s, the name is in %v", date, got)
		}
		if !slices.Contains(tm.entitiesContaining("Acme"), "invoice") {
			t.Errorf("the invoice of %s no longer names the company", date)
		}
	}
}
