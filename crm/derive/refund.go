package derive

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/invariant"
)

// isRefunded reports whether an invoice was credited in full to end the sale, and not to correct it: the customer got
// their money back, or returned the goods.
func (e entity) isRefunded(d *decide.Draft, invoice *crm.Record) (bool, error) {
	if !invariant.FullyCredited(e.Entity, invoice) {
		return false, nil
	}
	docs, err := e.settlementsOf(d, invoice)
	isRefund := func(p crm.Row) bool { return p.Value(field.Amount).Int() < 0 }
	isForReturn := func(c crm.Row) bool { return c.Has(field.ReturnOrder) }
	paidBack := e.value(invoice, field.Paid).Int() <= 0 && slices.ContainsFunc(docs.payments, isRefund)
	return paidBack || slices.ContainsFunc(docs.creditNotes, isForReturn), err
}

// isRestRefunded reports whether an order has shipped, and refunded invoices cover all that is not invoiced of its lines.
// Such an order can be invoiced again, but does not wait for an invoice.
func (e entity) isRestRefunded(d *decide.Draft, id crm.RecordID, lines []*crm.Record) (bool, error) {
	order, err := d.Record(e.ID, id)
	if err != nil {
		return false, err
	}
	line, invoices := e.entityNamed(d, "order_line"), e.entityNamed(d, "invoice")
	billing := fulfillmentKinds[1].lineEntity(d, line)
	if status := e.value(order, field.Status).Str(); status != "shipped" && status != "delivered" || billing.Entity == nil {
		return false, nil
	}
	found := false
	for _, l := range lines {
		rest := reduced(line.value(l, field.Quantity), line.value(l, field.Invoiced))
		if rest.Int() <= 0 {
			continue
		}
		for billed, err := range d.Children(crm.Child{Entity: billing.Entity, Field: billing.Field(field.OrderLine)}, l.ID) {
			if err != nil {
				return false, err
			}
			invoice, err := billing.linkedRecord(d, billed, field.Invoice)
			refunded := false
			if invoice != nil {
				refunded, err = invoices.isRefunded(d, invoice)
			}
			if err != nil {
				return false, err
			}
			if refunded {
				rest, found = reduced(rest, billing.value(billed, field.Quantity)), true
			}
		}
		if rest.Int() > 0 {
			return false, nil
		}
	}
	return found, nil
}

// addCreditedOrders adds the orders that a fully credited invoice bills, if now is that invoice or one of its credit notes.
func (s *recomputeSet) addCreditedOrders(d *decide.Draft, was, now *crm.Record) error {
	e, links := entityOf(d, now), &linkReader{schema: d.Schema(), load: d.Record}
	if was == nil || e.name() != "invoice" && e.name() != "credit_note" {
		return nil
	}
	invoice := links.billed(e.Row(now))
	if !invoice.Exists() || !invariant.FullyCredited(invoice.Entity, invoice.Record) {
		return links.err
	}
	for l, err := range (entity{invoice.Entity}).children(d, invoice.Record.ID, "invoice_line") {
		if err != nil {
			return err
		}
		if ordered := links.follow(d.Schema().Row(l), field.OrderLine); ordered.Exists() {
			s.add(ordered.Link(field.Order), e.entityNamed(d, "order"), 0)
		}
	}
	return links.err
}
