package main

import (
	"encoding/json"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestFollowUp(t *testing.T) {
	d := newDesk(t)
	acme := created(t, d, "account", "name=Acme").ID
	quote := created(t, d, "quote", "account="+acme, "number=Q-1", "quote_date=2026-11-01").ID
	created(t, d, "quote_line", "quote="+quote, "line_number=1", "description=Net", "quantity=4", "unit_price=10 EUR")
	created(t, d, "quote_line", "quote="+quote, "line_number=2", "description=Case", "quantity=1", "unit_price=7 EUR")

	made := func(args ...string) string {
		t.Helper()
		var w cli.WrittenText
		must(t, json.Unmarshal([]byte(ok(t, d, append(args, "-o", "json")...)), &w))
		return w.Record.ID
	}
	order := made("sales", "quote", "order", "Q-1", "number=O-1", "required_date=2026-12-01")
	wants(t, ok(t, d, "record", "get", "order", order), "confirmed", "47.00 EUR", "2026-12-01")
	wants(t, ok(t, d, "sales", "order", "ship", "O-1", "--line", "1=3", "carrier=CTT"), "saved everywhere")
	wants(t, ok(t, d, "record", "customer", "show", acme), "4 × Net (3 shipped), 1 × Case")
	invoice := made("sales", "order", "invoice", "O-1", "--shipped", "number=I-1")
	wants(t, ok(t, d, "record", "get", "invoice", invoice), "30.00 EUR", "issued")
	wants(t, ok(t, d, "sales", "order", "invoice", "O-1", "number=I-2"), " I-2 17.00 EUR")
	ok(t, d, "sales", "order", "ship", "O-1")
	wants(t, ok(t, d, "record", "get", "order", order), "shipped", "all")
	wants(t, ok(t, d, "record", "get", "credit_note", made("sales", "invoice", "credit", "I-1", "--line", "1=1")), "10.00 EUR")

	r := tradepost(t, d, "", "sales", "order", "ship", "O-1")
	wants(t, r.stderr, "nothing of it can be shipped any more")
	if r.code != cli.ExitFailed {
		t.Errorf("ship an already shipped order: exit %d", r.code)
	}
	if r := tradepost(t, d, "", "sales", "invoice", "credit", "I-1", "--line", "1", "--line", "1=2"); r.code != cli.ExitUsage {
		t.Errorf("a line named twice: exit %d", r.code)
	}
	ok(t, d, "sales", "invoice", "credit", "I-2", "--line", "1-2")
	for _, line := range []string{"", "2-1", "1-5000"} {
		if r := tradepost(t, d, "", "sales", "invoice", "credit", "I-1", "--line", line); r.code != cli.ExitUsage {
			t.Errorf("--line %q: exit %d", line, r.code)
		}
	}
}
