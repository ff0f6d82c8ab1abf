package demo

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/store"
)

var revealed = client.ArchiveOptions{Reason: "moving"}

func naughtyStrings(t *testing.T) []string {
	list := []string{"  leading and trailing\t ", "NULL", "null", "=1+1", "'@SUM(A1)", "a\r\nb\rc\n", `"\u0041\`, "a;b|c,d", "007",
		"e\u0301 é 👩‍👩‍👧 \u202eالعربية\u2028\ufeff\ufffd", "<script>&amp;</script>", "../../CON", "(erased)"}
	if raw, err := os.ReadFile("../../../shared/data/abuse/blns/blns.json"); err == nil && !testing.Short() {
		var more []string
		noError(t, json.Unmarshal(raw, &more))
		list = append(list, more...)
	}
	return list
}

// addNaughty stores each string in every kind of field that accepts it. It bypasses the API's parsers, which trim.
func (c *cell) addNaughty() {
	c.define(`{"name":"machine","title":["text"],"fields":[{"name":"text","kind":"text"},{"name":"choice","kind":"choice"},
		{"name":"choices","kind":"choices"},{"name":"email","kind":"email"},{"name":"phone","kind":"phone"},{"name":"url","kind":"url"},
		{"name":"address","kind":"address"},{"name":"hidden","kind":"encrypted"},{"name":"whole","kind":"integer"},
		{"name":"exact","kind":"decimal"},{"name":"cost","kind":"decimal","money":true},{"name":"flag","kind":"bool"},
		{"name":"day","kind":"date"},{"name":"moment","kind":"instant"},{"name":"twin","kind":"link","target":"machine","allow_cycles":true},
		{"name":"long1","kind":"text","max":200000},{"name":"long2","kind":"text","max":200000}]}`)
	schema, err := c.Schema().Get(c.ctx)
	noError(c.t, err)
	e := schema.Entity("machine")
	for i, s := range naughtyStrings(c.t) {
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.ImportedID("machine", fmt.Sprint(i))}
		short, n := crm.Truncate(s, 200), int64(i)
		for name, v := range map[string]crm.Value{"text": crm.TextValue(s), "choice": crm.ChoiceValue(s), "hidden": crm.TextValue(short),
			"choices": crm.ChoicesValue(short+"x", "y"), "email": crm.EmailValue(s + "@example.com"), "phone": crm.PhoneValue("123 " + s),
			"url": crm.URLValue("https://example.com/" + url.PathEscape(s)), "address": crm.AddressValue(crm.PostalAddress{Street: s, City: s}),
			"whole": crm.IntegerValue(-1<<63 + n), "exact": crm.DecimalValue(1<<63-1-n, uint8(i%10), ""), "cost": crm.DecimalValue(-n*10, 2, "EUR"),
			"flag": crm.BoolValue(i%2 == 0), "day": crm.DateDays(n*1000 - 300_000), "moment": crm.InstantMillis(n*1e11 - 1)} {
			if f := e.Field(name); f.CheckInput(v) == nil && !v.IsNull() {
				op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
			}
		}
		noError(c.t, c.cluster.commitOps(c.ctx, "machine.create", op))
	}
	a := c.create("machine", api.Fields{"text": "a", "hidden": "top secret", "long1": strings.Repeat("é", 90_000)})
	c.patch("machine", a, api.Fields{"long2": strings.Repeat("x", 190_000), "twin": c.create("machine", api.Fields{"text": "b", "twin": a})})
}

func (c *cell) invoice(account string) string {
	id := c.create("invoice", api.Fields{"account": account, "invoice_date": "2000-01-01", "currency": "EUR"})
	c.create("invoice_line", api.Fields{"invoice": id, "description": "Work", "quantity": "1", "unit_price": "100 EUR"})
	return id
}

func (c *cell) erase(contact string) {
	c.ok(c.Privacy().Erase(c.ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "request", Force: true}))
}

func (c *cell) wantAbsent(archive []byte, text string) {
	c.t.Helper()
	for name, content := range unzip(c.t, archive) {
		if strings.Contains(content, text) {
			c.t.Errorf("%s contains %q", name, text)
		}
	}
}

func slowInVirtualTime(t *testing.T, run func(*testing.T)) {
	if testing.Short() {
		t.Skip("slow: runs whole clusters")
	}
	synctest.Test(t, run)
}

func TestArchive_RoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		accounts := 40
		if testing.Short() {
			accounts = 2
		}
		from, to := newCell(t, Options{Accounts: accounts}), newCell(t, Options{})
		from.addNaughty()
		kept := from.create("account", api.Fields{"name": "Kept", "territory": "madrid"})
		merged := from.create("account", api.Fields{"name": "Merged", "territory": "madrid", "website": "https://merged.example"})
		contact := from.create("contact", api.Fields{"last_name": "Moved", "account": merged})
		from.ok(from.Duplicates().Merge(from.ctx, "account", merged, kept, nil, 0))
		from.patch("account", kept, api.Fields{"name": "Renamed", "website": nil})
		info := client.FileInfo{Name: "._ü?.bin", Size: 3, ModifiedAt: time.Now()}
		from.ok(from.Files().Attach(from.ctx, "account", kept, info, strings.NewReader("\x00\xff\n")))
		issued, deleted := from.invoice(kept), from.invoice(kept)
		from.patch("invoice", issued, api.Fields{"status": "issued"})
		from.patch("account", kept, api.Fields{"name": "Renamed after issue"})
		from.remove("invoice", deleted)
		from.patch("stage", catalog.ProposalStage.String(), api.Fields{"name": "Offer"})
		from.create("pipeline", api.Fields{"name": "A later pipeline"})
		noError(t, from.cluster.Converge(from.ctx))
		seen := from.get("contact", contact).ETag
		from.patch("contact", contact, api.Fields{"title": "Loses a conflict"})
		branch := from.at(from.cluster.Branches()[0])
		from.ok(branch.Records().Patch(from.ctx, "contact", contact, seen, api.Fields{"title": "From a branch"}, client.Wait(5*time.Second)))
		workflows, err := from.Workflows().Templates(from.ctx)
		noError(t, err)
		i := slices.IndexFunc(workflows, func(w api.WorkflowDefinition) bool { return !strings.Contains(fmt.Sprint(w.Steps), "email") })
		from.ok(from.Workflows().Save(from.ctx, api.WorkflowSave{WorkflowSource: api.WorkflowSource{Definition: &workflows[i]}}))

		var plain bytes.Buffer
		if notes, err := from.Exports().Archive(from.ctx, client.ArchiveOptions{}, &plain); !strings.Contains(fmt.Sprint(notes), "Encrypted values left out") {
			t.Errorf("notes = %q, %v", notes, err)
		}
		from.wantAbsent(plain.Bytes(), "top secret")
		archive := from.export(revealed)
		job := to.load(archive)
		wantEqual(t, "archive", unzip(t, to.export(revealed)), unzip(t, archive))
		wantEqual(t, "API", to.view(true), from.view(true))
		noError(t, to.cluster.Converge(to.ctx))
		if n := to.load(archive).Counts; n.Unchanged != n.Rows() {
			t.Errorf("second import: %+v", n)
		}
		sums := 0
		for _, r := range job.Reconciliation {
			for _, sum := range r.Sums {
				if sums++; sum.Read != sum.Stored {
					t.Errorf("%s: %+v", r.File, sum)
				}
			}
		}
		var content bytes.Buffer
		noError(t, to.Files().Download(to.ctx, to.list("file", `size == 3`)[0].ID, &content))
		secret, err := to.Records().Reveal(to.ctx, "machine", to.list("machine", `long1 != null`)[0].ID, "hidden", "test")
		if sums == 0 || content.String() != "\x00\xff\n" || secret != "top secret" {
			t.Errorf("%d sums, file %q, encrypted value %q, %v", sums, &content, secret, err)
		}

		// Work continues as it would have in the first cluster.
		to.want("invoice", to.invoice(kept), "number", string(from.get("invoice", from.invoice(kept)).Fields["number"]))
		to.want("opportunity", to.create("opportunity", api.Fields{"name": "New", "account": kept}), "pipeline", "Sales")
		to.create("payment", api.Fields{"invoice": issued, "amount": "1 EUR", "payment_date": "2000-01-01"})
		to.want("invoice", issued, "paid", `"1`)
		to.ok(to.Records().Restore(to.ctx, "invoice", deleted, 0))
		to.want("invoice", deleted, "subtotal", `"100`)
		to.ok(to.Records().Restore(to.ctx, "account", merged, 0))
		to.want("contact", contact, "account", merged)
		if list, err := to.Workflows().List(to.ctx); len(list) == 0 || list[0].Disabled == "" {
			t.Errorf("workflows = %+v, %v; want them disabled", list, err)
		}
		to.ok(to.Workflows().Enable(to.ctx, workflows[i].Name))
	})
}

func TestArchive_NewerUpdatesAndOlderDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := newCell(t, Options{}), newCell(t, Options{}).as("boss@example.com", "admin")
		owner := from.create("user", api.Fields{"email": "Boss@example.com", "name": "Boss", "roles": []string{"sales"}})
		account := from.create("account", api.Fields{"name": "One", "owner": owner})
		from.patch("user", owner, api.Fields{"active": false})
		gone, invoice := from.create("account", api.Fields{"name": "Gone"}), from.invoice(account)
		there := from.create("contact", api.Fields{"first_name": "Zebulon", "last_name": "Quixote", "account": account})
		here := from.create("contact", api.Fields{"first_name": "Yolanda", "last_name": "Wurlitzer", "account": account})
		from.create("account", api.Fields{"name": "Mentions", "description": "Ask Zebulon Quixote"})
		older := from.export(revealed)
		to.load(older)
		to.want("account", account, "owner", to.list("user", "")[0].ID)

		operator := to.at(to.cluster.Masters()[0])
		to.patch("account", account, api.Fields{"website": "https://here.example"})
		operator.erase(here)
		from.erase(there)
		from.create("activity", api.Fields{"kind": "note", "at": time.Now(), "subject": "Wurlitzer called", "contact": here})
		from.patch("account", account, api.Fields{"name": "Two"})
		from.patch("invoice_line", from.list("invoice_line", "")[0].ID, api.Fields{"quantity": "2"})
		from.patch("invoice", invoice, api.Fields{"status": "issued"})
		from.remove("account", gone)
		newer := from.export(revealed)
		from.wantAbsent(newer, "Quixote")
		for _, archive := range [][]byte{newer, older} {
			to.load(archive)
			to.want("account", account, "name", "Two")
			to.want("account", account, "website", "here.example")
			to.want("invoice", invoice, "total", `"200`)
			to.want("invoice_line", to.list("invoice_line", "")[0].ID, "amount", `"200`)
			if n := len(to.list("account", "")); n != 2 {
				t.Errorf("%d accounts, want 2", n)
			}
			to.wantAbsent(operator.export(revealed), "Quixote")
			to.wantAbsent(operator.export(revealed), "Wurlitzer")
		}

		draft := from.invoice(account)
		to.load(from.export(revealed))
		to.patch("invoice", draft, api.Fields{"status": "issued"})
		from.create("invoice_line", api.Fields{"invoice": draft, "description": "More", "quantity": "1", "unit_price": "5 EUR"})
		if job := to.finish(to.start(from.export(revealed))); job.Counts.Failed != 2 {
			t.Errorf("%+v, want the invoice and its new line to fail", job.Failures)
		}
		to.want("invoice", draft, "total", `"100`)
	})
}

