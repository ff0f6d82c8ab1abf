package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// inLine sets one blank between the cells of a table.
func inLine(table string) string { return strings.Join(strings.Fields(table), " ") }

func TestAllowance(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "site", "add", "lisbon")
	ok(t, d, "site", "add", "porto")
	created(t, d, "product", "code=BRASS", "name=Sextant")
	created(t, d, "account", "name=Acme")
	ok(t, d, "allowance", "set", "lisbon", "BRASS", "7")
	ok(t, d, "allowance", "set", "lisbon", "BRASS", "--add", "5")
	ok(t, d, "allowance", "set", "lisbon", "BRASS", "--add", "-2")
	ok(t, d, "allowance", "credit", "lisbon", "100 EUR", "--account", "Acme")
	ok(t, d, "allowance", "credit", "lisbon", "50 EUR")
	for range 2 {
		ok(t, d, "allowance", "transfer", "lisbon", "porto", "BRASS", "1")
	}
	wants(t, inLine(ok(t, d, "allowance", "list")), "lisbon Sextant 8", "porto Sextant 2", "credit of Acme", "credit of all others")

	order := created(t, d, "order", "account.name=Acme", "order_date=2026-01-05", "status=confirmed")
	created(t, d, "order_line", "order="+order.ID, "product.code=BRASS", "quantity=9")
	wants(t, ok(t, d, "order", "waiting"), order.Text("number"), "lisbon", "Acme", "Sextant: 9 wanted, 8 left at lisbon")
	wants(t, ok(t, d, "record", "update", "order", order.ID, "description=Soon"), "waits for head office: Sextant: 9 wanted, 8 left at lisbon")
	if r := tradepost(t, d, "", "order", "refuse", order.Text("number")); r.code != cli.ExitUsage {
		t.Errorf("a refusal without a reason: exit %d", r.code)
	}
	ok(t, d, "order", "refuse", order.Text("number"), "--reason", "Offer rope")
	wants(t, ok(t, d, "order", "waiting", "--site", "lisbon"), "refused", "Offer rope")
	if r := tradepost(t, d, "", "record", "update", "order", order.ID, "status=shipped"); r.code != cli.ExitFailed {
		t.Errorf("an order that was refused is shipped: exit %d\n%s", r.code, r.stderr)
	}
	ok(t, d, "order", "approve", order.Text("number"))
	wants(t, inLine(ok(t, d, "allowance", "list", "--site", "lisbon")), "Sextant 8 9 -1")
	if r := tradepost(t, d, "", "order", "approve", order.ID); r.code != cli.ExitFailed {
		t.Errorf("an order that lacks nothing is approved: exit %d", r.code)
	}
	if r := tradepost(t, d, "", "allowance", "transfer", "lisbon", "porto", "BRASS", "1"); r.code != cli.ExitFailed {
		t.Errorf("what is promised is given away: exit %d", r.code)
	}
	created(t, d, "product", "code=TAR", "name=Tar")
	if r := tradepost(t, d, "", "allowance", "transfer", "lisbon", "porto", "TAR", "1"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "given none of TAR") {
		t.Errorf("of nothing: exit %d\n%s", r.code, r.stderr)
	}
	for _, pieces := range []string{"30", "40"} {
		file := filepath.Join(t.TempDir(), "stock.csv")
		must(t, os.WriteFile(file, []byte("site,product.code,granted\nlisbon,TAR,"+pieces+"\nporto,TAR,20\nnowhere,TAR,10\n"), 0o600))
		if r := tradepost(t, d, "", "import", "allowance", file); r.code != cli.ExitFailed || !strings.Contains(r.stdout+r.stderr, "1 of 3 rows failed") {
			t.Errorf("an import with a site that there is not: exit %d\n%s%s", r.code, r.stdout, r.stderr)
		}
	}
	wants(t, inLine(ok(t, d, "allowance", "list")), "lisbon Tar 40", "porto Tar 20")
	if r := tradepost(t, d, "", "allowance", "set", "lisbon", "ROPE", "1"); r.code != cli.ExitFailed {
		t.Errorf("a product that there is not: exit %d\n%s", r.code, r.stderr)
	}
}
