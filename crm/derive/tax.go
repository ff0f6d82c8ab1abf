package derive

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// LineTax returns the values that complete the tax of a line that ops[i] creates or changes. A line that names a tax rate
// gets its percentage. A new line that mentions neither gets the result of defaultTax. So does a line with a new product, unless
// a user chose its rate. A node adds the values to the op, so that the line keeps what its author saw.
func LineTax(v crm.View, ops []crm.Op, i int, by Seller) ([]crm.Input, error) {
	op, s := &ops[i], v.Schema()
	e := entity{s.EntityByID(op.Entity)}
	if !e.hasNamedTax() || op.Kind != crm.OpCreate && op.Kind != crm.OpPatch {
		return nil, nil
	}
	sets := func(name string) bool {
		return slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return e.FieldByID(c.Field) == e.Field(name) })
	}
	tax, percent := e.Field(field.TaxCode), e.Field(field.TaxRate)
	switch {
	case !e.InputValue(op.Cells, field.TaxRate).IsNull(), sets(field.TaxRate) && !sets(field.TaxCode):
		return nil, nil
	case sets(field.TaxCode):
		return []crm.Input{{Field: percent.ID, Value: percentOf(s, tax.Setting(e.InputValue(op.Cells, field.TaxCode)))}}, nil
	case e.Parent == "opportunity", op.Kind == crm.OpPatch && e.InputValue(op.Cells, field.Product).IsNull():
		return nil, nil
	}
	stored, err := v.Record(e.ID, op.Record)
	if err != nil || stored != nil && e.Row(stored).Link(field.Product) == e.InputValue(op.Cells, field.Product).Link() {
		return nil, err
	}
	links := &linkReader{schema: s, load: recordsAfter(v, ops[:i+1])}
	if stored != nil && hasChosenTax(links, v, e.Row(stored), by) {
		return nil, links.err
	}
	line := links.record(e.Entity, op.Record)
	code, rate := defaultTax(links, v, line, by)
	if rate.IsNull() && !line.Has(field.TaxCode) { // the empty code stops the masters from applying a newer default
		return []crm.Input{{Field: tax.ID}}, links.err
	}
	return []crm.Input{{Field: percent.ID, Value: rate}, {Field: tax.ID, Value: code}}, links.err
}

// FreightTax returns the default tax rate for the freight that ops[i] first enters on a document, as a new line without a
// product would get it. The value is Null if the document has a rate, or is created from another, whose terms it keeps.
func FreightTax(v crm.View, ops []crm.Op, i int, by Seller) (crm.Input, error) {
	op, s := &ops[i], v.Schema()
	e := entity{s.EntityByID(op.Entity)}
	rate := e.compatibleField(field.FreightTaxRate)
	if rate == nil || !e.isDocument() || e.Name == "credit_note" || e.InputValue(op.Cells, field.Freight).Int() == 0 ||
		slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == rate.ID }) {
		return crm.Input{}, nil
	}
	stored, err := v.Record(e.ID, op.Record)
	if err != nil || e.Row(stored).Value(field.Freight).Int() != 0 {
		return crm.Input{}, err
	}
	links := &linkReader{schema: s, load: recordsAfter(v, ops[:i+1])}
	doc := links.record(e.Entity, op.Record)
	isCopy := stored == nil && (doc.Has(field.Quote) || doc.Has(field.Order))
	if !doc.Exists() || isCopy || doc.Has(field.FreightTaxRate) {
		return crm.Input{}, links.err
	}
	if links.follow(doc, field.Account).Has(field.TaxExemption) {
		return crm.Input{Field: rate.ID, Value: crm.DecimalValue(0, 0, "")}, links.err
	}
	percent := percentOf(s, sellersTax(links, v, doc, by))
	if rate.Check(percent) != nil { // it has more decimal places than the field
		return crm.Input{}, links.err
	}
	return crm.Input{Field: rate.ID, Value: percent}, links.err
}

