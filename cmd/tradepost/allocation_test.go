package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// collapseSpaces replaces each run of whitespace in a table with a single space.
func collapseSpaces(table string) string { return strings.Join(strings.Fields(table), " ") }

func TestAllocation(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "site", "add", "porto")
	createRecord(t, d, "product", "code=BRASS", "name=Sextant")
	createRecord(t, d, "account", "name=Acme")
	mustRun(t, d, "sales", "allocation", "set", "hq", "BRASS", "7")
	mustRun(t, d, "sales", "allocation", "set", "hq", "BRASS", "--add", "5")
	mustRun(t, d, "sales", "allocation", "set", "hq", "BRASS", "--add", "-2")
	for range 2 {
		mustRun(t, d, "sales", "allocation", "transfer", "hq", "porto", "BRASS", "1")
	}
	wantContains(t, collapseSpaces(mustRun(t, d, "record", "list", "allocation")), "hq Sextant 8", "porto Sextant 2")
	orders := func(approval string) string {
		const fields = "number,site,account,shortfall,approval_reason"
		return mustRun(t, d, "record", "list", "order", "--filter", `approval == "`+approval+`"`, "--fields", fields)
	}

	order := createRecord(t, d, "order", "number=O-1", "account.name=Acme", "order_date=2026-01-05", "status=confirmed")
	createRecord(t, d, "order_line", "order="+order.ID, "product.code=BRASS", "quantity=9")
	wantContains(t, orders("waiting"), order.Text("number"), "hq", "Acme", "Sextant: not enough stock at hq")
	wantContains(t, mustRun(t, d, "record", "update", "order", order.ID, "description=Soon"), "pending approval: Sextant: not enough stock at hq")
	wantContains(t, mustRun(t, d, "sales", "order", "check", order.Text("number")), "Sextant: 9 needed, 8 available")
	if r := tradepost(t, d, "", "sales", "order", "reject", order.Text("number")); r.code != cli.ExitUsage {
		t.Errorf("reject without a reason: exit %d", r.code)
	}
	mustRun(t, d, "sales", "order", "reject", order.Text("number"), "--reason", "Offer rope")
	wantContains(t, orders("refused"), "Offer rope")
	if r := tradepost(t, d, "", "record", "update", "order", order.ID, "status=shipped"); r.code != cli.ExitFailed {
		t.Errorf("ship a rejected order: exit %d\n%s", r.code, r.stderr)
	}
	mustRun(t, d, "record", "update", "order", order.ID, "status=confirmed")
	if r := tradepost(t, d, "", "sales", "order", "approve", order.ID, "--digest", "outdated"); r.code != cli.ExitFailed {
		t.Errorf("approve with an outdated digest: exit %d", r.code)
	}
	_, digest, _ := strings.Cut(mustRun(t, d, "sales", "order", "check", order.ID), "digest:")
	mustRun(t, d, "sales", "order", "approve", order.Text("number"), "--digest", strings.Fields(digest)[0])
	wantContains(t, collapseSpaces(mustRun(t, d, "record", "list", "allocation")), "hq Sextant 8 9 -1")
	if r := tradepost(t, d, "", "sales", "order", "approve", order.ID); r.code != cli.ExitFailed {
		t.Errorf("approve an order without a shortfall: exit %d", r.code)
	}
	if r := tradepost(t, d, "", "sales", "allocation", "transfer", "hq", "porto", "BRASS", "1"); r.code != cli.ExitFailed {
		t.Errorf("transfer reserved stock: exit %d", r.code)
	}
	createRecord(t, d, "product", "code=TAR", "name=Tar")
	unallocated := tradepost(t, d, "", "sales", "allocation", "transfer", "hq", "porto", "TAR", "1")
	if unallocated.code != cli.ExitFailed || !strings.Contains(unallocated.stderr, "has no allocation of TAR") {
		t.Errorf("transfer without an allocation: exit %d\n%s", unallocated.code, unallocated.stderr)
	}
	for _, quantity := range []string{"30", "40"} {
		file := filepath.Join(t.TempDir(), "stock.csv")
		must(t, os.WriteFile(file, []byte("site,product.code,granted\nhq,TAR,"+quantity+"\nporto,TAR,20\nnowhere,TAR,10\n"), 0o600))
		if r := tradepost(t, d, "", "import", "allocation", file); r.code != cli.ExitFailed || !strings.Contains(r.stdout+r.stderr, "1 of 3 rows failed") {
			t.Errorf("import with an unknown site: exit %d\n%s%s", r.code, r.stdout, r.stderr)
		}
	}
	wantContains(t, collapseSpaces(mustRun(t, d, "record", "list", "allocation")), "hq Tar 40", "porto Tar 20")
	if r := tradepost(t, d, "", "sales", "allocation", "set", "hq", "ROPE", "1"); r.code != cli.ExitFailed {
		t.Errorf("unknown product: exit %d\n%s", r.code, r.stderr)
	}
}
