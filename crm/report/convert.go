package report

import (
	"cmp"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Conversion has a report show amounts of several currencies in one.
type Conversion struct {
	Currency string      // ISO 4217
	Date     *query.Path // of the day whose rate counts
	rates    []Need      // base, currency, valid_from and rate of the exchange rates
}

// Own stands for the organisation's own currency.
const Own = "own"

// Convert has the report show all amounts in one currency, each at the exchange rate of
// the day at the path date: of the record itself or one link away. Without a path it is the
// first date of the entity or, of a line, of its document; else the day of creation.
func (r *Report) Convert(schema *crm.Schema, currency, date string) error {
	const op = "convert amounts"
	fail := func(item, message string) error {
		return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: item, Message: message}
	}
	if currency == Own {
		if currency = derive.OwnCurrency(schema); currency == "" {
			return fail("currency", `no currency is set as the organisation's own; name one, or set it: tradepost field edit exchange_rate base --default EUR`)
		}
	}
	if !derive.IsCurrency(currency) {
		return fail("currency", "a currency has three capital letters, such as EUR")
	}
	c := &Conversion{Currency: currency}
	var err error
	if c.Date, err = query.ParsePath(schema, r.Entity, cmp.Or(date, usualDate(schema, r.Entity))); err != nil {
		return err
	}
	if k := c.Date.Kind(); k != crm.Date && k != crm.Instant {
		return fail("rate_date", c.Date.String()+" is no date but of kind "+k.String())
	}
	if c.rates = ratesOf(schema); c.rates == nil {
		return fail("currency", "there are no exchange rates in this cluster yet; they come when its last master is upgraded")
	}
	r.In = c
	return nil
}

// usualDate returns the path to the day that a record is of.
func usualDate(schema *crm.Schema, e *crm.Entity) string {
	first := func(e *crm.Entity) string {
		for _, f := range e.Shown() {
			if f.Kind == crm.Date {
				return f.Name
			}
		}
		return ""
	}
	if name := first(e); name != "" {
		return name
	}
	if document, isLine := strings.CutSuffix(e.Name, "_line"); isLine && e.Parent == document {
		if name := first(schema.Entity(document)); name != "" {
			return e.Parent + "." + name
		}
	}
	return "created_at"
}

// ratesOf returns the fields of the exchange rates; nil if the schema lacks one.
func ratesOf(schema *crm.Schema) (out []Need) {
	e := schema.Entity("exchange_rate")
	if e == nil {
		return nil
	}
	for i, name := range []string{"base", "currency", "valid_from", "rate"} {
		f := e.Field(name)
		if f == nil || f.Kind != []crm.Kind{crm.Text, crm.Text, crm.Date, crm.Decimal}[i] {
			return nil
		}
		out = append(out, Need{Entity: e, Field: f})
	}
	return out
}
