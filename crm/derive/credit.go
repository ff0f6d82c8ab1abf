package derive

import (
	"cmp"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
)

const day = 24 * time.Hour

// creditGranted returns the part of an order's total that has passed the credit check, or Null. order may be nil.
func (x *orderEntities) creditGranted(order *crm.Record) crm.Value {
	switch {
	case x.inventoryPhase(order) == "":
		return crm.Value{}
	case x.isBlocked(order):
		return x.order.value(order, field.CreditUsed)
	}
	return x.order.value(order, field.Total)
}

// isBlocked reports whether an order is on hold or lacks approval. Only such an order can exceed the credit that it was
// granted, so only it stores that amount.
func (x *orderEntities) isBlocked(order *crm.Record) bool {
	approval := x.order.value(order, field.Approval).Str()
	return x.inventoryPhase(order) == "kept" || approval == "waiting" || approval == "refused"
}

// retainCredit keeps as much of the order's credit as it still needs.
func (x *quotaTracker) retainCredit(change *orderChange) {
	granted, total := x.creditGranted(change.was), x.order.value(change.now, field.Total)
	sameAccount := x.order.Row(change.was).Link(field.Account) == x.order.Row(change.now).Link(field.Account) ||
		x.order.redirectedByMerge(change.was, change.now, field.Account)
	if x.inventoryPhase(change.now) != "" && sameAccount && granted.Currency() == total.Currency() {
		change.credit = minValue(granted, total)
	}
}

// checkCredit grants the order credit for its total, unless that takes its account over its credit limit.
func (x *quotaTracker) checkCredit(change *orderChange) error {
	phase, total, granted := x.inventoryPhase(change.now), x.order.value(change.now, field.Total), change.credit
	if phase == "" || phase == "kept" || total.Int() <= 0 || crm.Compare(total, granted) <= 0 {
		return nil
	}
	change.credit = total
	intent := x.Mutation().Intent
	if change.approved || x.isHistory(change.now) || crm.IsMigrationIntent(intent) && !crm.IsVersionedIntent(intent) {
		return nil
	}
	account, err := x.order.linkedRecord(x.Draft, change.now, field.Account)
	if account == nil || err != nil {
		return err
	}
	limit := entityOf(x.Draft, account).value(account, field.CreditLimit)
	if limit.IsNull() {
		return nil
	}
	exposure, err := x.exposure(x.Draft, account, func(order *crm.Record) crm.Value {
		if change := x.ordersByID[order.ID]; change != nil {
			return change.credit
		}
		return x.creditGranted(order)
	})
	if err != nil {
		return err
	}
	rates, err := money.Load(x.Before(), x.Mutation().UTCOffset.Date(x.Now().Time()))
	if err != nil {
		return err
	}
	if _, shortfall := compareToLimit(limit, exposure, rates); shortfall != "" {
		change.credit, change.shortfalls = granted, append(change.shortfalls, shortfall)
	}
	return nil
}

// compareToLimit returns the sum of the amounts in the limit's currency, or Null if it cannot be computed. shortfall
// says why the sum is not within the limit, or is "" if it is.
func compareToLimit(limit crm.Value, amounts []crm.Value, rates *money.Converter) (owed crm.Value, shortfall string) {
	const exceeded = "the customer would exceed the credit limit"
	owed = times(limit, 0)
	for _, amount := range amounts {
		if amount.Int() == 0 {
			continue
		}
		converted, ok := rates.Price(amount, limit.Currency())
		if !ok && amount.Currency() != limit.Currency() {
			return crm.Value{}, fmt.Sprintf("there is no exchange rate from %s to %s", amount.Currency(), limit.Currency())
		}
		sum, fits := plus(owed, converted)
		if !ok || !fits {
			return crm.Value{}, exceeded
		}
		owed = sum
	}
	if crm.Compare(owed, limit) > 0 {
		return owed, exceeded
	}
	return owed, ""
}

// exposure returns the amounts that an account owes or has ordered, each in its own currency: the balances of its issued
// invoices, its unallocated payments and those of drafts as negative amounts, and the part of each order's credit that
// has no invoice.
func (x *orderEntities) exposure(v recordReader, account *crm.Record, creditOf func(order *crm.Record) crm.Value) (amounts []crm.Value, _ error) {
	invoices, payments := entity{v.Schema().Entity("invoice")}, entity{v.Schema().Entity("payment")}
	billing := orderBilling{x, v, entity{v.Schema().Entity("invoice_line")}, &linkReader{schema: v.Schema(), load: v.Record}}
	issued, hasInvoice, hasDraft := map[crm.RecordID][]*crm.Record{}, map[crm.RecordID]bool{}, map[crm.RecordID]bool{} // by order
	for r, err := range invoices.under(v, "account", account.ID) {
		if err != nil {
			return nil, err
		}
		order, status := invoices.Row(r).Link(field.Order), invoices.value(r, field.Status).Str()
		hasInvoice[order] = hasInvoice[order] || status != "void"
		switch status {
		case "draft":
			amounts, hasDraft[order] = append(amounts, times(invoices.value(r, field.Paid), -1)), true
			billing.forEachLine(r, func(_ *crm.Record, order crm.RecordID) { hasDraft[order] = true })
		case "issued":
			amounts, issued[order] = append(amounts, invoices.value(r, field.Balance)), append(issued[order], r)
		}
	}
	for r, err := range payments.under(v, "account", account.ID) {
		if err != nil {
			return nil, err
		}
		if p := payments.Row(r); !p.Has(field.Invoice) && !p.Value(field.Historical).Bool() {
			amounts = append(amounts, times(payments.value(r, field.Amount), -1))
		}
	}
	for r, err := range x.order.under(v, "account", account.ID) {
		if err != nil {
			return nil, err
		}
		if creditOf(r).Int() <= 0 || x.isHistory(r) || x.isFullyInvoiced(r, hasInvoice[r.ID], hasDraft[r.ID]) {
			continue
		}
		if open := billing.unbilled(r, creditOf(r), issued[r.ID]); open.Int() > 0 {
			amounts = append(amounts, open)
		}
	}
	return amounts, billing.links.err
}

