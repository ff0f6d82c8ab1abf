package sample

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A caseTopic is the text of a case: what the customer reports, the first reply,
// the customer's answer to it, and the resolution.
type caseTopic struct {
	subject, kind, queue, article          string
	description, reply, answer, resolution string
}

var caseTopics = []caseTopic{
	{"Goods damaged in transit", "Complaint", ServiceQueue, damageArticle, "Two packages arrived crushed.",
		"We are sorry about that. Could you send us photos of the packages?",
		"I have just emailed the photos.", "Shipped replacements and filed a claim with the carrier."},
	{"Question about an invoice", "Billing", billingQueue, invoiceArticle, "Our accounts team cannot match the invoice to a purchase order.",
		"Which purchase order number do you have on file?",
		"I have emailed you a copy of the purchase order.", "Confirmed the reference and sent a copy of the invoice."},
	{"Wrong quantity delivered", "Complaint", ServiceQueue, damageArticle, "The delivery is two units short of the packing slip.",
		"We are checking with the warehouse. Were all packages sealed on arrival?", "Yes, they were all sealed.", "Shipped the missing units at no charge."},
	{"Safety data sheet needed", "Question", ServiceQueue, dataSheetArticle, "We need the safety data sheet for the floor cleaner for an audit.",
		"Which language do you need it in?", "English is fine, thank you.", "Emailed the current safety data sheet."},
	{"Cannot find a delivery", "Complaint", ServiceQueue, trackingArticle, "Tracking shows the shipment as delivered, but our warehouse cannot find it.",
		"We have asked the carrier for proof of delivery. Does your site have a second entrance?",
		"Yes, there is a loading dock at the back.", "The goods were found at the loading dock."},
	{"Can we return surplus stock?", "Return", ServiceQueue, returnsArticle, "We ordered more than we need.",
		"Unopened goods can be returned. How many units are left?",
		"Only a few. We may use them next month after all.", "The customer decided to keep the goods."},
}

// A caseScenario is the state of a case relative to its service level.
type caseScenario struct {
	status, priority      string
	age                   time.Duration
	escalated             bool
	handledByAccountOwner bool // the account's owner handles it
}

var currentCases = []caseScenario{
	{status: "new", priority: "high", age: 40 * time.Minute, handledByAccountOwner: true},      // first response due soon
	{status: "assigned", priority: "urgent", age: 7 * 24 * time.Hour, escalated: true},         // resolution overdue
	{status: "pending", priority: "normal", age: 50 * time.Hour},                               // waiting for the customer
	{status: "assigned", priority: "normal", age: 20 * time.Hour, handledByAccountOwner: true}, // on schedule
	{status: "new", priority: "low", age: 30 * time.Hour},                                      // first response overdue
	{status: "assigned", priority: "high", age: 28 * time.Hour},                                // on schedule
	{status: "new", priority: "normal", age: 10 * time.Minute},                                 // just received
	{status: "closed", priority: "normal", age: 4 * 24 * time.Hour},                            // just resolved
	{status: "assigned", priority: "normal", age: 3*24*time.Hour + 5*time.Hour},                // resolution due soon
	{status: "duplicate", priority: "normal", age: 6 * 24 * time.Hour},
	{status: "rejected", priority: "low", age: 12 * 24 * time.Hour},
}

// addCases adds closed cases about some of the completed orders, a current case
// for larger customers, and the customer's survey response.
func (a *accountGenerator) addCases(orders []order) {
	if len(orders) == 0 {
		return
	}
	for _, o := range orders {
		if a.chance(14) {
			topic := pick(a.random, caseTopics)
			priority := pick(a.random, []string{"low", "normal", "normal", "normal", "high"})
			opened := a.weekdayAfter(o.delivered, 1, 2)
			a.addCase(topic, caseScenario{status: "closed", priority: priority}, o.id, opened)
		}
	}
	if len(orders) >= 6 && a.profile.lapsedAge == 0 {
		s := nextRoundRobin(a, "case", a.Name, currentCases)
		a.addCase(nextRoundRobin(a, "topic", a.Name, caseTopics), s, orders[len(orders)-1].id, a.now.Add(-s.age).Truncate(time.Minute))
	}
	a.beginStep()
	a.addFeedback("nps", pick(a.random, []int{10, 10, 9, 9, 9, 9, 8, 8, 7, 6, 4}), a.daysAgo(a.between(1, 180)), crm.RecordID{})
}

