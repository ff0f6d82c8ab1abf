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
	today       crm.Value   // replaces an empty Date; may be Null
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
// selects each record's exchange rate: a field of the record or of a linked one. It defaults to the entity's
// first date field. If there is none, a line item uses its document's first date field, and any other
// record uses its creation date. If the date is empty, today's rate applies.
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
	if c.rateColumns = exchangeRateColumns(schema); c.rateColumns == nil {
		return fail("currency", "this cluster does not support exchange rates yet; upgrade all masters first")
	}
	r.Conversion = c
	return nil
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
