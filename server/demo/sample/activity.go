package sample

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An activityTopic is the text of an activity.
type activityTopic struct {
	kind, direction, subject, body string
	minutes                        int // 0 if it has no duration
}

var pastActivities = []activityTopic{
	{"call", "out", "Check-in call", "Volumes are steady. Wants to hear about new packaging lines.", 15},
	{"call", "in", "Price inquiry", "Is comparing our prices with a competitor's and would commit to a year for 5% less.", 10},
	{"call", "in", "Question about delivery times", "Needs deliveries before noon. Confirmed this with the warehouse.", 5},
	{"email", "out", "Sent the price list", "Sent the current price list and catalog.", 0},
	{"email", "in", "Request for samples", "Asked for samples of work gloves in three sizes.", 0},
	{"meeting", "", "Site visit", "Toured the warehouse. Shelving and packaging are the next topics.", 90},
	{"meeting", "", "Account review", "Discussed volumes and service. Would prefer fewer, larger shipments.", 60},
	{"note", "", "Purchasing process", "Large orders need approval from the managing director.", 0},
}

var plannedActivities = []activityTopic{
	{"meeting", "", "Quarterly review", "Go through volumes, open orders and plans for next quarter.", 60},
	{"call", "out", "Follow-up call", "Ask how the evaluation is going.", 30},
	{"meeting", "", "Product demo", "Bring samples and the new catalog.", 90},
	{"call", "out", "Pricing call", "Discuss volume discounts.", 30},
	{"meeting", "", "Site visit", "Meet the warehouse manager.", 60},
}

var taskSubjects = []string{"Send updated pricing", "Call about the budget", "Prepare the supply agreement", "Send product samples", "Confirm delivery dates",
	"Schedule a site visit", "Check stock for the next order", "Email the meeting notes", "Ask for a referral"}

// Each user's tasks and appointments are this many days from today, in order.
// Negative values are overdue.
var (
	taskDays        = []int{0, -2, 1, 3, 0, 2, -6, 5, 12, 4, 20, 9, 6, 15, 30, 10, -1, 18, 25, 8}
	appointmentDays = []int{0, 1, 2, 3, 7, 4, 1, 9, 5, 14, 2, 11, 6, 21, 8, 16, 3, 12, 27, 18}
)

// addActivities adds the account's past activities, one open task and one planned
// appointment. The last two are about the open opportunity, unless that has gone quiet.
func (a *accountGenerator) addActivities(opportunity crm.RecordID) {
	a.beginStep()
	age := int(a.now.Sub(a.created) / (24 * time.Hour))
	for i := range 1 + a.profile.orders/3 {
		at := a.daysAgo(a.between(0, min(age, 25+90*i)))
		if at.Before(a.created) {
			at = a.created
		}
		a.addActivity(pick(a.random, pastActivities), at, at, boolean(field.Done, true))
	}

	planned, about := a.daysAgo(min(age, a.between(7, 12))), []cell{link(field.Opportunity, opportunity)}
	if quiet := nextRoundRobin(a, "quiet", a.owner.Email, []bool{false, false, true, false}); quiet {
		about = nil
	}
	task := activityTopic{kind: "task", subject: nextRoundRobin(a, "task", a.owner.Email, taskSubjects)}
	due := a.scheduled(nextRoundRobin(a, "due", a.owner.Email, taskDays))
	a.addActivity(task, planned, planned, append(about, boolean(field.Done, false), date(field.DueDate, due))...)
	at := a.scheduled(nextRoundRobin(a, "appointment", a.owner.Email, appointmentDays))
	a.addActivity(nextRoundRobin(a, "planned", a.owner.Email, plannedActivities), planned, at, append(about, boolean(field.Done, false))...)
}

// scheduled returns a time during office hours in about n days. It avoids weekends
// except today, so that something is due today on any day of the week.
func (a *accountGenerator) scheduled(n int) time.Time {
	switch {
	case n < 0:
		return a.daysAgo(-n)
	case n == 0:
		return a.officeTime(0)
	}
	return a.daysAhead(n)
}

func (a *accountGenerator) addActivity(t activityTopic, created, at time.Time, cells ...cell) {
	if t.minutes > 0 {
		cells = append(cells, integer(field.DurationMinutes, t.minutes))
	}
	if t.kind == "meeting" {
		cells = append(cells, instant(field.EndsAt, at.Add(time.Duration(t.minutes)*time.Minute)), text(field.Location, a.business.address.Address().Street))
	}
	id := a.newID()
	cells = append(cells, link(field.Owner, a.owner.ID), choice(field.Kind, t.kind), choice(field.Direction, t.direction),
		text(field.Subject, t.subject), text(field.Body, t.body), instant(field.At, at),
		link(field.Account, a.id), link(field.Contact, pick(a.random, a.contacts).id))
	a.add(catalog.Activity, id, created, cells...)
}
