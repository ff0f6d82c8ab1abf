package main

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestImportFirstSpreadsheet(t *testing.T) {
	d := newTestNode(t)
	importCounting(t, d, api.JobCounts{Created: 2}, "user", "external_id,name,email\nU1,Ida Holm,ida@example.com\nU2,Jon Ek,jon@example.com\n")
	importCounting(t, d, api.JobCounts{Created: 3}, "account", "external_id,name\nA1,Acme\nB1,Bolt\nB2,Bolt\n")
	const file = `Company,First Name,Last Name,Email,Owner,Manager
Finch,Al,Lost,,Nobody,
Finch,Una,Vell,,Ida Holm,
finch,Rex,,,JON@example.com,Eva van Dam
A1,,,kim@example.com,U2,Rex
acme,Eva,van Dam,,,Una Vell
Bolt,Two,Bolts,,,
4711,No,Key,,,
Wren,,,,,
`
	preview := tradepost(t, d, "", "import", "contact", tempCSV(t, file), "--dry-run").stdout
	for _, want := range []string{"account Finch (owner: Ida Holm)", "Jon Ek", `no user with the name, email address or key "Nobody"`,
		`more than one account has the name "Bolt"`, `key "4711"`, "needs a name or an email address"} {
		if !strings.Contains(preview, want) {
			t.Errorf("the dry run does not show %q:\n%s", want, preview)
		}
	}
	importCounting(t, d, api.JobCounts{Created: 4, Linked: 1, Failed: 4}, "contact", file)
	importCounting(t, d, api.JobCounts{Unchanged: 4, Failed: 4}, "contact", file)
	wantExportedRows(t, d, "account", "name", `owner.name == "Ida Holm"`, "Finch")
	wantExportedRows(t, d, "contact", "first_name", `account.name == "Finch" && owner.name == "Jon Ek" && reports_to.last_name == "van Dam"`, "Rex")
	wantExportedRows(t, d, "contact", "email", `account.name == "Acme" && owner.name == "Jon Ek" && reports_to.first_name == "Rex"`, "kim@example.com")

	importCounting(t, d, api.JobCounts{Failed: 1}, "contact", "Name,Company\nBo Berg,Corner\n", "--create-links", "none")
	importCounting(t, d, api.JobCounts{Failed: 1}, "contact", "Name,AccountId\nBo Berg,Acme\n", "--create-links", "account")
	if got := runImport(t, d, cli.ExitFailed, "contact", tempCSV(t, "Name,account\nBo Berg,Corner\n")); !strings.Contains(got.Failures[0].Error, "--create-links account") {
		t.Errorf("a column of an export must not create accounts: %+v", got)
	}
}
