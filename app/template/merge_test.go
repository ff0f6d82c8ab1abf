package template

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

var noon = time.Date(2026, 3, 5, 12, 0, 0, 0, time.UTC)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func id(key string) string { return crm.ImportedID(key).String() }

const hostile = "javascript:alert(1)//\"><b>\nBcc: {{ sender.email }}"

// withRecords calls fn with a reader for a user who cannot see the credit limits of accounts. Each record is its
// entity, a key, and pairs of field and value.
func withRecords(tb testing.TB, fn func(rd *store.Reader), more ...[]string) {
	records := append([][]string{
		{"permission", "all", "role", "rep", "entity", "*", "read", "all"},
		{"permission", "accounts", "role", "rep", "entity", "account", "read", "all", "hidden", "credit_limit"},
		{"user", "ana", "name", "Ana", "email", "ana@example.com", "roles", "rep", "site", "lisbon"},
		{"letterhead", "default", "name", "Seller"},
		{"letterhead", "lisbon", "name", "Seller Lisboa", "site", "lisbon"},
		{"account", "account", "name", "A & B", "owner", id("ana"), "credit_limit", "5 EUR", "website", "https://a.example/?a=1&b=2", "description", hostile},
		{"contact", "contact", "first_name", "Zoé", "last_name", "Roy", "locale", "en_gb", "account", id("account")},
		{"lead", "lead", "last_name", "Lee"},
		{"opportunity", "opportunity", "name", "Deal", "account", id("account"), "close_date", "2026-05-01"},
		{"contact_role", "role", "opportunity", id("opportunity"), "contact", id("contact"), "primary", "true"},
		{"invoice", "invoice", "account", id("account"), "contact", id("contact"), "invoice_date", "2026-02-01", "total", "12.5 EUR"},
		{"credit_note", "credit_note", "invoice", id("invoice"), "credit_date", "2026-02-02"},
	}, more...)
	db, err := store.Open(filepath.Join(tb.TempDir(), "base.db"), store.Options{NoSync: true})
	must(tb, err)
	defer db.Close()
	lineage, rev := crm.Lineage{Timeline: 1}, crm.Rev(0)
	commit := func(build func(*crm.Schema) crm.Request) {
		must(tb, db.Update(func(tx *store.Tx) error {
			rev++
			must(tb, tx.SetLineage(lineage))
			m := build(tx.Schema()).Mutation(1, lineage)
			m.Seq, m.HLC = crm.Seq(rev), crm.NewHLC(noon.UnixMilli()+int64(rev))
			dec, err := decide.Decide(tx, m, decide.Env{Rev: rev, HLC: m.HLC, Home: crm.FirstTerritory, AtMaster: true, Lineage: lineage,
				Business: rule.Business{}})
			must(tb, err)
			must(tb, app.RejectionError(m.Intent, &dec.Outcome))
			for _, r := range dec.Writes {
				must(tb, tx.Put(r))
			}
			return tx.SetRev(rev)
		}))
	}
	for _, req := range catalog.Requests("system") {
		commit(func(*crm.Schema) crm.Request { return req })
	}
	for _, r := range records {
		commit(func(s *crm.Schema) crm.Request { return create(tb, s, r...) })
	}
	must(tb, db.View(func(tx *store.Tx) error {
		rd, err := store.NewReader(tx, nil)
		must(tb, err)
		rd, err = rd.As("ana@example.com", access.Read, noon)
		must(tb, err)
		fn(rd)
		return nil
	}))
}

func create(tb testing.TB, s *crm.Schema, r ...string) crm.Request {
	e := s.Entity(r[0])
	op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.ImportedID(r[1])}
	for pair := range slices.Chunk(r[2:], 2) {
		f, err := app.WritableField(e, pair[0])
		must(tb, err)
		v, err := f.ParseText(pair[1])
		must(tb, err)
		op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
	}
	app.SortInputs(op.Cells)
	return crm.Request{Actor: "system", Intent: r[0] + ".create", Ops: []crm.Op{op}}
}

func render(rd *store.Reader, entity string, t Template) (Result, error) {
	e, rec, err := app.LiveRecord(rd, entity, crm.ImportedID(entity))
	if err != nil {
		return Result{}, err
	}
	return Render(&app.Reader{Reader: rd, Call: &app.Call{App: new(app.App)}}, t, e, rec, noon)
}

