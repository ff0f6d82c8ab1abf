package main

import (
	"encoding/json"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestSalesDocumentConversion(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	acme := createRecord(t, d, "account", "name=Acme").ID
	quote := createRecord(t, d, "quote", "account="+acme, "number=Q-1", "quote_date=2026-11-01").ID
	createRecord(t, d, "quote_line", "quote="+quote, "line_number=1", "description=Net", "quantity=4", "unit_price=10 EUR")
	createRecord(t, d, "quote_line", "quote="+quote, "line_number=2", "description=Case", "quantity=1", "unit_price=7 EUR")

	runForID := func(args ...string) string {
		t.Helper()
		var edit cli.EditOutput
		must(t, json.Unmarshal([]byte(mustRun(t, d, append(args, "-o", "json")...)), &edit))
		return edit.Record.ID
	}
	order := runForID("sales", "quote", "convert", "Q-1", "number=O-1", "required_date=2026-12-01")
	wantContains(t, mustRun(t, d, "record", "get", "order", order), "confirmed", "47.00 EUR", "2026-12-01")
	wantContains(t, mustRun(t, d, "sales", "order", "ship", "O-1", "--line", "1=3", "carrier=CTT"), "committed (node")
	wantContains(t, mustRun(t, d, "record", "customer", "show", acme), "4 × Net (3 shipped), 1 × Case")
	invoice := runForID("sales", "order", "invoice", "O-1", "--shipped", "number=I-1")
	wantContains(t, mustRun(t, d, "record", "get", "invoice", invoice), "30.00 EUR", "issued")
	wantContains(t, mustRun(t, d, "sales", "order", "invoice", "O-1", "number=I-2"), " I-2 17.00 EUR")
	mustRun(t, d, "sales", "order", "ship", "O-1")
	wantContains(t, mustRun(t, d, "record", "get", "order", order), "shipped", "all")
	wantContains(t, mustRun(t, d, "record", "get", "credit_note", runForID("sales", "invoice", "credit", "I-1", "--line", "1=1")), "10.00 EUR")

	r := tradepost(t, d, "", "sales", "order", "ship", "O-1")
	wantContains(t, r.stderr, "can no longer be shipped")
	if r.code != cli.ExitFailed {
		t.Errorf("ship an already shipped order: exit %d", r.code)
	}
	if r := tradepost(t, d, "", "sales", "invoice", "credit", "I-1", "--line", "1", "--line", "1=2"); r.code != cli.ExitUsage {
		t.Errorf("duplicate --line: got exit %d, want a usage error", r.code)
	}
	mustRun(t, d, "sales", "invoice", "credit", "I-2", "--line", "1-2")
	for _, line := range []string{"", "2-1", "1-5000"} {
		if r := tradepost(t, d, "", "sales", "invoice", "credit", "I-1", "--line", line); r.code != cli.ExitUsage {
			t.Errorf("--line %q: exit %d", line, r.code)
		}
	}
}
