package sales

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// maxRoundingAttempts limits the search for a rounding amount that gives the right total after the
// discount.
const maxRoundingAttempts = 100

// adjustRounding adds a rounding line to the last credit note of an invoice. Each credit note is rounded separately,
// but together they must settle the invoice. It adds nothing if a user changed a price or a discount, or kept the
// freight, because that difference is intentional. An invoice gets no such line: it bills its own lines and their tax,
// and so the invoices of an order can differ from its total by their rounding.
func (c *converter) adjustRounding(ops []crm.Op) ([]crm.Op, error) {
	total := c.source.Row(c.From).Value(field.Total)
	if c.Target != "credit_note" || !c.isLast || len(c.earlierDocs) == 0 || total.IsNull() {
		return ops, nil
	}
	hasFreight := func(r *crm.Record) bool { return c.target.Row(r).Value(field.Freight).Int() != 0 }
	refundsFreight := hasFreight(ops[0].Draft()) || slices.ContainsFunc(c.earlierDocs, hasFreight)
	keepsFreight := c.source.Row(c.From).Value(field.Freight).Int() != 0 && !refundsFreight
	if keepsFreight || !c.sameTerms(ops[0].Draft()) {
		return ops, nil
	}
	want := total
	var ok bool
	for _, r := range c.earlierDocs {
		same, err := c.samePrices(r)
		if err != nil {
			return nil, err
		}
		if want, ok = crm.Add(want, negative(c.target.Row(r).Value(field.Total))); !ok || !same || !c.sameTerms(r) {
			return ops, nil
		}
	}
	// A taxed line can make the total skip the wanted amount, so each rate is tried, and last a line without tax.
	for _, taxedLike := range append(c.linePerTaxRate(ops[1:]), crm.Row{}) {
		if adjusted := c.roundTo(want, ops, taxedLike); adjusted != nil {
			return adjusted, nil
		}
	}
	return ops, nil
}

// linePerTaxRate returns the first of the new lines at each tax rate.
func (c *converter) linePerTaxRate(lines []crm.Op) (out []crm.Row) {
	for i := range lines {
		line := c.targetLine.Row(lines[i].Draft())
		sameRate := func(other crm.Row) bool { return other.Value(field.TaxRate).Equal(line.Value(field.TaxRate)) }
		if line.Has(field.TaxRate) && !slices.ContainsFunc(out, sameRate) {
			out = append(out, line)
		}
	}
	return out
}

// roundTo returns ops with the rounding line that makes their total equal want, or nil if there is none.
func (c *converter) roundTo(want crm.Value, ops []crm.Op, taxedLike crm.Row) []crm.Op {
	// maxDiff bounds the rounding error: half a cent per line amount, tax and discount.
	maxDiff := int64((len(c.earlierDocs) + 2) * (c.lineCount + 1))
	cents, digits := int64(0), money.MinorDigits(want.Currency())
	for range maxRoundingAttempts {
		adjusted := c.withRoundingLine(ops, crm.DecimalValue(cents, digits, want.Currency()), taxedLike)
		computed, err := derive.TotalOf(c.view.Schema(), adjusted)
		diff, ok := crm.Add(want, negative(computed))
		switch {
		case err != nil, !ok, diff.Scale() != digits, max(diff.Int(), -diff.Int()) > maxDiff:
			return nil
		case diff.Int() == 0:
			return adjusted
		}
		cents += diff.Int()
	}
	return nil
}

// sameTerms reports whether a document has the same discount and tax settings as From, and the same
// freight or none.
func (c *converter) sameTerms(r *crm.Record) bool {
	freight := c.target.Row(r).Value(field.Freight)
	sameBasis := c.target.Row(r).Value(field.TaxIncluded).Bool() == c.source.Row(c.From).Value(field.TaxIncluded).Bool()
	if !sameBasis || !c.sameFields(c.target, r, c.source, c.From, field.Discount, field.FreightTaxRate) {
		return false
	}
	return freight.IsNull() || freight.Equal(c.source.Row(c.From).Value(field.Freight))
}

// samePrices reports whether a document's lines have the same prices as their source lines.
func (c *converter) samePrices(r *crm.Record) (bool, error) {
	for l, err := range c.view.Children(crm.Child{Entity: c.targetLine, Field: c.targetLine.Field(c.targetLine.Parent)}, r.ID) {
		if err != nil {
			return false, err
		}
		if l.ID == r.ID.Derive("rounding") {
			continue
		}
		sourceLine, err := c.view.Record(c.sourceLine.ID, c.targetLine.Row(l).Link(c.sourceLineField))
		if sourceLine == nil || err != nil ||
			!c.sameFields(c.targetLine, l, c.sourceLine, sourceLine, field.UnitPrice, field.Discount, field.TaxRate) ||
			!c.targetLine.Row(l).Has(field.UnitPrice) && !c.sameFields(c.targetLine, l, c.sourceLine, sourceLine, field.Amount) {
			return false, err
		}
	}
	return true, nil
}

func (c *converter) sameFields(a *crm.Entity, r *crm.Record, b *crm.Entity, s *crm.Record, names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !a.Row(r).Value(name).Equal(b.Row(s).Value(name)) })
}

// withRoundingLine returns ops plus a rounding line for amount, with the tax of the line taxedLike if it exists.
func (c *converter) withRoundingLine(ops []crm.Op, amount crm.Value, taxedLike crm.Row) []crm.Op {
	if amount.Int() == 0 {
		return ops
	}
	line := inputs{}
	line.set(c.targetLine, c.targetLine.Parent, crm.LinkValue(c.id))
	line.set(c.targetLine, field.Description, crm.TextValue("Rounding"))
	line.set(c.targetLine, field.Quantity, crm.DecimalValue(1, 0, ""))
	line.set(c.targetLine, field.UnitPrice, amount)
	for _, name := range []string{field.TaxRate, field.TaxCode} {
		if taxedLike.Exists() && taxedLike.Has(name) {
			line.set(c.targetLine, name, taxedLike.Value(name))
		}
	}
	return appendFillOp(ops[:len(ops):len(ops)], RecordRef{c.targetLine, c.id.Derive("rounding")}, nil, line)
}
