package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An inheritance names a field that a new record takes from a linked record, unless it has a value of its
// own.
type inheritance struct {
	field string
	links []string // the first linked record that has a value wins
}

// inheritances holds the inheritance of each entity that has one.
var inheritances = map[string]inheritance{
	"quote":   {field.PaymentTerms, []string{field.Account}},
	"order":   {field.PaymentTerms, []string{field.Quote, field.Account}},
	"invoice": {field.PaymentTerms, []string{field.Order, field.Account}},
	"payment": {field.Account, []string{field.Invoice}},
}

// inherited returns the value that the new record r inherits, or a Null value. load returns nil for an
// unknown record.
func inherited(e entity, s *crm.Schema, r *crm.Record, load func(crm.EntityID, crm.RecordID) (*crm.Record, error)) (crm.Input, error) {
	spec := inheritances[e.Name]
	f := e.Field(spec.field)
	if f == nil || f.Retired || !r.Value(f.ID).IsNull() {
		return crm.Input{}, nil
	}
	for _, name := range spec.links {
		id := e.Row(r).Link(name)
		if id.IsZero() {
			continue
		}
		from := s.Entity(e.Field(name).Target)
		if from == nil || from.Field(f.Name) == nil || from.Field(f.Name).Target != f.Target {
			continue
		}
		source, err := load(from.ID, id)
		if err != nil {
			return crm.Input{}, err
		}
		if source == nil {
			continue
		}
		if v := from.Row(source).Value(f.Name); !v.IsNull() && f.Check(v) == nil {
			return crm.Input{Field: f.ID, Value: v}, nil
		}
	}
	return crm.Input{}, nil
}

// inheritValues gives each new record the value that it inherits.
func inheritValues(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if was != nil || e.Entity == nil {
			continue
		}
		in, err := inherited(e, d.Schema(), now, d.Record)
		switch {
		case err != nil || in.Value.IsNull():
		case e.isPayment():
			err = (paymentStep{e, d}).setAccount(now, in.Value.Link())
		default:
			d.Set(now, in.Field, in.Value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Inherited returns the value that the record created by ops[i] would inherit from a linked record in v or in an
// earlier op. The value is Null if there is none. A node adds the value to the op, so that the record keeps what
// the author saw even if the linked record changes before the edit syncs.
func Inherited(v crm.View, ops []crm.Op, i int) (crm.Input, error) {
	e := entity{v.Schema().EntityByID(ops[i].Entity)}
	if _, inherits := inheritances[e.name()]; !inherits {
		return crm.Input{}, nil
	}
	if creates, err := ops[i].Creates(v); !creates || err != nil {
		return crm.Input{}, err
	}
	return inherited(e, v.Schema(), ops[i].Draft(), recordsAfter(v, ops[:i]))
}

// accountTerms are the fields that a new quote or order copies from its account.
var accountTerms = []string{field.BillingAddress, field.ShippingAddress, field.PaymentTerms, field.PriceBook}

// NewAccountTerms returns the values that a quote or an order takes from the account to which op moves it: the
// addresses, payment terms and price book in which it equals its previous account, and that op does not set. An order
// that is partly shipped or invoiced keeps its values. Errors come from v.
func NewAccountTerms(v crm.View, op *crm.Op) ([]crm.Input, error) {
	e := entity{v.Schema().EntityByID(op.Entity)}
	if op.Kind != crm.OpPatch || e.name() != "quote" && e.name() != "order" || e.InputValue(op.Cells, field.Account).IsNull() {
		return nil, nil
	}
	links := &linkReader{schema: v.Schema(), load: v.Record}
	doc := links.record(e.Entity, op.Record)
	from, to := links.follow(doc, field.Account), links.follow(e.Row(op.Draft()), field.Account)
	if !from.Exists() || !to.Exists() || doc.Has(field.ShipmentStatus) || doc.Has(field.InvoiceStatus) {
		return nil, links.err
	}
	var out []crm.Input
	for _, name := range accountTerms {
		f, old, value := e.Field(name), doc.Value(name), to.Value(name)
		if f == nil || f.Retired || op.Draft().Cell(f.ID) != nil || !old.Equal(from.Value(name)) || old.Equal(value) {
			continue
		}
		if value.IsNull() && !f.Required || !value.IsNull() && f.Check(value) == nil {
			out = append(out, crm.Input{Field: f.ID, Value: value})
		}
	}
	return out, links.err
}