func (a *accountGenerator) addCase(topic caseTopic, s caseScenario, order crm.RecordID, opened time.Time) {
	id, customer := a.newID(), a.contacts[0].id
	var owner User
	var responded, closed time.Time
	var resolution string
	switch {
	case s.handledByAccountOwner:
		owner = a.owner
	case s.status != "new":
		owner = a.agent
	}
	if s.status != "new" {
		responded = opened.Add(time.Duration(a.between(15, 240)) * time.Minute)
	}
	switch s.status {
	case "closed":
		closed, resolution = a.weekdayAfter(responded, 1, 2), topic.resolution
	case "duplicate", "rejected":
		closed = responded
	}
	a.beginStep()
	number := a.issueNumber(catalog.Case, opened)
	origin := pick(a.random, []string{"Web", "Web", "Email", "Phone"})
	a.add(catalog.Case, id, opened,
		link(field.Owner, owner.ID), number, text(field.Subject, topic.subject), text(field.Description, topic.description),
		choice(field.Status, s.status), choice(field.Priority, s.priority), choice(field.Type, topic.kind),
		choice(field.Origin, origin), link(field.Account, a.id), link(field.Contact, customer), link(field.Order, order),
		link(field.Queue, queueID(topic.queue)), link(field.Article, sharedID(catalog.Article, topic.article)),
		boolean(field.Escalated, s.escalated), instant(field.RespondedAt, responded),
		instant(field.ClosedAt, closed), text(field.Resolution, resolution))
	switch s.status {
	case "pending":
		a.addMessage(id, owner.Email, responded, topic.reply)
	case "assigned", "closed":
		a.addMessage(id, owner.Email, responded, topic.reply)
		a.addMessage(id, access.CustomerActor(customer), responded.Add(time.Duration(a.between(10, 90))*time.Minute), topic.answer)
	}
	if s.status == "closed" {
		a.addFeedback("csat", pick(a.random, []int{5, 5, 5, 5, 4, 4, 4, 3, 2}), a.weekdayAfter(closed, 1, 2), id)
	}
}

// addMessage adds a message in its own request, because the cluster derives its
// direction from the request's actor.
func (a *accountGenerator) addMessage(supportCase crm.RecordID, author string, at time.Time, body string) {
	a.messages = append(a.messages, crm.Request{Actor: author, Intent: "sample.message",
		Ops: []crm.Op{create(catalog.Message, a.newID(), createdAt(at), link(field.Case, supportCase), text(field.Body, body))}})
}

// addFeedback adds a survey response with a comment that suits the score.
func (a *accountGenerator) addFeedback(kind string, score int, at time.Time, supportCase crm.RecordID) {
	outOfTen := score
	if kind == "csat" {
		outOfTen *= 2
	}
	comments := []string{"It took too long to get an answer.", "Deliveries have been unreliable lately."}
	switch {
	case outOfTen >= 9:
		comments = []string{"Fast and friendly, as always.", "Our account manager knows our business.", "No complaints at all.", ""}
	case outOfTen >= 7:
		comments = []string{"Good service, but prices could be better.", "Fine overall.", ""}
	}
	a.add(catalog.Feedback, a.newID(), at, link(field.Owner, a.owner.ID), choice(field.Kind, kind),
		integer(field.Score, score), text(field.Comment, pick(a.random, comments)),
		instant(field.GivenAt, at), link(field.Account, a.id), link(field.Contact, a.contacts[0].id), link(field.Case, supportCase))
}
