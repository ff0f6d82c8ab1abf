package data

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A customerOverview renders the overview of a customer as text: a summary, then each section that is not
// empty.
type customerOverview struct {
	api.Overview
	zone *time.Location
}

func (overview customerOverview) write(w io.Writer) {
	name := overview.Record.Text(field.Name)
	if overview.Record.Entity == "contact" {
		name = fullName(&overview.Record)
	}
	fmt.Fprintf(w, "%s (%s %s)\n", cli.Cell(name), overview.Record.Entity, overview.Record.ID)
	writeRow := func(label, text string) {
		if text != "" {
			fmt.Fprintf(w, "%-11s %s\n", label, strings.TrimSpace(cli.Sanitize(text)))
		}
	}
	if overview.Account != nil {
		writeRow("account", overview.Account.Text(field.Name))
	}
	contactDetails := []struct{ label, field string }{
		{"phone", "phone"}, {"mobile", "mobile_phone"}, {"email", "email"},
		{"bill to", "billing_address"}, {"ship to", "shipping_address"}, {"address", "mailing_address"},
	}
	for _, f := range contactDetails {
		writeRow(f.label, overview.Record.Text(f.field))
	}
	for _, o := range overview.Balance {
		writeRow("balance", formatBalance(o))
	}
	overview.writeOrders(w)
	writeSection(w, "invoices", overview.Invoices, sectionColumns{
		{"number", textField("number")},
		{"date", textField("invoice_date")},
		{"due", textField("due_date")},
		{"status", textField("status")},
		{"total", cli.MoneyFieldFormatter("total")},
		{"balance", cli.MoneyFieldFormatter("balance")},
	})
	writeSection(w, "unallocated payments", overview.Payments, sectionColumns{
		{"number", textField("number")},
		{"date", textField("payment_date")},
		{"amount", cli.MoneyFieldFormatter("amount")},
		{"reference", textField("reference")},
	})
	writeSection(w, "cases", overview.Cases, sectionColumns{
		{"number", textField("number")},
		{"created", overview.timeField("created_at")},
		{"status", textField("status")},
		{"priority", textField("priority")},
		{"subject", textField("subject")},
	})
	writeSection(w, "open opportunities", overview.Opportunities, sectionColumns{
		{"name", textField("name")},
		{"stage", textField("stage")},
		{"probability %", textField("probability")},
		{"amount", cli.MoneyFieldFormatter("amount")},
		{"close date", textField("close_date")},
		{"next step", textField("next_step")},
	})
	writeSection(w, "contacts", overview.Contacts, sectionColumns{
		{"name", fullName},
		{"title", textField("title")},
		{"phone", textField("phone")},
		{"mobile", textField("mobile_phone")},
		{"email", textField("email")},
	})
	writeSection(w, "feedback", overview.Feedback, sectionColumns{
		{"time", overview.timeField("given_at")},
		{"kind", textField("kind")},
		{"score", textField("score")},
		{"sentiment", textField("sentiment")},
		{"comment", textField("comment")},
	})
	writeSection(w, "recent activity", overview.Activities, sectionColumns{
		{"time", overview.timeField("at")},
		{"kind", textField("kind")},
		{"contact", textField("contact")},
		{"owner", textField("owner")},
		{"subject", textField("subject")},
	})
}

func formatBalance(o api.Balance) string {
	text := formatMoney(o.Balance)
	if o.Unallocated != nil {
		text += " after " + formatMoney(*o.Unallocated) + " of unallocated payments"
	}
	if strings.Trim(o.Overdue.Amount, "0.") != "" {
		text += ", of which " + formatMoney(o.Overdue) + " is overdue"
	}
	return text
}

func (overview customerOverview) writeOrders(w io.Writer) {
	if len(overview.Orders.Items) == 0 {
		return
	}
	g := cli.NewGrid("number", "ordered", "required", "shipped", "late", "status", "total", "items")
	for _, o := range overview.Orders.Items {
		late := ""
		if o.DaysLate > 0 {
			late = fmt.Sprintf("%d days", o.DaysLate)
		}
		r := &o.Record
		g.Add(r.Text(field.Number), r.Text(field.OrderDate), r.Text(field.RequiredDate), r.Text(field.ShippedDate), late,
			r.Text(field.Status), cli.MoneyFieldFormatter("total")(r), formatOrderLines(o.Lines))
	}
	writeHeading(w, "orders", overview.Orders.More)
	g.Render(w)
}

// formatOrderLines summarizes order lines, with the quantities of those that are partly shipped or
// invoiced: "4 × Tuna net (1 shipped), 1 × Case".
func formatOrderLines(lines []api.Record) string {
	var out []string
	for _, l := range lines {
		text, ordered := l.Text(field.Quantity)+" × "+cmp.Or(l.Text(field.Product), l.Text(field.Description)), l.Text(field.Quantity)
		var progress []string
		for _, f := range []string{"shipped", "invoiced"} {
			if n := l.Text(f); n != "" && n != "0" && n != ordered {
				progress = append(progress, n+" "+f)
			}
		}
		if progress != nil {
			text += " (" + strings.Join(progress, ", ") + ")"
		}
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

// sectionColumns defines the columns of a section.
type sectionColumns []struct {
	name  string
	value func(*api.Record) string
}

func writeSection(w io.Writer, title string, list api.Section[api.Record], columns sectionColumns) {
	if len(list.Items) == 0 {
		return
	}
	g := &cli.Grid{}
	for _, c := range columns {
		g.ColumnNames = append(g.ColumnNames, c.name)
	}
	for i := range list.Items {
		var row []any
		for _, c := range columns {
			row = append(row, c.value(&list.Items[i]))
		}
		g.Add(row...)
	}
	writeHeading(w, title, list.More)
	g.Render(w)
}

// writeHeading writes a section's title and the number of omitted rows.
func writeHeading(w io.Writer, title string, omitted int) {
	fmt.Fprintf(w, "\n%s", title)
	if omitted > 0 {
		fmt.Fprintf(w, " (and %d more)", omitted)
	}
	fmt.Fprintln(w)
}

func textField(field string) func(*api.Record) string {
	return func(record *api.Record) string { return record.Text(field) }
}

// timeField formats a timestamp field to the minute: 2026-11-21 12:00.
func (overview customerOverview) timeField(field string) func(*api.Record) string {
	return func(record *api.Record) string {
		t, err := time.Parse(time.RFC3339, record.Text(field))
		if err != nil {
			return record.Text(field)
		}
		return t.In(overview.zone).Format("2006-01-02 15:04")
	}
}
