package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUnallocatedPayment_ReducesTheAccountBalance(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	acme := createRecord(t, d, "account", "name=Acme", "external_id=ACME").ID
	createRecord(t, d, "invoice", "account="+acme, "number=I-1", "invoice_date=2026-10-01", "due_date=2026-11-01", "total=100 EUR", "status=issued")
	payment := createRecord(t, d, "payment", "account.external_id=ACME", "number=P-1", "payment_date=2026-11-02", "amount=130 EUR").ID
	show := func() string { return mustRun(t, d, "record", "customer", "show", acme) }
	const unallocated = "-30.00 EUR after 130.00 EUR of unallocated payments"
	wantContains(t, show(), unallocated, "P-1")
	if got := show(); strings.Contains(got, "is overdue") {
		t.Errorf("an account in credit has an overdue amount:\n%s", got)
	}
	mustRun(t, d, "record", "update", "payment", payment, "amount=70 EUR")
	wantContains(t, show(), "of which 30.00 EUR is overdue")

	mustRun(t, d, "record", "update", "payment", payment, "invoice.number=I-1", "amount=60 EUR")
	if got := show(); !strings.Contains(got, "40.00 EUR, of which 40.00 EUR is overdue") || strings.Contains(got, "unallocated") {
		t.Errorf("after the allocation:\n%s", got)
	}
	mustRun(t, d, "record", "update", "payment", payment, "invoice=", "amount=130 EUR")
	wantContains(t, show(), unallocated)
}

func TestImport_WarnsOfUnallocatedPayments(t *testing.T) {
	t.Parallel()
	d, file := newTestNode(t), filepath.Join(t.TempDir(), "payments.csv")
	createRecord(t, d, "account", "name=Acme")
	must(t, os.WriteFile(file, []byte("account.name,payment_date,amount\nAcme,2026-01-05,10 EUR\n"), 0o600))
	for _, historical := range []bool{false, true} {
		args := []string{"import", "payment", file, "--dry-run"}
		if historical {
			args = append(args, "--set", "historical=true")
		}
		if r := tradepost(t, d, "", args...); r.code != 0 || strings.Contains(r.stdout+r.stderr, "name no invoice") == historical {
			t.Errorf("historical %t: exit %d\n%s%s", historical, r.code, r.stdout, r.stderr)
		}
	}
}
