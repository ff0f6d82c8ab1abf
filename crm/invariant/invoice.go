package invariant

import (
	"cmp"
	"math/big"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

func isIssued(doc record) bool { return doc.hasStatus("issued") }

// deletedWithSettlements finds the payments and credit notes of a deleted invoice.
func deletedWithSettlements(s *state, invoice record) (out []breach) {
	if !invoice.Record.Deleted {
		return nil
	}
	for _, doc := range s.settlements(invoice) {
		out = append(out, breach{record: doc, remedies: append(invoice.remedy("restore", crm.OpRestore), reversals(doc)...)})
	}
	return out
}

// voidWithSettlements finds the credit notes of a void invoice, and its payments unless they were refunded.
func voidWithSettlements(s *state, invoice record) (out []breach) {
	if !invoice.hasStatus("void") {
		return nil
	}
	for _, note := range filter(s.children(invoice, "credit_note"), isIssued) {
		out = append(out, breach{record: note, remedies: reversals(note)})
	}
	payments := s.children(invoice, "payment")
	if paid := sum(payments, field.Amount); paid.Sign() != 0 {
		out = append(out, breach{record: invoice, excess: paid.Abs(paid), others: payments, remedies: reversals(payments...)})
	}
	return out
}

// settlements returns the payments and the issued credit notes of an invoice.
func (s *state) settlements(invoice record) []record {
	return slices.Concat(s.children(invoice, "payment"), filter(s.children(invoice, "credit_note"), isIssued))
}

// creditedBeyondInvoice finds credit notes that together exceed the invoice's total or one of its lines. A line
// is over-credited only if both its quantity and its amount are exceeded. Either alone can be valid: a line may
// be credited several times at a reduced price, and the amounts of partial credits are rounded.
func creditedBeyondInvoice(s *state, invoice record) (out []breach) {
	notes := filter(s.children(invoice, "credit_note"), isIssued)
	if len(notes) == 0 || invoice.hasStatus("void") {
		return nil
	}
	if total := invoice.Value(field.Total).Rat(); total != nil {
		if over := excess(sum(notes, field.Total), total); over != nil {
			out = append(out, breach{record: invoice, excess: over, others: notes, remedies: reversals(notes...)})
		}
	}
	credits := map[crm.RecordID][]record{}
	for _, note := range notes {
		for _, l := range s.lines(note) {
			id := l.Link(field.InvoiceLine)
			credits[id] = append(credits[id], l)
		}
	}
	for _, line := range s.lines(invoice) {
		over := excess(sum(credits[line.Record.ID], field.Amount), line.number(field.Amount))
		if over == nil || excess(sum(credits[line.Record.ID], field.Quantity), line.number(field.Quantity)) == nil {
			continue
		}
		var docs []record
		for _, l := range credits[line.Record.ID] {
			docs = append(docs, s.linked(l, "credit_note"))
		}
		out = append(out, breach{record: line, excess: over, others: docs, remedies: reversals(docs...)})
	}
	return out
}

// negativeCredit finds an issued credit note with a negative total, which would increase the amount owed. That is
// allowed only if the invoice's total is negative too, as for returned goods.
func negativeCredit(s *state, note record) []breach {
	if !isIssued(note) || note.number(field.Total).Sign() >= 0 || s.linked(note, "invoice").number(field.Total).Sign() < 0 {
		return nil
	}
	return []breach{{record: note, excess: new(big.Rat).Neg(note.number(field.Total)), remedies: reversals(note)}}
}

// refundedBeyondPaid finds refunds that exceed the payments of an invoice. If the invoice's total is negative,
// that amount is owed to the customer and may be refunded too.
func refundedBeyondPaid(s *state, invoice record) []breach {
	if invoice.number(field.Paid).Sign() >= 0 || invoice.hasStatus("void") {
		return nil
	}
	payments, over := s.children(invoice, "payment"), new(big.Rat)
	if total := invoice.number(field.Total); total.Sign() < 0 {
		over.Set(total)
	}
	if over.Sub(over, sum(payments, field.Amount)).Sign() <= 0 {
		return nil
	}
	refunds := filter(payments, func(p record) bool { return p.number(field.Amount).Sign() < 0 })
	return []breach{{record: invoice, excess: over, others: payments, remedies: reversals(refunds...), undoable: true}}
}

// unpricedLines finds the lines of an issued invoice that have a quantity but no price. Imported invoices are
// exempt.
func unpricedLines(s *state, invoice record) (out []breach) {
	if !isIssued(invoice) || isImported(invoice) {
		return nil
	}
	for _, line := range s.lines(invoice) {
		if line.number(field.Quantity).Sign() != 0 && !line.Has(field.UnitPrice) && !line.Has(field.Amount) {
			out = append(out, breach{record: line, remedies: reversals(invoice)})
		}
	}
	return out
}

// overpaid finds payments and credit notes that together exceed the invoice's total. A user may knowingly record
// an overpayment, because the money was received.
func overpaid(s *state, invoice record) []breach {
	total := invoice.Value(field.Total).Rat()
	if total == nil || invoice.hasStatus("void") {
		return nil
	}
	over := excess(new(big.Rat).Add(invoice.number(field.Paid), invoice.number(field.Credited)), total)
	if over == nil || invoice.number(field.Paid).Sign() == 0 {
		return nil
	}
	docs := s.settlements(invoice)
	var edits []crm.Stamp
	for _, doc := range docs {
		edits = append(edits, doc.stamps(field.Invoice, field.Amount, field.Status)...)
	}
	return []breach{{record: invoice, excess: over, others: docs, remedies: reversals(docs...), sides: [2][]crm.Stamp{edits, edits}}}
}

// recordedTwice finds identical shipments or invoices of an order, identical credit notes of an invoice, and
// identical payments of an invoice or account.
func recordedTwice(s *state, subject record) []breach {
	if subject.Entity.Name == "order" {
		return slices.Concat(
			identical(filter(s.children(subject, "shipment"), func(r record) bool { return !r.hasStatus("failed", "cancelled") }), s.itemsOf("order_line")),
			identical(filter(s.children(subject, "invoice"), isBilled), s.itemsOf("order_line")))
	}
	if subject.Entity.Name == "account" {
		return receivedTwice(s, subject)
	}
	found := identical(filter(s.children(subject, "credit_note"), isNotVoid), s.itemsOf("invoice_line"))
	if subject.number(field.Paid).Sign() == 0 {
		return found
	}
	return append(found, identicalPayments(s.children(subject, "payment"))...)
}

// identicalPayments finds payments of the same amount. Equal installments are common, so they must also have
// the same reference or, if they have none, the same date.
func identicalPayments(payments []record) []breach {
	return identical(payments, func(payment record) string {
		return payment.number(field.Amount).String() + " " +
			cmp.Or(payment.Text(field.Reference), payment.Value(field.PaymentDate).String())
	})
}

// itemsOf returns a function that builds a comparison key for a document. The key lists each line's link in the
// field sourceLine, with the line's quantity. If no line has that link, the key is the document's total.
func (s *state) itemsOf(sourceLine string) func(record) string {
	return func(doc record) string {
		var items []string
		for _, l := range s.lines(doc) {
			if source := l.Value(sourceLine); !source.IsNull() {
				items = append(items, source.String()+" "+l.number(field.Quantity).String())
			}
		}
		if items == nil {
			return doc.number(field.Total).String()
		}
		slices.Sort(items)
		return strings.Join(items, ",")
	}
}

// identical returns a breach for each document for which describe returns the same key as for another.
func identical(docs []record, describe func(record) string) (out []breach) {
	if len(docs) < 2 {
		return nil
	}
	descriptions, groups := make([]string, len(docs)), map[string][]record{}
	for i, doc := range docs {
		descriptions[i] = describe(doc)
		groups[descriptions[i]] = append(groups[descriptions[i]], doc)
	}
	for i, doc := range docs {
		group := groups[descriptions[i]]
		if len(group) < 2 {
			continue
		}
		group = group[:min(len(group), maxListed)]
		b := breach{record: doc, others: group, remedies: reversals(group...), sides: [2][]crm.Stamp{doc.stamps(field.CreatedAt)}}
		for _, other := range group {
			b.sides[1] = append(b.sides[1], other.stamps(field.CreatedAt)...)
		}
		out = append(out, b)
	}
	return out
}

// issuedContent returns a breach whose two sides are the edit that issued the document and the edits of its
// content. The breach counts only if the two sides were concurrent.
func issuedContent(s *state, doc record) []breach {
	if !isIssued(doc) {
		return nil
	}
	var edits []crm.Stamp
	var labels []string
	for _, r := range slices.Concat([]record{doc}, s.lines(doc)) {
		for _, name := range contentFields {
			for _, stamp := range r.stamps(name) {
				label := r.Field(name).Label
				if r.Entity != doc.Entity && slices.Contains(r.stamps(field.CreatedAt), stamp) {
					label = r.Entity.Plural
				}
				edits, labels = append(edits, stamp), append(labels, label)
			}
		}
	}
	for _, line := range s.deleted(doc, doc.Entity.Name+"_line") {
		edits, labels = append(edits, line.Record.Stamp), append(labels, line.Entity.Plural)
	}
	return []breach{{record: doc, sides: [2][]crm.Stamp{doc.stamps(field.Status), edits}, labels: labels, remedies: reversals(doc)}}
}
