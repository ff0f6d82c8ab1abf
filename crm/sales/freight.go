package sales

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// unbilledFreight returns the part of an order's freight that is on none of its invoices, or Null.
func (c *converter) unbilledFreight() crm.Value {
	rest := c.source.Row(withoutDerived(c.From)).Value(field.Freight)
	for _, r := range c.earlierDocs {
		billed := c.target.Row(r).Value(field.Freight)
		if billed.IsNull() {
			continue
		}
		var ok bool
		if rest, ok = crm.Add(rest, negative(billed)); !ok || rest.Int() <= 0 {
			return crm.Value{}
		}
	}
	return rest
}

// billsOnlyFreight reports whether the request is for the rest of an order, of which only freight is left. An imported
// invoice may have freight in its total alone.
func (c *converter) billsOnlyFreight() bool {
	isImported := func(r *crm.Record) bool { return c.target.Row(r).Value(field.Imported).Bool() }
	linesAreBilled := len(c.selections) == 0 && c.isLast && !c.coversAll && len(c.earlierDocs) > 0
	return c.Target == "invoice" && linesAreBilled && !slices.ContainsFunc(c.earlierDocs, isImported) &&
		c.unbilledFreight().Int() > 0
}

// freightLineID returns the ID of the line of an invoice that bills only freight.
func freightLineID(invoice crm.RecordID) crm.RecordID { return invoice.Derive("freight") }

// withFreightLine adds a free line that names the order to an invoice that bills only freight, because the totals of a
// document without lines are not computed.
func (c *converter) withFreightLine(ops []crm.Op) []crm.Op {
	if !c.billsOnlyFreight() {
		return ops
	}
	line := inputs{}
	line.set(c.targetLine, c.targetLine.Parent, crm.LinkValue(c.id))
	line.set(c.targetLine, field.Description, c.source.Row(c.From).Value(field.Number))
	line.set(c.targetLine, field.Quantity, crm.DecimalValue(1, 0, ""))
	line.set(c.targetLine, field.UnitPrice, crm.DecimalValue(0, 0, c.unbilledFreight().Currency()))
	line.set(c.targetLine, field.TaxRate, c.target.Row(ops[0].Draft()).Value(field.FreightTaxRate))
	return appendFillOp(ops, RecordRef{c.targetLine, freightLineID(c.id)}, nil, line)
}
