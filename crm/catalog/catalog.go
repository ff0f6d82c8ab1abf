// Package catalog holds the stock entities as data: what a new cluster knows
// before anyone adds a field. Numbers of entities and fields are part of the
// format: they are never changed and never reused.
package catalog

import "github.com/tradepost-crm/tradepost/crm"

// The numbers of the stock entities. Territories, sites and nodes are entities
// of package crm itself.
const (
	Account        crm.EntityID = 16
	Contact        crm.EntityID = 17
	Product        crm.EntityID = 18
	Order          crm.EntityID = 19
	OrderLine      crm.EntityID = 20
	Shipment       crm.EntityID = 21
	Opportunity    crm.EntityID = 22
	Activity       crm.EntityID = 23
	Case           crm.EntityID = 24
	User           crm.EntityID = 25
	Lead           crm.EntityID = 26
	Quote          crm.EntityID = 27
	QuoteLine      crm.EntityID = 28
	Invoice        crm.EntityID = 29
	InvoiceLine    crm.EntityID = 30
	CreditNote     crm.EntityID = 31
	CreditNoteLine crm.EntityID = 32
	Payment        crm.EntityID = 33

	Pipeline        crm.EntityID = 34
	Stage           crm.EntityID = 35
	StageChange     crm.EntityID = 36
	ContactRole     crm.EntityID = 37
	Competitor      crm.EntityID = 38
	OpportunityLine crm.EntityID = 39
	Feedback        crm.EntityID = 40
	Price           crm.EntityID = 41

	Calendar     crm.EntityID = 48
	ServiceLevel crm.EntityID = 49
	Queue        crm.EntityID = 50
	Article      crm.EntityID = 51

	Allowance       crm.EntityID = 52
	CreditLimit     crm.EntityID = 53
	ReturnOrder     crm.EntityID = 54
	ReturnOrderLine crm.EntityID = 55
	SavedView       crm.EntityID = 56
	Favourite       crm.EntityID = 57
	MassUpdate      crm.EntityID = 58
	MassUpdatePart  crm.EntityID = 59
	ExchangeRate    crm.EntityID = 60
	ShipmentLine    crm.EntityID = 61
	Distinction     crm.EntityID = 62
	Share           crm.EntityID = 63

	Consent       crm.EntityID = 64
	RetentionRule crm.EntityID = 65
	Processing    crm.EntityID = 66

	SavedReport    crm.EntityID = 67
	Dashboard      crm.EntityID = 68
	DashboardCard  crm.EntityID = 69
	ReportSchedule crm.EntityID = 70

	File     crm.EntityID = 71
	FilePart crm.EntityID = 72

	Message crm.EntityID = 73

	Letterhead crm.EntityID = 76
)

// Entities returns fresh definitions of the stock entities. An entity comes
// after those it links to, so that every prefix of the list is a schema.
func Entities() []*crm.Entity {
	return []*crm.Entity{
		user(), queue(), calendar(), serviceLevel(), article(), product(), price(), account(), contact(), pipeline(), stage(), opportunity(), opportunityLine(), stageChange(), contactRole(), competitor(), lead(),
		allowance(), creditLimit(),
		quote(), quoteLine(), order(), orderLine(), shipment(), shipmentLine(),
		invoice(), invoiceLine(), creditNote(), creditNoteLine(), returnOrder(), returnOrderLine(), payment(), supportCase(), message(), activity(), feedback(),
		savedView(), favourite(), massUpdate(), massUpdatePart(), distinction(), share(),
		exchangeRate(), consent(), retentionRule(), processing(),
		savedReport(), dashboard(), dashboardCard(), reportSchedule(), file(), filePart(), letterhead(),
	}
}

// Ops returns the ops that define the stock entities, in the order of Entities.
func Ops() []crm.Op {
	var ops []crm.Op
	for _, e := range Entities() {
		ops = append(ops, crm.MetadataOps(e)...)
	}
	return ops
}

// Requests returns what defines the stock entities, in the order of Entities. They are as few as fit
// into Mutations, because every node builds the whole schema anew for each.
func Requests(actor string) []crm.Request {
	var steps [][]crm.Op
	for _, e := range Entities() {
		steps = append(steps, crm.MetadataOps(e))
	}
	var out []crm.Request
	for _, ops := range crm.Pack(steps) {
		out = append(out, crm.Request{Actor: actor, Intent: "catalog.install", Ops: ops})
	}
	return out
}
