package derive

import (
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// reopenCases returns a case to the help desk when its customer writes or calls, on any channel. If that is concurrent
// with closing the case, it ends up open in either order.
func reopenCases(d *decide.Draft) error {
	step := reopenStep{entity{d.Schema().Entity("case")}, d}
	if step.compatibleField(field.Status) == nil {
		return nil
	}
	for was, now := range d.Changes() {
		var err error
		switch e := entityOf(d, now); {
		case e.name() == "case" && now.Merged() && was != nil && !was.Deleted:
			err = step.reopenSurvivor(was)
		case now.Deleted || d.DescribesPast(now) || d.Migrates(now):
		case e.name() == "case" && was != nil:
			err = step.keepOpen(was, now)
		case !e.isFromCustomer(now):
		case e.name() == "case":
			step.recordMessage(now)
		case was == nil || e.Row(was).Link(field.Case) != e.Row(now).Link(field.Case) && d.SetByOp(now, e.Field(field.Case)):
			err = step.receive(e, was, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isFromCustomer reports whether a person outside the company wrote r, which is a case, a message or an activity.
func (e entity) isFromCustomer(r *crm.Record) bool {
	switch row := e.Row(r); e.name() {
	case "case":
		return strings.HasPrefix(row.Text(field.CreatedBy), crm.CustomerPrefix)
	case "message": // an administrator creates one that is recovered
		return strings.HasPrefix(row.Text(field.CreatedBy), crm.CustomerPrefix) || row.Text(field.From) == "customer"
	case "activity":
		return row.Text(field.Direction) == "in" && !slices.Contains([]string{"note", "task"}, row.Text(field.Kind)) &&
			!slices.Contains([]string{"auto_reply", "bounce"}, row.Text(field.Automatic))
	}
	return false
}

// A reopenStep changes the cases of a draft.
type reopenStep struct {
	entity
	d *decide.Draft
}

// isActive reports whether a case waits for the company, as it does in any status that an admin has added.
func (step reopenStep) isActive(c *crm.Record) bool {
	return caseState(step.Row(c).Text(field.Status)) == "open"
}

// reopenSurvivor keeps the request of a merged case in the help desk, unless the merge sets a status.
func (step reopenStep) reopenSurvivor(merged *crm.Record) error {
	d := step.d
	c, err := crm.Survivor(d.Record, merged.Entity, merged.ID)
	if c == nil || c.Deleted || !d.Writable(c) {
		return err
	}
	if step.isActive(merged) && !step.isActive(c) && !d.SetByOp(c, step.Field(field.Status)) {
		step.reopen(c)
	}
	return nil
}

// receive applies a customer's message, a record of e that is new or newly linked, to its case.
func (step reopenStep) receive(e entity, was, message *crm.Record) error {
	d := step.d
	c, err := e.linkedRecord(d, message, field.Case)
	if c == nil || !d.Writable(c) || d.DescribesPast(c) {
		return err
	}
	loggedLater := was != nil || strings.Contains(d.Mutation().Actor, "@")
	if status := step.Row(c).Cell(field.Status); loggedLater && status != nil && !step.isActive(c) && d.Saw(status.Stamp) &&
		e.value(message, field.At).Time().Before(status.Stamp.HLC.Time().Truncate(time.Minute)) { // users enter no seconds
		return nil
	}
	owner, err := step.linkedRecord(d, c, field.Owner)
	if err != nil {
		return err
	}
	if !strings.EqualFold(d.Schema().Row(owner).Text(field.Email), d.Mutation().Actor) {
		step.recordMessage(c)
	}
	if !step.isActive(c) && !d.SetByOp(c, step.Field(field.Status)) {
		step.reopen(c)
	}
	return nil
}

// recordMessage always advances the time, so that a message that arrives late from an offline branch is noticed.
func (step reopenStep) recordMessage(c *crm.Record) {
	at := max(step.d.Now().Millis(), step.value(c, field.CustomerMessageAt).Int()+1)
	step.setIfValid(step.d, c, field.CustomerMessageAt, crm.InstantMillis(at))
}

// reopen uses the default status if an admin has removed the usual ones.
func (step reopenStep) reopen(c *crm.Record) {
	f := step.Field(field.Status)
	for _, status := range []string{"assigned", "new", f.Default} {
		if v := crm.ChoiceValue(status); status != "" && f.Check(v) == nil {
			step.d.Set(c, f.ID, v)
			break
		}
	}
}

// keepOpen restores the status of a case that a branch closed before it had received a message of the customer.
func (step reopenStep) keepOpen(was, now *crm.Record) error {
	d, last := step.d, step.Row(was).Cell(field.CustomerMessageAt)
	if d.Optimistic() || last == nil || d.Saw(last.Stamp) || !step.isActive(was) || step.isActive(now) {
		return nil
	}
	for _, name := range []string{"message", "activity"} { // the derived stamp does not say whether the branch wrote it
		e := step.entityNamed(d, name)
		if e.Entity == nil || e.Field(field.Case) == nil {
			continue
		}
		for r, err := range d.Children(crm.Child{Entity: e.Entity, Field: e.Field(field.Case)}, now.ID) {
			if err != nil {
				return err
			}
			if e.isFromCustomer(r) && !d.Saw(e.Row(r).Cell(field.Case).Stamp) {
				step.setIfValid(d, now, field.Status, step.value(was, field.Status))
				return nil
			}
		}
	}
	return nil
}

// ChangedByReply reports whether now is a case that the mutation changes only because its customer wrote, or did
// not get a reply.
func ChangedByReply(d *decide.Draft, was, now *crm.Record) bool {
	e := entityOf(d, now)
	if e.name() != "case" || was == nil {
		return false
	}
	lostResponse := e.Row(was).Has(field.RespondedAt) && e.fieldsChanged(was, now, []string{field.RespondedAt})
	return (lostResponse || e.fieldsChanged(was, now, []string{field.CustomerMessageAt, field.Status})) &&
		!slices.ContainsFunc(d.Mutation().Ops, func(op crm.Op) bool { return op.Entity == e.ID })
}