func TestArchive_ComesBackWithoutSilentLoss(t *testing.T) {
	slowInVirtualTime(t, func(t *testing.T) {
		const optOut = "has_opted_out_of_email"
		a, b := newCell(t, Options{}), newCell(t, Options{})
		contact, erased := a.create("contact", api.Fields{"last_name": "One"}), a.create("contact", api.Fields{"last_name": "Quixote"})
		b.load(a.export(revealed))
		// In virtual time, equal edits by one actor can also have equal times.
		a.as("ana@example.com", "admin").patch("contact", contact, api.Fields{optOut: true})
		b.patch("contact", contact, api.Fields{optOut: true})
		b.erase(erased)
		b.patch("contact", contact, api.Fields{optOut: false, "last_name": "Two"})
		if job := a.finish(a.start(b.export(revealed))); job.Counts.Partial != 1 || !strings.Contains(fmt.Sprint(job.Failures), "erase it here") {
			t.Errorf("%+v: %+v", job.Counts, job.Failures)
		}
		a.want("contact", contact, optOut, "true")
		a.want("contact", contact, "last_name", "Two")
		a.want("contact", erased, "last_name", "Quixote")
	})
}

func TestArchive_ResumesAndUndoes(t *testing.T) {
	slowInVirtualTime(t, func(t *testing.T) {
		from, to := newCell(t, Options{Accounts: 5}), newCell(t, Options{Masters: 3}) // so that commits take time
		from.create("pipeline", api.Fields{"name": "A later pipeline"})
		archive, empty, master := from.export(revealed), to.view(false), to.cluster.Masters()[0]
		node, err := master.API()
		noError(t, err)
		changes := node.Subscribe(to.ctx)
		job, err := to.start(archive)
		noError(t, err)
		for reached := false; !reached; {
			change, open := <-changes
			if reached = change.Entity == catalog.Opportunity; !open {
				changes = node.Subscribe(to.ctx)
			}
		}
		if len(to.list("case", "")) > 0 {
			t.Fatal("the import is too far advanced to be interrupted")
		}
		for _, step := range []func(*Member) error{(*Member).Crash, (*Member).Start} {
			for _, m := range to.cluster.Masters() {
				noError(t, step(m))
			}
		}
		noError(t, to.cluster.Converge(to.ctx))
		to.desk.Close()
		if job = to.finish(job, nil); job.Counts.Failed+job.Counts.Skipped > 0 {
			t.Errorf("%+v: %+v", job.Counts, job.Reasons)
		}
		wantEqual(t, "after a crash", unzip(t, to.export(revealed)), unzip(t, archive))
		to.undo(job)
		wantEqual(t, "after the undo", to.view(false), empty)
		job = to.load(archive)
		wantEqual(t, "after the second import", to.view(false), from.view(false))
		if schema, err := to.Schema().Get(to.ctx); err != nil || schema.Entity("opportunity").Field("pipeline").Settings[0].Name != "Sales" {
			t.Errorf("the default pipeline has changed (%v)", err)
		}

		invoice := to.list("invoice", "")[0].ID
		ofInvoice := fmt.Sprintf("invoice == %q", invoice)
		to.patch("invoice", invoice, api.Fields{"external_id": "changed"})
		to.undo(job)
		if n := len(to.list("account", "")); n == 0 || n > 2 || len(to.list("invoice_line", ofInvoice)) != len(from.list("invoice_line", ofInvoice)) {
			t.Errorf("%d accounts; want the undo to keep the changed invoice with its account and lines", n)
		}
	})
}