// reduced returns a - b, or a if they cannot be subtracted.
func reduced(a, b crm.Value) crm.Value {
	if rest, ok := plus(a, times(b, -1)); ok {
		return rest
	}
	return a
}

// A recordReader is a crm.View or a decide.Draft.
type recordReader interface {
	childReader
	Record(crm.EntityID, crm.RecordID) (*crm.Record, error)
}

// An orderBilling attributes invoices to orders. An invoice belongs to the order that it links to, except for the lines
// that bill another order. The first error is kept in links.
type orderBilling struct {
	*orderEntities
	v           recordReader
	invoiceLine entity
	links       *linkReader
}

// forEachLine calls fn for each line of an invoice that bills an order line.
func (b orderBilling) forEachLine(invoice *crm.Record, fn func(line *crm.Record, order crm.RecordID)) {
	for l, err := range b.invoiceLine.under(b.v, "invoice", invoice.ID) {
		if b.links.err = cmp.Or(b.links.err, err); err != nil {
			return
		}
		if ordered := b.links.follow(b.invoiceLine.Row(l), field.OrderLine); ordered.Exists() {
			fn(l, ordered.Link(field.Order))
		}
	}
}

// gross returns the amount of a line of an issued invoice, with tax.
func (b orderBilling) gross(line *crm.Record) crm.Value {
	sum, _ := plus(b.invoiceLine.value(line, field.TaxableAmount), b.invoiceLine.value(line, field.TaxShare))
	return sum
}

// unbilled returns an order's credit less what issued invoices have billed of it. own are those that link to the order.
func (b orderBilling) unbilled(order *crm.Record, credit crm.Value, own []*crm.Record) crm.Value {
	for _, invoice := range own {
		billed := entity{b.v.Schema().EntityByID(invoice.Entity)}.value(invoice, field.Total)
		b.forEachLine(invoice, func(line *crm.Record, of crm.RecordID) {
			if of != order.ID {
				billed = reduced(billed, b.gross(line))
			}
		})
		credit = reduced(credit, billed)
	}
	if b.order.value(order, field.InvoiceStatus).IsNull() || !b.invoiceLine.isChildOf("invoice") || b.invoiceLine.Field(field.OrderLine) == nil {
		return credit
	}
	byOrderLine := crm.Child{Entity: b.invoiceLine.Entity, Field: b.invoiceLine.Field(field.OrderLine)}
	for line, err := range b.line.under(b.v, "order", order.ID) {
		if b.links.err = cmp.Or(b.links.err, err); err != nil {
			return credit
		}
		for l, err := range b.v.Children(byOrderLine, line.ID) {
			if b.links.err = cmp.Or(b.links.err, err); err != nil {
				return credit
			}
			invoice := b.links.follow(b.invoiceLine.Row(l), field.Invoice)
			if invoice.Text(field.Status) == "issued" && invoice.Link(field.Order) != order.ID {
				credit = reduced(credit, b.gross(l))
			}
		}
	}
	return credit
}

// isFullyInvoiced reports whether nothing of an order remains to be billed, although its own invoices may add up to
// less than its total. They can have lower prices or other rounding. Or the order was invoiced in another system, to
// another account, or on an invoice of several orders.
func (x *orderEntities) isFullyInvoiced(order *crm.Record, hasOwnInvoice, hasDraft bool) bool {
	return !hasDraft && x.order.value(order, field.InvoiceStatus).Str() == "all" ||
		!hasOwnInvoice && x.order.value(order, field.Status).Str() == "invoiced"
}

// isHistory reports whether an order was entered as having shipped on an earlier day.
func (x *orderEntities) isHistory(order *crm.Record) bool {
	status, created := x.order.Row(order).Cell(field.Status), order.Cell(crm.FieldCreatedAt)
	if x.inventoryPhase(order) != "shipped" || x.isBlocked(order) || created == nil || status.Stamp.HLC != created.Stamp.HLC {
		return false
	}
	date := maxValue(x.order.value(order, field.ShippedDate), x.order.value(order, field.OrderDate))
	return !date.IsNull() && date.Time().Before(created.Stamp.HLC.Time().Truncate(day))
}

// storeCredit stores the credit of a blocked order, and clears that of any other.
func (x *quotaTracker) storeCredit(change *orderChange) (err error) {
	if change.now, err = x.Record(x.order.ID, change.id); err != nil {
		return err
	}
	stored := crm.Value{}
	if x.isBlocked(change.now) {
		stored = change.credit
	}
	if !stored.Equal(x.order.value(change.now, field.CreditUsed)) {
		x.order.setIfValid(x.Draft, change.now, field.CreditUsed, stored)
	}
	return nil
}
