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
		e := entityOf(d, now)
		var err error
		switch {
		case now.Deleted:
		case e.name() == "calendar" && e.fieldsChanged(was, now, calendarFields):
			_, err = e.parseCalendar(now)
			if err != nil {
				err = reject(d, e, now, &crm.Error{Code: crm.CodeInvalid, Message: err.Error()})
			}
		case e.name() == "service_level":
			err = e.validateSLA(d, now)
		case e.name() == "activity" && (was == nil || e.Row(was).Text(field.Delivery) != e.Row(now).Text(field.Delivery)):
			err = e.recordFirstResponse(d, now)
		case e.name() == "case" && e.slaInputsChanged(was, now):
			err = e.updateCaseSLA(d, was, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// maxSLAMinutes is one full year. A larger target was probably entered in the wrong unit.
const maxSLAMinutes = 366 * 24 * 60

// slaInputsChanged reports whether an edit of a case changed a field that its deadlines or escalation depend on.
func (e entity) slaInputsChanged(was, now *crm.Record) bool {
	return e.fieldsChanged(was, now, []string{field.Status, field.Priority, field.Escalated}, slaFields) ||
		e.Row(was).Link(field.Account) != e.Row(now).Link(field.Account)
}

func (e entity) validateSLA(d *decide.Draft, r *crm.Record) error {
	for _, name := range []string{field.RespondMinutes, field.ResolveMinutes} {
		if n := e.value(r, name).Int(); n < 0 || n > maxSLAMinutes {
			message := fmt.Sprintf("invalid SLA target of %d minutes: it must be between 0 and %d (one year)", n, maxSLAMinutes)
			return reject(d, e, r, &crm.Error{Code: crm.CodeInvalid, Item: name, Message: message})
		}
	}
	return nil
}

// recordFirstResponse sets a case's first response time from its first outbound activity that is neither
// unsent nor automatic.
func (e entity) recordFirstResponse(d *decide.Draft, r *crm.Record) error {
	caseEntity := e.entityNamed(d, "case")
	row := e.Row(r)
	if e.value(r, field.Direction).Str() != "out" || caseEntity.Entity == nil || row.Link(field.Case).IsZero() {
		return nil
	}
	if delivery := row.Text(field.Delivery); delivery == "draft" || delivery == "failed" || row.Text(field.Automatic) != "" {
		return nil
	}
	c, err := d.Record(caseEntity.ID, row.Link(field.Case))
	if c == nil || err != nil || c.Deleted || !d.Writable(c) {
		return err
	}
	caseEntity.recordResponse(d, c, e.value(r, field.At))
	return nil
}

// recordResponse records that the case c was answered at the given time. The earliest response counts,
// because imports and offline edits arrive in any order. An entered time is kept.
func (e entity) recordResponse(d *decide.Draft, c *crm.Record, at crm.Value) {
	if first := e.value(c, field.RespondedAt); first.IsNull() ||
		!at.IsNull() && at.Int() < first.Int() && !e.hasEnteredValue(c, field.RespondedAt) {
		e.setIfValid(d, c, field.RespondedAt, at)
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
func (e entity) updateCaseSLA(d *decide.Draft, was, now *crm.Record) error {
	created, at := now.Value(crm.FieldCreatedAt).Time(), time.UnixMilli(d.Now().Millis())
	level, err := e.slaFor(d, now)
	if err != nil {
		return err
	}
	cal, err := level.loadCalendar(d)
	if err != nil {
		return err
	}
	status := caseState(e.value(now, field.Status).Str())
	prevStatus := ""
	if was != nil {
		prevStatus = caseState(e.value(was, field.Status).Str())
	}
	paused := time.Duration(e.value(now, field.PausedMinutes).Int()) * time.Minute
	pausedAt := e.value(now, field.PausedAt)
	if prevStatus != status {
		if !pausedAt.IsNull() {
			paused += max(0, cal.Between(pausedAt.Time(), at)) // offline edits may arrive out of time order
		}
		pausedAt = crm.Value{}
		if status != "open" {
			pausedAt = e.pauseStart(d, was, now)
		}
		if status == "closed" && e.value(now, field.ClosedAt).IsNull() && !d.DescribesPast(now) {
			e.setIfValid(d, now, field.ClosedAt, pausedAt)
		} else if prevStatus == "closed" && e.value(now, field.ClosedAt).Equal(e.value(was, field.ClosedAt)) {
			e.setIfValid(d, now, field.ClosedAt, crm.Value{})
		}
	}
	e.setIfValid(d, now, field.PausedAt, pausedAt)
	e.setIfValid(d, now, field.PausedMinutes, crm.IntegerValue(int64(paused/time.Minute)))
	e.setIfValid(d, now, field.RespondBy, level.deadline(cal, created, field.RespondMinutes, 0))
	if status == "waits" {
		e.setIfValid(d, now, field.ResolveBy, crm.Value{})
	} else if status == "open" || prevStatus == "" {
		e.setIfValid(d, now, field.ResolveBy, level.deadline(cal, created, field.ResolveMinutes, paused))
	}
	return e.escalate(d, was, now, level)
}

// pauseStart returns when the SLA clock stopped for a case that the mutation closes or sets to pending. For
// imported history, that is the time at which it was closed or, if a new case lacks that, created.
func (e entity) pauseStart(d *decide.Draft, was, now *crm.Record) crm.Value {
	switch closedAt := e.value(now, field.ClosedAt); {
	case d.DescribesPast(now) && !closedAt.IsNull() && caseState(e.value(now, field.Status).Str()) == "closed":
		return closedAt
	case was == nil:
		return now.Value(crm.FieldCreatedAt)
	}
	return crm.InstantMillis(d.Now().Millis())
}

// escalate moves a newly escalated case to the service level's escalation queue. An imported case stays
// where it is if it is migrated or closed, or the file names its queue.
func (e entity) escalate(d *decide.Draft, was, now *crm.Record, level serviceLevel) error {
	f := e.Field(field.Queue)
	queueID := level.Row(level.record).Link(field.EscalateTo)
	if f == nil || queueID.IsZero() || !e.value(now, field.Escalated).Bool() || was != nil && e.value(was, field.Escalated).Bool() {
		return nil
	}
	if d.Migrates(now) || d.IsImport() && (d.SetByOp(now, f) || caseState(e.value(now, field.Status).Str()) == "closed") {
		return nil
	}
	d.Set(now, f.ID, crm.LinkValue(queueID))
	return nil
}

// A serviceLevel wraps a service level record. If record is nil, there are no targets.
type serviceLevel struct {
	entity
	record *crm.Record
}

// slaFor returns the most specific service level that matches the case.
func (e entity) slaFor(d *decide.Draft, r *crm.Record) (level serviceLevel, err error) {
	level.entity = e.entityNamed(d, "service_level")
	levels, priority := d.Schema().Settings("service_level"), e.value(r, field.Priority).Str()
	var ofAccount *crm.Setting
	if account := e.entityNamed(d, "account"); account.Entity != nil && !e.Row(r).Link(field.Account).IsZero() {
		a, err := d.Record(account.ID, e.Row(r).Link(field.Account))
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
		level.record, err = d.Record(best.Record.Entity, best.Record.ID)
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
	c, err := e.parseCalendar(r)
	if err != nil {
		return businesshours.Calendar{}, nil // the invalid calendar predates validation: fall back to always open so that cases still get deadlines
	}
	return c, nil
}

func (e entity) parseCalendar(r *crm.Record) (businesshours.Calendar, error) {
	return businesshours.Parse(e.value(r, field.Hours).Str(), e.value(r, field.Holidays).Str(), e.value(r, field.ClockChanges).Str())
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
