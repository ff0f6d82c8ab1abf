package sim

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// collisionsReported checks I28: if records contradict each other at the end of the run, an open collision
// item lists the order, invoice or account in question. The contradictions are stated here a second time,
// without package invariant and without the derived quantities and balances that it reads.
func collisionsReported(h *History) error {
	s := h.finalState()
	items := slices.DeleteFunc(s.all(crm.EntityReview), func(item *crm.Record) bool {
		return !isOpen(item) || item.Value(crm.ReviewKind).Str() != crm.KindCollision
	})
	for _, subject := range []struct {
		entity        crm.EntityID
		contradiction func(state, *crm.Record) string
	}{
		{catalog.Order, state.orderContradiction},
		{catalog.Invoice, state.invoiceContradiction},
		{catalog.Account, state.accountContradiction},
	} {
		for _, r := range s.all(subject.entity) {
			h.countCase()
			what := subject.contradiction(s, r)
			if what != "" && !slices.ContainsFunc(items, func(item *crm.Record) bool { return s.lists(item, r) }) {
				creator := r.Value(crm.FieldCreatedBy).Str()
				return fmt.Errorf("%s, created by %s, %s, and no review item reports that", keyOf(r), creator, what)
			}
		}
	}
	return nil
}

// orderContradiction describes how an order contradicts its shipments or invoices, or returns "".
func (s state) orderContradiction(order *crm.Record) string {
	for _, line := range s.referrers(order, catalog.OrderLine) {
		for _, entity := range []crm.EntityID{catalog.ShipmentLine, catalog.InvoiceLine} {
			copies := slices.DeleteFunc(s.referrers(line, entity), func(l *crm.Record) bool {
				deletedWithOrder := order.Deleted && l.Stamp == order.Stamp
				return l.Deleted && !deletedWithOrder || s.status(s.parent(l)) == "void"
			})
			switch {
			case len(copies) == 0:
				continue
			case order.Deleted || line.Deleted:
				return "has a deleted line that was shipped or invoiced"
			case s.sum("quantity", copies...).Cmp(s.sum("quantity", line)) > 0:
				return "is shipped or invoiced beyond its quantity"
			}
			for _, l := range copies {
				if what := s.fulfillmentContradiction(order, line, l); what != "" {
					return what
				}
			}
		}
	}
	if !order.Deleted && (s.recordedTwice(s.children(order, catalog.Shipment), catalog.ShipmentLine, "order_line") ||
		s.recordedTwice(s.children(order, catalog.Invoice), catalog.InvoiceLine, "order_line")) {
		return "has the same shipment or invoice from two sites"
	}
	return ""
}

// fulfillmentContradiction describes how an order or its line contradicts the line of a shipment or invoice
// that was made from it, or returns "".
func (s state) fulfillmentContradiction(order, line, docLine *crm.Record) string {
	doc := s.parent(docLine)
	if doc.Entity == catalog.Invoice && (s.status(doc) != "issued" || s.sum("total", s.creditNotes(doc)...).Cmp(s.sum("total", doc)) >= 0) {
		return ""
	}
	made, price := s.cell(doc, "status").Stamp, s.cell(line, "unit_price")
	switch {
	case s.status(order) == "cancelled":
		return "is canceled, and shipped or invoiced"
	case s.status(order) == "on_hold" && s.concurrent(s.cell(order, "status").Stamp, made):
		return "was put on hold while it was shipped or invoiced"
	case !price.Value.Equal(s.cell(docLine, "unit_price").Value) && s.concurrent(price.Stamp, made):
		return "was repriced while it was shipped or invoiced"
	}
	return ""
}

// creditNotes returns the issued credit notes of an invoice.
func (s state) creditNotes(invoice *crm.Record) []*crm.Record {
	return slices.DeleteFunc(s.children(invoice, catalog.CreditNote), func(r *crm.Record) bool { return s.status(r) != "issued" })
}

