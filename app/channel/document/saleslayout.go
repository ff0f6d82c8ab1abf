package document

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/app/channel/merge"
	"github.com/tradepost-crm/tradepost/internal/pdf"
	"github.com/tradepost-crm/tradepost/internal/postal"
)

// The content and the wording are those of the print view in web/src/pages/print, whose translations are used here.

var salesTitles = map[string]string{"quote": "Quote", "order": "Order confirmation", "invoice": "Invoice", "credit_note": "Credit note"}

// name returns the kind and number of the document. It marks an invoice or a credit note that is not in force.
func (d *salesDocument) name() string {
	name := join(" ", d.texts.Say(salesTitles[d.Entity.Name]), d.Text("number"))
	if status := d.Text("status"); (d.Entity.Name == "invoice" || d.Entity.Name == "credit_note") && (status == "draft" || status == "void") {
		name += " (" + d.texts.Say(status) + ")"
	}
	return name
}

func (d *salesDocument) layOut(t typesetter) ([]*page, error) {
	address := cmp.Or(d.billed.Value("billing_address").Address(), d.billed.Value("shipping_address").Address(), d.account.Value("billing_address").Address())
	f := d.stationery.begin(t, d.locale, postal.Block(address, d.stationery.country, d.account.Title(), d.contact.Title()), d.details())
	f.paragraph(bold(14), d.name())
	f.y += gap
	f.repeatOnPages = func() {
		f.paragraph(smallStyle, d.name())
		f.y += gap
	}
	f.table(d.lineTable())

	rows, totals := d.sums()
	columns := []column{{f.body.x, f.body.width - 45, alignRight}, {f.body.x + f.body.width - 42, 42, alignRight}}
	f.y += gap / 2
	f.reserve(float64(len(rows)+len(totals)) * (bodyStyle.lineHeight() + 1))
	for _, row := range rows {
		f.row(tableStyle, columns, row[:]...)
		f.y++
	}
	for _, row := range totals {
		f.row(bold(10), columns, row[:]...)
		f.y++
	}
	settled := d.Text("payment_status") == "settled"
	if bank := d.stationery.letterhead.Text("bank_details"); d.Entity.Name == "invoice" && bank != "" && !settled {
		lines := append(f.lines(tableStyle, f.body.width, d.texts.Say("Please pay to the following account and include the invoice number:")), f.lines(bold(9), f.body.width, bank)...)
		f.y += gap
		f.reserve(heightOf(lines))
		f.add(f.body, lines)
	}
	return f.end()
}

func (d *salesDocument) details() [][2]string {
	date := func(r merge.Record, fields ...string) string {
		for _, name := range fields {
			if v := r.Value(name); !v.IsNull() {
				return d.locale.Date(v.Time())
			}
		}
		return ""
	}
	original := ""
	if d.Entity.Name == "credit_note" {
		original = join("\n", d.billed.Text("number"), date(d.billed, "invoice_date"))
	}
	say := d.texts.Say
	return [][2]string{
		{say("Number"), d.Text("number")},
		{say("Date"), date(d.Record, "invoice_date", "quote_date", "order_date", "credit_date")},
		{say("Original invoice"), original},
		{say("Your reference"), d.billed.Text("purchase_order")},
		{say("Order number"), d.order.Title()},
		{say("Shipped on"), date(d.order, "shipped_date")},
		{say("Valid until"), date(d.Record, "valid_until")},
		{say("Due date"), date(d.Record, "due_date")},
		{say("Payment terms"), d.Text("payment_terms")},
	}
}

// lineTable returns a header and a row for each line. The discount and tax columns are left out if they are empty.
func (d *salesDocument) lineTable() [][]string {
	say := d.texts.Say
	rows := [][]string{{say("Description"), say("Quantity"), say("Price"), say("Discount"), say("Tax"), say("Amount")}}
	for _, l := range d.lines {
		discount := ""
		if l.Value("discount").Int() != 0 {
			discount = d.locale.Percent(l.Value("discount"))
		}
		rows = append(rows, []string{cmp.Or(l.Text("description"), l.product.Title()), d.locale.Number(l.Value("quantity")),
			d.locale.Money(l.Value("unit_price")), discount, d.locale.Percent(l.Value("tax_rate")), d.locale.Money(l.Value("amount"))})
	}
	for _, optional := range []int{4, 3} {
		if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[optional] != "" }) {
			for i := range rows {
				rows[i] = slices.Delete(rows[i], optional, optional+1)
			}
		}
	}
	return rows
}

// sums returns the labels and amounts below the lines.
func (d *salesDocument) sums() (rows, totals [][2]string) {
	row := func(label, field string) [2]string {
		return [2]string{d.texts.Say(label), d.locale.Money(d.Value(field))}
	}
	if !d.Value("subtotal").IsNull() {
		rows = append(rows, row("Subtotal", "subtotal"))
	}
	if discount := d.Value("discount_amount"); discount.Int() != 0 {
		rows = append(rows, [2]string{d.texts.Say("Discount"), d.locale.Money(discount.Negate())})
	}
	if d.Value("freight").Int() != 0 {
		rows = append(rows, row("Freight", "freight"))
	}
	taxes, label := d.taxes(), "{rate}% tax on {amount}"
	if d.Value("tax_included").Bool() {
		label = "Includes {rate}% tax on {amount}"
	}
	for _, t := range taxes {
		rows = append(rows, [2]string{d.texts.Say(label, "rate", d.locale.Number(t.rate), "amount", d.locale.Money(t.net)), d.locale.Money(t.amount)})
	}
	if len(taxes) == 0 && d.Value("tax_amount").Int() != 0 {
		rows = append(rows, row("Tax", "tax_amount"))
	}
	if totals = append(totals, row("Total", "total")); d.Value("paid").Int() != 0 || d.Value("credited").Int() != 0 {
		totals = append(totals, row("Balance due", "balance"))
	}
	return rows, totals
}

// table lays out rows whose first column is text and whose others are numbers. The first row is the header, and is
// repeated on each page.
func (f *flow) table(rows [][]string) {
	const minTextWidth = 30
	columns, right := make([]column, len(rows[0])), f.body.x+f.body.width
	for i := len(columns) - 1; i > 0; i-- {
		width := f.metrics.Width(pdf.LineOf(rows[0][i]), bold(9).Style)
		for _, row := range rows[1:] {
			width = max(width, f.metrics.Width(pdf.LineOf(row[i]), tableStyle.Style))
		}
		width = min(width+0.1, right-f.body.x-minTextWidth-float64(i-1)*15)
		columns[i], right = column{right - width, width, alignRight}, right-width-gap
	}
	columns[0] = column{x: f.body.x, width: right - f.body.x}
	header := func() {
		f.row(bold(9), columns, rows[0]...)
		f.rule(f.body, f.y+1)
		f.y += 2.5
	}
	header()
	pageTop := f.repeatOnPages
	f.repeatOnPages = func() { pageTop(); header() }
	for _, row := range rows[1:] {
		f.row(tableStyle, columns, row...)
		f.y += 1.5
	}
	f.rule(f.body, f.y)
	f.repeatOnPages = pageTop
}
