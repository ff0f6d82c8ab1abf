package render_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/reports/render"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

func newTestSheet(t *testing.T, language string) *render.Sheet {
	t.Helper()
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	def, err := report.Parse(schema, schema.Entity("opportunity"), "account.name, close_date:month", "count, sum(amount)", "", "", 0)
	if err != nil {
		t.Fatal(err)
	}
	row := func(name string, n, cents int64) []crm.Value {
		return []crm.Value{crm.TextValue(name), crm.DateDays(20_789), crm.TextValue("EUR"), crm.IntegerValue(n), crm.DecimalValue(cents, 2, "EUR")}
	}
	ts := report.NewTables(schema)
	ts.Extend(def.Needs())
	result, err := ts.Run(def)
	if err != nil {
		t.Fatal(err)
	}
	result.Rows = [][]crm.Value{row("=Häusler, Łódź", 1200, 123456789), row("Žilina", 1, -50)}
	result.Totals = []crm.Value{{}, {}, {}, crm.IntegerValue(1201), crm.DecimalValue(123456739, 2, "EUR")}
	return render.New("", def, result, nil, i18n.AppTexts(language), func(*crm.Field, crm.Value) string { return "" })
}

func newTestFile(sheets ...*render.Sheet) *render.File {
	return &render.File{Title: "Sales & more", Footer: render.Footer(42, time.Date(2026, 12, 1, 9, 30, 0, 0, time.UTC), i18n.AppTexts("en")), Sheets: sheets}
}

func TestSheet_CSV(t *testing.T) {
	var b strings.Builder
	if err := newTestFile(newTestSheet(t, "en")).CSV(&b); err != nil {
		t.Fatal(err)
	}
	want := "\ufeffAccount: Name,Close date,Currency,Count,Amount\n\"'=Häusler, Łódź\",2026-12,EUR,1200,1234567.89\nŽilina,2026-12,EUR,1,-0.50\nTotal,,,1201,1234567.39\n" +
		"\"As of 2026-12-01 09:30:00 UTC (revision 42), plus later local changes\"\n"
	if b.String() != want {
		t.Errorf("got\n%s\nwant\n%s", b.String(), want)
	}
}

func TestSheet_NotesOmittedRows(t *testing.T) {
	result := &report.Result{Omitted: 7, Unrated: []report.Unrated{{Records: 1}, {Records: 2}}}
	got := render.New("", &report.Report{}, result, nil, i18n.AppTexts("es"), nil).Note
	if want := "Filas adicionales incluidas solo en el total: 7. Registros excluidos por falta de tipo de cambio: 3."; got != want {
		t.Errorf("Note = %q, want %q", got, want)
	}
}

func TestSheet_InFrench(t *testing.T) {
	s := newTestSheet(t, "fr-CA")
	if s.Headers[4] != "Montant" || s.Rows[0][4].Text != "1\u00a0234\u00a0567,89" || s.Rows[1][4].Text != "-0,50" {
		t.Errorf("got headers %q and rows %q, want French labels and number format", s.Headers, s.Rows)
	}
}

func TestSheet_PDF(t *testing.T) {
	s := newTestSheet(t, "sk")
	for len(s.Rows) < 2000 {
		s.Rows = append(s.Rows, s.Rows[1])
	}
	var b bytes.Buffer
	if err := newTestFile(s).PDF(&b); err != nil {
		t.Fatal(err)
	}
	if pages := bytes.Count(b.Bytes(), []byte("/Type /Page\n")); !bytes.HasPrefix(b.Bytes(), []byte("%PDF-")) || pages < 40 {
		t.Errorf("got %d bytes and %d pages, want a PDF with at least 40 pages", b.Len(), pages)
	}
}

// invoiceCSV returns the CSV file of a report on invoices that has the given rows and no totals, on January 2, 2027.
func invoiceCSV(t *testing.T, spec report.Spec, titles map[crm.RecordID]string, rows ...[]crm.Value) string {
	t.Helper()
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	opts := report.Options{Calendar: report.DefaultCalendar, Now: time.Date(2027, 1, 2, 12, 0, 0, 0, time.UTC)}
	def, err := report.Compile(schema, schema.Entity("invoice"), spec, opts)
	if err != nil {
		t.Fatal(err)
	}
	ts := report.NewTables(schema)
	ts.Extend(def.Needs())
	result, err := ts.Run(def)
	if err != nil {
		t.Fatal(err)
	}
	result.Rows, result.Totals = rows, make([]crm.Value, len(result.Columns))
	sheet := render.New("", def, result, nil, i18n.AppTexts("en"), func(_ *crm.Field, v crm.Value) string { return titles[v.Link()] })
	var b strings.Builder
	if err := newTestFile(sheet).CSV(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestSheet_WordsAgingAndOrdersByName(t *testing.T) {
	row := func(account byte, days int64) []crm.Value {
		return []crm.Value{crm.LinkValue(crm.RecordID{account}), crm.IntegerValue(days), crm.TextValue("EUR"), crm.DecimalValue(100, 2, "EUR")}
	}
	spec := report.Spec{Groups: "account, (due_date-today):30 as days_until_due", Measures: "sum(balance) as open"}
	got := invoiceCSV(t, spec, map[crm.RecordID]string{{1}: "Zeta", {2}: "École"}, row(1, -30), row(2, 0))
	want := "Account,Days until due,Currency,Outstanding\nÉcole,Due in 0–29 days,EUR,1.00\nZeta,1–30 days overdue,EUR,1.00\n"
	if !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestSheet_NamesItsPeriodAndHasNoEmptyTotal(t *testing.T) {
	row := func(currency string) []crm.Value {
		return []crm.Value{crm.TextValue(currency), crm.DecimalValue(10224300, 2, currency)}
	}
	got := invoiceCSV(t, report.Spec{Measures: "sum(total)", Period: "invoice_date:last_month"}, nil, row("EUR"), row("JPY"))
	if want := "\nEUR,102243.00\nJPY,102243\nDate range: 2026-12-01 – 2026-12-31.\n"; !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
