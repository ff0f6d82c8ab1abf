package notifications

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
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
	return f.listField("", limit, entity, sort, conditions...)
}

// listField is like listUpTo, but the records may have only their stamp, created_at and the named field, if there is one.
func (f *finder) listField(name string, limit int, entity, sort string, conditions ...string) ([]*crm.Record, error) {
	where := strings.Join(slices.DeleteFunc(slices.Clone(conditions), func(c string) bool { return c == "" }), " && ")
	l, visible, err := app.BuiltinList(f.rd.Schema(), entity, where, sort)
	if !visible {
		return nil, err
	}
	l.Limit = limit
	if only := l.Entity.Field(name); only != nil {
		l.Fields = slices.Compact([]*crm.Field{only, cmp.Or(l.Entity.Field(field.CreatedAt), only)})
	}
	page, err := f.rd.List(l)
	f.rd.RecordsScanned += page.Scanned
	return page.Records, err
}

// shortPage is the size of the first attempt of listRare.
const shortPage = 20

// listRare is like listUpTo, for conditions that few of the company's records meet. It asks for a short page first, because
// a list reads up to four pages of records before it prefers the columns.
func (f *finder) listRare(limit int, entity, sort string, conditions ...string) ([]*crm.Record, error) {
	found, err := f.listUpTo(shortPage, entity, sort, conditions...)
	if len(found) < shortPage {
		return found, err
	}
	return f.listUpTo(limit, entity, sort, conditions...)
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

func isOneOf(link string, ids []crm.RecordID) string {
	quoted := make([]string, len(ids))
	for i, id := range ids {
		quoted[i] = `"` + id.String() + `"`
	}
	return link + " in [" + strings.Join(quoted, ", ") + "]"
}

// linkedTo returns the latest records whose link field has one of the IDs and whose timeField is within the window.
func (f *finder) linkedTo(entity, link string, ids []crm.RecordID, timeField string) (out []*crm.Record, err error) {
	for chunk := range slices.Chunk(ids, idsPerQuery) {
		found, err := f.list(entity, "-"+timeField, isOneOf(link, chunk), f.recent(timeField))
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
	isReported := func(c *crm.Cell) bool {
		field := e.FieldByID(c.Field)
		return c.Field >= crm.FirstField && field != nil && !field.Retired && f.byOther(rec, c.Stamp) &&
			!(e.Name == "activity" && isSetBySending(field.Name)) // a failure has its own notification
	}
	var last crm.Stamp
	for i := range rec.Cells {
		if c := &rec.Cells[i]; (!ok || c.Stamp.HLC > last.HLC && !sameEdit(c.Stamp, last)) && isReported(c) {
			last, ok = c.Stamp, true
		}
	}
	if !ok {
		return ev, false
	}
	ev = event{kind: "follow", record: rec, at: last.HLC.Time(), by: last.Actor}
	if created := rec.Cell(crm.FieldCreatedAt); created != nil && sameEdit(created.Stamp, last) {
		ev.at = created.Value.Time()
		return ev, true
	}
	for i := range rec.Cells {
		if c := &rec.Cells[i]; sameEdit(c.Stamp, last) && isReported(c) {
			ev.fields = append(ev.fields, e.FieldByID(c.Field).Name)
		}
	}
	return ev, true
}
