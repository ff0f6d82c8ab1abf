package derive

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// deadlines are what follows from the service level of a case.
var deadlines = []string{"respond_by", "resolve_by", "paused_at", "paused_minutes"}

// promise works out by when each case is to be answered and solved, and notes when
// it was.
func promise(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		var err error
		switch {
		case now.Deleted:
		case e.name() == "calendar" && e.differs(was, now, []string{"hours", "holidays", "time_zone", "clock_changes"}):
			_, err = e.calendar(now)
			if err != nil {
				err = refuse(d, e, now, &crm.Error{Code: crm.CodeInvalid, Message: err.Error()})
			}
		case e.name() == "service_level":
			err = e.checkPromise(d, now)
		case e.name() == "activity" && was == nil:
			err = e.answers(d, now)
		case e.name() == "case" && (e.differs(was, now, []string{"status", "priority", "escalated"}, deadlines) || e.link(was, "account") != e.link(now, "account")):
			err = e.keepPromise(d, was, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// maxPromise is the working time of a year without nights: who promises more has mistaken
// the unit.
const maxPromise = 366 * 24 * 60

func (e entity) checkPromise(d *decide.Draft, r *crm.Record) error {
	for _, name := range []string{"respond_minutes", "resolve_minutes"} {
		if n := e.value(r, name).Int(); n < 0 || n > maxPromise {
			return refuse(d, e, r, &crm.Error{Code: crm.CodeInvalid, Item: name, Message: fmt.Sprintf("%d minutes are no promise; it is from 0 to %d, a year", n, maxPromise)})
		}
	}
	return nil
}

// answers notes the first answer to a case: whatever goes out to the customer.
func (e entity) answers(d *decide.Draft, r *crm.Record) error {
	of := e.of(d, "case")
	if e.value(r, "direction").Str() != "out" || of.Entity == nil || e.link(r, "case").IsZero() {
		return nil
	}
	c, err := d.Record(of.ID, e.link(r, "case"))
	if c == nil || err != nil || c.Deleted || !d.Writable(c) || !of.value(c, "responded_at").IsNull() {
		return err
	}
	of.put(d, c, "responded_at", e.value(r, "at"))
	return nil
}

// stands says what a case does in a status: it waits for the customer, it is closed, or
// somebody is at it.
func stands(status string) string {
	switch status {
	case "pending":
		return "waits"
	case "closed", "rejected", "duplicate":
		return "closed"
	}
	return "open"
}

// keepPromise follows a case through its statuses. Working time in which it waits for the
// customer, or was closed by mistake, does not count.
func (e entity) keepPromise(d *decide.Draft, was, now *crm.Record) error {
	created, at := now.Value(crm.FieldCreatedAt).Time(), time.UnixMilli(d.Now().Millis())
	level, err := e.levelOf(d, now)
	if err != nil {
		return err
	}
	cal, err := level.hours(d)
	if err != nil {
		return err
	}
	status := stands(e.value(now, "status").Str())
	before := ""
	if was != nil {
		before = stands(e.value(was, "status").Str())
	}
	paused := time.Duration(e.value(now, "paused_minutes").Int()) * time.Minute
	since := e.value(now, "paused_at")
	if before != status {
		if !since.IsNull() {
			paused += max(0, cal.Between(since.Time(), at)) // two clerks offline may have moved it in another order
		}
		since = crm.Value{}
		if status != "open" {
			since = crm.InstantMillis(at.UnixMilli())
		}
		if status == "closed" && e.value(now, "closed_at").IsNull() {
			e.put(d, now, "closed_at", since)
		} else if before == "closed" && e.value(now, "closed_at").Equal(e.value(was, "closed_at")) {
			e.put(d, now, "closed_at", crm.Value{})
		}
	}
	e.put(d, now, "paused_at", since)
	e.put(d, now, "paused_minutes", crm.IntegerValue(int64(paused/time.Minute)))
	e.put(d, now, "respond_by", level.due(cal, created, "respond_minutes", 0))
	if status == "waits" {
		e.put(d, now, "resolve_by", crm.Value{})
	} else if status == "open" || before == "" {
		e.put(d, now, "resolve_by", level.due(cal, created, "resolve_minutes", paused))
	}
	return e.escalate(d, was, now, level)
}

// escalate hands a case that was escalated to those who are named for that.
func (e entity) escalate(d *decide.Draft, was, now *crm.Record, level level) error {
	f := e.Field("queue")
	to := level.link("escalate_to")
	if f == nil || to.IsZero() || !e.value(now, "escalated").Bool() || was != nil && e.value(was, "escalated").Bool() {
		return nil
	}
	d.Set(now, f.ID, crm.LinkValue(to))
	return nil
}

// A level is the record of a service level; without one nothing is promised.
type level struct {
	entity
	r *crm.Record
}

// levelOf returns the service level that counts for the case, the most special one first.
func (e entity) levelOf(d *decide.Draft, r *crm.Record) (level, error) {
	l := level{entity: e.of(d, "service_level")}
	by := l.field("code")
	if by == nil || !by.Unique {
		return l, nil
	}
	priority, codes := e.value(r, "priority").Str(), []string{"standard"}
	if priority != "" {
		codes = append(codes, priority)
	}
	if account := e.of(d, "account"); account.Entity != nil && !e.link(r, "account").IsZero() {
		a, err := d.Record(account.ID, e.link(r, "account"))
		if err != nil {
			return l, err
		}
		if a != nil && !account.value(a, "service_level").IsNull() {
			own := account.value(a, "service_level").Str()
			codes = append(codes, own, own+"/"+priority)
		}
	}
	for _, code := range slices.Backward(codes) {
		found, err := d.Lookup(l.Entity, by, crm.TextValue(code))
		if found != nil || err != nil {
			l.r = found
			return l, err
		}
	}
	return l, nil
}

func (l level) link(name string) crm.RecordID {
	if l.r == nil {
		return crm.RecordID{}
	}
	return l.entity.link(l.r, name)
}

// hours returns the calendar of the level; without one people always work.
func (l level) hours(d *decide.Draft) (businesshours.Calendar, error) {
	e := l.of(d, "calendar")
	if e.Entity == nil || l.link("calendar").IsZero() {
		return businesshours.Calendar{}, nil
	}
	r, err := d.Record(e.ID, l.link("calendar"))
	if r == nil || err != nil {
		return businesshours.Calendar{}, err
	}
	c, err := e.calendar(r)
	if err != nil {
		return businesshours.Calendar{}, nil // of before a rule that it breaks: better a promise by the clock than none
	}
	return c, nil
}

func (e entity) calendar(r *crm.Record) (businesshours.Calendar, error) {
	return businesshours.Parse(e.value(r, "hours").Str(), e.value(r, "holidays").Str(), e.value(r, "clock_changes").Str())
}

// due returns by when so much work is to be done, null if nothing is promised.
func (l level) due(cal businesshours.Calendar, from time.Time, name string, more time.Duration) crm.Value {
	if l.r == nil || l.value(l.r, name).IsNull() {
		return crm.Value{}
	}
	at, ok := cal.Add(from, time.Duration(l.value(l.r, name).Int())*time.Minute+more)
	if !ok {
		return crm.Value{}
	}
	return crm.InstantMillis(at.UnixMilli())
}
