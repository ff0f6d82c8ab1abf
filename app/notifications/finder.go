package notifications

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/work"
)

// A finder looks for events among the records that a user can read.
type finder struct {
	rd         *app.Reader
	user       crm.RecordID
	actsFor    []crm.RecordID // the user, and the deactivated users whom they succeed
	since, now time.Time      // in the user's time zone
}

// newFinder returns nil if the caller is not a user.
func newFinder(rd *app.Reader) (*finder, error) {
	user, err := rd.UserRecord()
	if user == nil || err != nil {
		return nil, err
	}
	predecessors, err := work.Predecessors(rd.Unscoped(), user.ID)
	if err != nil {
		return nil, err
	}
	now, err := rd.LocalNow()
	return &finder{rd: rd, user: user.ID, actsFor: append(predecessors, user.ID), since: now.Add(-window), now: now}, err
}

func instant(t time.Time) string { return query.Literal(crm.InstantMillis(t.UnixMilli())) }

func (f *finder) mine() string               { return fmt.Sprintf("owner == %q", f.user) }
func (f *finder) recent(field string) string { return field + " >= " + instant(f.since) }

// byOther reports whether someone else made an edit of rec within the window. A derived or migrated value has no author.
func (f *finder) byOther(rec *crm.Record, s crm.Stamp) bool {
	return s.Actor != "" && !s.Loaded() && !strings.EqualFold(s.Actor, f.rd.Actor) && s.HLC.Time().After(f.since) && !rec.IsMigrated(s)
}

// migratedAfter reports whether a migration set a field of rec after the time at.
func (f *finder) migratedAfter(rec *crm.Record, field string, at time.Time) bool {
	s := f.rd.Row(rec).Cell(field).Stamp
	return rec.IsMigrated(s) && s.HLC.Time().After(at)
}

func sameEdit(a, b crm.Stamp) bool { return a.Node == b.Node && a.Seq == b.Seq }

// list returns the first maxExamined records that meet all conditions. It returns none if the user cannot see the
// entity, or a field that the conditions use.
func (f *finder) list(entity, sort string, conditions ...string) ([]*crm.Record, error) {
	return f.listUpTo(maxExamined, entity, sort, conditions...)
}

func (f *finder) listUpTo(limit int, entity, sort string, conditions ...string) ([]*crm.Record, error) {
	where := strings.Join(slices.DeleteFunc(conditions, func(c string) bool { return c == "" }), " && ")
	l, visible, err := app.BuiltinList(f.rd.Schema(), entity, where, sort)
	if !visible {
		return nil, err
	}
	l.Limit = limit
	page, err := f.rd.List(l)
	f.rd.RecordsScanned += page.Scanned
	return page.Records, err
}

// listInherited is like list, for the user and each of their predecessors. format is a condition with a %q for the ID.
func (f *finder) listInherited(entity, sort, format string, conditions ...string) (out []*crm.Record, err error) {
	for _, user := range f.actsFor {
		found, err := f.list(entity, sort, append([]string{fmt.Sprintf(format, user)}, conditions...)...)
		if err != nil {
			return nil, err
		}
		out = append(out, found...)
	}
	return out, nil
}

// idsPerQuery keeps a filter well below the limit on its length.
const idsPerQuery = 50

// linkedTo returns the latest records whose link field has one of the IDs and whose timeField is within the window.
func (f *finder) linkedTo(entity, link string, ids []crm.RecordID, timeField string) (out []*crm.Record, err error) {
	for chunk := range slices.Chunk(ids, idsPerQuery) {
		quoted := make([]string, len(chunk))
		for i, id := range chunk {
			quoted[i] = fmt.Sprintf("%q", id)
		}
		found, err := f.list(entity, "-"+timeField, link+" in ["+strings.Join(quoted, ", ")+"]", f.recent(timeField))
		if err != nil {
			return nil, err
		}
		out = append(out, found...)
	}
	return out, nil
}

// isSetBySending reports whether the server sets a field of an activity when it sends the message.
func isSetBySending(field string) bool {
	return strings.HasPrefix(field, "delivery") || field == "message_id" || field == "sender"
}

// lastChange returns the latest edit by someone else that still determines a visible field of the record. The event lists
// no fields if that edit created the record.
func (f *finder) lastChange(rec *crm.Record) (ev event, ok bool) {
	e := f.rd.Schema().EntityByID(rec.Entity)
	var last crm.Stamp
	for _, c := range rec.Cells {
		field := e.FieldByID(c.Field)
		switch {
		case c.Field < crm.FirstField || field == nil || field.Retired || !f.byOther(rec, c.Stamp):
		case e.Name == "activity" && isSetBySending(field.Name): // a failure has its own notification
		case ok && sameEdit(c.Stamp, last):
			ev.fields = append(ev.fields, field.Name)
		case !ok || c.Stamp.HLC > last.HLC:
			last, ok = c.Stamp, true
			ev = event{kind: "follow", record: rec, at: last.HLC.Time(), by: last.Actor, fields: []string{field.Name}}
		}
	}
	if created := rec.Cell(crm.FieldCreatedAt); ok && created != nil && sameEdit(created.Stamp, last) {
		ev.at, ev.fields = created.Value.Time(), nil
	}
	return ev, ok
}
