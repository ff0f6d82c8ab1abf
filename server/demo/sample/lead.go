package sample

import (
	"cmp"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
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

// addLeads adds leads at other companies, and one that was converted: to the account if that is recent, and otherwise
// to one of its contacts.
func (a *accountGenerator) addLeads(opportunity crm.RecordID) {
	a.beginStep()
	c, converted := a.contacts[len(a.contacts)-1], a.created
	if !a.profile.recentlyConverted {
		converted, opportunity = a.daysAgo(a.between(60, min(340, cmp.Or(a.profile.firstAge, historyDays)))), crm.RecordID{}
	}
	firstContact := converted.AddDate(0, 0, -a.between(7, 42))
	a.addLead(c.person, c.title, a.business, firstContact, "converted",
		link(field.Owner, a.owner.ID), a.landline(len(a.contacts)), choice(field.Rating, "hot"),
		integer(field.NumberOfEmployees, a.employees), link(field.ConvertedAccount, a.id), link(field.ConvertedContact, c.id),
		link(field.ConvertedOpportunity, opportunity), instant(field.ConvertedAt, converted))
	for i := range leadsPerAccount {
		s, owner := nextRoundRobin(a, "lead", a.Name, leadScenarios), a.owner
		if s.status == "new" {
			owner = User{}
		}
		p, job, employer := a.person(a.country), pick(a.random, jobs), a.newBusiness(1+i)
		created := a.daysAgo(a.between(s.minAge, s.maxAge))
		a.addLead(p, job.title, employer, created, s.status, link(field.Owner, owner.ID), a.landline(1+maxContacts+i),
			choice(field.Rating, s.rating), text(field.Description, s.description),
			integer(field.NumberOfEmployees, a.between(5, 25)*a.between(2, 9)))
	}
}

func (a *accountGenerator) addLead(p person, title string, b business, created time.Time, status string, cells ...cell) {
	id := a.newID()
	cells = append(cells, text(field.Salutation, p.salutation(a.country)),
		text(field.FirstName, p.first.native), text(field.LastName, p.last.native),
		text(field.Title, title), text(field.Company, b.name), choice(field.Industry, b.industry),
		cell{field.Email, crm.EmailValue(p.email(b.domain))}, cell{field.Website, crm.URLValue("https://www." + b.domain)},
		cell{field.Address, b.address}, choice(field.Status, status),
		a.leadSource(status), a.sourceCampaign(created), text(field.Territory, a.Territory))
	a.add(catalog.Lead, id, created, cells...)
}
