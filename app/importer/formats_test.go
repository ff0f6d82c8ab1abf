package importer

import (
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func builtinSchema(t *testing.T) *crm.Schema {
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	must(t, err)
	return schema
}

func planOf(t *testing.T, content string, spec api.ImportSpec) *Plan {
	t.Helper()
	open := func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }
	file := File{Name: "file", UploadedAt: time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC), Open: open}
	p, err := Analyze(t.Context(), file, spec, builtinSchema(t), "")
	must(t, err)
	return p
}

func itemsOf(t *testing.T, p *Plan) (items []*item) {
	t.Helper()
	table, closeTable, err := p.open(t.Context())
	must(t, err)
	defer func() { _ = closeTable() }()
	for {
		row, err := table.next()
		if errors.Is(err, io.EOF) {
			return items
		}
		must(t, err)
		items = append(items, p.newItem(row))
	}
}

// wantValues checks a field in every row. want separates the rows with " | ", and gives a part of the error
// of a failed row after "!".
func wantValues(t *testing.T, p *Plan, field, want string) {
	t.Helper()
	var got []string
	for _, it := range itemsOf(t, p) {
		if it.err != nil {
			got = append(got, "!"+it.err.text)
		} else {
			got = append(got, it.draft.values[p.mapping.entity.Field(field)].String())
		}
	}
	if !slices.EqualFunc(got, strings.Split(want, " | "), func(got, want string) bool {
		return got == want || strings.HasPrefix(got, "!") && strings.HasPrefix(want, "!") && strings.Contains(got, want[1:])
	}) {
		t.Errorf("%s:\n got %s\nwant %s", field, strings.Join(got, " | "), want)
	}
}

