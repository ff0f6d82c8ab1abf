package sample

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A line is a line of an opportunity, quote, order or invoice.
type line struct {
	product         *product
	quantity        int
	price, discount crm.Value
	orderLine       crm.RecordID
	invoiceLine     crm.RecordID
}

// newLines returns one to three lines for distinct products. Together they are worth about the given amount.
func (a *accountGenerator) newLines(euros int, on time.Time) (lines []line) {
	products := a.chooseProducts(on)
	for _, p := range products {
		l := line{product: p, quantity: max(2, euros*100/len(products)/int(p.cents)), price: a.country.price(p.cents)}
		if l.quantity > 20 {
			l.quantity -= l.quantity % 10
		}
		if a.discount > 0 {
			l.discount = crm.DecimalValue(a.discount, 0, "")
		}
		lines = append(lines, l)
	}
	return lines
}

// cells returns the fields of the line at index i that all documents share.
func (l line) cells(i int) []cell {
	return []cell{
		link(field.Product, l.product.id), integer(field.LineNumber, i+1), text(field.Description, l.product.name),
		quantity(l.quantity), {field.UnitPrice, l.price}, {field.Discount, l.discount},
	}
}

func (a *accountGenerator) taxRate() cell { return cell{field.TaxRate, a.country.taxRate()} }

// documentCells returns the fields that quotes, orders and invoices share.
func (a *accountGenerator) documentCells() []cell {
	return []cell{link(field.Owner, a.owner.ID), link(field.Account, a.id), link(field.Contact, a.contacts[0].id),
		text(field.Currency, a.country.currency), a.paymentTerms(),
		{field.BillingAddress, a.business.address}, {field.ShippingAddress, a.business.address}}
}

// total returns the total that the cluster derives for the lines, in minor units.
func (a *accountGenerator) total(lines []line) int64 {
	doc := derive.Document{Currency: a.country.currency}
	for _, l := range lines {
		doc.Lines = append(doc.Lines, derive.Line{Quantity: quantity(l.quantity).value, Price: l.price, Discount: l.discount, TaxRate: a.country.taxRate()})
	}
	t, err := doc.Totals()
	if err != nil {
		panic(err) // the amounts are small and in one currency
	}
	return t.Total.Int()
}

// An orderScenario describes how far an order has progressed.
type orderScenario struct {
	status             string
	ageDays            int    // days since the order date
	fromWonOpportunity bool   // it comes from a won opportunity and an accepted quote
	partlyShipped      bool   // half of the first line has shipped
	paidPercent        int    // percentage of the invoice that is paid; -1 if it is paid around its due date
	returnStatus       string // status of a return, if there is one
}

// currentOrders are orders that are in progress or need action. An invoice for an order that is 70 days
// old is overdue under all payment terms.
var currentOrders = []orderScenario{
	{status: "confirmed", fromWonOpportunity: true},
	{status: "invoiced", ageDays: 70},
	{status: "shipped", ageDays: 1},
	{status: "delivered", ageDays: 9, returnStatus: "announced"},
	{status: "invoiced", ageDays: 24, paidPercent: -1, returnStatus: "received"},
	{status: "confirmed", ageDays: 18, partlyShipped: true},
	{status: "open", ageDays: 1, fromWonOpportunity: true},
	{status: "invoiced", ageDays: 85, paidPercent: 50},
	{status: "draft"},
	{status: "on_hold", ageDays: 6},
	{status: "cancelled", ageDays: 33},
	{status: "invoiced", ageDays: 12},
	{status: "shipped", ageDays: 4, fromWonOpportunity: true},
	{status: "confirmed", ageDays: 3},
	{status: "invoiced", ageDays: 15, paidPercent: 100},
}

var carriers = []string{"Larkspur Parcel", "Larkspur Parcel", "Larkspur Parcel", "Blue Crane Express", "Blue Crane Express", "Tidewell Freight"}

// An order is an order that has been generated.
type order struct {
	id                          crm.RecordID
	lines                       []line
	ordered, shipped, delivered time.Time // zero if not yet
}

