package main

import (
	"os"
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

var anyID = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// TestCustomerShow checks the customer overview that a support agent reads during a call. The date is
// 2026-11-21.
func TestCustomerShow(t *testing.T) {
	d := newTestNode(t)
	acme := createRecord(t, d, "account", "name=Acme", "phone=+351 21 000 0000", "billing_address.city=Lisbon", "shipping_address.city=Porto").ID
	ana := createRecord(t, d, "contact", "first_name=Ana", "last_name=Silva", "account="+acme, "email=ana@acme.example").ID
	createRecord(t, d, "account", "name=Acme Norte")
	net := createRecord(t, d, "product", "code=NET", "name=Tuna net").ID
	for _, o := range [][]string{
		{"number=O-1", "order_date=2026-11-01", "required_date=2026-11-10", "status=open"},
		{"number=O-2", "order_date=2026-11-02", "required_date=2026-11-20", "shipped_date=2026-11-12", "status=shipped"},
	} {
		order := createRecord(t, d, append([]string{"order", "account=" + acme}, o...)...).ID
		createRecord(t, d, "order_line", "order="+order, "product="+net, "quantity=4", "unit_price=1249.90 EUR", "tax_rate=23")
	}
	createRecord(t, d, "invoice", "account="+acme, "number=I-1", "invoice_date=2026-10-01", "due_date=2026-11-01", "total=1500 EUR", "status=issued")
	createRecord(t, d, "opportunity", "account="+acme, "name=Nets", "amount=950 EUR", "next_step=Send an offer")
	createRecord(t, d, "case", "account="+acme, "number=C-1", "subject=Torn")
	createRecord(t, d, "feedback", "account="+acme, "kind=nps", "score=9", "given_at=2026-11-01T10:00:00Z")
	for _, day := range []string{"01", "02", "03"} {
		createRecord(t, d, "activity", "contact="+ana, "kind=call", "subject=Asked for nets", "at=2026-10-"+day+"T10:00:00Z")
	}

	got := anyID.ReplaceAllString(mustRun(t, d, "record", "customer", "show", "acme", "--limit", "2"), "<id>")
	const golden = "testdata/customer-show.txt"
	if *update {
		must(t, os.WriteFile(golden, []byte(got), 0o644))
	}
	want, err := os.ReadFile(golden)
	must(t, err)
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("-want +got; go test -run TestCustomerShow -update rewrites it:\n%s", diff)
	}
	wantContains(t, mustRun(t, d, "record", "customer", "show", ana), "Ana Silva (contact", "account     Acme", "Asked for nets")
	wantContains(t, mustRun(t, d, "record", "customer", "show", acme, "-o", "json"), `"days_late": 11`)
	if r := tradepost(t, d, "", "record", "customer", "show", "acm"); r.code != cli.ExitUsage {
		t.Errorf("ambiguous name: exit %d\n%s", r.code, r.stderr)
	}
	if r := tradepost(t, d, "", "record", "customer", "show", "nobody"); r.code != cli.ExitFailed {
		t.Errorf("unknown customer: exit %d\n%s", r.code, r.stderr)
	}
}