func TestArchive_MovesTerritoryIntoCellInUse(t *testing.T) {
	slowInVirtualTime(t, func(t *testing.T) {
		from, to := newCell(t, Options{Accounts: 6, Cities: []string{"Madrid", "Tokyo"}}), newCell(t, Options{})
		from.define(`{"name":"account","fields":[{"name":"theirs","kind":"text"}]}`)
		to.define(`{"name":"account","fields":[{"name":"ours","kind":"integer"}]}`)
		stays := from.create("account", api.Fields{"name": "Stays behind", "territory": "madrid"})
		for _, c := range []*cell{from, to} {
			c.create("price_book", api.Fields{"name": "Both"})
		}
		moves := from.create("account", api.Fields{"name": "Moves", "territory": "tokyo", "parent": stays, "theirs": "x", "price_book": "Both"})
		const campaignStatus = 19
		running := from.addUnsent(catalog.Campaign, campaignStatus, "sending")
		queued := from.addUnsent(catalog.Activity, catalog.ActivityDelivery, catalog.DeliveryQueued)
		own, stage := to.create("account", api.Fields{"name": "Own", "ours": 7}), catalog.ProposalStage.String()
		to.patch("stage", stage, api.Fields{"probability": "42"})

		for address, account := range map[string]string{"stays@example.com": stays, "moves@example.com": moves} {
			from.create("contact", api.Fields{"last_name": "Suppressed", "email": address, "account": account})
			from.create("suppression", api.Fields{"email": address})
		}
		archive := from.export(client.ArchiveOptions{Territory: "tokyo"})
		from.wantAbsent(archive, "stays@example.com")
		from.wantAbsent(archive, "Stays behind")
		if links := unzip(t, archive)["outside-links.jsonl"]; !strings.Contains(links, stays) {
			t.Errorf("outside links = %q", links)
		}
		job := to.load(archive)
		if warnings := fmt.Sprint(job.Plan.Warnings); !strings.Contains(warnings, `stage "Proposal"`) || !strings.Contains(warnings, "other territories") {
			t.Errorf("warnings = %s", warnings)
		}
		to.want("stage", stage, "probability", "42")
		to.want("suppression", to.list("suppression", "")[0].ID, "email", "moves@example.com")
		to.want("account", own, "ours", "7")
		to.want("account", moves, "theirs", "x")
		to.want("campaign", running, "status", "cancelled")
		to.want("activity", queued, "delivery", catalog.DeliveryDraft)
		if len(to.list("account", "")) != 1+len(from.list("account", `territory == "tokyo"`)) || len(to.list("account", `price_book == "Both"`)) != 1 {
			t.Error("the accounts or their price book did not arrive")
		}
		to.patch("account", moves, api.Fields{"name": "Moved"})
		noError(t, to.cluster.Converge(to.ctx))
		if n := len(to.at(to.cluster.Branches()[0]).list("account", "")); n != 0 {
			t.Errorf("the branch of another territory has %d accounts", n)
		}
	})
}

