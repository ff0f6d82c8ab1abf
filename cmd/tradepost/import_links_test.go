package main

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestImportFirstSpreadsheet(t *testing.T) {
	t.Parallel()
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
	got := runImport(t, d, cli.ExitFailed, "contact", tempCSV(t, "Name,account\nBo Berg,Corner\n"))
	if !strings.Contains(got.Failures[0].Error, "--create-links account") {
		t.Errorf("a column of an export must not create accounts: %+v", got)
	}
}

func TestImportCompaniesWithPeople(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	importCounting(t, d, api.JobCounts{Created: 3}, "user", "name,email\nConor Daly,c@example.com\nJon Ek,j@example.com\nJon Oak,o@example.com\n")
	const old, kept = "019b76da-a801-7329-adab-29a127995651", "019b76da-a801-7329-adab-29a127995652"
	importCounting(t, d, api.JobCounts{Created: 2}, "account", "id,name\n"+old+",Euro\n"+kept+",Euro Foods\n", "--key", "id")
	mustRun(t, d, "record", "duplicate", "merge", "account", old, kept, "--yes")
	const file = `Company,Last Name,Owner,Address,Town,Eircode,VAT No,Company Phone
Deli,Murphy,Conor,12 Main St,Cork,T12 X2Y3,IE6388047V,+353 21 427 1234
Deli,Walsh,,,,,,
Euro,Berg,,1 Quay,Cobh,,IE1234567T,
Deli,Twice,Jon,,,,,
`
	preview := tradepost(t, d, "", "import", "contact", tempCSV(t, file), "--dry-run").stdout
	for _, want := range []string{"account Deli, IE6388047V", "T12 X2Y3 (owner: Conor Daly)", `more than one user has the name "Jon"`} {
		if !strings.Contains(preview, want) {
			t.Errorf("the dry run does not show %q:\n%s", want, preview)
		}
	}
	importCounting(t, d, api.JobCounts{Created: 3, Linked: 1, Failed: 1}, "contact", file)
	wantExportedRows(t, d, "account", "name", `vat_number == "IE6388047V" && phone != null && billing_address.postal_code == "T12 X2Y3"`, "Deli")
	wantExportedRows(t, d, "contact", "last_name", `account.name == "Euro Foods" && account.vat_number == null && mailing_address.city == "Cobh"`, "Berg")

	importCounting(t, d, api.JobCounts{Created: 1, Linked: 1}, "contact", "Company,Name,Street,City,Company City\nMill,Al Roe,2 Home Rd,Bray,Naas\n")
	wantExportedRows(t, d, "account", "name", `billing_address.city == "Naas" && billing_address.street == null`, "Mill")
}
