package sample

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// A leadScenario is a lead's status and the range of its age in days.
type leadScenario struct {
	status, rating string
	minAge, maxAge int
	description    string
}

var leadScenarios = []leadScenario{
	{"new", "warm", 0, 0, "Asked for the catalog and a price list."},
	{"in_process", "hot", 10, 50, "Is comparing suppliers for next year. Samples sent."},
	{"dead", "cold", 45, 360, "Has a long-term contract with another supplier."},
	{"assigned", "warm", 2, 20, "Wants a call about packaging for a new warehouse."},
	{"recycled", "cold", 60, 360, "No budget this year. Try again after the next budget round."},
	{"dead", "cold", 45, 360, "Did not reply to three calls and two emails."},
	{"in_process", "warm", 30, 120, "Interested in safety equipment. Waiting for quantities."},
	{"recycled", "warm", 60, 360, "The office move was postponed."},
	{"dead", "cold", 90, 360, "Volumes are below our minimum order."},
	{"recycled", "cold", 120, 360, "The buyer has left. Contact the successor."},
	{"dead", "cold", 120, 360, "Outside our delivery area."},
	{"dead", "cold", 45, 360, "Buys through a purchasing cooperative."},
	{"recycled", "warm", 45, 300, "The current contract ends next year."},
}

// addLeads adds leads at other companies and, for a recent account, the lead that
// it was converted from. Only recent accounts have one.
func (a *accountGenerator) addLeads(opportunity crm.RecordID) {
	a.beginStep()
	if a.profile.recentlyConverted {
		c := a.contacts[0]
		a.addLead(c.person, c.title, a.business, a.created.AddDate(0, 0, -a.between(7, 42)), link("owner", a.owner.ID), a.landline(1), choice("status", "converted"), choice("rating", "hot"),
			link("converted_account", a.id), link("converted_contact", c.id), link("converted_opportunity", opportunity), instant("converted_at", a.created))
	}
	for i := range leadsPerAccount {
		s, owner := nextRoundRobin(a, "lead", a.Name, leadScenarios), a.owner
		if s.status == "new" {
			owner = User{}
		}
		a.addLead(a.person(a.country), pick(a.random, jobs).title, a.newBusiness(1+i), a.daysAgo(a.between(s.minAge, s.maxAge)), link("owner", owner.ID), a.landline(1+maxContacts+i),
			choice("status", s.status), choice("rating", s.rating), text("description", s.description), integer("number_of_employees", a.between(10, 250)))
	}
}

func (a *accountGenerator) addLead(p person, title string, b business, created time.Time, cells ...cell) {
	a.add(catalog.Lead, a.newID(), created, append(cells, text("salutation", p.salutation(a.country)), text("first_name", p.first.native), text("last_name", p.last.native),
		text("title", title), text("company", b.name), choice("industry", b.industry), cell{"email", crm.EmailValue(p.email(b.domain))},
		cell{"website", crm.URLValue("https://www." + b.domain)}, cell{"address", b.address}, a.leadSource(), a.sourceCampaign(created), text("territory", a.Territory))...)
}

// leadSource returns a random lead source. Earlier entries of leadSources are more likely.
func (a *accountGenerator) leadSource() cell {
	return choice("lead_source", leadSources[min(a.rand.IntN(len(leadSources)), a.rand.IntN(len(leadSources)))])
}