// addUnsent stores a record that asks to be sent but is marked as loading, and checks that no sender takes it.
func (c *cell) addUnsent(e crm.EntityID, state crm.FieldID, value string) (id string) {
	r := &crm.Record{Entity: e, ID: crm.ImportedID(value), Territory: crm.Shared, Stamp: crm.LoadedStamp(1, "a", 1)}
	for f, v := range map[crm.FieldID]crm.Value{crm.FieldCreatedAt: crm.InstantMillis(0), crm.FieldCreatedBy: crm.TextValue("a"),
		crm.FieldArchive: crm.TextValue(crm.LoadingSuffix), state: crm.ChoiceValue(value)} {
		r.SetCell(crm.Cell{Field: f, Value: v, Stamp: r.Stamp})
	}
	master := c.node(c.cluster.Masters()[0]).Master()
	noError(c.t, c.loadRecord(master, "admin", r))
	<-time.After(20 * time.Second) // of virtual time
	c.ok(master.Read(c.ctx, app.Local, func(rd *store.Reader) error {
		for job, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityQueuedJob)) {
			if noError(c.t, err); strings.Contains(job.Value(crm.JobPayload).Str(), r.ID.String()) {
				c.t.Errorf("a %s job was queued for an earlier version", job.Value(crm.JobKind))
			}
		}
		return nil
	}))
	return r.ID.String()
}

func (c *cell) node(m *Member) *server.Node {
	n, err := m.Node()
	noError(c.t, err)
	return n
}

func (c *cell) loadRecord(n app.Node, actor string, r *crm.Record) error {
	_, err := n.Commit(c.ctx, crm.Request{Actor: actor, Intent: crm.IntentLoad, Ops: []crm.Op{crm.LoadOp(nil, r)}})
	return err
}

func TestArchive_Refusals(t *testing.T) {
	slowInVirtualTime(t, func(t *testing.T) {
		c := newCell(t, Options{Configure: func(s *config.Settings) { s.ReadQuota.Exports = 600 }})
		master, branch := c.cluster.Masters()[0], c.cluster.Branches()[0]
		account := c.create("account", api.Fields{"name": "A"})
		c.ok(c.Files().Attach(c.ctx, "account", account, client.FileInfo{Name: "a.txt", Size: 1, ModifiedAt: time.Now()}, strings.NewReader("a")))
		c.patch("account", account, api.Fields{"name": "B"})
		admin, manager := c.as("admin@example.com", "admin"), c.as("manager@example.com", "manager")
		archive := admin.export(client.ArchiveOptions{})
		if n := c.load(archive).Counts; n.Unchanged != n.Rows() {
			t.Errorf("import into its own cluster: %+v", n)
		}
		for _, other := range []*cell{manager, c.at(branch)} {
			_, err := other.Exports().Archive(c.ctx, client.ArchiveOptions{}, io.Discard)
			c.wantCode(err, crm.CodeForbidden)
			_, err = other.start(archive)
			c.wantCode(err, crm.CodeForbidden)
		}
		forged := &crm.Record{Entity: catalog.Invoice, ID: crm.ImportedID("forged"), Territory: crm.Shared}
		c.wantCode(c.loadRecord(c.node(branch).Replica(), "admin", forged), crm.CodeForbidden)
		c.wantCode(c.loadRecord(c.node(master).Master(), "manager@example.com", forged), crm.CodeForbidden)
		c.wantCode(c.loadRecord(c.node(master).API(), "admin", forged), crm.CodeInvalid)

		files := unzip(t, archive)
		for name := range files {
			changed := maps.Clone(files)
			changed[name] += "x"
			_, err := c.start(rezip(t, changed))
			c.wantCode(err, crm.CodeInvalid)
			delete(changed, name)
			_, err = c.start(rezip(t, changed))
			c.wantCode(err, crm.CodeInvalid)
		}

		for batch := range 13 { // more than a page, and than twice the quota
			var ops []crm.Op
			for i := range 100 {
				ops = append(ops, crm.Op{Kind: crm.OpCreate, Entity: catalog.Product, Record: crm.ImportedID(fmt.Sprint(batch, i)),
					Cells: []crm.Input{{Field: 19, Value: crm.TextValue("P")}}})
			}
			noError(t, c.cluster.commitOps(c.ctx, "product.create", ops...))
		}
		var sent bytes.Buffer
		_, err := admin.Exports().Archive(c.ctx, client.ArchiveOptions{}, &sent)
		c.wantCode(err, app.CodeReadQuotaExceeded)
		if c.wantCode(admin.Exports().Records(c.ctx, "product", client.Export{}, &sent), app.CodeReadQuotaExceeded); sent.Len() > 0 {
			t.Errorf("refused exports sent %d bytes", sent.Len())
		}
		noError(t, admin.Exports().Records(c.ctx, "account", client.Export{}, io.Discard)) // they used none of the quota
	})
}
