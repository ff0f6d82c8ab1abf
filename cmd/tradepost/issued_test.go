package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestImportIssuedInvoices(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	acme := createRecordID(t, d, "account", "name=Acme")
	invoices := tempCSV(t, "external_id,number,account,status,invoice_date,total\n"+
		"I1,2020-1,"+acme+",issued,2020-01-05,30 EUR\n"+
		"I2,2020-2,"+acme+",void,2020-01-06,\n")
	const header = "external_id,invoice.external_id,quantity,unit_price\n"
	lines := tempCSV(t, header+"L1,I1,1,10 EUR\nL3,I2,1,5 EUR\nL2,I1,2,10 EUR\n")
	first, second := runImport(t, d, cli.ExitOK, "invoice", invoices), runImport(t, d, cli.ExitOK, "invoice_line", lines)
	wantContains(t, mustRun(t, d, "record", "list", "invoice", "--fields", "number,total"), "30 EUR", "5.00 EUR")

	seq := d.edits.Load()
	runImport(t, d, cli.ExitOK, "invoice", tempCSV(t, "external_id,status,invoice_date,total\nI1,issued,2020-01-05,30 EUR\n"))
	runImport(t, d, cli.ExitOK, "invoice_line", lines)
	if d.edits.Load() != seq {
		t.Error("importing the same rows again made an edit")
	}
	for _, row := range []string{"L1,I1,9,10 EUR\n", "L4,I1,1,10 EUR\n"} {
		r := tradepost(t, d, "", "import", "invoice_line", tempCSV(t, header+row))
		if wantContains(t, r.stdout+r.stderr, "is issued"); r.code == cli.ExitOK {
			t.Errorf("%s was imported", row)
		}
	}
	wantContains(t, mustRun(t, d, "undo", fmt.Sprint(second.Job), "--yes"), "3 deleted")
	wantContains(t, mustRun(t, d, "undo", fmt.Sprint(first.Job), "--yes"), "2 deleted")
}

func TestImportReportsIgnoredOpeningAmount(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	acme := createRecordID(t, d, "account", "name=Acme")
	file := func(paid string) string {
		return tempCSV(t, "external_id,account,status,invoice_date,total,paid\nI1,"+acme+",issued,2020-01-05,100 EUR,"+paid+"\n")
	}
	runImport(t, d, cli.ExitOK, "invoice", file("60 EUR"))
	createRecordID(t, d, "payment", "invoice="+exportedRows(t, d, "invoice", "id", `external_id == "I1"`), "payment_date=2020-02-01", "amount=40 EUR")

	r := tradepost(t, d, "", "import", "invoice", file("60 EUR"))
	if strings.Contains(r.stdout+r.stderr, "opening amounts") {
		t.Errorf("the same amount was reported:\n%s%s", r.stdout, r.stderr)
	}
	r = tradepost(t, d, "", "import", "invoice", file("50 EUR"))
	wantContains(t, r.stdout+r.stderr, "edit the opening amounts")
	runImport(t, d, cli.ExitOK, "invoice", tempCSV(t, "external_id,opening_paid\nI1,50 EUR\n"))
	wantContains(t, mustRun(t, d, "record", "list", "invoice", "--fields", "balance"), "10.00 EUR")
}

// No retention rule holds the invoice, so the erasure removes the person from it although it is issued.
func TestEraseMentionInIssuedInvoice(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	acme := createRecordID(t, d, "account", "name=Acme")
	anna := createRecordID(t, d, "contact", "first_name=Anna", "last_name=Xylander", "email=anna@x.example", "account="+acme)
	invoice := createRecordID(t, d, "invoice", "account="+acme, "contact="+anna,
		"invoice_date=2001-01-05", "status=issued", "total=10 EUR", "description=Ordered by anna@x.example")
	mustRun(t, d, "privacy", "erase", "contact:"+anna, "--reason", "asked", "--force", "--confirm")
	if got := mustRun(t, d, "record", "get", "invoice", invoice); strings.Contains(got, "anna@") {
		t.Errorf("the invoice still mentions the person:\n%s", got)
	}
}

func TestImportedLineKeepsItsProductName(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	acme, product := createRecordID(t, d, "account", "name=Acme"), createRecordID(t, d, "product", "name=Heater", "code=H")
	first := runImport(t, d, cli.ExitOK, "invoice", tempCSV(t, "external_id,account,status,invoice_date,total\nI1,"+acme+",issued,2020-01-05,30 EUR\n"))
	second := runImport(t, d, cli.ExitOK, "invoice_line", tempCSV(t, "invoice.external_id,product,quantity,unit_price\nI1,"+product+",1,30 EUR\n"))
	mustRun(t, d, "record", "update", "product", product, "name=Cooler")
	wantContains(t, mustRun(t, d, "record", "list", "invoice", "--fields", "snapshot", "-o", "json"), "Heater")
	wantContains(t, mustRun(t, d, "undo", fmt.Sprint(second.Job), "--yes"), "1 deleted")
	wantContains(t, mustRun(t, d, "undo", fmt.Sprint(first.Job), "--yes"), "1 deleted")
}

func TestIssuingPrintsWarnings(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	createRecordID(t, d, "letterhead", "name=Seller")
	acme := "account=" + createRecordID(t, d, "account", "name=Acme")
	order := createRecordID(t, d, "order", acme, "order_date=2026-01-05", "status=confirmed", "total=10 EUR")
	draft := createRecordID(t, d, "invoice", acme, "invoice_date=2026-01-05", "total=10 EUR")
	for _, args := range [][]string{
		{"sales", "order", "invoice", order},
		{"record", "update", "invoice", draft, "status=issued"},
		{"sales", "invoice", "credit", draft},
		{"record", "create", "invoice", acme, "invoice_date=2026-01-05", "total=10 EUR", "status=issued"},
	} {
		if r := tradepost(t, d, "", args...); r.code != cli.ExitOK || !strings.Contains(r.stderr, "warning: your company's tax number is missing") {
			t.Errorf("%v: exit %d with %q", args, r.code, r.stderr)
		}
	}
}
