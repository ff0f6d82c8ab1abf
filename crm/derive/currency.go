package derive

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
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
			message := "amounts are in both " + currency + " and " + c + "; a document must use one currency"
			return "", &crm.Error{Code: crm.CodeInvalid, Item: "currency", Message: message}
		}
	}
	return currency, nil
}

// IsCurrencyField reports whether f holds the currency code of an account, a document or an exchange rate.
func IsCurrencyField(e *crm.Entity, f *crm.Field) bool {
	if e.Name == money.RateEntity {
		return f.Name == field.Currency || f.Name == money.BaseField
	}
	return f.Name == field.Currency && (e.Name == "account" || entity{e}.isDocument())
}

// enteredCurrency returns the currency that a user chose for the document, or "".
func (e entity) enteredCurrency(r *crm.Record) string {
	if !e.hasEnteredValue(r, field.Currency) {
		return ""
	}
	return currencyCode(e.value(r, field.Currency).Str())
}

// amountCurrency returns the currency of a document's own amounts, or "".
func (e entity) amountCurrency(r *crm.Record) string {
	totals := e.totalFields()
	return cmp.Or(e.value(r, totals[len(totals)-1]).Currency(), e.value(r, field.Freight).Currency())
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
	followsDocument := (e.isLine() || e.isDocument() && e.Field(field.Currency) != nil) && slices.Contains(documentAmounts, f.Name)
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
	currency := currencyCode(e.value(r, field.Currency).Str())
	if currency == "" && e.isDocument() {
		currency = e.amountCurrency(r)
	}
	if currency != "" || links == 0 {
		return currency, nil
	}
	for _, name := range slices.Compact([]string{field.Invoice, field.Order, field.Quote, field.Opportunity, e.Parent, field.Account}) {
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

// checkMinorUnits refuses an entered amount that cannot be paid: a fraction in a currency without a minor unit, or a
// payment with a fraction of the minor unit. Prices and costs, which are per unit, may be finer.
func checkMinorUnits(d *decide.Draft) error {
	for _, now := range d.Changes() {
		for i := range now.Cells {
			c := &now.Cells[i]
			if c.Value.Currency() == "" || !d.IsOwn(c.Stamp) || money.IsInMinorUnits(c.Value) {
				continue
			}
			e, digits := entityOf(d, now), money.MinorDigits(c.Value.Currency())
			name := e.FieldByID(c.Field).Name
			perUnit := e.isLine() || strings.Contains(name, "price") || strings.Contains(name, "cost")
			if !perUnit && (digits == 0 || e.isPayment()) {
				message := fmt.Sprintf("%s has %d decimal places; round the amount", c.Value.Currency(), digits)
				return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: name, Message: message})
			}
		}
	}
	return nil
}

// updateDocumentCurrencies sets the currency of each changed document for which no user has chosen one: to that of its
// amounts, or else to the default.
func updateDocumentCurrencies(d *decide.Draft) (err error) {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if !e.isDocument() || now.Deleted || e.Field(field.Currency) == nil || e.hasEnteredValue(now, field.Currency) {
			continue
		}
		currency := e.amountCurrency(now)
		if currency == "" {
			if was != nil && e.Row(was).Link(field.Account) != e.Row(now).Link(field.Account) &&
				!e.redirectedByMerge(was, now, field.Account) {
				d.Set(now, e.Field(field.Currency).ID, crm.Value{}) // the default of the previous account
			}
			if currency, err = (currencyDefaults{d.Schema(), d.Record}).ofRecord(now); err != nil {
				return err
			}
		}
		if currency != "" {
			e.setIfValid(d, now, field.Currency, crm.TextValue(currency))
		}
	}
	return assignCurrencies(d) // to the totals of a document that lost its last price
}

// documentAmounts lists the fields of a document and its lines that are in the document's currency.
var documentAmounts = append([]string{field.UnitPrice, field.Amount, field.Freight}, documentTotals...)

