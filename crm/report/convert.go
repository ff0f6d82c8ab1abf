package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Conversion makes a report convert all amounts to one currency.
type Conversion struct {
	Currency    string      // ISO 4217
	Date        *query.Path // the date whose exchange rate applies
	ownDate     *query.Path // replaces an empty Date, as for a payment without an invoice; may be nil
	issuedRate  *query.Path // the text of a money.FixedRate, which has priority over the dates; may be nil
	method      *query.Path // of a payment; moved credit has the rate of its own date; may be nil
	today       crm.Value   // replaces empty dates; may be Null
	rateColumns []Need      // the base, currency, valid_from and rate columns of exchange_rate, in that order
}

// OwnCurrency can be passed to [Report.Convert] to select the organization's currency.
const OwnCurrency = "own"

// GroupsByCurrency reports whether a group is the currency of an amount or a record.
func (r *Report) GroupsByCurrency() bool {
	return slices.ContainsFunc(r.Groups, func(g Group) bool {
		return g.Path != nil && (g.Path.Part == "currency" || g.Path.Field.Name == field.Currency)
	})
}

// Convert makes the report convert all amounts to one currency. date is the path of the date field that
// selects each record's exchange rate: a field of the record or of a linked one. If it is empty, today's rate applies.
//
// By default, an invoice and its lines, credit notes and payments use the rate that the invoice was issued with, or else
// that of its date. Moved credit uses its own date, so that its refund and its payment cancel out. Other records use their
// first date field. If there is none, a line item uses its document's, and any other record uses its creation date.
func (r *Report) Convert(schema *crm.Schema, currency, date string) error {
	const op = "convert amounts"
	fail := func(item, message string) error {
		return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: item, Message: message}
	}
	if currency == OwnCurrency {
		if currency = money.CompanyCurrency(schema); currency == "" {
			return fail("currency", `the organization has no base currency; specify a currency, or set one with: `+
				`tradepost schema field edit exchange_rate base --default EUR`)
		}
	}
	if !money.IsCurrency(currency) {
		return fail("currency", "the currency must be three capital letters, such as EUR")
	}
	c := &Conversion{Currency: currency, today: r.today}
	var err error
	if c.Date, err = query.ParsePath(schema, r.Entity, cmp.Or(date, defaultDatePath(schema, r.Entity))); err != nil {
		return err
	}
	if k := c.Date.Kind(); k != crm.Date && k != crm.Instant {
		return fail("rate_date", c.Date.String()+" is not a date: its kind is "+k.String())
	}
	if prefix, ok := invoicePaths[r.Entity.Name]; ok && date == "" {
		if p := optionalPath(schema, r.Entity, prefix+field.InvoiceDate, crm.Date); p != nil && p.String() != c.Date.String() {
			c.Date, c.ownDate = p, c.Date
		}
		c.issuedRate = optionalPath(schema, r.Entity, prefix+field.IssuedRate, crm.Text)
		if r.Entity.Name == "payment" {
			c.method = optionalPath(schema, r.Entity, field.Method, crm.Choice)
		}
	}
	if c.rateColumns = exchangeRateColumns(schema); c.rateColumns == nil {
		return fail("currency", "this cluster does not support exchange rates yet; upgrade all masters first")
	}
	r.Conversion = c
	return nil
}

// invoicePaths holds the start of the path to the invoice, for the entities that have the exchange rate of one.
var invoicePaths = map[string]string{
	"invoice": "", "invoice_line": "invoice.", "payment": "invoice.", "credit_note": "invoice.", "credit_note_line": "credit_note.invoice.",
}

// optionalPath returns a path, or nil if the schema hides it or gives it another kind.
func optionalPath(schema *crm.Schema, e *crm.Entity, text string, kind crm.Kind) *query.Path {
	if p, err := query.ParsePath(schema, e, text); err == nil && p.Kind() == kind {
		return p
	}
	return nil
}

// paths returns the paths that are read to convert the values at the given ones.
func (c *Conversion) paths(values []*query.Path) []*query.Path {
	out := []*query.Path{c.Date, c.ownDate, c.issuedRate, c.method}
	for _, p := range values {
		out = append(out, subtotalSiblings(p)...)
	}
	return slices.DeleteFunc(out, func(p *query.Path) bool { return p == nil })
}

// subtotalSiblings returns the paths of the total, the freight and the discount if p is the subtotal of a document that
// has them, and otherwise nil.
func subtotalSiblings(p *query.Path) (out []*query.Path) {
	if p == nil || p.Field.Name != field.Subtotal || !p.IsAmount() {
		return nil
	}
	for _, name := range []string{field.Total, field.Freight, field.DiscountAmount} {
		f := p.Entity.Field(name)
		if f == nil || f.Retired || !f.Money {
			return nil
		}
		out = append(out, &query.Path{Link: p.Link, Entity: p.Entity, Field: f})
	}
	return out
}

// defaultDatePath returns the path of the date that determines a record's exchange rate by default.
func defaultDatePath(schema *crm.Schema, e *crm.Entity) string {
	firstDateField := func(e *crm.Entity) string {
		for _, f := range e.ActiveFields() {
			if f.Kind == crm.Date {
				return f.Name
			}
		}
		return ""
	}
	if name := firstDateField(e); name != "" {
		return name
	}
	if document, isLine := strings.CutSuffix(e.Name, "_line"); isLine && e.Parent == document {
		if name := firstDateField(schema.Entity(document)); name != "" {
			return e.Parent + "." + name
		}
	}
	return "created_at"
}

// exchangeRateColumns returns the exchange rate columns, or nil if the schema lacks any of them.
func exchangeRateColumns(schema *crm.Schema) (out []Need) {
	e := schema.Entity("exchange_rate")
	if e == nil {
		return nil
	}
	for i, name := range []string{field.Base, field.Currency, field.ValidFrom, field.Rate} {
		f := e.Field(name)
		if f == nil || f.Kind != []crm.Kind{crm.Text, crm.Text, crm.Date, crm.Decimal}[i] {
			return nil
		}
		out = append(out, Need{Entity: e, Field: f})
	}
	return out
}
