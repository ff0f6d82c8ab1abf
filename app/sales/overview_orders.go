package sales

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// What is shown of the parts of an order. At most maxParts of each are.
const (
	lineFields     = "line_number product description quantity unit_price discount amount shipped invoiced"
	shipmentFields = "carrier tracking_number status shipped_date delivered_date"
	maxParts       = 100
)

// order writes an order with its lines and shipments, and by how many days it is late.
func (o *overview) order(e *crm.Entity, rec *crm.Record, fields []*crm.Field) {
	o.out = append(o.out, `{"record":`...)
	o.record(e, rec, fields)
	o.out = strconv.AppendInt(append(o.out, `,"days_late":`...), daysLate(e, rec, o.today), 10)
	o.parts("lines", "order_line", lineFields, rec.ID)
	o.parts("shipments", "shipment", shipmentFields, rec.ID)
	o.out = append(o.out, '}')
}

// daysLate returns by how many days the order left later than was asked for, or has not
// left yet; 0 if it is in time.
func daysLate(e *crm.Entity, rec *crm.Record, today int64) int64 {
	value := func(name string) crm.Value {
		if f := e.Field(name); f != nil {
			return rec.Value(f.ID)
		}
		return crm.Value{}
	}
	due, shipped := value("required_date"), value("shipped_date")
	switch status := value("status").Str(); {
	case due.IsNull(), status == "draft", status == "cancelled":
		return 0
	case !shipped.IsNull():
		return max(0, shipped.Int()-due.Int())
	case slices.Contains([]string{"shipped", "delivered", "invoiced"}, status):
		return 0 // when it left was not entered
	}
	return max(0, today-due.Int())
}

func (o *overview) parts(name, entity, fields string, order crm.RecordID) {
	o.out = append(append(append(o.out, `,"`...), name...), `":[`...)
	e := o.rd.Schema().Entity(entity)
	if e != nil && e.Field("order") != nil && e.Field("order").Kind == crm.Link {
		shown := fieldsOf(e, fields)
		o.v.Expand = fieldsOf(e, "product")
		var list []*crm.Record
		for part, err := range o.rd.Children(crm.Child{Entity: e, Field: e.Field("order")}, order) {
			if err != nil || len(list) == maxParts {
				o.err = cmp.Or(o.err, err)
				break
			}
			list = append(list, part)
		}
		if number := e.Field("line_number"); number != nil { // the ids of copied lines are in no order
			slices.SortStableFunc(list, func(a, b *crm.Record) int { return crm.Compare(a.Value(number.ID), b.Value(number.ID)) })
		}
		for i, part := range list {
			if i > 0 {
				o.out = append(o.out, ',')
			}
			o.record(e, part, shown)
		}
		o.rd.Scanned += len(list)
	}
	o.out = append(o.out, ']')
}

// owed is what a customer has to pay in one currency.
type owed struct{ balance, overdue crm.Value }

// balance writes what is left of all invoices that were issued, a currency at a time,
// [{"balance":…,"overdue":…}], and of several currencies what it comes to.
func (o *overview) balance() {
	sums := map[string]owed{}
	l, ok := o.listOf(section{entity: "invoice", where: `status == "issued" && payment_status != "settled"`})
	l.Limit = query.MaxLimit
	for ok && o.err == nil {
		found, err := o.rd.List(l)
		o.err = err
		o.rd.Scanned += found.Scanned
		for _, rec := range found.Records {
			o.owe(sums, l.Entity, rec)
		}
		l.Cursor = found.Next
		ok = found.Next != ""
	}
	o.out = append(o.out, `,"balance":[`...)
	for i, currency := range slices.Sorted(maps.Keys(sums)) {
		if i > 0 {
			o.out = append(o.out, ',')
		}
		o.owed(sums[currency])
	}
	o.out = append(o.out, ']')
	if len(sums) > 1 && o.err == nil {
		o.inAll(sums)
	}
}

func (o *overview) owed(sum owed) {
	o.out = app.AppendValue(append(o.out, `{"balance":`...), sum.balance)
	o.out = app.AppendValue(append(o.out, `,"overdue":`...), sum.overdue)
	o.out = append(o.out, '}')
}

// inAll writes "in_all", the sums at the newest exchange rates in the customer's currency, else
// the organisation's own, with the day of the oldest of these rates, or "unrated", the currencies that stand in the way of that.
func (o *overview) inAll(sums map[string]owed) {
	to := cmp.Or(o.currency, derive.OwnCurrency(o.rd.Schema()))
	if to == "" {
		return
	}
	currencies := slices.Sorted(maps.Keys(sums))
	rates, scanned, err := latestRates(o.rd, append(currencies, to), o.today)
	o.rd.Scanned += scanned
	if o.err = err; err != nil {
		return
	}
	zero := crm.DecimalValue(0, derive.MinorDigits(to), to)
	all, unrated, since := owed{zero, zero}, []string{}, o.today
	for _, currency := range currencies {
		f, from, ok := rates.Between(currency, to).On(o.today)
		if !ok || !all.add(f, sums[currency], to) {
			unrated = append(unrated, currency)
		}
		since = min(since, from)
	}
	if len(unrated) > 0 {
		o.out = app.AppendStrings(append(o.out, `,"unrated":`...), unrated)
		return
	}
	o.out = append(o.out, `,"in_all":`...)
	o.owed(all)
	o.out = app.AppendValue(append(o.out, `,"rates_since":`...), crm.DateDays(since))
}

// add adds what is owed in another currency; false if that does not fit.
func (all *owed) add(f derive.Factor, sum owed, to string) bool {
	for _, part := range []struct {
		to   *crm.Value
		from crm.Value
	}{{&all.balance, sum.balance}, {&all.overdue, sum.overdue}} {
		v, fits := f.Convert(part.from, to)
		next, fitsToo := crm.Add(*part.to, v)
		if !fits || !fitsToo {
			return false
		}
		*part.to = next
	}
	return true
}

func (o *overview) owe(sums map[string]owed, e *crm.Entity, rec *crm.Record) {
	balance, due := e.Field("balance"), e.Field("due_date")
	if balance == nil || due == nil || rec.Value(balance.ID).IsNull() {
		return
	}
	v := rec.Value(balance.ID)
	late := crm.DecimalValue(0, v.Scale(), v.Currency())
	if d := rec.Value(due.ID); !d.IsNull() && d.Int() < o.today {
		late = v
	}
	sum := sums[v.Currency()]
	total, fits := crm.Add(sum.balance, v)
	overdue, fitsToo := crm.Add(sum.overdue, late)
	if !fits || !fitsToo {
		o.err = cmp.Or(o.err, error(&crm.Error{Code: crm.CodeInvalid, Item: "balance", Message: "the invoices come to more than fits; look at their amounts"}))
		return
	}
	sums[v.Currency()] = owed{total, overdue}
}
