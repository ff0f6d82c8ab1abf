package document

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/pdf"
	"github.com/tradepost-crm/tradepost/internal/postal"
)

func (d *salesDocument) isBill() bool {
	return d.Entity.Name == "invoice" || d.Entity.Name == "credit_note"
}

// name returns the kind and number of the document. It marks an invoice or a credit note that is not in force.
func (d *salesDocument) name() string {
	say := d.texts.Say
	titles := map[string]string{"quote": say("Quote"), "order": say("Order confirmation"), "invoice": say("Invoice"), "credit_note": say("Credit note")}
	name := join(" ", titles[d.Entity.Name], d.Text(field.Number))
	status := map[string]string{"draft": say("draft"), "void": say("void")}[d.Text(field.Status)]
	if d.isBill() && status != "" {
		name += " (" + status + ")"
	}
	return name
}

// recipient returns the customer's name and address.
func (d *salesDocument) recipient() []string {
	text := d.buyer.Texts
	person := []string{text["contact.first_name"], text["contact.last_name"]}
	if postal.IsEastAsian(person[1]) {
		slices.Reverse(person)
	}
	return postal.Block(d.buyer.address, d.stationery.country, cmp.Or(text["account.legal_name"], text["account.name"]), join(" ", person...))
}

func (d *salesDocument) layOut(t typesetter) ([]*page, error) {
	f := d.stationery.begin(t, d.locale, d.recipient(), d.details())
	f.paragraph(bold(14), d.name())
	f.y += gap
	f.repeatOnPages = func() {
		f.paragraph(smallStyle, d.name())
		f.y += gap
	}
	f.table(d.lineTable())

	rows := d.sums()
	columns := []column{{f.body.x, f.body.width - 45, alignRight}, {f.body.x + f.body.width - 42, 42, alignRight}}
	f.y += gap / 2
	f.reserve(float64(len(rows)+1) * (bodyStyle.lineHeight() + 1))
	for _, row := range rows {
		f.row(tableStyle, columns, row[:]...)
		f.y++
	}
	f.row(bold(10), columns, d.taxBasis(d.texts.Say("Total"), true), d.locale.Money(d.Value(field.Total)))
	note := func(heading, text string) {
		if text != "" {
			lines := append(f.lines(bold(9), f.body.width, heading), f.lines(tableStyle, f.body.width, text)...)
			f.y += gap
			f.reserve(heightOf(lines))
			f.add(f.body, lines)
		}
	}
	if d.Entity.Name == "credit_note" {
		note(d.texts.Say("Reason"), d.Text(field.Reason))
	}
	if d.Value(field.TaxAmount).Int() == 0 || slices.ContainsFunc(d.lines, func(l salesLine) bool { return l.Value(field.TaxRate).Int() == 0 }) {
		note(d.texts.Say("Tax exemption"), d.buyer.Texts["account.tax_exemption"])
	}
	if text := d.own.Texts[d.Entity.Name+".tax_amount"]; text != "" && d.isBill() {
		converted, err := d.Entity.Field(field.TaxAmount).ParseText(text)
		rate, rateErr := (&crm.Field{Kind: crm.Decimal}).ParseText(d.own.Texts[d.Entity.Name+".tax_amount.rate"])
		if err = cmp.Or(err, rateErr); err != nil {
			return nil, err
		}
		text = fmt.Sprintf("%s (1 %s = %s %s)", d.locale.Money(converted), converted.Currency(), d.locale.Number(rate), d.Value(field.Total).Currency())
		note(d.texts.Say("Tax in {currency}", "currency", converted.Currency()), text)
	}
	if d.Entity.Name == "invoice" {
		note(d.texts.Say("Bank details (use the invoice number as the reference)"), d.stationery.text(field.BankDetails))
	}
	return f.end()
}

func (d *salesDocument) details() [][2]string {
	date := func(r crm.Row, fields ...string) string {
		for _, name := range fields {
			if v := r.Value(name); !v.IsNull() {
				return d.locale.Date(v.Time())
			}
		}
		return ""
	}
	original := ""
	if d.Entity.Name == "credit_note" {
		original = join("\n", d.billed.Text(field.Number), date(d.billed, field.InvoiceDate))
	}
	shipped := ""
	if day, err := time.Parse(time.DateOnly, d.own.Texts["order.shipped_date"]); err == nil {
		shipped = d.locale.Date(day)
	}
	say, buyer := d.texts.Say, d.buyerTaxNumber()
	buyerLabel := say("Your tax ID")
	if buyer.IsVAT {
		buyerLabel = say("Your VAT number")
	}
	return [][2]string{
		{say("Number"), d.Text(field.Number)},
		{say("Date"), date(d.Row, field.InvoiceDate, field.QuoteDate, field.OrderDate, field.CreditDate)},
		{say("Original invoice"), original},
		{say("Your reference"), d.billed.Text(field.PurchaseOrder)},
		{say("Order number"), d.own.Texts["order.number"]},
		{say("Shipped on"), shipped},
		{say("Valid until"), date(d.Row, field.ValidUntil)},
		{say("Due date"), date(d.Row, field.DueDate)},
		{say("Payment terms"), d.texts.Choice(d.own.Texts[d.Entity.Name+".payment_terms"])},
		{say("Currency"), d.Value(field.Total).Currency()},
		{buyerLabel, join(" ", buyer.Name, buyer.Text)},
		{say("Your registration no."), d.buyer.Texts["account.registration_number"]},
	}
}

