package derive

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/invariant"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// commonCurrency returns the currency shared by the amounts, ignoring amounts without one. Mixed
// currencies give an error with code invalid.
func commonCurrency(currency string, amounts ...crm.Value) (string, error) {
	for _, v := range amounts {
		c := v.Currency()
		switch {
		case c == "" || c == currency:
		case currency == "":
			currency = c
		default:
			return "", &crm.Error{Code: crm.CodeInvalid, Item: "currency", Message: "amounts are in both " + currency + " and " + c + "; a document must use one currency"}
		}
	}
	return currency, nil
}

// enteredCurrency returns the currency that a user chose for the document, or "".
func (e entity) enteredCurrency(r *crm.Record) string {
	if !e.hasEnteredValue(r, "currency") {
		return ""
	}
	return currencyCode(e.value(r, "currency").Str())
}

// amountCurrency returns the currency of a document's own amounts, or "".
func (e entity) amountCurrency(r *crm.Record) string {
	totals := e.totalFields()
	return cmp.Or(e.value(r, totals[len(totals)-1]).Currency(), e.value(r, "freight").Currency())
}

// currencyDefaults finds the currency of amounts that have none.
type currencyDefaults struct {
	schema *crm.Schema
	load   func(crm.EntityID, crm.RecordID) (*crm.Record, error) // returns nil for an unknown record
}

// maxCurrencyLinks limits the links from a record to the one that provides its currency.
const maxCurrencyLinks = 3

// ofField returns the default currency of field f of the record now, or "". was is its stored state, and may be nil.
// An amount keeps its currency, except that it follows its document's.
func (c currencyDefaults) ofField(was, now *crm.Record, f *crm.Field) (string, error) {
	e := entity{c.schema.EntityByID(now.Entity)}
	followsDocument := (e.isLine() || e.isDocument() && e.Field("currency") != nil) && slices.Contains(documentAmounts, f.Name)
	if was != nil && was.Value(f.ID).Currency() != "" && !followsDocument {
		return was.Value(f.ID).Currency(), nil
	}
	return c.ofRecord(now)
}

// ofRecord returns the currency of r, its document, its account or the company, whichever has one first, or "".
func (c currencyDefaults) ofRecord(r *crm.Record) (string, error) {
	currency, err := c.search(r, maxCurrencyLinks)
	return cmp.Or(currency, money.CompanyCurrency(c.schema)), err
}

func (c currencyDefaults) search(r *crm.Record, links int) (string, error) {
	e := entity{c.schema.EntityByID(r.Entity)}
	currency := currencyCode(e.value(r, "currency").Str())
	if currency == "" && e.isDocument() {
		currency = e.amountCurrency(r)
	}
	if currency != "" || links == 0 {
		return currency, nil
	}
	for _, name := range slices.Compact([]string{"invoice", "order", "quote", "opportunity", e.Parent, "account"}) {
		f := e.Field(name)
		if f == nil || f.Target == "" || r.Value(f.ID).IsNull() {
			continue
		}
		linked, err := c.load(c.schema.Entity(f.Target).ID, r.Value(f.ID).Link())
		if linked != nil && err == nil {
			currency, err = c.search(linked, links-1)
		}
		if currency != "" || err != nil {
			return currency, err
		}
	}
	return "", nil
}

// lacksCurrency reports whether v, a value of a field of e, is an amount without a currency. e may be nil.
func lacksCurrency(e *crm.Entity, field crm.FieldID, v crm.Value) bool {
	if v.Kind() != crm.Decimal || v.Currency() != "" || e == nil {
		return false
	}
	f := e.FieldByID(field)
	return f != nil && f.Money
}

// WithCurrency returns v, a value for the field f of a changed record, with the default currency if it is an amount
// without one. If there is no default, it refuses the mutation, unless v is zero.
func WithCurrency(d *decide.Draft, was, now *crm.Record, f *crm.Field, v crm.Value) (crm.Value, error) {
	if !lacksCurrency(entityOf(d, now).Entity, f.ID, v) {
		return v, nil
	}
	currency, err := currencyDefaults{d.Schema(), d.Record}.ofField(was, now, f)
	if currency == "" && v.Int() != 0 && err == nil {
		err = d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: f.Name,
			Message: "the amount has no currency; add one, as in 100 EUR, or set the company's currency under Settings > Company"})
	}
	if v.Int() == 0 {
		v = crm.DecimalValue(0, min(v.Scale(), money.MinorDigits(currency)), "")
	}
	return money.OrIn(v, currency), err
}