// addOrders adds the account's completed orders, and for larger active customers a current one. It returns the
// completed orders, oldest first.
func (a *accountGenerator) addOrders() []order {
	var completed []order
	for _, age := range a.orderAges() {
		s := orderScenario{status: "invoiced", ageDays: age, paidPercent: -1, fromWonOpportunity: a.chance(15)}
		if s.ageDays > 40 && a.chance(4) {
			s.returnStatus = "received"
		}
		completed = append(completed, a.addOrder(s))
	}
	if a.profile.orders >= 5 && a.profile.lapsedAge == 0 {
		a.addOrder(nextRoundRobin(a, "order", a.Name, currentOrders))
	}
	return completed
}

func (a *accountGenerator) addOrder(s orderScenario) order {
	a.beginStep()
	o := order{id: a.newID(), ordered: a.daysAgo(s.ageDays)}
	o.lines = a.newLines(a.orderValue(s, o.ordered), o.ordered)
	var opportunity, quote crm.RecordID
	if s.fromWonOpportunity {
		opportunity = a.addOpportunity(o.lines, "Closed Won", o.ordered.AddDate(0, 0, -a.between(30, 75)), o.ordered)
		quote = a.addQuote(o.lines, opportunity, "closed_accepted", o.ordered.AddDate(0, 0, -14), o.ordered.AddDate(0, 0, 16))
	}
	switch s.status {
	case "shipped":
		o.shipped = a.weekdayAfter(o.ordered, 2, 3)
	case "delivered", "invoiced":
		o.shipped = a.weekdayAfter(o.ordered, 1, 3)
		o.delivered = a.weekdayAfter(o.shipped, 1, 3)
	}
	reference := text(field.PurchaseOrder, a.digits("PO-#####"))
	cells := append(a.documentCells(), a.issueNumber(catalog.Order, o.ordered), choice(field.Status, s.status),
		date(field.OrderDate, o.ordered), date(field.RequiredDate, o.ordered.AddDate(0, 0, 14)),
		date(field.ShippedDate, o.shipped), text(field.ShipName, a.business.name), text(field.Region, a.City),
		text(field.Site, a.Name), reference, link(field.Opportunity, opportunity), link(field.Quote, quote))
	a.add(catalog.Order, o.id, o.ordered, cells...)
	for i := range o.lines {
		l := &o.lines[i]
		l.orderLine, l.invoiceLine = a.newID(), a.newID()
		a.add(catalog.OrderLine, l.orderLine, o.ordered, append(l.cells(i), a.taxRate(), link(field.Order, o.id))...)
	}
	if s.partlyShipped {
		half, shipped := o.lines[0], a.weekdayAfter(o.ordered, 2, 4)
		half.quantity /= 2
		a.addShipment(o.id, []line{half}, shipped, a.weekdayAfter(shipped, 1, 3))
	}
	if !o.shipped.IsZero() {
		a.addShipment(o.id, o.lines, o.shipped, o.delivered)
	}
	var returnID crm.RecordID
	if s.returnStatus != "" {
		returnID = a.addReturn(o, s.returnStatus)
	}
	if s.status == "invoiced" {
		a.addInvoice(o, s, reference, returnID)
	}
	return o
}

// addShipment adds a shipment, which is in transit if delivered is zero.
func (a *accountGenerator) addShipment(order crm.RecordID, lines []line, shipped, delivered time.Time) {
	id, status, packages := a.newID(), "delivered", a.between(2, 8)*len(lines)
	if delivered.IsZero() {
		status = "in_transit"
	}
	carrier, trackingNumber := pick(a.random, carriers), a.digits("TP##########")
	weight := crm.DecimalValue(int64(packages*a.between(80, 250)), 1, "")
	a.add(catalog.Shipment, id, shipped, link(field.Owner, a.owner.ID), link(field.Order, order), choice(field.Status, status),
		text(field.Carrier, carrier), text(field.TrackingNumber, trackingNumber),
		date(field.ShippedDate, shipped), date(field.DeliveredDate, delivered), text(field.ShipName, a.business.name),
		cell{field.ShippingAddress, a.business.address}, integer(field.Packages, packages), cell{field.Weight, weight})
	for i, l := range lines {
		a.add(catalog.ShipmentLine, a.newID(), shipped, link(field.Shipment, id),
			link(field.OrderLine, l.orderLine), link(field.Product, l.product.id),
			integer(field.LineNumber, i+1), quantity(l.quantity), text(field.Description, l.product.name))
	}
}