// invoiceContradiction describes how an invoice contradicts its lines, payments or credit notes, or returns "".
func (s state) invoiceContradiction(invoice *crm.Record) string {
	payments, notes := s.children(invoice, catalog.Payment), s.creditNotes(invoice)
	settlements := slices.Concat(payments, notes)
	if invoice.Deleted || s.status(invoice) == "void" {
		if len(settlements) > 0 {
			return "is deleted or void, and paid or credited"
		}
		return ""
	}
	total := s.sum("total", invoice)
	samePayment := func(a, b *crm.Record) bool {
		reference := s.cell(a, "reference").Value
		return !reference.IsNull() && reference.Equal(s.cell(b, "reference").Value) && s.sum("amount", a).Cmp(s.sum("amount", b)) == 0
	}
	changedUnseen := func(line *crm.Record) bool {
		issued := s.cell(invoice, "status").Stamp
		if line.Deleted {
			return s.concurrent(line.Stamp, issued)
		}
		return slices.ContainsFunc(line.Cells, func(c crm.Cell) bool { return s.concurrent(c.Stamp, issued) })
	}
	switch {
	case s.sum("total", notes...).Cmp(total) > 0:
		return "is credited beyond its total"
	case s.overpaidUnknowingly(total, settlements):
		return "is overpaid by two sites"
	case s.anyConcurrent(payments, samePayment) || s.recordedTwice(notes, catalog.CreditNoteLine, "invoice_line"):
		return "has the same payment or credit note from two sites"
	case slices.ContainsFunc(payments, func(p *crm.Record) bool { return s.parent(p) != s.parent(invoice) }):
		return "has a payment of another account"
	case s.status(invoice) == "issued" && slices.ContainsFunc(s.referrers(invoice, catalog.InvoiceLine), changedUnseen):
		return "was issued while a line was changed"
	}
	return ""
}

// overpaidUnknowingly reports whether a payment or credit note took their sum beyond the total while its
// author had not seen an earlier one. A user who has seen them all may record an overpayment.
func (s state) overpaidUnknowingly(total *big.Rat, settlements []*crm.Record) bool {
	created := func(r *crm.Record) crm.Stamp { return r.Cell(crm.FieldCreatedAt).Stamp }
	slices.SortFunc(settlements, func(a, b *crm.Record) int { return cmp.Compare(created(a).Rev, created(b).Rev) })
	sum := new(big.Rat)
	for i, r := range settlements {
		sum.Add(sum, s.sum("amount", r)).Add(sum, s.sum("total", r)) // a payment has an amount, and a credit note a total
		if sum.Cmp(total) > 0 && slices.ContainsFunc(settlements[:i], func(earlier *crm.Record) bool { return s.concurrent(created(earlier), created(r)) }) {
			return true
		}
	}
	return false
}

// accountContradiction describes a cycle through an account, or returns "".
func (s state) accountContradiction(account *crm.Record) string {
	var path []*crm.Record
	for r := account; r != nil && !r.Deleted && !slices.Contains(path, r); r = s.linked(r, "parent") {
		if path = append(path, r); s.linked(r, "parent") == account {
			return "is its own ancestor"
		}
	}
	return ""
}

// recordedTwice reports whether two concurrent documents that are not void cover the same quantities of the
// same source lines.
func (s state) recordedTwice(docs []*crm.Record, lineEntity crm.EntityID, sourceLine string) bool {
	items := func(doc *crm.Record) (out []string) {
		for _, l := range s.children(doc, lineEntity) {
			out = append(out, fmt.Sprint(s.cell(l, sourceLine).Value, s.sum("quantity", l)))
		}
		slices.Sort(out)
		return out
	}
	return s.anyConcurrent(docs, func(a, b *crm.Record) bool {
		return s.status(a) != "void" && s.status(b) != "void" && slices.Equal(items(a), items(b))
	})
}

// anyConcurrent reports whether two of the records were created concurrently and match.
func (s state) anyConcurrent(records []*crm.Record, match func(a, b *crm.Record) bool) bool {
	for i, a := range records {
		for _, b := range records[:i] {
			if s.concurrent(a.Cell(crm.FieldCreatedAt).Stamp, b.Cell(crm.FieldCreatedAt).Stamp) && match(a, b) {
				return true
			}
		}
	}
	return false
}
