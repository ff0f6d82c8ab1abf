package invariant

import (
	"math/big"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// The fields of an order and of an order line that an invoice copies to compute its amounts.
var (
	orderPriceFields = []string{field.Currency, field.Discount, field.TaxIncluded}
	linePriceFields  = []string{field.Product, field.UnitPrice, field.Discount, field.TaxRate, field.Amount}
)

// AllowsTransition reports whether an order's status field f may change to the given value even though the
// field's transitions forbid it. There are two such cases:
//
//   - The order became "shipped" automatically, and then a concurrent edit cancels it or puts it on hold.
//     That edit is applied, as it would have been if it had arrived first.
//   - A canceled order that was shipped or invoiced is confirmed again, which resolves its collision.
func AllowsTransition(d *decide.Draft, r *crm.Record, f *crm.Field, to crm.Value) bool {
	order := record{Row: d.Schema().Row(r)}
	if order.Entity.Name != "order" || f.Name != field.Status {
		return false
	}
	switch stamp := order.Cell(field.Status).Stamp; to.Str() {
	case "cancelled", "on_hold":
		return order.hasStatus("shipped") && stamp.Derived() && !d.Saw(stamp)
	case "confirmed":
		return mayReopen(order) && d.Saw(stamp)
	}
	return false
}

func mayReopen(order record) bool {
	return order.hasStatus("cancelled") && !(!order.Has(field.ShipmentStatus) && !order.Has(field.InvoiceStatus))
}

// hasShipped reports whether the shipment is in transit or delivered.
func hasShipped(shipment record) bool { return shipment.hasStatus("in_transit", "delivered") }

func isReceived(returnOrder record) bool { return returnOrder.hasStatus("received") }

func isNotCanceled(returnOrder record) bool { return !returnOrder.hasStatus("cancelled") }

func isNotVoid(doc record) bool { return !doc.hasStatus("void") }

// isInForce reports whether the invoice is issued and not fully credited.
func isInForce(invoice record) bool {
	credited := invoice.number(field.Credited)
	return invoice.hasStatus("issued") && (credited.Sign() == 0 || excess(invoice.number(field.Total), credited) != nil)
}

// FullyCredited reports whether r, a record of e, is an issued invoice whose credit notes cover its total.
// Like a void invoice, it allows its order lines to be invoiced again.
func FullyCredited(e *crm.Entity, r *crm.Record) bool {
	invoice := record{Row: e.Row(r)}
	return e.Name == "invoice" && isIssued(invoice) && !isInForce(invoice)
}

// isBilled reports whether the invoice counts toward the invoiced quantities of its order lines.
func isBilled(invoice record) bool { return invoice.hasStatus("draft") || isInForce(invoice) }

// mayHave reports whether the line's shipped or invoiced quantity may differ from 0. A tombstone's quantities are
// not kept up to date.
func mayHave(line record, quantity string) bool {
	return line.Record.Deleted || line.number(quantity).Sign() != 0
}

// documentsOf returns the live shipments or invoices that have a line for the order line and satisfy keep.
func (s *state) documentsOf(line record, entity string, keep func(record) bool) (out []record) {
	for _, l := range s.children(line, entity+"_line") {
		if doc := s.linked(l, entity); doc.live() && keep(doc) {
			out = append(out, doc)
		}
	}
	return distinct(out)
}

// fulfillments returns the order's shipments that are in transit or delivered, and its invoices that are issued
// and not fully credited.
func (s *state) fulfillments(order record) []record {
	docs := slices.Concat(filter(s.children(order, "shipment"), hasShipped), filter(s.children(order, "invoice"), isInForce))
	for _, line := range s.lines(order) {
		if mayHave(line, field.Invoiced) { // an invoice for several orders links only to their lines
			docs = append(docs, s.documentsOf(line, "invoice", isInForce)...)
		}
	}
	return distinct(docs)
}

// reversals returns the remedies that reverse the documents, such as voiding an invoice. It skips a document that
// cannot be reversed in one edit.
func reversals(docs ...record) (out []decide.Remedy) {
	for _, doc := range filter(docs, record.live) {
		switch doc.Entity.Name {
		case "shipment":
			if doc.hasStatus("in_transit") {
				out = append(out, doc.setRemedy("recall", field.Status, crm.ChoiceValue("failed"))...)
			} else {
				out = append(out, doc.remedy("delete", crm.OpDelete)...)
			}
		case "invoice", "credit_note":
			if doc.number(field.Credited).Sign() == 0 { // CompleteRemedy unlinks any payments
				out = append(out, doc.setRemedy("void", field.Status, crm.ChoiceValue("void"))...)
			}
		case "payment":
			out = slices.Concat(out, doc.setRemedy("unlink", field.Invoice, crm.Value{}), doc.remedy("delete", crm.OpDelete))
		default:
			out = append(out, doc.remedy("delete", crm.OpDelete)...)
		}
	}
	return out
}

// deletedAfterFulfillment finds the shipments, returns and invoices of a deleted order or order line.
func deletedAfterFulfillment(s *state, order record) (out []breach) {
	add := func(deleted record, docs []record) {
		for _, doc := range docs {
			remedies := append(deleted.remedy("restore", crm.OpRestore), reversals(doc)...)
			out = append(out, breach{record: doc, detail: deleted.Record.ID.String(), others: []record{deleted}, remedies: remedies})
		}
	}
	deletedWithOrder := func(r record) bool { return order.Record.Deleted && r.Record.DeletedWith(order.Record) }
	if order.Record.Deleted {
		owned := func(entity string) []record {
			return slices.Concat(s.children(order, entity), filter(s.deleted(order, entity), deletedWithOrder))
		}
		shipped := filter(owned("shipment"), hasShipped)
		returned := filter(owned("return_order"), isReceived)
		invoiced := filter(s.children(order, "invoice"), isNotVoid)
		add(order, slices.Concat(shipped, returned, invoiced))
	}
	for _, line := range s.deleted(order, "order_line") {
		deleted := line
		if order.Record.Deleted {
			deleted = order
		}
		add(deleted, slices.Concat(s.documentsOf(line, "shipment", hasShipped), s.documentsOf(line, "invoice", isNotVoid)))
		if line.number(field.Shipped).Sign() > 0 && line.stamps(field.Shipped) != nil { // the quantity was entered by hand
			out = append(out, breach{record: line, remedies: deleted.remedy("restore", crm.OpRestore), undoable: true})
		}
	}
	return out
}

// canceledAfterFulfillment finds the shipments and invoices of a canceled order.
func canceledAfterFulfillment(s *state, order record) (out []breach) {
	if !order.hasStatus("cancelled") {
		return nil
	}
	var reopen []decide.Remedy
	if mayReopen(order) {
		reopen = order.setRemedy("confirm", field.Status, crm.ChoiceValue("confirmed"))
	}
	for _, doc := range s.fulfillments(order) {
		out = append(out, breach{record: doc, remedies: slices.Concat(reopen, reversals(doc))})
	}
	return out
}

// fulfilledOnHold finds the shipments and invoices of an order that is on hold. A user may put a
// partly fulfilled order on hold, but may not ship or invoice an order while it is on hold.
func fulfilledOnHold(s *state, order record) (out []breach) {
	if !order.hasStatus("on_hold") {
		return nil
	}
	for _, doc := range s.fulfillments(order) {
		out = append(out, breach{record: doc, sides: [2][]crm.Stamp{order.stamps(field.Status), doc.stamps(field.Status)},
			forbidden: doc.stamps(field.Status),
			remedies:  append(order.setRemedy("confirm", field.Status, crm.ChoiceValue("confirmed")), reversals(doc)...)})
	}
	return out
}

// fulfilledAfterRejection finds the shipments and invoices of an order that a rejection has returned to draft. To confirm
// it again is to approve it, because the goods may have left.
func fulfilledAfterRejection(s *state, order record) (out []breach) {
	if !order.hasStatus("draft") || order.Text(field.Approval) != "refused" {
		return nil
	}
	rejection := []crm.Stamp{order.Cell(field.Status).Stamp} // it is derived
	confirm := order.remedy("confirm", crm.OpPatch,
		order.Entity.Input(field.Status, crm.ChoiceValue("confirmed")), order.Entity.Input(field.Approval, crm.ChoiceValue("approved")))
	for _, doc := range s.fulfillments(order) {
		out = append(out, breach{record: doc, sides: [2][]crm.Stamp{rejection, doc.stamps(field.Status)},
			remedies: slices.Concat(confirm, reversals(doc))})
	}
	return out
}

// fulfilledBeyondOrder finds the order lines whose shipped or invoiced quantity exceeds their quantity.
func fulfilledBeyondOrder(s *state, order record) (out []breach) {
	for _, line := range s.lines(order) {
		ordered, needed := line.number(field.Quantity), line.Value(field.Shipped)
		if excess(line.number(field.Invoiced), line.number(field.Shipped)) != nil || needed.IsNull() {
			needed = line.Value(field.Invoiced)
		}
		for _, kind := range []struct {
			field, entity string
			counts        func(record) bool
		}{{field.Shipped, "shipment", hasShipped}, {field.Invoiced, "invoice", isBilled}} {
			n := line.number(kind.field)
			over := excess(n, ordered)
			if n.Sign() > 0 && ordered.Sign() < 0 {
				over = n
			}
			if over != nil {
				docs := s.documentsOf(line, kind.entity, kind.counts)
				remedies := append(reversals(docs...), line.setRemedy("increase", field.Quantity, needed)...)
				out = append(out, breach{record: line, detail: kind.field, excess: over, others: docs, remedies: remedies})
			}
		}
	}
	return out
}

// returnedBeyondShipped finds the products whose returned quantity exceeds the quantity that the order shipped.
// Such a return would let a site sell stock that does not exist. Announced returns count, so that no customer is
// promised one that cannot be received.
func returnedBeyondShipped(s *state, order record) []breach {
	type tally struct {
		shipped, returned big.Rat
		returns           []record
	}
	var products []crm.RecordID
	tallies := map[crm.RecordID]*tally{}
	for _, r := range filter(s.children(order, "return_order"), isNotCanceled) {
		for _, line := range filter(s.lines(r), func(l record) bool { return l.number(field.Quantity).Sign() > 0 }) {
			product := line.Link(field.Product)
			if tallies[product] == nil {
				tallies[product], products = &tally{}, append(products, product)
			}
			t := tallies[product]
			t.returned.Add(&t.returned, line.number(field.Quantity))
			t.returns = append(t.returns, r)
		}
	}
	if products == nil {
		return nil
	}
	for _, line := range s.lines(order) {
		n := line.number(field.Shipped)
		if order.hasStatus("shipped", "delivered", "invoiced") && n.Cmp(line.number(field.Quantity)) < 0 {
			n = line.number(field.Quantity)
		}
		if t := tallies[line.Link(field.Product)]; t != nil && n.Sign() > 0 {
			t.shipped.Add(&t.shipped, n)
		}
	}
	// Report one breach for all products, so that merging two products does not look like a new breach.
	total, returns := new(big.Rat), []record(nil)
	for _, product := range products {
		if t := tallies[product]; t.returned.Cmp(&t.shipped) > 0 {
			total.Add(total, excess(&t.returned, &t.shipped))
			returns = append(returns, t.returns...)
		}
	}
	if returns = distinct(returns); len(returns) == 0 {
		return nil
	}
	return []breach{{record: order, excess: total, others: returns, remedies: reversals(returns...)}}
}

// repricedAfterFulfillment finds the products and prices of an order that may differ from those invoiced or
// shipped. A user may invoice at a different price than the order's, and may change the order's prices after it
// has shipped. On the order, a user may not change a price that was invoiced or a product that was shipped.
func repricedAfterFulfillment(s *state, order record) (out []breach) {
	for _, line := range s.lines(order) {
		if mayHave(line, field.Invoiced) {
			fields := linePriceFields
			if line.Has(field.UnitPrice) {
				fields = fields[:len(fields)-1] // the amount is derived
			}
			for _, l := range s.children(line, "invoice_line") {
				if invoice := s.linked(l, "invoice"); invoice.live() && isInForce(invoice) {
					out = append(out, differences(order, invoice, invoice, orderPriceFields)...)
					out = append(out, differences(line, l, invoice, fields)...)
				}
			}
		}
		if !mayHave(line, field.Shipped) {
			continue
		}
		for _, l := range s.children(line, "shipment_line") {
			shipment := s.linked(l, "shipment")
			if !shipment.live() || !hasShipped(shipment) {
				continue
			}
			if l.Has(field.Product) {
				out = append(out, differences(line, l, shipment, []string{field.Product})...)
			}
			out = append(out, breach{
				record:   shipment,
				detail:   line.Record.ID.String() + line.Value(field.UnitPrice).String() + line.Value(field.Discount).String(),
				others:   []record{line},
				sides:    [2][]crm.Stamp{line.stamps(field.UnitPrice, field.Discount), shipment.stamps(field.CreatedAt)},
				remedies: reversals(shipment),
			})
		}
	}
	return out
}

// movedAfterFulfillment checks an order that a user moved to another account. It finds the order's invoices
// or, if there are none, its shipments. Shipments have no account field, so any move conflicts with them. A
// user may invoice an account other than the order's, and may move the order to the invoiced account.
func movedAfterFulfillment(s *state, order record) (out []breach) {
	moved := order.stamps(field.Account)
	if slices.Equal(moved, order.stamps(field.CreatedAt)) {
		return nil
	}
	docs := s.fulfillments(order)
	if billed := filter(docs, isIssued); len(billed) > 0 {
		for _, invoice := range billed {
			out = append(out, differences(order, invoice, invoice, []string{field.Account})...)
		}
		return out
	}
	for _, shipment := range docs {
		out = append(out, breach{record: shipment, detail: order.Value(field.Account).String(), remedies: reversals(shipment),
			sides: [2][]crm.Stamp{moved, shipment.stamps(field.Status)}, forbidden: moved})
	}
	return out
}

// differences returns a breach for each of the fields that differs between original and copied. original is an
// order or order line, and copied is the corresponding record in doc, a shipment or invoice.
func differences(original, copied, doc record, fields []string) (out []breach) {
	var revert []crm.Input
	for _, name := range fields {
		v, w := original.Value(name), copied.Value(name)
		if original.Field(name) == nil || v.Equal(w) || isZero(v) && isZero(w) {
			continue
		}
		revert = append(revert, crm.Input{Field: original.Field(name).ID, Value: w})
		out = append(out, breach{record: doc, detail: original.Record.ID.String() + name + v.String(), others: []record{original},
			sides: [2][]crm.Stamp{original.stamps(name), doc.stamps(field.Status)}, forbidden: original.stamps(name)})
	}
	for i := range out {
		out[i].remedies = append(original.remedy("revert", crm.OpPatch, revert...), reversals(doc)...)
	}
	return out
}

func isZero(v crm.Value) bool {
	return v.IsNull() || (v.Kind() == crm.Decimal || v.Kind() == crm.Bool) && v.Int() == 0
}
