package cli

import (
	"encoding/json"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func TestReviewSubject_HasTheNumberOfAnUnsavedDocument(t *testing.T) {
	ops := []crm.OpJSON{{Entity: "invoice", Record: "i", Fields: map[string]json.RawMessage{"number": []byte(`"INV-7"`)}}, {Entity: "invoice_line"}}
	for want, item := range map[string]api.ReviewItem{
		"invoice INV-7":              {Entity: "invoice", Record: "i", Ops: ops},
		"order ORD-1, invoice INV-7": {Entity: "order", Record: "o", Title: "ORD-1", Ops: ops},
	} {
		if got := ReviewSubject(item); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
