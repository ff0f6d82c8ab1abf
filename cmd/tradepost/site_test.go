package main

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestSiteRemove_RefusedWhileInUse(t *testing.T) {
	d := newDesk(t) // has a replica at lisbon
	ok(t, d, "site", "add", "lisbon")
	ok(t, d, "role", "set", "interns", "account", "--read", "all")
	ok(t, d, "user", "add", "bo@example.com", "--name", "Bo", "--role", "interns", "--site", "lisbon")
	ok(t, d, "user", "service-account", "add", "erp", "--role", "interns", "--site", "lisbon")
	ok(t, d, "import", "product", csvIn(t, "code,name\nT1,Tea\n"))
	ok(t, d, "sales", "allocation", "set", "lisbon", "T1", "5")
	allocation := strings.Fields(ok(t, d, "record", "list", "allowance", "--fields", "site"))
	for _, step := range []struct{ use, remedy string }{
		{"1 node", "node remove lisbon --yes"},
		{"1 user", "user edit bo@example.com --site hq"},
		{"1 service account", "user service-account remove erp --yes"},
		{"1 allocation", "record delete allowance " + allocation[2] + " --yes"},
	} {
		if r := tradepost(t, d, "", "site", "remove", "lisbon", "--yes"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, step.use) {
			t.Fatalf("exit %d, want an error about %s\n%s", r.code, step.use, r.stderr)
		}
		ok(t, d, strings.Fields(step.remedy)...)
	}
	ok(t, d, "site", "remove", "lisbon", "--yes")
	if out := ok(t, d, "site", "list"); strings.Contains(out, "lisbon") {
		t.Errorf("the site is still listed:\n%s", out)
	}
}