// convertDocuments converts the entered amounts of each document whose currency a user has changed, as far as
// the ops have not; see [Conversions].
func convertDocuments(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if !e.isDocument() || was == nil || now.Deleted {
			continue
		}
		if to := e.enteredCurrency(now); to == "" || to == currencyCode(e.value(was, field.Currency).Str()) {
			continue
		}
		locked, err := invariant.Locked(d.Before().Record, d.Schema(), was, e.Field(field.Currency))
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
		converted, failure := entityOf(d, r).convertAmounts(r, rates, to, date, func(c *crm.Cell) bool { return d.IsOwn(c.Stamp) })
		if failure != nil {
			return d.Refuse(failure)
		}
		for _, in := range converted {
			d.Enter(r, in.Field, in.Value)
		}
	}
	return nil
}

// convertAmounts converts the entered amounts of a document or line, except those for which keep is true.
func (e entity) convertAmounts(r *crm.Record, rates *money.Converter, to string, date crm.Value, keep func(*crm.Cell) bool) ([]crm.Input, *crm.Error) {
	var out []crm.Input
	for i := range r.Cells {
		c := &r.Cells[i]
		from, f := c.Value.Currency(), e.FieldByID(c.Field)
		if from == "" || from == to || c.Stamp.Derived() || f == nil || !slices.Contains(documentAmounts, f.Name) || keep(c) {
			continue
		}
		v, ok := rates.Price(c.Value, to)
		if !ok {
			const format = "the prices cannot be converted from %s to %s; add an exchange rate for %s, or remove the prices first"
			return nil, &crm.Error{Code: crm.CodeInvalid, Item: "currency", Message: fmt.Sprintf(format, from, to, date)}
		}
		out = append(out, crm.Input{Field: c.Field, Value: v})
	}
	return out, nil
}

// Conversions returns the patches that convert the amounts of a document if ops[i] changes its currency. A node adds
// them to the edit, so that the prices hold even if a rate changes before the edit syncs. What cannot be converted is
// left to the decision. Errors come from v.
func Conversions(v crm.View, ops []crm.Op, i int, today crm.Value, version func(*crm.Record) crm.Version) (out []crm.Op, err error) {
	e := entity{v.Schema().EntityByID(ops[i].Entity)}
	if ops[i].Kind != crm.OpPatch || !e.isDocument() || e.InputValue(ops[i].Cells, field.Currency).IsNull() {
		return nil, nil
	}
	doc, err := v.Record(e.ID, ops[i].Record)
	if doc == nil || err != nil {
		return nil, err
	}
	p, line := pricing{view: v, ops: ops}, entity{v.Schema().Entity(e.Name + lineSuffix)}
	edited := p.edited(doc.Ref(), doc)
	to, date := currencyCode(e.value(edited, field.Currency).Str()), e.documentDate(edited, today)
	if to == "" || to == currencyCode(e.value(doc, field.Currency).Str()) || !line.isLine() {
		return nil, nil
	}
	rates, err := money.Load(v, date)
	if err != nil {
		return nil, err
	}
	convert := func(part entity, r *crm.Record) {
		cells, failure := part.convertAmounts(r, rates, to, date, func(c *crm.Cell) bool {
			return slices.ContainsFunc(ops, func(op crm.Op) bool {
				return op.Ref() == r.Ref() && (op.Kind == crm.OpDelete || op.Draft().Cell(c.Field) != nil)
			})
		})
		if failure == nil && cells != nil {
			out = append(out, crm.Op{Kind: crm.OpPatch, Entity: r.Entity, Record: r.ID, BaseVersion: version(r), Cells: cells})
		}
	}
	convert(e, doc)
	for r, err := range v.Children(crm.Child{Entity: line.Entity, Field: line.Field(line.Parent)}, doc.ID) {
		if err != nil {
			return nil, err
		}
		convert(line, r)
	}
	return out, nil
}

// documentDate returns the date that determines a document's prices and exchange rates.
func (e entity) documentDate(r *crm.Record, today crm.Value) crm.Value {
	if f := e.Field(strings.TrimSuffix(e.Name, "_note") + "_date"); f != nil && r.Value(f.ID).Kind() == crm.Date {
		return r.Value(f.ID)
	}
	return today
}
