package derive

import (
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
	invoiced, hasInvoice, hasDraft := map[crm.RecordID]crm.Value{}, map[crm.RecordID]bool{}, map[crm.RecordID]bool{} // by order
	for r, err := range invoices.under(v, "account", account.ID) {
		if err != nil {
			return nil, err
		}
		order, status := invoices.Row(r).Link(field.Order), invoices.value(r, field.Status).Str()
		hasInvoice[order] = hasInvoice[order] || status != "void"
		hasDraft[order] = hasDraft[order] || status == "draft"
		if status == "draft" {
			amounts = append(amounts, times(invoices.value(r, field.Paid), -1))
		}
		if status == "issued" {
			amounts = append(amounts, invoices.value(r, field.Balance))
			if sum, ok := plus(invoiced[order], invoices.value(r, field.Total)); ok {
				invoiced[order] = sum
			}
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
		open := reduced(creditOf(r), invoiced[r.ID])
		hasUnlinkedDraft := hasDraft[crm.RecordID{}] && x.order.value(r, field.InvoiceStatus).Str() == "all"
		if open.Int() <= 0 || x.isHistory(r) || !hasUnlinkedDraft && x.isFullyInvoiced(r, hasInvoice[r.ID], hasDraft[r.ID]) {
			continue
		}
		billed, drafted, err := x.billedThroughLines(v, r)
		if err != nil {
			return nil, err
		}
		if open = reduced(open, billed); open.Int() > 0 && !x.isFullyInvoiced(r, hasInvoice[r.ID], hasDraft[r.ID] || drafted) {
			amounts = append(amounts, open)
		}
	}
	return amounts, nil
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

// billedThroughLines looks at the invoices that bill lines of an order but do not link to the order itself. It returns
// the amount of those lines on the issued ones, with tax, and whether any is a draft.
func (x *orderEntities) billedThroughLines(v recordReader, order *crm.Record) (sum crm.Value, hasDraft bool, _ error) {
	billing, links := entity{v.Schema().Entity("invoice_line")}, &linkReader{schema: v.Schema(), load: v.Record}
	if x.order.value(order, field.InvoiceStatus).IsNull() || !billing.isChildOf("invoice") || billing.Field(field.OrderLine) == nil {
		return sum, false, nil
	}
	for line, err := range x.line.under(v, "order", order.ID) {
		if err != nil {
			return sum, false, err
		}
		for l, err := range v.Children(crm.Child{Entity: billing.Entity, Field: billing.Field(field.OrderLine)}, line.ID) {
			if err != nil {
				return sum, false, err
			}
			invoice := links.follow(billing.Row(l), field.Invoice)
			if !invoice.Exists() || invoice.Link(field.Order) == order.ID {
				continue
			}
			hasDraft = hasDraft || invoice.Text(field.Status) == "draft"
			if invoice.Text(field.Status) != "issued" {
				continue
			}
			for _, name := range []string{field.TaxableAmount, field.TaxShare} {
				if next, ok := plus(sum, billing.value(l, name)); ok {
					sum = next
				}
			}
		}
	}
	return sum, hasDraft, links.err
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
