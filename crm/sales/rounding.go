package sales

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// maxSteps bounds the search for an amount that comes to so many cents after a discount.
const maxSteps = 100

// evenOut adds a line of some cents to the last invoice of an order, or the last credit note
// of an invoice: each one is rounded by itself, and together they are to come to what From
// does. It adds none if somebody has changed a price or a discount: that is not to be undone.
func (m *making) evenOut(ops []crm.Op) ([]crm.Op, error) {
	total := value(m.of, m.From, "total")
	if !m.last || len(m.before) == 0 || m.to.Field("total") == nil || total.IsNull() {
		return ops, nil
	}
	if !m.sameTerms(ops[0].Draft()) {
		return ops, nil
	}
	want, ok := total, true
	for _, r := range m.before {
		same, err := m.samePrices(r)
		if err != nil {
			return nil, err
		}
		if want, ok = crm.Add(want, negative(value(m.to, r, "total"))); !ok || !same || !m.sameTerms(r) {
			return ops, nil
		}
	}
	cents, most := int64(0), int64((len(m.before)+2)*(m.lines+1)) // half a cent for each amount, tax and discount
	for range maxSteps {
		all := m.rounded(ops, crm.DecimalValue(cents, derive.MinorDigits(total.Currency()), total.Currency()))
		comes, err := derive.TotalOf(m.v.Schema(), all)
		off, ok := crm.Add(want, negative(comes))
		switch {
		case err != nil, !ok, off.Scale() != derive.MinorDigits(total.Currency()), max(off.Int(), -off.Int()) > most:
			return ops, nil
		case off.Int() == 0:
			return all, nil
		}
		cents += off.Int()
	}
	return ops, nil
}

// sameTerms reports whether a document has the discount and taxes of From, and its freight or none.
func (m *making) sameTerms(r *crm.Record) bool {
	freight := value(m.to, r, "freight")
	return m.same(m.to, r, m.of, m.From, "discount", "tax_included", "freight_tax_rate") && (freight.IsNull() || freight.Equal(value(m.of, m.From, "freight")))
}

// samePrices reports whether the lines of a document have the prices of those that they are of.
func (m *making) samePrices(r *crm.Record) (bool, error) {
	for l, err := range m.v.Children(crm.Child{Entity: m.part, Field: m.part.Field(m.part.Parent)}, r.ID) {
		if err != nil {
			return false, err
		}
		if l.ID == r.ID.Derive("rounding") {
			continue
		}
		of, err := m.v.Record(m.line.ID, value(m.part, l, m.link).Link())
		if of == nil || err != nil || !m.same(m.part, l, m.line, of, "unit_price", "discount", "tax_rate") ||
			value(m.part, l, "unit_price").IsNull() && !m.same(m.part, l, m.line, of, "amount") {
			return false, err
		}
	}
	return true, nil
}

func (m *making) same(a *crm.Entity, r *crm.Record, b *crm.Entity, s *crm.Record, names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !value(a, r, name).Equal(value(b, s, name)) })
}

// rounded returns the ops with a line of the amount.
func (m *making) rounded(ops []crm.Op, amount crm.Value) []crm.Op {
	if amount.Int() == 0 {
		return ops
	}
	line := inputs{}
	line.set(m.part, m.part.Parent, crm.LinkValue(m.id))
	line.set(m.part, "description", crm.TextValue("Rounding"))
	line.set(m.part, "quantity", crm.DecimalValue(1, 0, ""))
	line.set(m.part, "unit_price", amount)
	return fill(ops[:len(ops):len(ops)], Part{m.part, m.id.Derive("rounding")}, nil, line)
}