func TestColumnValues(t *testing.T) {
	type spec = api.ImportSpec
	oslo := spec{Zone: "Europe/Oslo"}
	for _, c := range []struct {
		path        string
		spec        spec
		cells, want string
	}{
		{"opportunity.amount", spec{}, "1.200 | 1,200 | 7", "!--decimals point or --decimals comma | !can be 1.2 or 1200 | 7"},
		{"opportunity.amount", spec{}, "1.200 | 12,50 | 1 234,5 | 1.234,-", "1200 | 12.50 | 1234.5 | 1234.00"},
		{"opportunity.amount", spec{}, "1.200 | 1.234.567", "1200 | 1234567"},
		{"opportunity.amount", spec{}, "1.200 | 0.125 | 1,200 | 12,34,567 | 1'234.5 | .5", "1.200 | 0.125 | 1200 | 1234567 | 1234.5 | 0.5"},
		{"opportunity.amount", spec{}, "1.200 | 12,50 | 12.50 | 12.50", "!--decimals | 12.50 | 12.50 | 12.50"},
		{"opportunity.amount", spec{Decimals: "point"}, "1,270 | 1,27 | 1.2.3 | 1,2,3 | 1 2",
			"1270 | !decimal point | !not a number | !not a number | !not a number"},
		{"opportunity.amount", spec{}, "(12.5) | 12.5- | −12.5 | (-1) | 50+ | 1-2 | 5% | 5K",
			"-12.5 | -12.5 | -12.5 | !not a number | !not a number | !not a number | !not a number | !unknown currency"},
		{"opportunity.amount", spec{}, "1.5E+3 | 1e-05 | 61.879999999999995 | 0.1234567891 | 1e99",
			"1500 | 0.00001 | 61.88 | !at most 9 decimals | !too large"},
		{"opportunity.amount", spec{}, "$20 | ¥20 | 20 kr | €20 | £20 | US$20 | $20 CAD | NOK 20 | €20 USD",
			"!--currency USD | !--currency JPY | !--currency | 20 EUR | 20 GBP | 20 USD | 20 CAD | 20 NOK | !one currency"},
		{"opportunity.amount", spec{Currency: "CAD"}, "$20.00 | ($20) | -$20 | 20 | 20 € | 20 kr",
			"20.00 CAD | -20 CAD | -20 CAD | 20 CAD | 20 EUR | !not in CAD"},
		{"opportunity.amount", spec{Currency: "DKK"}, "kr. 1.200,50 | 20 dkk", "1200.50 DKK | 20 DKK"},
		{"opportunity.amount", spec{Currency: "EGP"}, "£20", "20 EGP"},
		{"account.number_of_employees", spec{}, "1,200 | 12.0 | 1.5 | 5%", "1200 | 12 | !whole number | !whole number"},
		{"shipment.weight", spec{}, "15% | 0.15 | $5", "0.15 | 0.15 | !not a number"},
		{"opportunity.probability", spec{}, "15% | 0,5 % | 15 | 0,5", "15 | 0.5 | 15 | !can be 50% or 0.5%"},
		{"opportunity.probability", spec{}, "0.15 | 20 | 1 | 0", "!can be 15% or 0.15% | 20 | !--percentages | 0"},
		{"opportunity.probability", spec{}, "0.15% | 20", "0.15 | 20"},
		{"opportunity.probability", spec{Percentages: "percent"}, "0.15 | 20", "0.15 | 20"},
		{"opportunity.probability", spec{}, "0 | 0.15 | 1 | 20%", "0 | !can be 15% or 0.15% | !--percentages | 20"},
		{"opportunity.probability", spec{}, "0 | 1 | 1.00 | 1%", "0 | !can be 100% or 1% | !--percentages | 1"},
		{"opportunity.probability", spec{}, "0 | 0.0", "0 | 0.0"},
		{"opportunity.probability", spec{}, "1 | 10 | 50", "1 | 10 | 50"},
		{"opportunity.probability", spec{Percentages: "fraction"}, "0 | 1", "0 | 100"},
		{"opportunity.probability", spec{Percentages: "percent"}, "0 | 1", "0 | 1"},
		{"opportunity.probability", spec{Percentages: "fraction"}, "0.15 | 1 | 0.5% | 15", "15 | 100 | 0.5 | !not a fraction"},
		{"opportunity.probability", spec{Percentages: "fraction"}, "19 | 7", "19 | 7"},
		{"opportunity.probability", spec{Percentages: "percent"}, "0.15", "0.15"},
		{"opportunity.close_date", spec{}, "3/4/2026 | 5/5/2026 | 3.4.2026", "!--dates | 2026-05-05 | 2026-04-03"},
		{"opportunity.close_date", spec{}, "24-12-25", "!--dates dmy or --dates ymd"},
		{"opportunity.close_date", spec{}, "3/4/2026 | 3/14/26 | 2/30/2026 | 22-Apr-15", "2026-03-04 | 2026-03-14 | !not a date | 2015-04-22"},
		{"opportunity.close_date", spec{}, "3/4/2026 | 3/14/2026 | 14/3/2026 | 15/3/2026",
			"!--dates dmy or --dates mdy | 2026-03-14 | 2026-03-14 | 2026-03-15"},
		{"opportunity.close_date", spec{}, "15-03-14 | 99-03-14", "2015-03-14 | 1999-03-14"},
		{"opportunity.close_date", spec{Dates: "mdy"}, "3.4.2026 | 14/3/2026 | 2026-03-14 | 1/1/46 | 1/1/47",
			"2026-03-04 | !order mdy | 2026-03-14 | 2046-01-01 | 1947-01-01"},
		{"opportunity.close_date", spec{Dates: "ymd"}, "15/03/14", "2015-03-14"},
		{"opportunity.close_date", oslo,
			"April 22nd, 2015 | 22APR2015 | 22. 4. 2015 | 20150422 | 2015/4/22 23:30Z | 2015年4月22日",
			strings.Repeat("2015-04-22 | ", 5) + "2015-04-22"},
		{"opportunity.close_date", spec{}, "Apr-15 | 2015 | 0000-00-00 | 2015-04-22 soon | 1/2/3", strings.Repeat("!not a date | ", 4) + "!not a date"},
		{"contact.birthdate", spec{}, "17/5/45 | 21/11/26 | 22/11/26 | 22-Apr-68 | 2026-11-22",
			"1945-05-17 | 2026-11-21 | 1926-11-22 | 1968-04-22 | !in the future"},
		{"activity.at", oslo, "2015-03-14 22:30 | 2015-03-14 21:30:00+0000 | 2015-03-14T23:30+02 | 3/14/2015 10:30 PM | Sat, 14 Mar 2015 21:30:00 GMT | 20150314T213000Z | 2015-03-14 22:30 CET",
			strings.Repeat("2015-03-14T21:30:00.000Z | ", 6) + "2015-03-14T21:30:00.000Z"},
		{"activity.at", spec{}, "2015-03-14 12:05 a.m. | 2015-03-14 12 PM | 2015-03-14T01:02:03.45-05:30 | 2015-03-14 25:00 | 2015-03-14 09:00 EST",
			"2015-03-14T00:05:00.000Z | 2015-03-14T12:00:00.000Z | 2015-03-14T06:32:03.450Z | !not a date and time | !--zone"},
		{"activity.at", oslo, "2026-03-29 02:30 | 2026-03-29 03:00 | 2026-10-25 02:30 | 2026-10-25 02:30 CET | 2026-07-01",
			"!does not exist | 2026-03-29T01:00:00.000Z | !add +02:00 or +01:00 | 2026-10-25T01:30:00.000Z | 2026-06-30T22:00:00.000Z"},
		{"activity.at", spec{DefaultZone: "America/Sao_Paulo"}, "2018-11-04", "2018-11-04T03:00:00.000Z"}, // a day without midnight
		{"activity.done", spec{}, "t | F | Sí | no | maybe", "true | false | true | false | !not yes or no"},
		{"account.phone", spec{}, "4.72212E+11", "!rounded this long number"},
	} {
		t.Run(c.cells, func(t *testing.T) {
			entity, field, _ := strings.Cut(c.path, ".")
			c.spec.Entity, c.spec.Delimiter = entity, "tab"
			wantValues(t, planOf(t, field+"\n"+strings.ReplaceAll(c.cells, " | ", "\n"), c.spec), field, c.want)
		})
	}
}

