package sales

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// The fields shown for an order's lines and shipments. At most maxChildren of each are shown.
const (
	lineFields     = "line_number product description quantity unit_price discount amount shipped invoiced"
	shipmentFields = "carrier tracking_number status shipped_date delivered_date"
	maxChildren    = 100
)

// writeOrder writes an order with its lines, its shipments and the number of days it is late.
func (o *overviewWriter) writeOrder(e *crm.Entity, rec *crm.Record, fields []*crm.Field) {
	o.out = append(o.out, `{"record":`...)
	o.writeRecord(e, rec, fields)
	o.out = strconv.AppendInt(append(o.out, `,"days_late":`...), daysLate(e, rec, o.today), 10)
	o.writeChildren("lines", "order_line", lineFields, rec.ID)
	o.writeChildren("shipments", "shipment", shipmentFields, rec.ID)
	o.out = append(o.out, '}')
}

// daysLate returns the number of days by which the order shipped late or, if it has not shipped, is
// overdue. It returns 0 for an order that is on time.
func daysLate(e *crm.Entity, rec *crm.Record, today int64) int64 {
	order := e.Row(rec)
	due, shipped := order.Value(field.RequiredDate), order.Value(field.ShippedDate)
	switch status := order.Text(field.Status); {
	case due.IsNull(), status == "draft", status == "cancelled":
		return 0
	case !shipped.IsNull():
		return max(0, shipped.Int()-due.Int())
	case slices.Contains([]string{"shipped", "delivered", "invoiced"}, status):
		return 0 // the ship date was not recorded
	}
	return max(0, today-due.Int())
}

func (o *overviewWriter) writeChildren(name, entity, fields string, order crm.RecordID) {
	o.out = append(append(append(o.out, `,"`...), name...), `":[`...)
	e := o.rd.Schema().Entity(entity)
	if e != nil && e.Field(field.Order) != nil && e.Field(field.Order).Kind == crm.Link {
		childFields := fieldsOf(e, fields)
		o.enc.Expand = fieldsOf(e, "product")
		var list []*crm.Record
		for part, err := range o.rd.Children(crm.Child{Entity: e, Field: e.Field(field.Order)}, order) {
			if err != nil || len(list) == maxChildren {
				o.err = cmp.Or(o.err, err)
				break
			}
			list = append(list, part)
		}
		if number := e.Field(field.LineNumber); number != nil { // lines copied from another document have IDs that are not in line order
			slices.SortStableFunc(list, func(a, b *crm.Record) int { return crm.Compare(a.Value(number.ID), b.Value(number.ID)) })
		}
		for i, part := range list {
			if i > 0 {
				o.out = append(o.out, ',')
			}
			o.writeRecord(e, part, childFields)
		}
		o.rd.RecordsScanned += len(list)
	}
	o.out = append(o.out, ']')
}

// receivable is what a customer owes in one currency.
type receivable struct{ balance, overdue, unallocated crm.Value }

func (r *receivable) parts() [3]*crm.Value {
	return [3]*crm.Value{&r.balance, &r.overdue, &r.unallocated}
}

// writeBalance writes the outstanding balance of all issued invoices, less the payments that have none, for each
// currency; see [api.Balance]. It converts nothing, because each amount is owed in its own currency.
func (o *overviewWriter) writeBalance() {
	sums := map[string]receivable{}
	o.forEach(section{entity: "invoice", where: catalog.OutstandingInvoices}, func(row crm.Row) {
		r := receivable{balance: row.Value(field.Balance)}
		if due := row.Value(field.DueDate); !due.IsNull() && due.Int() < o.today && r.balance.Int() > 0 {
			r.overdue = r.balance
		}
		o.add(sums, r)
	})
	o.forEach(section{entity: "invoice", where: catalog.PrepaidDrafts}, func(row crm.Row) {
		o.add(sums, receivable{balance: row.Value(field.Paid).Negate()})
	})
	o.forEach(section{entity: "payment", where: catalog.UnallocatedPayments}, func(row crm.Row) {
		o.add(sums, receivable{balance: row.Value(field.Amount).Negate(), unallocated: row.Value(field.Amount)})
	})
	o.out = append(o.out, `,"balance":[`...)
	for i, currency := range slices.Sorted(maps.Keys(sums)) {
		if i > 0 {
			o.out = append(o.out, ',')
		}
		o.writeReceivable(sums[currency])
	}
	o.out = append(o.out, ']')
}

func (o *overviewWriter) writeReceivable(sum receivable) {
	switch { // credit offsets the invoices that are not yet due, and then those that are
	case sum.balance.Int() <= 0:
		sum.overdue = crm.DecimalValue(0, sum.overdue.Scale(), sum.overdue.Currency())
	case crm.Compare(sum.overdue, sum.balance) > 0:
		sum.overdue = sum.balance
	}
	o.out = app.AppendValue(append(o.out, `{"balance":`...), sum.balance)
	o.out = app.AppendValue(append(o.out, `,"overdue":`...), sum.overdue)
	if sum.unallocated.Int() != 0 {
		o.out = app.AppendValue(append(o.out, `,"unallocated":`...), sum.unallocated)
	}
	o.out = append(o.out, '}')
}

// forEach calls fn for each of the customer's records that the section selects.
func (o *overviewWriter) forEach(s section, fn func(crm.Row)) {
	if l, ok := o.sectionQuery(s); ok && o.err == nil {
		err := forEachRow(o.rd, l, fn)
		o.err = cmp.Or(o.err, err)
	}
}

// forEachRow calls fn for the records on all pages of a list.
func forEachRow(rd *app.Reader, l query.List, fn func(crm.Row)) error {
	for l.Limit = query.MaxLimit; ; {
		page, err := rd.List(l)
		rd.RecordsScanned += page.Scanned
		for _, rec := range page.Records {
			fn(l.Entity.Row(rec))
		}
		if l.Cursor = page.Next; page.Next == "" || err != nil {
			return err
		}
	}
}

func balanceTooLargeError() error {
	const message = "the total of the invoices and payments is too large; check their amounts"
	return &crm.Error{Code: crm.CodeInvalid, Item: "balance", Message: message}
}

// add adds r to the sum for its currency. Parts of r that are Null count as zero.
func (o *overviewWriter) add(sums map[string]receivable, r receivable) {
	if r.balance.Kind() != crm.Decimal {
		return
	}
	sum, zero := sums[r.balance.Currency()], crm.DecimalValue(0, r.balance.Scale(), r.balance.Currency())
	for i, total := range sum.parts() {
		v := *r.parts()[i]
		if v.IsNull() {
			v = zero
		}
		var fits bool
		if *total, fits = crm.Add(*total, v); !fits {
			o.err = cmp.Or(o.err, balanceTooLargeError())
			return
		}
	}
	sums[r.balance.Currency()] = sum
}
