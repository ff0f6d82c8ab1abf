package main

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestPersonNeedsNameOrEmail(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "lead", "email=kim@example.com")
	lead := exportedRows(t, d, "lead", "id", "")
	for _, args := range [][]string{{"record", "create", "contact", "title=Buyer"}, {"record", "update", "lead", lead, "email="}} {
		if r := tradepost(t, d, "", args...); r.code == cli.ExitOK || !strings.Contains(r.stderr, "needs a name or an email address") {
			t.Errorf("%q: exit %d\n%s", args, r.code, r.stderr)
		}
	}
	if got := mustRun(t, d, "record", "search", "kim"); !strings.Contains(got, "kim@example.com") {
		t.Errorf("the title is not the email address:\n%s", got)
	}
	mustRun(t, d, "sales", "lead", "convert", lead)
	wantExportedRows(t, d, "contact", "email", `account.name == "kim@example.com"`, "kim@example.com")

	mustRun(t, d, "record", "create", "contact", "first_name=Rex")
	cards := tempFile(t, "people.vcf", mustRun(t, d, "export", "contact", "--format", "vcard"))
	if got := runImport(t, d, cli.ExitOK, "contact", cards); got.JobCounts != (api.JobCounts{Unchanged: 2}) {
		t.Errorf("import of the exported cards: %+v", got)
	}
}
