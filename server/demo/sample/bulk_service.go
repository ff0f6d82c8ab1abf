package sample

import (
	"strconv"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

const dayMillis = 24 * 60 * 60 * 1000

// officeHour returns an instant between 08:00 and 18:00 UTC on the day.
func (g *bulkGenerator) officeHour(day int64) crm.Value {
	return crm.InstantMillis(day*dayMillis + int64(g.between(8*60, 18*60-1))*60_000)
}

var bulkActivities = []struct{ kind, direction, subject, body string }{
	{"call", "in", "Asked about delivery", "Wants the next delivery before noon. Promised to check with the warehouse."},
	{"call", "in", "Price enquiry", "Compares our list price with a competitor's; would sign for a year at five percent less."},
	{"call", "out", "Not reached", "Left a message to call back."},
	{"email", "out", "Quotation sent", "Sent the quotation for the quantities agreed on the phone, valid for 30 days."},
	{"email", "out", "Order confirmation", "Confirmed the order and the delivery date."},
	{"email", "out", "Reminder of payment", "Reminded of the open invoice; payment is on its way."},
	{"meeting", "", "Visit at the customer", "Walked through the stores together. Shelves and packaging are the next topics."},
	{"meeting", "", "Yearly review", "Went over volumes and complaints of the year. Content with service, wants fewer shipments."},
	{"letter", "out", "Catalog posted", "Posted the printed catalog and the price list."},
	{"fax", "in", "Order by fax", "Signed order form received by fax."},
	{"web_form", "in", "Request from the web site", "Asked for samples through the contact form."},
	{"chat", "in", "Question about stock", "Asked whether the article is in stock; it is."},
	{"note", "", "Change of warehouse", "Moves to a new warehouse in spring; check the shipping address before each order."},
	{"task", "", "Follow up", "Call and ask whether the offer arrived."},
	{"task", "", "Prepare framework contract", "Draft terms for twelve months."},
}

func (a *bulkAccount) activity() {
	t, day := pick(a.random, bulkActivities), a.day()
	var due crm.Value
	done := true
	if t.kind == "task" {
		dueDay := day + int64(a.between(3, 30))
		due, done = crm.DateDays(dueDay), dueDay < a.end-7 || a.chance(20)
	}
	var opportunity crm.RecordID
	if len(a.opportunities) > 0 && a.chance(30) {
		opportunity = pick(a.random, a.opportunities)
	}
	a.add(catalog.Activity, a.newID(),
		link(field.Owner, a.owner), choice(field.Kind, t.kind), text(field.Subject, t.subject), text(field.Body, t.body),
		cell{field.At, a.officeHour(day)}, link(field.Account, a.id), link(field.Contact, pick(a.random, a.contacts)),
		link(field.Opportunity, opportunity), boolean(field.Done, done), choice(field.Direction, t.direction), cell{field.DueDate, due})
}

var bulkCases = []struct{ subject, kind, text string }{
	{"Goods damaged in transit", "Complaint", "Two packages arrived crushed; photographs attached to the email."},
	{"Wrong quantity delivered", "Complaint", "The delivery note says ten, the box held eight."},
	{"Invoice does not match order", "Billing", "The discount agreed for the order is missing on the invoice."},
	{"Delivery is late", "Complaint", "The required date has passed and the tracking number shows no movement."},
	{"Question about a data sheet", "Question", "Needs the safety data sheet in the local language."},
	{"Return of unused goods", "Return", "Wants to send back one unopened case."},
}

// supportCase adds a case, which is open if it is less than 20 days old.
func (a *bulkAccount) supportCase() {
	t, day := pick(a.random, bulkCases), a.day()
	status, closed := "closed", a.officeHour(day+int64(a.between(0, 12)))
	if day+20 > a.end {
		status, closed = pick(a.random, []string{"new", "assigned", "pending"}), crm.Value{}
	}
	var order crm.RecordID
	if len(a.orders) > 0 {
		order = pick(a.random, a.orders)
	}
	a.cases++
	number := "CS-" + a.site.code + "-S" + strconv.Itoa(a.index+1) + "-" + strconv.Itoa(a.cases)
	a.add(catalog.Case, a.newID(),
		link(field.Owner, a.owner), text(field.Number, number), text(field.Subject, t.subject), choice(field.Status, status),
		choice(field.Priority, pick(a.random, []string{"low", "normal", "normal", "normal", "high", "urgent"})),
		choice(field.Type, t.kind), choice(field.Origin, pick(a.random, []string{"Phone", "Email", "Web", "Letter"})),
		link(field.Account, a.id), link(field.Contact, pick(a.random, a.contacts)), text(field.Description, t.text),
		cell{field.ClosedAt, closed}, boolean(field.Escalated, a.chance(6)), link(field.Order, order))
}