func TestOtherColumnsSettleAValue(t *testing.T) {
	for _, c := range []struct{ file, field, want string }{
		{"amount;probability\n1.200;12,5\n", "amount", "1200"},
		{"amount;probability\n1.200;12,5\n12.50;1\n", "amount", "1.200 | 12.50"},
		{"amount;probability\n1.200;1\nx;12,5;y\n", "amount", "!--decimals | !3 cells"},
		{"close_date,engage_date\n3/4/2026,2/20/2026\n", "close_date", "2026-03-04"},
		{"amount,Currency\n$20,CAD\n20,nok\n20,US Dollar\n€20,USD\n$20,\n20,Doubloon\n", "amount",
			"20 CAD | 20 NOK | 20 USD | 20 EUR | !--currency | !unknown currency"},
		{"Probability (%)\n0.15\n", "probability", "0.15"},
	} {
		wantValues(t, planOf(t, c.file, api.ImportSpec{Entity: "opportunity"}), c.field, c.want)
	}
	wantValues(t, planOf(t, "Win fraction\n0.15\n", api.ImportSpec{Entity: "opportunity", Map: []string{"Win fraction=probability"}}), "probability", "15")
}

func TestRecordedFormats(t *testing.T) {
	for _, c := range []struct {
		name, file string
		old, new   string // a correction of the first row, which is imported again
		field      string
		want       string
	}{
		{"date order", "close_date\n3/4/2026\n3/14/2026\n", "", "", "close_date", "2026-03-04"},
		{"contradictory dates", "close_date\n3/4/2026\n3/14/2026\n14/3/2026\n", "\n", "\n3/14/2026,,,,,\n", "close_date", "2026-03-14 | !--dates"},
		{"percent", "probability\n1\n50\n", "", "", "probability", "1"},
		{"mixed percentages", "probability\n0.5\n50\n", "", "", "probability", "!--percentages"},
		{"typed number", sheetXML(t, "", "", "amount", `<c><v>2.125</v></c>`, `<c t="s"><v>0</v></c>`), "", "", "amount", "2.125"},
		{"error cell", sheetXML(t, "", "", "name", `<c t="e"><v>#N/A</v></c>`), "", "", "name", "!#N/A"},
		{"corrected error cell", sheetXML(t, "", "", "amount", `<c t="e"><v>#N/A</v></c>`, `<c t="s"><v>0</v></c>`), "#N/A", "1.200", "amount", "1200"},
		{"malformed row", "name\nAcme, Inc\n", "", "", "name", "!has not changed"},
		{"corrected malformed row", "name\nAcme, Inc\n", "Acme,", "Acme", "name", "Acme Inc"},
	} {
		t.Run(c.name, func(t *testing.T) {
			spec := api.ImportSpec{Entity: "opportunity"}
			p := planOf(t, c.file, spec)
			row := itemsOf(t, p)[0].row
			var failed strings.Builder
			header := slices.Concat(p.mapping.header, ErrorColumns)
			cells := slices.Concat(row.cells, []string{"", "", "", "", p.recordFormats(row)})
			must(t, csv.NewWriter(&failed).WriteAll([][]string{header, cells}))
			wantValues(t, planOf(t, strings.Replace(failed.String(), c.old, c.new, 1), spec), c.field, c.want)
		})
	}
}

func TestExportedNumbersAreUnambiguous(t *testing.T) {
	for _, c := range []struct{ field, value string }{
		{"amount", "2.125 KWD"}, {"amount", "-1.200"}, {"amount", "1200.125"},
		{"probability", "0.5"}, {"probability", "1"}, {"probability", "1.00"},
	} {
		f := builtinSchema(t).Entity("opportunity").Field(c.field)
		v, err := f.ParseText(c.value)
		must(t, err)
		it := itemsOf(t, planOf(t, c.field+"\n"+exportedNumber(f, v), api.ImportSpec{Entity: "opportunity"}))[0]
		if it.err != nil || !slices.ContainsFunc(it.draft.inputs(), func(in crm.Input) bool { return in.Value.Equal(v) }) {
			t.Errorf("%s was exported as %s, which does not import as the same value: %+v", c.value, exportedNumber(f, v), it.err)
		}
	}
}
