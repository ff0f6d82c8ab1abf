// Package catalog defines the built-in entities, which form the initial schema of a new cluster. Entity
// and field IDs are part of the storage format: never change or reuse them.
package catalog

import (
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// IDs of the built-in entities. They share the IDs below [crm.FirstCustomEntity] with the system entities of
// package crm, in no particular order.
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
	SalesTarget     crm.EntityID = 190

	Calendar     crm.EntityID = 48
	ServiceLevel crm.EntityID = 49
	Queue        crm.EntityID = 50
	Article      crm.EntityID = 51

	Allocation         crm.EntityID = 52
	ReturnOrder        crm.EntityID = 54
	ReturnOrderLine    crm.EntityID = 55
	SavedView          crm.EntityID = 56
	Favorite           crm.EntityID = 57
	MassUpdate         crm.EntityID = 58
	MassUpdatePart     crm.EntityID = 59
	ExchangeRate       crm.EntityID = 60
	ShipmentLine       crm.EntityID = 61
	DuplicateDismissal crm.EntityID = 62
	Share              crm.EntityID = 63

	Consent       crm.EntityID = 64
	RetentionRule crm.EntityID = 65
	Processing    crm.EntityID = 66

	SavedReport    crm.EntityID = 67
	Dashboard      crm.EntityID = 68
	DashboardCard  crm.EntityID = 69
	ReportSchedule crm.EntityID = 70

	File crm.EntityID = 71

	Message crm.EntityID = 73

	Letterhead crm.EntityID = 76

	Follow            crm.EntityID = 77
	NotificationState crm.EntityID = 78
	SavedReply        crm.EntityID = 79

	MessageTemplate crm.EntityID = 100
	Suppression     crm.EntityID = 101

	WebForm crm.EntityID = 105

	PriceBook crm.EntityID = 133
	Team      crm.EntityID = 134

	TaxRate     crm.EntityID = 140
	PaymentTerm crm.EntityID = 141
)

// Entities returns new copies of the built-in entity definitions. Each entity comes after the entities
// that it links to, so every prefix of the list is a valid schema.
func Entities() []*crm.Entity {
	return []*crm.Entity{
		user(), team(), priceBook(), taxRate(), paymentTerm(),
		queue(), calendar(), serviceLevel(), article(), product(), price(), account(), contact(), pipeline(), stage(),
		campaign(), opportunity(), opportunityLine(), stageChange(), contactRole(), competitor(), lead(),
		allocation(), salesTarget(),
		quote(), quoteLine(), order(), orderLine(), shipment(), shipmentLine(),
		invoice(), invoiceLine(), returnOrder(), returnOrderLine(), creditNote(), creditNoteLine(), payment(), supportCase(), message(), activity(), feedback(),
		savedView(), favorite(), massUpdate(), massUpdatePart(), duplicateDismissal(), share(),
		exchangeRate(), consent(), campaignMember(), retentionRule(), processingActivity(),
		savedReport(), dashboard(), dashboardCard(), reportSchedule(), file(), letterhead(),
		follow(), notificationState(), savedReply(),
		messageTemplate(), suppression(), heldEmail(), webForm(),
	}
}

// Builtins returns the properties that the definitions declare.
func Builtins() crm.Builtins { return builtins() }

var builtins = sync.OnceValue(func() crm.Builtins { return crm.BuiltinsOf(Entities()) })

// Ops returns the ops that define the built-in entities, in the order of Entities.
func Ops() []crm.Op {
	var ops []crm.Op
	for _, e := range Entities() {
		ops = append(ops, crm.MetadataOps(e)...)
	}
	return ops
}

// Requests returns the requests that define the built-in entities, in the order of Entities. It packs the
// ops into as few mutations as possible, because each mutation makes every node rebuild the schema.
func Requests(actor string) []crm.Request {
	var opsByEntity [][]crm.Op
	for _, e := range Entities() {
		opsByEntity = append(opsByEntity, crm.MetadataOps(e))
	}
	var out []crm.Request
	for _, ops := range crm.PackEdits(opsByEntity) {
		out = append(out, crm.Request{Actor: actor, Intent: "catalog.install", Ops: ops})
	}
	return out
}