// TaxBasis returns the default of tax_included, true or false, if op creates a document without a value or a rule for it.
// Otherwise the value is Null.
func TaxBasis(v crm.View, op *crm.Op) (crm.Input, error) {
	e := entity{v.Schema().EntityByID(op.Entity)}
	if e.Entity == nil || !e.isDocument() {
		return crm.Input{}, nil
	}
	f := e.compatibleField(field.TaxIncluded)
	if f == nil || f.Retired || f.ReadOnly || slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID }) {
		return crm.Input{}, nil
	}
	if creates, err := op.Creates(v); !creates || err != nil || slices.Contains(FixedAtCreation(v.Schema(), *op), f) {
		return crm.Input{}, err
	}
	if f.Default == "" {
		return crm.Input{Field: f.ID, Value: crm.BoolValue(false)}, nil
	}
	included, err := f.ParseText(f.Default)
	return crm.Input{Field: f.ID, Value: included}, err
}

// sellersTax returns the tax rate of the document's letterhead, or else the default rate, or nil.
func sellersTax(links *linkReader, v crm.View, doc crm.Row, by Seller) *crm.Setting {
	if len(links.schema.Settings("tax_rate")) == 0 {
		return nil
	}
	letterhead := links.letterhead(v, links.sellerSite(v, doc, by))
	if code := letterhead.Value(field.TaxCode); !code.IsNull() {
		if rate := letterhead.Field(field.TaxCode).Setting(code); rate != nil {
			return rate
		}
	}
	return defaultSetting(links.schema, "tax_rate")
}

// hasChosenTax reports whether a line's tax differs from the one that it would get by default.
func hasChosenTax(links *linkReader, v crm.View, line crm.Row, by Seller) bool {
	code, percent := defaultTax(links, v, line, by)
	return !code.Equal(line.Value(field.TaxCode)) || code.IsNull() && crm.Compare(percent, line.Value(field.TaxRate)) != 0
}

// defaultTax returns the tax_code and tax_rate for a line that has neither. They are those of the line that it invoices or credits,
// or else 0% for an exempt customer, or else those of the product's rate, the letterhead's rate or the default rate.
func defaultTax(links *linkReader, v crm.View, line crm.Row, by Seller) (code, percent crm.Value) {
	if line.Record == nil {
		return code, percent
	}
	if source := cmp.Or(links.follow(line, field.OrderLine), links.follow(line, field.InvoiceLine)); source.Record != nil {
		return source.Value(field.TaxCode), source.Value(field.TaxRate)
	}
	doc := links.follow(line, line.Entity.Parent)
	if account := links.follow(links.billed(doc), field.Account); account.Has(field.TaxExemption) {
		return code, crm.DecimalValue(0, 0, "")
	}
	rate := line.Entity.Field(field.TaxCode).Setting(links.follow(line, field.Product).Value(field.TaxCode))
	if rate == nil {
		rate = sellersTax(links, v, doc, by)
	}
	if rate != nil {
		return rate.Value(), percentOf(links.schema, rate)
	}
	return code, percent
}

// deriveLineTaxes gives a tax to the new lines for which a node added none, because their author may not set it. A conversion
// does not copy such derived values, so its lines take them from their source here.
func deriveLineTaxes(d *decide.Draft) error {
	if len(d.Schema().Settings("tax_rate")) == 0 || crm.IsImportIntent(d.Mutation().Intent) {
		return nil
	}
	links, quoted := &linkReader{schema: d.Schema(), load: d.Record}, quotedLines{}
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if was != nil || !e.hasNamedTax() || e.Parent == "opportunity" || e.Row(now).Cell(field.TaxRate) != nil {
			continue
		}
		line, tax := e.Row(now), e.Field(field.TaxCode)
		source := cmp.Or(links.follow(line, field.OrderLine), links.follow(line, field.InvoiceLine), quoted.sourceOf(d, links, line))
		code, percent := source.Value(field.TaxCode), source.Value(field.TaxRate)
		hasCode := now.Cell(tax.ID) != nil
		if !hasCode && slices.ContainsFunc(d.Mutation().Ops, func(op crm.Op) bool { return op.Kind == crm.OpCreate && op.Ref() == now.Ref() }) {
			code, percent = defaultTax(links, d.Before(), line, Seller{d.Mutation().Actor, d.Site()})
		}
		if !hasCode {
			d.Set(now, tax.ID, code)
		}
		if !hasCode || code.Equal(now.Value(tax.ID)) {
			d.Set(now, e.Field(field.TaxRate).ID, percent)
		}
	}
	return links.err
}