// assignCurrencies gives every amount of the changed records a currency.
func assignCurrencies(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		for i := range now.Cells {
			c := &now.Cells[i]
			if now.Deleted || !lacksCurrency(e.Entity, c.Field, c.Value) {
				continue
			}
			switch v, err := WithCurrency(d, was, now, e.FieldByID(c.Field), c.Value); {
			case err != nil:
				return err
			case v.Currency() == "":
			case c.Stamp.Derived():
				d.Set(now, c.Field, v)
			case was == nil || !was.Value(c.Field).Equal(c.Value):
				d.Enter(now, c.Field, v)
			}
		}
	}
	return nil
}

// updateDocumentCurrencies sets the currency of each changed document for which no user has chosen one: to that of its
// amounts, or else to the default.
func updateDocumentCurrencies(d *decide.Draft) (err error) {
	for _, now := range d.Changes() {
		e := entityOf(d, now)
		if !e.isDocument() || now.Deleted || e.Field("currency") == nil || e.hasEnteredValue(now, "currency") {
			continue
		}
		currency := e.amountCurrency(now)
		if currency == "" {
			if currency, err = (currencyDefaults{d.Schema(), d.Record}).ofRecord(now); err != nil {
				return err
			}
		}
		if currency != "" {
			e.setIfValid(d, now, "currency", crm.TextValue(currency))
		}
	}
	return assignCurrencies(d) // to the totals of a document that lost its last price
}

// documentAmounts lists the fields of a document and its lines that are in the document's currency.
var documentAmounts = append([]string{"unit_price", "amount", "freight"}, documentTotals...)

// convertDocuments converts the entered amounts of each document whose currency a user has changed.
func convertDocuments(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if !e.isDocument() || was == nil || now.Deleted {
			continue
		}
		if to := e.enteredCurrency(now); to == "" || to == currencyCode(e.value(was, "currency").Str()) {
			continue
		}
		locked, err := invariant.Locked(d.Before().Record, d.Schema(), was, e.Field("currency"))
		if err == nil && locked {
			continue // the edit is refused later
		}
		if err = cmp.Or(err, e.convertDocument(d, now)); err != nil {
			return err
		}
	}
	return nil
}

// convertDocument converts at the rates of the document's date. It leaves the amounts that the mutation sets.
func (e entity) convertDocument(d *decide.Draft, doc *crm.Record) error {
	to, date := e.enteredCurrency(doc), e.documentDate(doc, d.Mutation().UTCOffset.Date(d.Now().Time()))
	rates, err := money.Load(d.Before(), date)
	if err != nil {
		return err
	}
	records := []*crm.Record{doc}
	for line, err := range e.children(d, doc.ID, e.Name+lineSuffix) {
		if err != nil {
			return err
		}
		records = append(records, line)
	}
	for _, r := range records {
		part := entityOf(d, r)
		for _, name := range documentAmounts {
			v := part.value(r, name)
			if !part.hasEnteredValue(r, name) || v.Currency() == "" || v.Currency() == to || d.SetByOp(r, part.Field(name)) {
				continue
			}
			converted, ok := rates.Price(v, to)
			if !ok {
				const format = "the prices cannot be converted from %s to %s; add an exchange rate for %s, or remove the prices first"
				return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: "currency", Message: fmt.Sprintf(format, v.Currency(), to, date)})
			}
			d.Enter(r, part.Field(name).ID, converted)
		}
	}
	return nil
}

// documentDate returns the date that determines a document's prices and exchange rates.
func (e entity) documentDate(r *crm.Record, today crm.Value) crm.Value {
	if f := e.Field(strings.TrimSuffix(e.Name, "_note") + "_date"); f != nil && r.Value(f.ID).Kind() == crm.Date {
		return r.Value(f.ID)
	}
	return today
}
