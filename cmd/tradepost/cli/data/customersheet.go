package data

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// A customerSheet renders a customer overview as text: a summary, then each section that is not empty.
type customerSheet struct{ api.Overview }

func (s customerSheet) write(w io.Writer) {
	name := s.Record.Text("name")
	if s.Record.Entity == "contact" {
		name = personOf(&s.Record)
	}
	fmt.Fprintf(w, "%s (%s %s)\n", cli.Cell(name), s.Record.Entity, s.Record.ID)
	line := func(label, text string) {
		if text != "" {
			fmt.Fprintf(w, "%-11s %s\n", label, strings.TrimSpace(cli.Visible(text)))
		}
	}
	if s.Account != nil {
		line("account", s.Account.Text("name"))
	}
	for _, f := range []struct{ label, field string }{{"phone", "phone"}, {"mobile", "mobile_phone"}, {"email", "email"}, {"bill to", "billing_address"}, {"ship to", "shipping_address"}, {"address", "mailing_address"}} {
		line(f.label, s.Record.Text(f.field))
	}
	for _, o := range s.Balance {
		line("balance", owedText(o))
	}
	switch {
	case s.InAll != nil:
		line("total due", owedText(*s.InAll)+", at the exchange rates of "+s.RatesSince)
	case len(s.Unrated) > 0:
		line("total due", "unknown: no exchange rate for "+strings.Join(s.Unrated, " and "))
	}
	s.orders(w)
	sheetList(w, "invoices", s.Invoices, shows{{"number", shown("number")}, {"date", shown("invoice_date")}, {"due", shown("due_date")}, {"status", shown("status")}, {"total", cli.MoneyField("total")}, {"balance", cli.MoneyField("balance")}})
	sheetList(w, "cases", s.Cases, shows{{"number", shown("number")}, {"created", minute("created_at")}, {"status", shown("status")}, {"priority", shown("priority")}, {"subject", shown("subject")}})
	sheetList(w, "open opportunities", s.Opportunities, shows{{"name", shown("name")}, {"stage", shown("stage")}, {"probability %", shown("probability")}, {"amount", cli.MoneyField("amount")}, {"close date", shown("close_date")}, {"next step", shown("next_step")}})
	sheetList(w, "contacts", s.People, shows{{"name", personOf}, {"title", shown("title")}, {"phone", shown("phone")}, {"mobile", shown("mobile_phone")}, {"email", shown("email")}})
	sheetList(w, "feedback", s.Feedback, shows{{"time", minute("given_at")}, {"kind", shown("kind")}, {"score", shown("score")}, {"sentiment", shown("standing")}, {"comment", shown("comment")}})
	sheetList(w, "recent activity", s.Activities, shows{{"time", minute("at")}, {"kind", shown("kind")}, {"contact", shown("contact")}, {"owner", shown("owner")}, {"subject", shown("subject")}})
}

func owedText(o api.Owed) string {
	text := moneyOf(o.Balance)
	if strings.Trim(o.Overdue.Amount, "0.") != "" {
		text += ", of which " + moneyOf(o.Overdue) + " is overdue"
	}
	return text
}

func (s customerSheet) orders(w io.Writer) {
	if len(s.Orders.Items) == 0 {
		return
	}
	g := cli.Columns("number", "ordered", "required", "shipped", "late", "status", "total", "items")
	for _, o := range s.Orders.Items {
		late := ""
		if o.DaysLate > 0 {
			late = fmt.Sprintf("%d days", o.DaysLate)
		}
		r := &o.Record
		g.Add(r.Text("number"), r.Text("order_date"), r.Text("required_date"), r.Text("shipped_date"), late, r.Text("status"), cli.MoneyField("total")(r), itemsOf(o.Lines))
	}
	head(w, "orders", s.Orders.More)
	g.Render(w)
}

// formatOrderLines summarizes order lines, with the quantities of those that are partly shipped or
// invoiced: "4 × Tuna net (1 shipped), 1 × Case".
func itemsOf(lines []api.Item) string {
	var out []string
	for _, l := range lines {
		text, all := l.Text("quantity")+" × "+cmp.Or(l.Text("product"), l.Text("description")), l.Text("quantity")
		var far []string
		for _, f := range []string{"shipped", "invoiced"} {
			if n := l.Text(f); n != "" && n != "0" && n != all {
				far = append(far, n+" "+f)
			}
		}
		if far != nil {
			text += " (" + strings.Join(far, ", ") + ")"
		}
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

// sheetColumns defines the columns of a section.
type shows []struct {
	name string
	of   func(*api.Item) string
}

func sheetList(w io.Writer, title string, list api.Section[api.Item], what shows) {
	if len(list.Items) == 0 {
		return
	}
	g := &cli.Grid{}
	for _, c := range what {
		g.Names = append(g.Names, c.name)
	}
	for i := range list.Items {
		var row []any
		for _, c := range what {
			row = append(row, c.of(&list.Items[i]))
		}
		g.Add(row...)
	}
	head(w, title, list.More)
	g.Render(w)
}

// writeHeading writes a section's title and the number of omitted rows.
func head(w io.Writer, title string, more int) {
	fmt.Fprintf(w, "\n%s", title)
	if more > 0 {
		fmt.Fprintf(w, " (and %d more)", more)
	}
	fmt.Fprintln(w)
}

func shown(field string) func(*api.Item) string {
	return func(it *api.Item) string { return it.Text(field) }
}

// timeField formats a timestamp field to the minute, in UTC: 2026-11-21 12:00.
func minute(field string) func(*api.Item) string {
	return func(it *api.Item) string {
		t, err := time.Parse(time.RFC3339, it.Text(field))
		if err != nil {
			return it.Text(field)
		}
		return t.UTC().Format("2006-01-02 15:04")
	}
}