// quotedLines holds the lines of quotes, by order and by the ID that package sales gives their copy in that order.
type quotedLines map[crm.RecordID]map[crm.RecordID]crm.Row

func (q quotedLines) sourceOf(d *decide.Draft, links *linkReader, line crm.Row) crm.Row {
	order := links.follow(line, field.Order)
	quote := links.follow(order, field.Quote)
	if quote.Record == nil {
		return crm.Row{}
	}
	if q[order.Record.ID] == nil {
		q[order.Record.ID] = map[crm.RecordID]crm.Row{}
		for l, err := range (entity{quote.Entity}).children(d, quote.Record.ID, "quote_line") {
			if links.err = cmp.Or(links.err, err); err == nil {
				q[order.Record.ID][order.Record.ID.Derive(l.ID.String())] = entityOf(d, l).Row(l)
			}
		}
	}
	return q[order.Record.ID][line.Record.ID]
}

func (e entity) hasNamedTax() bool {
	isActive := func(f *crm.Field) bool { return f != nil && !f.Retired }
	return e.isLine() && isActive(e.Field(field.TaxCode)) && e.Field(field.TaxCode).Source == "tax_rate" &&
		isActive(e.compatibleField(field.TaxRate))
}

// percentOf returns the percentage of a tax rate, or Null for nil.
func percentOf(s *crm.Schema, rate *crm.Setting) crm.Value {
	if rate == nil {
		return crm.Value{}
	}
	return s.Entity("tax_rate").Row(rate.Record).Value(field.Rate)
}

// alignLineTaxes keeps a line's named tax rate and its percentage consistent when an edit sets only one of them.
func alignLineTaxes(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if now.Deleted || !e.hasNamedTax() {
			continue
		}
		tax, percent := e.Field(field.TaxCode), e.Field(field.TaxRate)
		changed := func(f *crm.Field) bool { return was == nil || !was.Value(f.ID).Equal(now.Value(f.ID)) }
		isFieldDefault := was == nil && e.hasEnteredValue(now, field.TaxRate) && !d.SetByOp(now, percent)
		switch named := percentOf(d.Schema(), tax.Setting(now.Value(tax.ID))); {
		case named.IsNull() || crm.Compare(named, now.Value(percent.ID)) == 0:
		case changed(tax) && (now.Value(percent.ID).IsNull() || was != nil && !d.SetByOp(now, percent) || isFieldDefault):
			d.Set(now, percent.ID, named)
		case was != nil && changed(percent) && !d.SetByOp(now, tax):
			d.Set(now, tax.ID, crm.Value{})
		}
	}
	return nil
}

// defaultSetting returns the default tax rate or payment terms, or nil.
func defaultSetting(s *crm.Schema, entityName string) *crm.Setting {
	isDefault := func(x *crm.Setting) bool { return s.Entity(entityName).Row(x.Record).Value(field.IsDefault).Bool() }
	return s.Settings(entityName).Find(isDefault)
}

// keepOneDefault clears the flag of the previous default when a tax rate or payment terms become the default. The first tax
// rate is the default unless it says otherwise.
func keepOneDefault(d *decide.Draft) error {
	var latest map[crm.EntityID]*crm.Record
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		isFirstRate := e.name() == "tax_rate" && was == nil && latest[e.ID] == nil && len(d.Schema().Settings(e.Name)) == 0
		if isFirstRate && e.Field(field.IsDefault) != nil && !e.Row(now).Has(field.IsDefault) {
			d.Set(now, e.Field(field.IsDefault).ID, crm.BoolValue(true))
		}
		if e.name() != "tax_rate" && e.name() != "payment_term" || now.Deleted || !e.Row(now).Value(field.IsDefault).Bool() {
			continue
		}
		previous := latest[e.ID]
		if stored := defaultSetting(d.Schema(), e.Name); previous == nil && stored != nil {
			var err error
			if previous, err = d.Record(e.ID, stored.Record.ID); err != nil {
				return err
			}
		}
		if previous != nil && previous.ID != now.ID {
			d.Set(previous, e.Field(field.IsDefault).ID, crm.BoolValue(false))
		}
		if latest == nil {
			latest = map[crm.EntityID]*crm.Record{}
		}
		latest[e.ID] = now
	}
	return nil
}
