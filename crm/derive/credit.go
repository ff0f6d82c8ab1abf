package derive

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/invariant"
)

const day = 24 * time.Hour

// A creditDemand is the credit that an order needs: its total minus the payments and credits on its
// invoices.
type creditDemand struct {
	required crm.Value
	limitID  crm.RecordID // credit limit that applies, or zero
}

type creditUsage struct {
	limitID crm.RecordID // credit limit, or zero
	amount  crm.Value
}

func (x *quotaTracker) creditUsageOf(order *crm.Record) creditUsage {
	if order == nil || order.Deleted {
		return creditUsage{}
	}
	return creditUsage{x.order.Row(order).Link(field.CreditLimit), x.order.value(order, field.CreditUsed)}
}

// releaseCredit releases any credit that the order no longer needs.
func (x *quotaTracker) releaseCredit(change *orderChange) error {
	previous, retained := x.creditUsageOf(change.was), crm.Value{}
	sameLimit := !previous.limitID.IsZero() &&
		x.order.Row(change.was).Link(field.Account) == x.order.Row(change.now).Link(field.Account) &&
		x.siteOf(change.was) == x.siteOf(change.now)
	if previous.limitID.IsZero() && x.inventoryPhase(change.now) == "" {
		return nil
	}
	limit, err := x.limitFor(change, sameLimit)
	if err != nil || limit == nil && previous.limitID.IsZero() {
		return err
	}
	sameLimit = sameLimit && limit != nil && limit.ID == previous.limitID
	if limit != nil {
		change.credit.limitID = limit.ID
		if change.credit.required, err = x.owed(change, limit); err != nil {
			return err
		}
	}
	sameLimit = sameLimit || x.order.redirectedByMerge(change.was, change.now, field.Account)
	switch {
	case sameLimit && previous.amount.Currency() == change.credit.required.Currency() || change.credit.required.IsNull():
		retained = previous.amount
	case !sameLimit && limit != nil && x.predatesQuota(change, limit):
		change.credit.required = crm.Value{}
	}
	if x.inventoryPhase(change.now) == "kept" {
		change.credit.required = minValue(retained, change.credit.required)
	}
	return x.setCreditUsed(change, previous, minValue(retained, change.credit.required))
}

// limitFor returns the credit limit for the order: the one it already uses if sameLimit is true, otherwise
// its account's, otherwise the site's shared limit.
func (x *quotaTracker) limitFor(change *orderChange, sameLimit bool) (current *crm.Record, err error) {
	if sameLimit {
		if current, err = x.Record(x.creditLimit.ID, x.order.Row(change.was).Link(field.CreditLimit)); err != nil ||
			current != nil && !current.Deleted {
			return current, err
		}
	}
	for _, account := range []crm.RecordID{x.order.Row(change.now).Link(field.Account), {}} {
		r, err := x.Record(x.creditLimit.ID, CreditLimitID(x.siteOf(change.now), account))
		if err != nil || r != nil && !r.Deleted {
			return r, err
		}
	}
	return current, nil
}

// owed returns the amount that the customer will owe for the order, or Null if nothing. An amount without
// a currency takes the limit's currency.
func (x *quotaTracker) owed(change *orderChange, limit *crm.Record) (crm.Value, error) {
	sum := x.order.value(change.now, field.Total)
	if x.inventoryPhase(change.now) == "" || sum.IsNull() {
		return crm.Value{}, nil
	}
	invoice := x.order.entityNamed(x.Draft, "invoice")
	tracksPayments := invoice.compatibleField(field.Paid) != nil &&
		invoice.Field(field.Order) != nil && invoice.Field(field.Order).Kind == crm.Link
	if tracksPayments && (change.was != nil || change.billingChanged) {
		unpaid, replaced := times(sum, 0), false
		for r, err := range x.Children(crm.Child{Entity: invoice.Entity, Field: invoice.Field(field.Order)}, change.id) {
			if err != nil {
				return sum, err
			}
			for _, name := range []string{field.Paid, field.Credited} {
				if remaining, ok := plus(sum, times(invoice.value(r, name), -1)); ok {
					sum = remaining
				}
			}
			if next, ok := plus(unpaid, invoice.value(r, field.Balance)); ok {
				unpaid = next
			}
			replaced = replaced || invariant.FullyCredited(invoice.Entity, r)
		}
		if replaced { // a fully credited invoice may have been replaced by a new one
			sum = maxValue(sum, unpaid)
		}
	}
	if sum.Int() <= 0 {
		return crm.Value{}, nil
	}
	if sum.Currency() == "" {
		sum = crm.DecimalValue(sum.Int(), sum.Scale(), x.creditLimit.value(limit, field.Granted).Currency())
	}
	return sum, nil
}

// reserveCredit reserves the additional credit that the order needs, if enough is available.
func (x *quotaTracker) reserveCredit(change *orderChange) error {
	used := x.creditUsageOf(change.now)
	if change.credit.limitID.IsZero() || crm.Compare(change.credit.required, used.amount) <= 0 {
		return nil
	}
	limit, err := x.Record(x.creditLimit.ID, change.credit.limitID)
	if err != nil {
		return err
	}
	additional, ok := plus(change.credit.required, times(used.amount, -1))
	if !ok {
		additional = change.credit.required
	}
	available := x.creditLimit.available(limit)
	if !limit.Deleted && !change.approved && (additional.Currency() != available.Currency() || crm.Compare(additional, available) > 0) {
		change.addShortfall("credit", additional, available, x.siteOf(change.now))
		return nil
	}
	return x.setCreditUsed(change, used, change.credit.required)
}

// setCreditUsed changes the order's credit usage from previous to amount and updates the credit limits.
func (x *quotaTracker) setCreditUsed(change *orderChange, previous creditUsage, amount crm.Value) error {
	limit := crm.Value{}
	if !amount.IsNull() {
		limit = crm.LinkValue(change.credit.limitID)
	}
	if err := x.setOrderField(change, field.CreditUsed, amount); err != nil {
		return err
	}
	x.Set(change.now, x.order.Field(field.CreditLimit).ID, limit)
	from, err := x.countedUsage(previous)
	if err != nil {
		return err
	}
	to, err := x.countedUsage(x.creditUsageOf(change.now))
	if err != nil {
		return err
	}
	return x.moveUsage(x.creditLimit, field.Used, from.limitID, from.amount, to.limitID, to.amount)
}

// countedUsage returns usage if it counts against its credit limit, and zero otherwise. Usage in a
// different currency than the limit does not count; it exists only if head office approved the order.
func (x *quotaTracker) countedUsage(usage creditUsage) (creditUsage, error) {
	if usage.limitID.IsZero() {
		return usage, nil
	}
	limit, err := x.Record(x.creditLimit.ID, usage.limitID)
	if limit == nil || err != nil || x.creditLimit.value(limit, field.Granted).Currency() != usage.amount.Currency() {
		return creditUsage{}, err
	}
	return usage, nil
}
