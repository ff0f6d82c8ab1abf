package sample

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// adminActivities is the week of Admin.
var adminActivities = []struct {
	kind, subject string
	days, hour    int // days from today, negative if overdue; hour in UTC
}{
	{"task", "Approve the credit limit requests", -2, 9},
	{"task", "Review overdue receivables", 0, 9},
	{"meeting", "Pipeline review with the branch managers", 0, 13},
	{"task", "Update the exchange rates", 1, 9},
	{"meeting", "Credit review with Finance", 2, 10},
	{"task", "Approve the new price list", 3, 9},
	{"meeting", "Forecast review", 4, 14},
	{"task", "Review user roles and permissions", 5, 9},
}

// adminOpportunities are head office's own opportunities. They have no account, because every account
// belongs to a branch.
var adminOpportunities = []struct {
	name, stage, nextStep string
	euros                 int64
	days                  int // until the close date
}{
	{"Aldmoor Hotels: group supply agreement", "Negotiation", "Agree on rebates", 84_000, 9},
	{"Tessary Logistics: packaging tender", "Proposal", "Present the bid", 56_500, 24},
	{"Ombrey Stores: safety equipment contract", "Qualification", "Ask for volumes by country", 32_000, 75},
}

// adminOps creates the open activities and opportunities of Admin. Amounts are in the base currency.
func (c *Company) adminOps() []crm.Op {
	year, month, today := c.now.UTC().Date()
	// Only today can be on a weekend, so that something is due on any day of the week.
	schedule := func(days, hour int) time.Time {
		t := time.Date(year, month, today+days, hour, 0, 0, 0, time.UTC)
		if days > 0 {
			return nextWeekday(t)
		}
		return t
	}
	var ops []crm.Op
	for _, a := range adminActivities {
		created, at := schedule(-7, 9), schedule(a.days, a.hour)
		cells := []cell{instant(field.At, created), date(field.DueDate, at)}
		if a.kind == "meeting" {
			cells = []cell{instant(field.At, at), instant(field.EndsAt, at.Add(time.Hour)),
				integer(field.DurationMinutes, 60), text(field.Location, "Head office")}
		}
		ops = append(ops, create(catalog.Activity, sharedID(catalog.Activity, a.subject), append(cells, createdAt(created), link(field.Owner, Admin.ID),
			choice(field.Kind, a.kind), text(field.Subject, a.subject), boolean(field.Done, false))...))
	}
	for _, o := range adminOpportunities {
		created := schedule(-35, 9)
		amount := cell{field.Amount, crm.DecimalValue(o.euros*100, 2, BaseCurrency)}
		ops = append(ops, create(catalog.Opportunity, sharedID(catalog.Opportunity, o.name),
			createdAt(created), link(field.Owner, Admin.ID), text(field.Name, o.name),
			choice(field.Stage, o.stage), text(field.NextStep, o.nextStep), amount, choice(field.Type, "New Business"),
			date(field.EngageDate, created), date(field.CloseDate, schedule(o.days, 9))))
	}
	return ops
}
