package httpapi_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// newYearServer returns a server of the site "hq" at 08:00 on Friday, January 1, 2027, in Sydney. It is
// still 2026 in UTC.
func newYearServer(t *testing.T) *testServer {
	s := newTestServer(t, nil)
	s.client.Token = "admin"
	s.advance(time.Date(2026, 12, 31, 21, 0, 0, 0, time.UTC).Sub(s.clock()))
	return s
}

// clientInZone returns a client for the actor that sends zone, unless it is "".
func (s *testServer) clientInZone(actor, zone string) *client.Client {
	c := *s.client
	c.Token, c.TimeZone = actor, zone
	return &c
}

func TestTimeZone_DatesDocuments(t *testing.T) {
	t.Parallel()
	s := newYearServer(t)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	s.mustCreate(t, "rule", api.Fields{"name": "first contact", "entity": "opportunity", "kind": "default",
		"field": "engage_date", "expression": "date(updated_at)"})
	must(t, s.addSite("sydney", "Australia/Sydney"))
	s.mustCreate(t, "user", api.Fields{"name": "A", "email": "site@example.com", "roles": []string{"admin"}, "site": "sydney"})
	s.mustCreate(t, "user", api.Fields{"name": "B", "email": "own@example.com", "roles": []string{"admin"}, "site": "sydney", "time_zone": "America/Lima"})
	wantDate := func(actor, zone, want string) {
		t.Helper()
		c := s.clientInZone(actor, zone)
		order := s.mustCreate(t, "order", api.Fields{"account": account, "order_date": "2026-12-01", "status": "confirmed"}).Item.ID
		s.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "5 EUR"})
		invoice, err := c.Sales().Invoice(t.Context(), order, api.ConvertDocumentRequest{}, 0)
		must(t, err)
		deal, err := c.Records().Create(t.Context(), "opportunity", api.Fields{"name": "Deal", "account": account}, 0)
		must(t, err)
		if dated, defaulted := invoice.Items[0].Text("invoice_date"), deal.Item.Text("engage_date"); dated != want || defaulted != want {
			t.Errorf("%s in %q: the invoice is dated %s and the rule gives %s, want %s", actor, zone, dated, defaulted, want)
		}
	}
	wantDate("admin", "", "2026-12-31")
	wantDate("admin", "Australia/Sydney", "2027-01-01")
	wantDate("site@example.com", "", "2027-01-01")
	wantDate("site@example.com", "UTC", "2026-12-31")
	_, err := s.client.Sites().Update(t.Context(), "hq", api.SiteChange{SiteSettings: api.SiteSettings{TimeZone: new("Asia/Kolkata")}}, 0)
	must(t, err)
	wantDate("admin", "", "2027-01-01")
	wantDate("own@example.com", "", "2026-12-31")

	if _, _, err := s.clientInZone("admin", "Mars/Olympus").Records().Page(t.Context(), "account", client.Query{}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("unknown zone in a request: got %v, want invalid", err)
	}
	if err := s.addSite("mars", "Mars/Olympus"); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("unknown zone of a site: got %v, want invalid", err)
	}
}

// The role "shipping" may not read letterheads, and still gets their fiscal year.
func TestTimeZone_Reports(t *testing.T) {
	t.Parallel()
	s := newYearServer(t)
	s.mustCreate(t, "letterhead", api.Fields{"name": "Harbor", "fiscal_year_start": "july"})
	must(t, s.addSite("tokyo", "Asia/Tokyo"))
	s.mustCreate(t, "letterhead", api.Fields{"name": "Harbor Japan", "site": "tokyo", "fiscal_year_start": "april"})
	s.mustCreate(t, "user", api.Fields{"name": "A", "email": "a@example.com", "roles": []string{"shipping"},
		"time_zone": "Australia/Sydney", "locale": "ar-EG"})
	s.mustCreate(t, "product", api.Fields{"code": "NET", "name": "Net"})
	c := s.clientInZone("a@example.com", "")
	for _, tc := range []struct{ group, period, filter, want string }{
		{group: "created_at:day", want: `[["2027-01-01" 1]] []`},
		{group: "created_at:week", want: `[["2026-12-26" 1]] []`},
		{group: "created_at:fiscal_year", want: `[["2026-07-01" 1]] []`},
		{group: "created_at:fiscal_quarter", want: `[["2027-01-01" 1]] []`},
		{period: "created_at:this_fiscal_quarter", want: `[[1]] [0]`},
		{period: "created_at:this_year", filter: `created_at >= date("2027-01-01")`, want: `[[1]] [0]`},
		{period: "created_at:last_year", want: `[[0]] [0]`},
	} {
		got, _, err := c.Reports().Run(t.Context(), api.ReportQuery{Entity: "product", Group: tc.group, Period: tc.period, Filter: tc.filter})
		must(t, err)
		if text := fmt.Sprintf("%s %s", got.Rows, got.PreviousTotals); text != tc.want {
			t.Errorf("%+v: got %s", tc, text)
		}
	}
	var file bytes.Buffer
	byQuarter := api.SavedReport{Entity: "product", Group: "created_at:fiscal_quarter"}
	must(t, s.clientInZone("admin", "Australia/Sydney").Reports().Download(t.Context(), byQuarter, "csv", "en", &file))
	if !strings.Contains(file.String(), "FY2026/27 Q3,1") {
		t.Errorf("the exported report lacks the fiscal quarter:\n%s", &file)
	}
}

func TestTimeZone_ListsAndAgenda(t *testing.T) {
	t.Parallel()
	s := newYearServer(t)
	s.mustCreate(t, "activity", api.Fields{"kind": "task", "subject": "Call", "at": "2026-12-31T20:00:00Z", "due_date": "2026-12-31"})
	for zone, isNextDay := range map[string]bool{"Australia/Sydney": true, "": false} {
		c := s.clientInZone("admin", zone)
		page, _, err := c.Records().Page(t.Context(), "activity", client.Query{Filter: `at >= date("2027-01-01")`})
		must(t, err)
		agenda, err := c.Records().Agenda(t.Context(), "", "", 7)
		must(t, err)
		if listed := len(page.Items) == 1; listed != isNextDay || agenda[0].Overdue != isNextDay {
			t.Errorf("%q: listed is %t and overdue is %t, want %t", zone, listed, agenda[0].Overdue, isNextDay)
		}
	}
}

// A workbook has local times with their UTC offsets.
func TestTimeZone_WorkbookExport(t *testing.T) {
	t.Parallel()
	s := newYearServer(t)
	for _, at := range []string{"2026-04-04T16:30:00Z", "2026-12-31T20:00:00Z"} {
		s.mustCreate(t, "activity", api.Fields{"kind": "call", "subject": "Call", "at": at})
	}
	var file bytes.Buffer
	export := client.Export{Format: "xlsx"}
	export.Fields, export.Sort = []string{"at"}, "at"
	must(t, s.clientInZone("admin", "Australia/Sydney").Exports().Records(t.Context(), "activity", export, &file))
	workbook, err := excelize.OpenReader(&file)
	must(t, err)
	rows, err := workbook.GetRows("Sheet1")
	must(t, err)
	if got, want := slices.Concat(rows...), []string{"at", "2026-04-05 02:30:00 UTC+10:00", "2027-01-01 07:00:00 UTC+11:00"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func (s *testServer) addSite(name, zone string) error {
	_, err := s.client.Sites().Add(s.tb.Context(), api.NewSite{Name: name, SiteSettings: api.SiteSettings{TimeZone: &zone}}, 0)
	return err
}
