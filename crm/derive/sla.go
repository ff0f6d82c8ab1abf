package derive

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// slaFields are the case fields derived from the service level.
var slaFields = []string{field.RespondBy, field.ResolveBy, field.PausedAt, field.PausedMinutes}

// updateSLAs computes the response and resolution deadlines of cases, and records when they were first
// answered and closed.
func updateSLAs(d *decide.Draft) error {
	for was, now := range d.Changes() {
		step := slaStep{entityOf(d, now), d}
		var err error
		switch {
		case now.Deleted:
		case step.name() == "calendar" && step.fieldsChanged(was, now, calendarFields):
			_, err = step.parseCalendar(now)
			if err != nil {
				err = reject(d, step.entity, now, &crm.Error{Code: crm.CodeInvalid, Message: err.Error()})
			}
		case step.name() == "service_level":
			err = step.validateSLA(now)
		case step.name() == "activity" && (step.fieldsChanged(was, now, []string{field.Result}) ||
			step.Row(was).Text(field.Delivery) != step.Row(now).Text(field.Delivery)):
			err = step.recordFirstResponse(was, now)
		case step.name() == "case" && step.slaInputsChanged(was, now):
			err = step.updateCaseSLA(was, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// maxSLAMinutes is one full year. A larger target was probably entered in the wrong unit.
const maxSLAMinutes = 366 * 24 * 60

// An slaStep applies service levels to the records of one entity in a draft.
type slaStep struct {
	entity
	d *decide.Draft
}

// slaInputsChanged reports whether an edit of a case changed a field that its deadlines or escalation depend on.
func (step slaStep) slaInputsChanged(was, now *crm.Record) bool {
	return step.fieldsChanged(was, now, []string{field.Status, field.Priority, field.Escalated}, slaFields) ||
		step.Row(was).Link(field.Account) != step.Row(now).Link(field.Account)
}

func (step slaStep) validateSLA(r *crm.Record) error {
	for _, name := range []string{field.RespondMinutes, field.ResolveMinutes} {
		if n := step.value(r, name).Int(); n < 0 || n > maxSLAMinutes {
			message := fmt.Sprintf("invalid SLA target of %d minutes: it must be between 0 and %d (one year)", n, maxSLAMinutes)
			return reject(step.d, step.entity, r, &crm.Error{Code: crm.CodeInvalid, Item: name, Message: message})
		}
	}
	return nil
}

// recordFirstResponse sets a case's first response time from its first activity that is a response. An email that is
// sent again after a failure counts from then.
func (step slaStep) recordFirstResponse(was, r *crm.Record) error {
	caseEntity := step.entityNamed(step.d, "case")
	row, before, at := step.Row(r), step.Row(was), step.value(r, field.At)
	if !isResponse(row) || caseEntity.Entity == nil || row.Link(field.Case).IsZero() {
		return nil
	}
	if before.Text(field.Delivery) == "queued" && row.Text(field.Delivery) != "queued" { // it was counted when it was queued
		return nil
	}
	if isUndelivered(before) {
		at = crm.InstantMillis(step.d.Now().Millis())
	}
	c, err := step.d.Record(caseEntity.ID, row.Link(field.Case))
	if c == nil || err != nil || c.Deleted || !step.d.Writable(c) {
		return err
	}
	(slaStep{caseEntity, step.d}).recordResponse(c, at)
	return nil
}

// isUnansweredCall includes a call that a phone line reports as still ringing.
func isUnansweredCall(r crm.Row) bool {
	result := r.Text(field.Result)
	return result == "no_answer" || result == "busy" || result == "failed" || result == "" && r.Has(field.CallStatus)
}

// recordResponse records that the case c was answered at the given time. The earliest response counts,
// because imports and offline edits arrive in any order. An entered time is kept.
func (step slaStep) recordResponse(c *crm.Record, at crm.Value) {
	if first := step.value(c, field.RespondedAt); first.IsNull() ||
		!at.IsNull() && at.Int() < first.Int() && !step.hasEnteredValue(c, field.RespondedAt) {
		step.setIfValid(step.d, c, field.RespondedAt, at)
	}
}

// caseState maps a case status to "waits" (waiting for the customer), "closed" or "open".
func caseState(status string) string {
	switch status {
	case "pending":
		return "waits"
	case "closed", "rejected", "duplicate":
		return "closed"
	}
	return "open"
}

// updateCaseSLA updates a case's SLA fields. Business time during which the case was waiting for the
// customer, or was closed before being reopened, does not count.
func (step slaStep) updateCaseSLA(was, now *crm.Record) error {
	created, at := now.Value(crm.FieldCreatedAt).Time(), time.UnixMilli(step.d.Now().Millis())
	level, err := step.slaFor(now)
	if err != nil {
		return err
	}
	cal, err := level.loadCalendar(step.d)
	if err != nil {
		return err
	}
	status := caseState(step.value(now, field.Status).Str())
	prevStatus := ""
	if was != nil {
		prevStatus = caseState(step.value(was, field.Status).Str())
	}
	paused := time.Duration(step.value(now, field.PausedMinutes).Int()) * time.Minute
	pausedAt := step.value(now, field.PausedAt)
	if prevStatus != status {
		if !pausedAt.IsNull() {
			paused += max(0, cal.Between(pausedAt.Time(), at)) // offline edits may arrive out of time order
		}
		pausedAt = crm.Value{}
		if status != "open" {
			pausedAt = step.pauseStart(was, now)
		}
		if status == "closed" && step.value(now, field.ClosedAt).IsNull() && !step.d.DescribesPast(now) {
			step.setIfValid(step.d, now, field.ClosedAt, pausedAt)
		} else if prevStatus == "closed" && step.value(now, field.ClosedAt).Equal(step.value(was, field.ClosedAt)) {
			step.setIfValid(step.d, now, field.ClosedAt, crm.Value{})
		}
	}
	step.setIfValid(step.d, now, field.PausedAt, pausedAt)
	step.setIfValid(step.d, now, field.PausedMinutes, crm.IntegerValue(int64(paused/time.Minute)))
	step.setIfValid(step.d, now, field.RespondBy, level.deadline(cal, created, field.RespondMinutes, 0))
	if status == "waits" {
		step.setIfValid(step.d, now, field.ResolveBy, crm.Value{})
	} else if status == "open" || prevStatus == "" {
		step.setIfValid(step.d, now, field.ResolveBy, level.deadline(cal, created, field.ResolveMinutes, paused))
	}
	return step.escalate(was, now, level)
}

// pauseStart returns when the SLA clock stopped for a case that the mutation closes or sets to pending. For
// imported history, that is the time at which it was closed or, if a new case lacks that, created.
func (step slaStep) pauseStart(was, now *crm.Record) crm.Value {
	switch closedAt := step.value(now, field.ClosedAt); {
	case step.d.DescribesPast(now) && !closedAt.IsNull() && caseState(step.value(now, field.Status).Str()) == "closed":
		return closedAt
	case was == nil:
		return now.Value(crm.FieldCreatedAt)
	}
	return crm.InstantMillis(step.d.Now().Millis())
}

// escalate moves a newly escalated case to the service level's escalation queue. An imported case stays
// where it is if it is migrated or closed, or the file names its queue.
func (step slaStep) escalate(was, now *crm.Record, level serviceLevel) error {
	f := step.Field(field.Queue)
	queueID := level.Row(level.record).Link(field.EscalateTo)
	if f == nil || queueID.IsZero() || !step.value(now, field.Escalated).Bool() || was != nil && step.value(was, field.Escalated).Bool() {
		return nil
	}
	if step.d.Migrates(now) || step.d.IsImport() && (step.d.SetByOp(now, f) || caseState(step.value(now, field.Status).Str()) == "closed") {
		return nil
	}
	step.d.Set(now, f.ID, crm.LinkValue(queueID))
	return nil
}

// A serviceLevel wraps a service level record. If record is nil, there are no targets.
type serviceLevel struct {
	entity
	record *crm.Record
}

// slaFor returns the most specific service level that matches the case.
func (step slaStep) slaFor(r *crm.Record) (level serviceLevel, err error) {
	level.entity = step.entityNamed(step.d, "service_level")
	levels, priority := step.d.Schema().Settings("service_level"), step.value(r, field.Priority).Str()
	var ofAccount *crm.Setting
	if account := step.entityNamed(step.d, "account"); account.Entity != nil && !step.Row(r).Link(field.Account).IsZero() {
		a, err := step.d.Record(account.ID, step.Row(r).Link(field.Account))
		if err != nil {
			return level, err
		}
		if a != nil {
			ofAccount = levels.ByKey(account.value(a, field.ServiceLevel).Str())
		}
	}
	ofBoth := levels.Find(func(s *crm.Setting) bool {
		name, ok := strings.CutSuffix(crm.FoldText(s.Name), "/"+crm.FoldText(priority))
		return ok && ofAccount != nil && levels.Named(name) == ofAccount
	})
	if best := cmp.Or(ofBoth, ofAccount, levels.Named(priority), levels.Named("standard")); best != nil {
		level.record, err = step.d.Record(best.Record.Entity, best.Record.ID)
	}
	return level, err
}

// loadCalendar returns the SLA's calendar. The default calendar is always open.
func (level serviceLevel) loadCalendar(d *decide.Draft) (businesshours.Calendar, error) {
	e := level.entityNamed(d, "calendar")
	if e.Entity == nil || level.Row(level.record).Link(field.Calendar).IsZero() {
		return businesshours.Calendar{}, nil
	}
	r, err := d.Record(e.ID, level.Row(level.record).Link(field.Calendar))
	if r == nil || err != nil {
		return businesshours.Calendar{}, err
	}
	c, err := (slaStep{e, d}).parseCalendar(r)
	if err != nil {
		return businesshours.Calendar{}, nil // the invalid calendar predates validation: fall back to always open so that cases still get deadlines
	}
	return c, nil
}

func (step slaStep) parseCalendar(r *crm.Record) (businesshours.Calendar, error) {
	return businesshours.Parse(step.value(r, field.Hours).Str(), step.value(r, field.Holidays).Str(), step.value(r, field.ClockChanges).Str())
}

// deadline returns the time at which the target in the named field, plus extension, has elapsed since
// from. Only business hours count. It returns Null if there is no target.
func (level serviceLevel) deadline(cal businesshours.Calendar, from time.Time, name string, extension time.Duration) crm.Value {
	if level.record == nil || level.value(level.record, name).IsNull() {
		return crm.Value{}
	}
	at, ok := cal.Add(from, time.Duration(level.value(level.record, name).Int())*time.Minute+extension)
	if !ok {
		return crm.Value{}
	}
	return crm.InstantMillis(at.UnixMilli())
}
