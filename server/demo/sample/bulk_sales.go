package sample

import (
	"strconv"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// pickProduct favors the products at the top of the price list.
func (g *bulkGenerator) pickProduct() *product {
	n := len(g.products)
	return &g.products[min(g.rand.IntN(n), g.rand.IntN(n))]
}

// bulkStages are the open stages in order, with their probability in percent.
var bulkStages = []struct {
	name        string
	probability int64
	forecast    string
}{{"Prospecting", 10, "Pipeline"}, {"Qualification", 25, "Pipeline"}, {"Proposal", 50, "BestCase"}, {"Negotiation", 75, "Forecast"}}

// opportunity adds an opportunity, which is open if its close date is in the future.
func (a *bulkAccount) opportunity() {
	id, p := a.newID(), a.pickProduct()
	engageDay := a.day()
	closeDay := engageDay + int64(a.between(30, 180))
	stage, probability, forecast, lostReason := "Closed Won", int64(100), "Closed", ""
	switch {
	case closeDay > a.end:
		s := pick(a.random, bulkStages)
		stage, probability, forecast = s.name, s.probability, s.forecast
	case a.chance(37):
		stage, probability, forecast = "Closed Lost", 0, "Omitted"
		lostReason = pick(a.random, []string{"Price", "Delivery time", "Bought elsewhere", "No budget", "No answer"})
	}
	nextStep := ""
	if closeDay > a.end {
		nextStep = pick(a.random, []string{"Send quotation", "Call back", "Visit with samples", "Agree on terms", "Wait for budget"})
	}
	a.opportunities = append(a.opportunities, id)
	a.add(catalog.Opportunity, id,
		link(field.Owner, a.owner), text(field.Name, a.name+": "+p.name), link(field.Account, a.id),
		link(field.Contact, pick(a.random, a.contacts)), link(field.Product, p.id),
		cell{field.Amount, money(a.country.fromEuroCents(p.cents*int64(a.between(8, 120))), a.country)},
		cell{field.CloseDate, crm.DateDays(closeDay)}, choice(field.Stage, stage),
		cell{field.Probability, crm.DecimalValue(probability, 0, "")}, choice(field.ForecastCategory, forecast),
		text(field.NextStep, nextStep), choice(field.Type, pick(a.random, []string{"New Business", "Existing Business"})),
		choice(field.LeadSource, pick(a.random, leadSources)),
		cell{field.EngageDate, crm.DateDays(engageDay)}, text(field.LostReason, lostReason), choice(field.Pipeline, "Sales"))
}

// order adds an order with its lines and, if it has shipped, its shipment.
func (a *bulkAccount) order() {
	id, ordered := a.newID(), a.day()
	status, shipped, delivered := a.orderProgress(ordered)
	shipTo := a.shippingAddress()
	freight := money(a.country.fromEuroCents(int64(a.between(490, 4900))), a.country)
	a.orders = append(a.orders, id)
	opIndex := len(a.ops)
	a.ops = append(a.ops, crm.Op{})
	total := a.lines(id)
	number := "ORD-" + a.site.code + "-S" + strconv.Itoa(a.index+1) + "-" + strconv.Itoa(len(a.orders))
	a.ops[opIndex] = create(catalog.Order, id,
		link(field.Owner, a.owner), text(field.Number, number), link(field.Account, a.id),
		link(field.Contact, pick(a.random, a.contacts)), choice(field.Status, status),
		cell{field.OrderDate, crm.DateDays(ordered)},
		cell{field.RequiredDate, crm.DateDays(ordered + int64(a.between(7, 28)))}, cell{field.ShippedDate, bulkDate(shipped)},
		text(field.ShipName, a.name), cell{field.ShippingAddress, shipTo}, cell{field.Freight, freight},
		text(field.Currency, a.country.currency), cell{field.Total, money(total, a.country)}, text(field.Region, a.site.City))
	if shipped != 0 {
		a.shipment(id, shipped, delivered, shipTo, freight)
	}
}

// orderProgress returns an order's status on the last day of the history, and the days on which it was
// shipped and delivered (0 if it was not).
func (a *bulkAccount) orderProgress(ordered int64) (status string, shipped, delivered int64) {
	if a.chance(4) {
		return "cancelled", 0, 0
	}
	shipped = ordered + int64(a.between(1, 14))
	delivered = shipped + int64(a.between(1, 7))
	switch {
	case shipped > a.end:
		return pick(a.random, []string{"draft", "open", "open", "confirmed", "confirmed", "on_hold"}), 0, 0
	case delivered > a.end:
		return "shipped", shipped, 0
	case delivered+10 > a.end:
		return "delivered", shipped, delivered
	}
	return "invoiced", shipped, delivered
}

// lines adds one to five order lines and returns their sum in minor units of the
// account's currency.
func (a *bulkAccount) lines(order crm.RecordID) (total int64) {
	for i := range a.between(1, 5) {
		p, quantity := a.pickProduct(), int64(a.between(1, 24))
		price := a.country.fromEuroCents(p.cents)
		discount := pick(a.random, []int64{0, 0, 0, 5, 10, 15})
		total += (price*quantity*(100-discount) + 50) / 100
		a.add(catalog.OrderLine, a.newID(),
			cell{field.Order, crm.LinkValue(order)}, cell{field.Product, crm.LinkValue(p.id)},
			cell{field.LineNumber, crm.IntegerValue(int64(i + 1))},
			cell{field.Quantity, crm.DecimalValue(quantity, 0, "")}, cell{field.UnitPrice, money(price, a.country)},
			cell{field.Discount, crm.DecimalValue(discount, 0, "")}, cell{field.Description, crm.TextValue(p.name)})
	}
	return total
}

func (a *bulkAccount) shipment(order crm.RecordID, shipped, delivered int64, shipTo, freight crm.Value) {
	status := "in_transit"
	if delivered != 0 {
		status = "delivered"
	}
	a.add(catalog.Shipment, a.newID(),
		link(field.Owner, a.owner), link(field.Order, order),
		text(field.Carrier, pick(a.random, []string{"Northern Parcel", "Harbour Freight Lines", "Blue Crane Express"})),
		text(field.TrackingNumber, a.digits("TP############")), choice(field.Status, status),
		cell{field.ShippedDate, crm.DateDays(shipped)}, cell{field.DeliveredDate, bulkDate(delivered)},
		text(field.ShipName, a.name), cell{field.ShippingAddress, shipTo}, cell{field.Freight, freight},
		cell{field.Weight, crm.DecimalValue(int64(a.between(500, 400_000)), 3, "")}, cell{field.Packages,
			crm.IntegerValue(int64(a.between(1, 12)))})
}

// bulkDate returns the date of a day since 1970-01-01, or null for 0.
func bulkDate(day int64) crm.Value {
	if day == 0 {
		return crm.Value{}
	}
	return crm.DateDays(day)
}
