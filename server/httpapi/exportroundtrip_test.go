package httpapi_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
	"github.com/tradepost-crm/tradepost/store"
)

// An actorNode reads as one user, like the node of an import job.
type actorNode struct {
	app.Node
	s     *testServer
	actor string
}

func (n actorNode) Read(ctx context.Context, c crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	return n.s.App().Read(ctx, app.Caller{Actor: n.actor}, c, fn)
}

func (n actorNode) schema(t *testing.T) (schema *crm.Schema) {
	t.Helper()
	_, err := n.Read(t.Context(), app.Local, func(rd *store.Reader) error { schema = rd.Schema(); return nil })
	must(t, err)
	return schema
}

// wantUnchanged checks that importing a file would change nothing, and returns the number of rows.
func (n actorNode) wantUnchanged(t *testing.T, entity, name, content string) int {
	t.Helper()
	file := importer.File{Name: name, UploadedAt: n.s.clock(), Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }}
	plan, err := importer.Analyze(t.Context(), file, api.ImportSpec{Entity: entity}, n.schema(t), "hq")
	if err != nil {
		t.Errorf("%s imports %s: %v", n.actor, name, err)
		return 0
	}
	rows, err := plan.Preview(t.Context(), n, n.actor, plan.Rows)
	must(t, err)
	if i := slices.IndexFunc(rows, func(r api.PreviewRow) bool { return r.Outcome != importer.Unchanged || r.Message != "" }); i >= 0 {
		t.Errorf("%s imports %s: line %d is %s %v %s, want unchanged", n.actor, name, rows[i].Line, rows[i].Outcome, rows[i].Changed, rows[i].Message)
	}
	return len(rows)
}

// Importing an unedited export changes nothing, for every built-in role and every entity that it may export.
func TestExport_ImportChangesNothing(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	company, err := sample.NewCompany(1, 4, []sample.Site{{Name: "lisbon", Country: "PT", Territory: "lis"}}, "lisbon", noon)
	must(t, err)
	for _, req := range slices.Concat(company.Shared(), slices.Concat(slices.Collect(company.Accounts())...)) {
		if out := m.mustCommit(req); out.Kind == crm.Rejected {
			t.Fatalf("%s: %+v", req.Intent, out)
		}
	}
	actors := []string{sample.Salesperson.Email, sample.Admin.Email}
	for _, role := range []string{"manager", "service", "billing", "shipping", "data_protection"} {
		actors = append(actors, role+"@example.com")
		m.create(t, "system", "user", `{"name":%q,"email":"%[1]s@example.com","roles":[%[1]q],"site":"lisbon"}`, role)
	}
	m.create(t, "service@example.com", "case", `{"subject":"Late","account":%q}`, m.create(t, "system", "account", `{"name":"Acme","territory":"lis"}`))
	if testing.Short() {
		actors = actors[:2]
	}
	for role, permissions := range m.permissions {
		if testing.Short() && role != "sales" && role != "admin" {
			continue
		}
		for _, op := range permissions { // some roles may export more than they may import
			m.do(t, "system", "PATCH", "/api/v1/permission/"+op.Record.String(), `{"import":"all"}`, 200)
		}
	}
	for _, actor := range actors {
		n, rows := actorNode{m.Backend(), m.testServer, actor}, 0
		for _, e := range catalog.Entities() {
			files := map[string]string{"csv": ".csv"}
			switch e.Name {
			case "account", "contact":
				files["xlsx"], files["vcard"] = ".xlsx", ".vcf"
			case "activity":
				files["xlsx"], files["ical"] = ".xlsx", ".ics"
			case "opportunity", "order_line":
				files["xlsx"] = ".xlsx"
			}
			for format, extension := range files {
				status, file := m.request(actor, "GET", "/api/v1/export?titles=true&entity="+e.Name+"&format="+format, "")
				if status == http.StatusOK {
					rows += n.wantUnchanged(t, e.Name, e.Name+extension, file)
				}
			}
		}
		if rows == 0 {
			t.Errorf("%s exported no records", actor)
		}
	}
}

// Links to ambiguous, hidden and deleted records survive a round trip, as do values that a file cannot
// hold exactly.
func TestExport_ImportKeepsDifficultValues(t *testing.T) {
	t.Parallel()
	const rui = "rui@example.com"
	m := newRBACServer(t)
	m.create(t, "system", "permission", `{"role":"clerk","entity":"contact","read":"all","edit":"all","export":"all","import":"all"}`)
	m.create(t, "system", "permission", `{"role":"clerk","entity":"account","read":"own"}`)
	user := m.create(t, "system", "user", `{"name":"Rui","email":"rui@example.com","roles":["clerk"],"site":"lisbon"}`)
	accounts := map[string]string{"Hidden": m.create(t, "system", "account", `{"name":"Secret Ltd","territory":"lis"}`)}
	for _, name := range []string{"First", "Second", "Deleted"} {
		accounts[name] = m.create(t, "system", "account", `{"name":"Acme","description":"not for export","territory":"lis","owner":%q}`, user)
	}
	for name, id := range accounts {
		m.create(t, "system", "contact", `{"last_name":%q,"account":%q,"description":"a\r\nb","tags":["x;y"],"mailing_address":{"street":"Rua 1\r\n2B","city":"Porto "}}`, name, id)
	}
	deleted, err := crm.ParseRecordID(accounts["Deleted"])
	must(t, err)
	m.editStore(func(tx *store.Tx) error { // a delete would also remove the contact or its link
		rec, err := tx.Record(catalog.Account, deleted)
		if err != nil {
			return err
		}
		rec.Deleted = true
		return tx.Put(rec)
	})
	n := actorNode{m.Backend(), m.testServer, rui}
	for format, name := range map[string]string{"csv": "c.csv", "xlsx": "c.xlsx", "vcard": "c.vcf", "csv&fields=id,last_name,account": "list.csv"} {
		file := m.do(t, rui, "GET", "/api/v1/export?entity=contact&titles=true&format="+format, "", 200)
		if rows := n.wantUnchanged(t, "contact", name, file); rows != len(accounts) {
			t.Errorf("%s has %d rows, want %d", name, rows, len(accounts))
		}
		if format != "xlsx" && (!strings.Contains(file, "Acme") || strings.Contains(file, "Secret Ltd") || strings.Contains(file, "not for export")) {
			t.Errorf("got %s, want only the names of the accounts that the user can read", file)
		}
	}
}

func TestExport_CSVHasAmountsAsNumbers(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	m.create(t, "system", "payment", `{"account":%q,"payment_date":"2026-01-10","amount":"3960.13 AUD"}`, account)
	wantTexts(t, m.do(t, "system", "GET", "/api/v1/export?entity=payment&fields=amount&titles=true", "", 200),
		"amount,amount_as_number,amount_in_currency", "3960.13 AUD,3960.13,AUD")
}
