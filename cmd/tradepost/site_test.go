package main

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestSiteRemove_RefusedWhileInUse(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	d.addStoppedBranch()
	mustRun(t, d, "role", "set", "interns", "account", "--read", "all")
	mustRun(t, d, "user", "add", "bo@example.com", "--name", "Bo", "--role", "interns", "--site", "lisbon")
	mustRun(t, d, "user", "service-account", "add", "erp", "--role", "interns", "--site", "lisbon")
	mustRun(t, d, "import", "product", tempCSV(t, "code,name\nT1,Tea\n"))
	mustRun(t, d, "sales", "allocation", "set", "lisbon", "T1", "5")
	allocation := strings.Fields(mustRun(t, d, "record", "list", "allocation", "--fields", "site"))
	for _, step := range []struct{ use, remedy string }{
		{"1 node", "node remove lisbon --force --yes"},
		{"1 user", "user edit bo@example.com --site hq"},
		{"1 service account", "record delete service_account erp --yes"},
		{"1 allocation", "record delete allocation " + allocation[2] + " --yes"},
	} {
		if r := tradepost(t, d, "", "site", "remove", "lisbon", "--yes"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, step.use) {
			t.Fatalf("exit %d, want an error about %s\n%s", r.code, step.use, r.stderr)
		}
		mustRun(t, d, strings.Fields(step.remedy)...)
	}
	mustRun(t, d, "site", "remove", "lisbon", "--yes")
	if out := mustRun(t, d, "site", "list"); strings.Contains(out, "lisbon") {
		t.Errorf("the site is still listed:\n%s", out)
	}
}