func TestRender(t *testing.T) {
	withRecords(t, func(rd *store.Reader) {
		for _, c := range []struct{ entity, language, html, want, missing string }{
			{"invoice", "", "{{contact.first_name}}, {{ account }}, {{&nbsp;account.owner.name }}", "Zoé, A &amp; B, Ana", ""},
			{"invoice", "", "{{ invoice.total }} {{ invoice_date }} {{ status }}", "€12.50 1 February 2026 Draft", ""},
			{"invoice", "fr", "{{ total }} {{ today }} {{ status }}", "12,50\u00a0€ 5 mars 2026 Brouillon", ""},
			{"invoice", "fr", `<a href="mailto:?body={{ today }}">`, `<a href="mailto:?body=2026-03-05">`, ""},
			{"opportunity", "", "{{ recipient.name }}", "Zoé Roy", ""},
			{"credit_note", "", "{{ recipient }}", "Zoé Roy", ""},
			{"lead", "", "{{ contact.last_name }} {{ sender.name }} {{ letterhead.name }} {{ today }}", "Lee Ana Seller Lisboa March 5, 2026", ""},
			{"lead", "", "{{ first_name | Sir &amp; Madam }}{{ title | }}{{ owner.email }}{{ address.city }}", "Sir &amp; Madam", "owner.email address.city"},
			{"contact", "", "{{ account.credit_limit }}", "", "account.credit_limit"},
			{"account", "", "<p>{{ description }}</p>", "<p>javascript:alert(1)//&#34;&gt;&lt;b&gt;<br>Bcc: {{ sender.email }}</p>", ""},
			{"account", "", `<a href={{description}}>`, `<a href="">`, ""},
			{"account", "", `<a href="javascript:{{ name }}">`, `<a href="">`, ""},
			{"account", "", `<a href='{{ website }}' rel=x>`, `<a href="https://a.example/?a=1&amp;b=2" rel="x">`, ""},
			{"account", "", `<a href="https://x.example/?q=%7B%7B%20name%20%7D%7D">`, `<a href="https://x.example/?q=A%20%26%20B">`, ""},
			{"account", "", `<{{ name }}>`, `&lt;A &amp; B&gt;`, ""},
		} {
			got, err := render(rd, c.entity, Template{HTML: c.html, Language: c.language})
			if err != nil || got.HTML != c.want || strings.Join(got.Missing, " ") != c.missing {
				t.Errorf("%s: got %q, missing %q, error %v; want %q, missing %q", c.html, got.HTML, got.Missing, err, c.want, c.missing)
			}
		}
		got, err := render(rd, "account", Template{Subject: "Hi\r\n{{ description }}"})
		if want := "Hi " + strings.ReplaceAll(hostile, "\n", " "); got.Subject != want {
			t.Errorf("got subject %q and error %v, want %q", got.Subject, err, want)
		}
		for html, want := range map[string]string{
			"{{ recipient.frist_name }}":      "first_name",
			"{{ account.tax_id }}":            "encrypted",
			"{{ recipient.national_id }}":     "encrypted",
			"{{ total.x }}":                   "has no part",
			"{{ <b>total</b> }}":              "no closing",
			"{{ total || 1 }}":                "not a merge field",
			"{{ }}":                           "not a merge field",
			`<p onclick="{{ total }}">`:       "attribute",
			"<script>{{ total }}</script>":    "script",
			strings.Repeat("{{total}}", 1000): "at most",
		} {
			if _, err := render(rd, "invoice", Template{HTML: html}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%.40s: got error %v, want %q", html, err, want)
			}
		}
	})
}

func BenchmarkRender(b *testing.B) {
	withRecords(b, func(rd *store.Reader) {
		t := Template{
			Subject: "Invoice {{ number }}",
			HTML: "<p>Dear {{ recipient.first_name }}, {{ total }} is due {{ today }}.</p>" +
				"<p>{{ sender }}, {{ letterhead }}</p>",
		}
		for b.Loop() {
			_, err := render(rd, "invoice", t)
			must(b, err)
		}
	})
}

func TestTemplates(t *testing.T) {
	template := func(name, language string) []string {
		return []string{"message_template", name + language, "name", name, "language", language, "body", "text"}
	}
	stored := [][]string{
		template("A", ""), template("A", "en"), template("A", "fr"), template("A", "fr-CA"), template("A", "pt-BR"),
		template("B", "sk"), template("B", "en"),
		template("C", "sk"),
	}
	withRecords(t, func(rd *store.Reader) {
		for _, c := range [][3]string{
			{"a", "fr_ca", "fr-CA"},
			{"A", "fr-BE", "fr"},
			{"A", "pt", "pt-BR"},
			{"A", "de", ""},
			{"A", "", ""},
			{"B", "de", "en"},
			{"C", "de", "sk"},
		} {
			if got, err := Find(rd, c[0], c[1]); err != nil || got.Language != c[2] {
				t.Errorf("%q: got language %q and error %v", c, got.Language, err)
			}
		}
		if _, err := Find(rd, "D", ""); crm.CodeOf(err) != crm.CodeNotFound {
			t.Errorf("an unknown template: got %v", err)
		}
		for _, c := range []struct{ language, entity, body, want string }{
			{"es", "quote", "{{ total }}", ""},
			{"es", "", "{{ contact.first_name }} {{ recipient.company }}", ""},
			{"es", "", "{{ total }}", "without an entity"},
			{"es", "quote", "{{ totl }}", `"total"`},
			{"es", "qoute", "text", "qoute"},
			{"Spanish", "", "text", "not a language code"},
			{"FR", "", "text", "already exists"},
		} {
			req := create(t, rd.Schema(), "message_template", "new", "name", "a", "language", c.language, "entity", c.entity, "body", c.body)
			if err := ValidateTemplates(rd, &req, noon); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%q: got error %v", c, err)
			}
		}
	}, stored...)
}
