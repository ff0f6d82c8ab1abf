package sample

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A stageScenario is an open opportunity. Later stages close sooner.
type stageScenario struct {
	stage, nextStep  string
	minDays, maxDays int  // until the close date; negative if it has passed
	quoted           bool // it has a quote
}

var stageScenarios = []stageScenario{
	{"Negotiation", "Agree on payment terms", 2, 10, true},
	{"Prospecting", "Book a first meeting", 90, 150, false},
	{"Proposal", "Follow up on the quote", 10, 25, true},
	{"Qualification", "Confirm the budget", 70, 120, false},
	{"Qualification", "Visit the site", 50, 90, false},
	{"Proposal", "Send samples", 35, 70, false},
	{"Prospecting", "Meet the head of purchasing", 30, 55, false},
	{"Negotiation", "Collect feedback on the trial", 20, 40, false},
	{"Proposal", "Ask for a decision date", -9, -3, true},
	{"Prospecting", "Send the catalog", 100, 180, false},
	{"Qualification", "Ask for annual volumes", 60, 110, false},
	{"Qualification", "Review current suppliers", 45, 80, false},
	{"Prospecting", "Call the office manager", 80, 160, false},
}

var (
	openQuoteStatuses = []string{"negotiation", "delivered", "draft", "confirmed", "on_hold"}
	competitors       = []string{"Ostrelle Wholesale", "Quillon Supply", "Yarrowby Trading"}
	lostReasons       = []string{"Price", "Delivery time", "Chose a competitor", "No budget"}
)

// addOpportunities adds the account's open opportunity, whose ID it returns, and
// sometimes a lost one. Won opportunities are added with their orders.
func (a *accountGenerator) addOpportunities() crm.RecordID {
	s := nextRoundRobin(a, "stage", a.owner.Email, stageScenarios)
	created, closeDate := a.daysAgo(a.between(25, 70)), a.daysAhead(a.between(s.minDays, s.maxDays))
	if a.profile.recentlyConverted {
		created = a.created
	}
	a.beginStep()
	lines := a.newLines(a.between(6000, 20_000), created)
	openID := a.addOpportunity(lines, s.stage, created, closeDate, text(field.NextStep, s.nextStep))
	a.add(catalog.ContactRole, a.newID(), created, link(field.Opportunity, openID), link(field.Contact, a.contacts[0].id),
		choice(field.Role, "decision_maker"), boolean(field.Primary, true))
	if s.quoted {
		a.addQuote(lines, openID, nextRoundRobin(a, "quote", a.Name, openQuoteStatuses), a.weekdayAfter(created, 14, 20), closeDate.AddDate(0, 0, 14))
		a.add(catalog.Competitor, a.newID(), created, link(field.Opportunity, openID), text(field.Name, pick(a.random, competitors)),
			text(field.Strengths, "Lower list prices"), text(field.Weaknesses, "No local warehouse"))
	}
	if a.profile.orders > 0 && nextRoundRobin(a, "lost", a.owner.Email, []bool{true, false}) {
		closed := a.daysAgo(a.between(10, cmp.Or(a.profile.firstAge, historyDays-40)))
		lines := a.newLines(a.between(8000, 26_000), closed)
		lostID := a.addOpportunity(lines, "Closed Lost", closed.AddDate(0, 0, -a.between(35, 70)), closed, text(field.LostReason, pick(a.random, lostReasons)))
		if status := nextRoundRobin(a, "lost quote", a.Name, []string{"closed_lost", "closed_dead", ""}); status != "" {
			a.addQuote(lines, lostID, status, closed.AddDate(0, 0, -21), closed.AddDate(0, 0, 9))
		}
	}
	return openID
}

// addOpportunity adds an opportunity. The cluster derives its amount from the
// lines and its probability from the stage.
func (a *accountGenerator) addOpportunity(lines []line, stage string, created, closeDate time.Time, cells ...cell) crm.RecordID {
	id, kind := a.newID(), "Existing Business"
	if a.profile.orders == 0 {
		kind = "New Business"
	}
	topic := strings.ToLower(lines[0].product.family.name) + " " + pick(a.random, []string{"contract", "renewal", "for the new site", "bulk order", "tender"})
	cells = append(cells, link(field.Owner, a.owner.ID), text(field.Name, a.business.shortName+": "+topic),
		link(field.Account, a.id), link(field.Contact, a.contacts[0].id),
		choice(field.Stage, stage), date(field.EngageDate, created), date(field.CloseDate, closeDate),
		choice(field.Type, kind), a.leadSource(stage), a.sourceCampaign(created))
	a.add(catalog.Opportunity, id, created, cells...)
	for i, l := range lines {
		a.add(catalog.OpportunityLine, a.newID(), created, append(l.cells(i), link(field.Opportunity, id))...)
	}
	a.addStageHistory(id, stage, created, a.clampToNow(closeDate))
	return id
}

// A stageStep is an open stage with the relative time that opportunities spend in it.
type stageStep struct {
	name     string
	duration int
	optional bool // some opportunities skip it
}

var (
	stageSteps = []stageStep{{"Prospecting", 2, false}, {"Qualification", 4, true}, {"Proposal", 8, false}, {"Negotiation", 3, false}}
	lostStages = []string{"Proposal", "Proposal", "Qualification", "Negotiation", "Proposal", "Prospecting", "Proposal", "Proposal", "Qualification"}
)

// addStageHistory adds the changes that led an opportunity to its stage between created and end.
func (a *accountGenerator) addStageHistory(id crm.RecordID, stage string, created, end time.Time) {
	lastOpen := stage
	if stage == "Closed Lost" {
		lastOpen = nextRoundRobin(a, "lost stage", a.Name, lostStages)
	}
	var path []stageStep
	total := 0
	for _, s := range stageSteps {
		if !s.optional || s.name == lastOpen || a.chance(85) {
			s.duration *= a.between(2, 4)
			path, total = append(path, s), total+s.duration
		}
		if s.name == lastOpen {
			break
		}
	}
	if !slices.ContainsFunc(path, func(s stageStep) bool { return s.name == stage }) {
		path = append(path, stageStep{name: stage})
	}
	at := created
	for i, to := range path[1:] {
		stayed := end.Sub(created) / time.Duration(total) * time.Duration(path[i].duration)
		at = at.Add(stayed)
		a.add(catalog.StageChange, id.Derive(to.name), at, link(field.Opportunity, id), choice(field.FromStage, path[i].name),
			choice(field.ToStage, to.name), integer(field.StayedSeconds, int(stayed.Seconds())))
	}
}

func (a *accountGenerator) addQuote(lines []line, opportunity crm.RecordID, status string, issuedOn, validUntil time.Time) crm.RecordID {
	id := a.newID()
	cells := append(a.documentCells(), a.issueNumber(catalog.Quote, issuedOn), choice(field.Status, status),
		date(field.QuoteDate, issuedOn), date(field.ValidUntil, validUntil), link(field.Opportunity, opportunity))
	a.add(catalog.Quote, id, issuedOn, cells...)
	for i, l := range lines {
		a.add(catalog.QuoteLine, a.newID(), issuedOn, append(l.cells(i), a.taxRate(), link(field.Quote, id))...)
	}
	return id
}