// addInvoice invoices the whole order on delivery and adds the payment, if any.
// If goods were returned, it adds a credit note for the return.
func (a *accountGenerator) addInvoice(o order, s orderScenario, reference cell, returnID crm.RecordID) {
	id, issuedOn := a.newID(), o.delivered
	number, due := a.issueNumber(catalog.Invoice, issuedOn), issuedOn.AddDate(0, 0, a.termsDays)
	cells := append(a.documentCells(), number, link(field.Order, o.id), choice(field.Status, "issued"),
		date(field.InvoiceDate, issuedOn), date(field.DueDate, due), reference)
	a.add(catalog.Invoice, id, issuedOn, cells...)
	for i, l := range o.lines {
		a.add(catalog.InvoiceLine, l.invoiceLine, issuedOn, append(l.cells(i), a.taxRate(), link(field.Invoice, id), link(field.OrderLine, l.orderLine))...)
	}
	amount := a.total(o.lines)
	if s.returnStatus == "received" {
		a.addCreditNote(id, returnID, o)
		amount -= a.total([]line{o.returnedLine()})
	}
	paidOn := nextWeekday(due.AddDate(0, 0, a.between(-5, 8)))
	if s.paidPercent >= 0 {
		amount, paidOn = amount*int64(s.paidPercent)/100, a.clampToNow(paidOn)
	}
	if amount > 0 && !paidOn.After(a.now) {
		methods := []string{"transfer", "transfer", "transfer", "direct_debit", "card"}
		a.add(catalog.Payment, a.newID(), paidOn, link(field.Owner, a.owner.ID), a.issueNumber(catalog.Payment, paidOn),
			link(field.Account, a.id), link(field.Invoice, id), date(field.PaymentDate, paidOn),
			cell{field.Amount, money(amount, a.country)}, choice(field.Method, pick(a.random, methods)),
			text(field.Reference, number.value.Str()))
	}
}

// returnedLine returns the part of the order that the customer sends back.
func (o order) returnedLine() line {
	l := o.lines[0]
	l.quantity = max(1, l.quantity/5)
	return l
}

func (a *accountGenerator) addCreditNote(invoice, returnID crm.RecordID, o order) {
	id, issuedOn, l := a.newID(), a.weekdayAfter(o.delivered, 6, 7), o.returnedLine()
	number := a.issueNumber(catalog.CreditNote, issuedOn)
	a.add(catalog.CreditNote, id, issuedOn,
		link(field.Owner, a.owner.ID), number, link(field.Invoice, invoice), link(field.ReturnOrder, returnID), choice(field.Status, "issued"),
		choice(field.Reason, "Return"), date(field.CreditDate, issuedOn), text(field.Currency, a.country.currency))
	a.add(catalog.CreditNoteLine, a.newID(), issuedOn, append(l.cells(0), a.taxRate(), link(field.CreditNote, id), link(field.InvoiceLine, l.invoiceLine))...)
}

func (a *accountGenerator) addReturn(o order, status string) crm.RecordID {
	id, issuedOn, l := a.newID(), a.weekdayAfter(o.delivered, 1, 4), o.returnedLine()
	reason, condition := pick(a.random, []string{"damaged", "wrong_goods", "not_wanted"}), "good"
	if reason == "damaged" {
		condition = reason
	}
	number := a.issueNumber(catalog.ReturnOrder, issuedOn)
	a.add(catalog.ReturnOrder, id, issuedOn,
		link(field.Owner, a.agent.ID), number, link(field.Order, o.id), choice(field.Status, status), choice(field.Reason, reason),
		date(field.ReturnDate, issuedOn), text(field.Site, a.Name))
	a.add(catalog.ReturnOrderLine, a.newID(), issuedOn, link(field.ReturnOrder, id), link(field.Product, l.product.id),
		quantity(l.quantity), choice(field.Condition, condition), text(field.Description, l.product.name))
	return id
}
