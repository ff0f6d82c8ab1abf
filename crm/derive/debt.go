package derive

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

const day = 24 * time.Hour

// A debt is what an order takes of a credit limit: its total, less what its invoices have
// been paid and credited.
type debt struct {
	want  crm.Value
	limit crm.RecordID // that it draws on, zero if none
}

type loan struct {
	of     crm.RecordID // credit limit; zero: none
	amount crm.Value
}

func (x *escrow) loanOf(order *crm.Record) loan {
	if order == nil || order.Deleted {
		return loan{}
	}
	return loan{x.order.link(order, "credit_limit"), x.order.value(order, "credit_used")}
}

// releaseCredit has the order use no more credit than it needs.
func (x *escrow) releaseCredit(s *sale) error {
	had, now := x.loanOf(s.was), crm.Value{}
	same := !had.of.IsZero() && x.order.link(s.was, "account") == x.order.link(s.now, "account") && x.siteOf(s.was) == x.siteOf(s.now)
	if had.of.IsZero() && x.phase(s.now) == "" {
		return nil
	}
	limit, err := x.limitFor(s, same)
	if err != nil || limit == nil && had.of.IsZero() {
		return err
	}
	same = same && limit != nil && limit.ID == had.of
	if limit != nil {
		s.credit.limit = limit.ID
		if s.credit.want, err = x.owed(s, limit); err != nil {
			return err
		}
	}
	same = same || x.order.led(s.was, s.now, "account")
	switch {
	case same && had.amount.Currency() == s.credit.want.Currency() || s.credit.want.IsNull():
		now = had.amount
	case !same && limit != nil && x.isOld(s, limit):
		s.credit.want = crm.Value{}
	}
	if x.phase(s.now) == "kept" {
		s.credit.want = least(now, s.credit.want)
	}
	return x.lend(s, had, least(now, s.credit.want))
}

// limitFor returns the credit limit that goes for the order: the one that it draws on
// already, that of its account, or that of all customers of its site.
func (x *escrow) limitFor(s *sale, same bool) (own *crm.Record, err error) {
	if same {
		if own, err = x.Record(x.limit.ID, x.order.link(s.was, "credit_limit")); err != nil || own != nil && !own.Deleted {
			return own, err
		}
	}
	for _, account := range []crm.RecordID{x.order.link(s.now, "account"), {}} {
		r, err := x.Record(x.limit.ID, CreditLimitID(x.siteOf(s.now), account))
		if err != nil || r != nil && !r.Deleted {
			return r, err
		}
	}
	return own, nil
}

// owed returns what the customer will owe for the order, Null for nothing. An amount
// without a currency is in that of the limit.
func (x *escrow) owed(s *sale, limit *crm.Record) (crm.Value, error) {
	sum := x.order.value(s.now, "total")
	if x.phase(s.now) == "" || sum.IsNull() {
		return crm.Value{}, nil
	}
	if invoice := x.order.of(x.Draft, "invoice"); invoice.field("paid") != nil && invoice.Field("order") != nil && invoice.Field("order").Kind == crm.Link && (s.was != nil || s.billed) {
		for r, err := range x.Children(crm.Child{Entity: invoice.Entity, Field: invoice.Field("order")}, s.id) {
			if err != nil {
				return sum, err
			}
			for _, name := range []string{"paid", "credited"} {
				if less, ok := plus(sum, times(invoice.value(r, name), -1)); ok {
					sum = less
				}
			}
		}
	}
	if sum.Int() <= 0 {
		return crm.Value{}, nil
	}
	if sum.Currency() == "" {
		sum = crm.DecimalValue(sum.Int(), sum.Scale(), x.limit.value(limit, "granted").Currency())
	}
	return sum, nil
}

// takeCredit gives the order the credit that it lacks, if there is enough.
func (x *escrow) takeCredit(s *sale) error {
	used := x.loanOf(s.now)
	if s.credit.limit.IsZero() || crm.Compare(s.credit.want, used.amount) <= 0 {
		return nil
	}
	limit, err := x.Record(x.limit.ID, s.credit.limit)
	if err != nil {
		return err
	}
	need, ok := plus(s.credit.want, times(used.amount, -1))
	if !ok {
		need = s.credit.want
	}
	left := x.limit.left(limit)
	if !limit.Deleted && !s.approved && (need.Currency() != left.Currency() || crm.Compare(need, left) > 0) {
		s.lacks("credit", need, left, x.siteOf(s.now))
		return nil
	}
	return x.lend(s, used, s.credit.want)
}

// lend notes how much credit the order uses, which had so much until now.
func (x *escrow) lend(s *sale, had loan, amount crm.Value) error {
	limit := crm.Value{}
	if !amount.IsNull() {
		limit = crm.LinkValue(s.credit.limit)
	}
	if err := x.note(s, "credit_used", amount); err != nil {
		return err
	}
	x.Set(s.now, x.order.Field("credit_limit").ID, limit)
	from, err := x.onBooks(had)
	if err != nil {
		return err
	}
	to, err := x.onBooks(x.loanOf(s.now))
	if err != nil {
		return err
	}
	return x.shift(x.limit, "used", from.of, from.amount, to.of, to.amount)
}

// onBooks returns what of a loan its limit knows. One in another currency, which head
// office has approved, has no place there.
func (x *escrow) onBooks(l loan) (loan, error) {
	if l.of.IsZero() {
		return l, nil
	}
	limit, err := x.Record(x.limit.ID, l.of)
	if limit == nil || err != nil || x.limit.value(limit, "granted").Currency() != l.amount.Currency() {
		return loan{}, err
	}
	return l, nil
}
