package derive

import (
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// isReply reports whether an activity is addressed to the customer by a person.
func isReply(r crm.Row) bool {
	return r.Text(field.Direction) == "out" && !r.Value(field.ThirdParty).Bool() && r.Text(field.Automatic) == ""
}

// isResponse reports whether an activity is a reply that has reached the customer, or is on its way.
func isResponse(r crm.Row) bool {
	return isReply(r) && !isUnansweredCall(r) && r.Text(field.Delivery) != catalog.DeliveryDraft && !isUndelivered(r)
}

// isUndelivered reports whether an email has failed, or has bounced for its first recipient, who is the customer.
func isUndelivered(r crm.Row) bool {
	if delivery := r.Text(field.Delivery); delivery != catalog.DeliveryBounced {
		return delivery == catalog.DeliveryFailed
	}
	first, others, _ := strings.Cut(strings.ToLower(r.Text(field.Recipients)), ",")
	return others+r.Text(field.Copies)+r.Text(field.BlindCopies) == "" ||
		strings.Contains("\n"+strings.ToLower(r.Text(field.DeliveryNote)), "\n"+first+":")
}

// repeatsPortalMessage reports whether the customer can read an email's text in the portal.
func repeatsPortalMessage(r crm.Row) bool { return r.Text(field.Channel) == "portal" }

// withdrawReplies undoes the effects of a reply that fails, bounces or is canceled. It is no longer the first response,
// and a case that was closed or set to pending with it returns to its owner, in either order of the two edits.
func withdrawReplies(d *decide.Draft) error {
	step := reopenStep{entity{d.Schema().Entity("case")}, d}
	if step.compatibleField(field.Status) == nil {
		return nil
	}
	for was, now := range d.Changes() {
		var err error
		switch e := entityOf(d, now); {
		case was == nil || now.Deleted || d.DescribesPast(now):
		case e.name() == "case" && step.isActive(was) && step.isAnswered(now) && !d.Optimistic():
			err = step.keepUnanswered(was, now)
		case e.name() == "activity" && e.Row(was).Has(field.Delivery) && isResponse(e.Row(was)) &&
			isReply(e.Row(now)) && !isResponse(e.Row(now)) && !repeatsPortalMessage(e.Row(now)):
			err = step.withdraw(e.Row(now))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isAnswered reports whether a case has a status that an agent sets with a reply.
func (step reopenStep) isAnswered(c *crm.Record) bool {
	status := step.Row(c).Text(field.Status)
	return status == "pending" || status == "closed"
}

func (step reopenStep) withdraw(reply crm.Row) error {
	d, at := step.d, reply.Value(field.At).Int()
	c, err := entity{reply.Entity}.linkedRecord(d, reply.Record, field.Case)
	if c == nil || !d.Writable(c) {
		return err
	}
	found, err := step.repliesTo(c)
	if err != nil {
		return err
	}
	if !step.hasEnteredValue(c, field.RespondedAt) && step.value(c, field.RespondedAt).Int() >= at {
		step.setIfValid(d, c, field.RespondedAt, found.first)
	}
	if step.isAnswered(c) && (found.last.IsNull() || found.last.Int() < at) &&
		step.Row(c).Cell(field.Status).Stamp.HLC.Millis() >= reply.Value(field.CreatedAt).Int() {
		step.setIfValid(d, c, field.PausedAt, crm.Value{}) // the customer has been waiting all the time
		step.reopen(c)
	}
	return nil
}

// replyAndCloseTime is the longest time between the two requests with which an agent sends a reply and closes its case.
const replyAndCloseTime = 10 * time.Second

// keepUnanswered restores the status of a case if its last reply has failed, and the author of the edit cannot know that.
func (step reopenStep) keepUnanswered(was, now *crm.Record) error {
	d := step.d
	found, err := step.repliesTo(now)
	reply := found.undelivered
	if !reply.Exists() || !found.last.IsNull() && found.last.Int() >= reply.Value(field.At).Int() {
		return err
	}
	isJustSent := reply.Text(field.CreatedBy) == d.Mutation().Actor &&
		d.Now().Millis()-reply.Value(field.CreatedAt).Int() < replyAndCloseTime.Milliseconds()
	if isJustSent || !d.Saw(reply.Cell(field.Delivery).Stamp) {
		step.setIfValid(d, now, field.Status, step.value(was, field.Status))
	}
	return err
}

// replies summarizes what the company has written to the customer of a case.
type replies struct {
	first, last crm.Value // the times of the responses; Null if there is none
	undelivered crm.Row   // the latest reply that was not delivered, if any
}

func (r *replies) addResponse(at crm.Value) {
	if at.IsNull() {
		return
	}
	if r.first.IsNull() || at.Int() < r.first.Int() {
		r.first = at
	}
	if r.last.IsNull() || at.Int() > r.last.Int() {
		r.last = at
	}
}

func (step reopenStep) repliesTo(c *crm.Record) (out replies, _ error) {
	for _, name := range []string{"message", "activity"} {
		e := step.entityNamed(step.d, name)
		if e.Entity == nil || e.Field(field.Case) == nil {
			continue
		}
		for r, err := range step.d.Children(crm.Child{Entity: e.Entity, Field: e.Field(field.Case)}, c.ID) {
			if err != nil {
				return replies{}, err
			}
			switch row := e.Row(r); {
			case name == "message" && !e.isFromCustomer(r):
				out.addResponse(row.Value(field.CreatedAt))
			case isResponse(row):
				out.addResponse(row.Value(field.At))
			case isReply(row) && isUndelivered(row) && !repeatsPortalMessage(row):
				if !out.undelivered.Exists() || row.Value(field.At).Int() > out.undelivered.Value(field.At).Int() {
					out.undelivered = row
				}
			}
		}
	}
	return out, nil
}