// lineTable returns a header and a row for each line. The discount and tax columns are left out if they are empty.
func (d *salesDocument) lineTable() [][]string {
	say, taxes := d.texts.Say, d.taxes()
	price, amount := d.priceBasis(say("Price")), d.priceBasis(say("Amount"))
	rows := [][]string{{say("Description"), say("Quantity"), price, say("Discount"), say("Tax"), amount}}
	for _, l := range d.lines {
		discount := ""
		if l.Value(field.Discount).Int() != 0 {
			discount = d.locale.Percent(l.Value(field.Discount))
		}
		rows = append(rows, []string{l.description, d.locale.Number(l.Value(field.Quantity)),
			d.locale.Money(l.Value(field.UnitPrice)), discount, d.taxCell(l, taxes), d.locale.Money(l.Value(field.Amount))})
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

// sums returns the labels and amounts between the lines and the total.
func (d *salesDocument) sums() (rows [][2]string) {
	say := d.texts.Say
	row := func(label, name string) [2]string {
		return [2]string{label, d.locale.Money(d.Value(name))}
	}
	if d.Has(field.Subtotal) {
		rows = append(rows, row(d.priceBasis(say("Subtotal")), field.Subtotal))
	}
	if discount := d.Value(field.DiscountAmount); discount.Int() != 0 {
		rows = append(rows, [2]string{d.texts.Say("Discount"), d.locale.Money(discount.Negate())})
	}
	if d.Value(field.Freight).Int() != 0 {
		rows = append(rows, row(d.priceBasis(say("Freight")), field.Freight))
	}
	if net, ok := crm.Add(d.Value(field.Total), d.Value(field.TaxAmount).Negate()); ok && d.statesTaxBasis() && d.Has(field.TaxAmount) {
		if len(rows) == 1 && crm.Compare(net, d.Value(field.Subtotal)) == 0 {
			rows = nil
		}
		rows = append(rows, [2]string{d.taxBasis(say("Total"), false), d.locale.Money(net)})
	}
	taxes := d.taxes()
	for _, t := range taxes {
		rows = append(rows, [2]string{d.taxLabel(t), d.locale.Money(t.amount)})
	}
	if len(taxes) != 1 && d.Value(field.TaxAmount).Int() != 0 {
		rows = append(rows, row(say("Total tax"), field.TaxAmount))
	}
	return rows
}

// statesTaxBasis reports whether the document marks each amount as with or without tax, and has a net total, as is usual in French.
func (d *salesDocument) statesTaxBasis() bool { return d.locale.Language() == "fr" }

// taxBasis returns the label of an amount that includes tax or not.
func (d *salesDocument) taxBasis(label string, withTax bool) string {
	switch {
	case !d.statesTaxBasis():
		return label
	case withTax:
		return label + " TTC"
	}
	return label + " HT"
}

// priceBasis is taxBasis for the prices and their sums.
func (d *salesDocument) priceBasis(label string) string {
	return d.taxBasis(label, d.Value(field.TaxIncluded).Bool())
}

var percentInName = regexp.MustCompile(`(\d+(?:[.,]\d+)?)\p{Zs}?%`)

// taxLabel describes a tax. It does not repeat a percentage that the name has, or a name such as "TVA" that the
// translation has.
func (d *salesDocument) taxLabel(t tax) string {
	if t.rate.IsNull() {
		return d.texts.Say("No tax on {amount}", "amount", d.locale.Money(t.net))
	}
	say, values := d.texts.Say, []string{"rate", d.locale.Number(t.rate), "amount", d.locale.Money(t.net), "tax", t.name}
	m := percentInName.FindStringSubmatch(t.name)
	inName := m != nil && strings.Replace(m[1], ",", ".", 1) == t.rate.Number()
	named := func(label string) string {
		if strings.Contains(label, t.name) {
			return label
		}
		return join(": ", t.name, label)
	}
	switch included := d.Value(field.TaxIncluded).Bool(); {
	case inName && included:
		return say("Includes {tax} on {amount}", values...)
	case inName:
		return say("{tax} on {amount}", values...)
	case included:
		return named(say("Includes {rate}% tax on {amount}", values...))
	}
	return named(say("{rate}% tax on {amount}", values...))
}

// taxCell returns a line's percentage, with the name of its rate if another line has that percentage under another name.
func (d *salesDocument) taxCell(l salesLine, taxes []tax) string {
	percent := l.Value(field.TaxRate)
	if slices.ContainsFunc(taxes, func(t tax) bool { return t.name != l.taxName && crm.Compare(t.rate, percent) == 0 }) {
		return join(" ", l.taxName, d.locale.Percent(percent))
	}
	return d.locale.Percent(percent)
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
