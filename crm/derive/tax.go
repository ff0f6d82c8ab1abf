package derive

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// LineTax returns the values that complete the tax of a line that ops[i] creates or changes. A line that names a tax rate
// gets its percentage. A new line, or one with a new product, that mentions neither gets 0% if the customer is exempt, or else
// the product's rate, or else the default rate. A node adds the values to the op, so that the line keeps what its author saw.
func LineTax(v crm.View, ops []crm.Op, i int) ([]crm.Input, error) {
	op, s := &ops[i], v.Schema()
	e := entity{s.EntityByID(op.Entity)}
	if !e.hasNamedTax() || op.Kind != crm.OpCreate && op.Kind != crm.OpPatch {
		return nil, nil
	}
	sets := func(name string) bool {
		return slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return e.FieldByID(c.Field) == e.Field(name) })
	}
	tax, percent := e.Field("tax_code"), e.Field("tax_rate")
	switch {
	case !inputOf(e, op, "tax_rate").IsNull(), sets("tax_rate") && !sets("tax_code"):
		return nil, nil
	case sets("tax_code"):
		return []crm.Input{{Field: percent.ID, Value: percentOf(s, tax.Setting(inputOf(e, op, "tax_code")))}}, nil
	case e.Parent == "opportunity", op.Kind == crm.OpPatch && inputOf(e, op, "product").IsNull():
		return nil, nil
	}
	if stored, err := v.Record(e.ID, op.Record); err != nil || stored != nil && e.link(stored, "product") == inputOf(e, op, "product").Link() {
		return nil, err
	}
	links := &linkReader{schema: s, load: recordsAfter(v, ops[:i+1])}
	line := links.record(e.Entity, op.Record)
	account := links.follow(links.billed(links.follow(line, e.Parent)), "account")
	if !account.get("tax_exemption").IsNull() {
		return []crm.Input{{Field: percent.ID, Value: crm.DecimalValue(0, 0, "")}, {Field: tax.ID}}, links.err
	}
	rate := cmp.Or(tax.Setting(links.follow(line, "product").get("tax_code")), defaultSetting(s, "tax_rate"))
	if rate == nil {
		return nil, links.err
	}
	return []crm.Input{{Field: percent.ID, Value: percentOf(s, rate)}, {Field: tax.ID, Value: rate.Value()}}, links.err
}

func (e entity) hasNamedTax() bool {
	isActive := func(f *crm.Field) bool { return f != nil && !f.Retired }
	return e.isLine() && isActive(e.Field("tax_code")) && e.Field("tax_code").Source == "tax_rate" && isActive(e.compatibleField("tax_rate"))
}

// percentOf returns the percentage of a tax rate, or Null for nil.
func percentOf(s *crm.Schema, rate *crm.Setting) crm.Value {
	if rate == nil {
		return crm.Value{}
	}
	return row{s.Entity("tax_rate"), rate.Record}.get("rate")
}

// alignLineTaxes keeps a line's named tax rate and its percentage consistent when an edit sets only one of them.
func alignLineTaxes(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if now.Deleted || !e.hasNamedTax() {
			continue
		}
		tax, percent := e.Field("tax_code"), e.Field("tax_rate")
		changed := func(f *crm.Field) bool { return was == nil || !was.Value(f.ID).Equal(now.Value(f.ID)) }
		switch named := percentOf(d.Schema(), tax.Setting(now.Value(tax.ID))); {
		case named.IsNull() || crm.Compare(named, now.Value(percent.ID)) == 0:
		case changed(tax) && (now.Value(percent.ID).IsNull() || !d.SetByOp(now, percent)):
			d.Set(now, percent.ID, named)
		case changed(percent) && !d.SetByOp(now, tax):
			d.Set(now, tax.ID, crm.Value{})
		}
	}
	return nil
}

// defaultSetting returns the default tax rate or payment terms, or nil.
func defaultSetting(s *crm.Schema, entityName string) *crm.Setting {
	isDefault := func(x *crm.Setting) bool { return row{s.Entity(entityName), x.Record}.get("is_default").Bool() }
	return s.Settings(entityName).Find(isDefault)
}

// keepOneDefault clears the flag of the previous default when a tax rate or payment terms become the default.
func keepOneDefault(d *decide.Draft) error {
	var latest map[crm.EntityID]*crm.Record
	for _, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "tax_rate" && e.name() != "payment_term" || now.Deleted || !(row{e.Entity, now}).get("is_default").Bool() {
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
			d.Set(previous, e.Field("is_default").ID, crm.BoolValue(false))
		}
		if latest == nil {
			latest = map[crm.EntityID]*crm.Record{}
		}
		latest[e.ID] = now
	}
	return nil
}
