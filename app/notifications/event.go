package notifications

import (
	"fmt"
	"hash/fnv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An event is something that happened to a record.
type event struct {
	kind   string // see api.Notification
	record *crm.Record
	at     time.Time
	day    crm.Value // set if the event is a date, in which case at depends on the time zone
	by     string    // the actor; "" for a due date
	fields []string  // the changed fields
	read   bool
}

// keyDateLayout is the format of the date at the start of a key.
const keyDateLayout = "20060102"

// key identifies the event on every node. It starts with its date, so that old read marks can be dropped.
func (ev event) key() string {
	at := ev.at.UTC()
	if !ev.day.IsNull() {
		at = ev.day.Time().UTC()
	}
	h := fnv.New64a()
	fmt.Fprint(h, ev.kind, ev.record.Entity, ev.record.ID, at.UnixMilli())
	return fmt.Sprintf("%s-%016x", at.Format(keyDateLayout), h.Sum64())
}

// activityLinks are the fields that link an activity to the record that it is about, the most specific first. Each is
// named after its target entity.
var activityLinks = []string{field.Case, field.Opportunity, field.Order, field.Lead, field.Contact, field.Account}

// describe converts an event to its API form, and adds its records to the audit entry.
func describe(rd *app.Reader, ev event) (api.Update, error) {
	if ev.kind == kindMailbox {
		return describeMailbox(ev), nil
	}
	e := rd.Schema().EntityByID(ev.record.Entity)
	out := api.Update{At: ev.at, By: ev.by, Record: rd.SearchHit(e, ev.record), Fields: ev.fields}
	links := []string{field.Account}
	if kind := e.Field(field.Kind); e.Name == "activity" && kind != nil {
		links, out.ActivityKind = activityLinks, ev.record.Value(kind.ID).Str()
	}
	for _, link := range links {
		about, err := app.LinkedRecord(rd.Reader, e, ev.record, link)
		if err != nil {
			return out, err
		}
		if about != nil {
			out.About = new(rd.SearchHit(rd.Schema().EntityByID(about.Entity), about))
			break
		}
	}
	return out, nil
}
