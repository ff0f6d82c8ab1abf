package sales

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/work"
)

// Bounds of an agenda.
const (
	defaultAgendaDays = 7   // default number of days ahead
	maxAgendaItems    = 200 // per entry of agendaSources, applied separately to overdue and upcoming items
)

// An agendaItem is an api.AgendaItem with its sort key.
type agendaItem struct {
	api.AgendaItem
	dueAt time.Time // the due time, in the user's time zone
}

type agendaSource struct{ kind, entity, dueField, where string }

// agendaSources returns the queries that make up an agenda. Each has a due date field and a filter for open
// records.
func agendaSources(s *crm.Schema) []agendaSource {
	openCases := work.Open(s.Entity("case"))
	return []agendaSource{
		{"task", "activity", field.DueDate, work.OpenTasks},
		{"task", "activity", field.At, work.OpenTasks + ` && due_date == null`},
		{"reminder", "activity", field.RemindAt, `done != true`},
		{"respond", "case", field.RespondBy, openCases + ` && responded_at == null`},
		{"resolve", "case", field.ResolveBy, openCases + ` && status != "pending"`},
	}
}

// AgendaInput is the input of Agenda.
type AgendaInput struct {
	User  string `query:"user" doc:"Only this user's items: an email address or an ID"`
	Queue string `query:"queue" doc:"Only this queue's items: a name or an id"`
	Days  int    `query:"days" minimum:"1" maximum:"366" doc:"How many days ahead; 7 by default"`
}

// Agenda returns the tasks, reminders and cases that are overdue or due soon, earliest first. It is
// computed from the records on each call, so nothing is lost in a restart.
func Agenda(rd *app.Reader, in AgendaInput) (out api.Items[api.AgendaItem], err error) {
	a := agenda{rd: rd, now: rd.App.Now(), days: cmp.Or(in.Days, defaultAgendaDays)}
	if a.zone, err = rd.Zone(); err != nil {
		return out, err
	}
	if err := a.restrictTo(in.User, in.Queue); err != nil {
		return out, err
	}
	for _, d := range agendaSources(rd.Schema()) {
		if err := a.addSource(d.kind, d.entity, d.dueField, d.where); err != nil {
			return out, err
		}
	}
	slices.SortStableFunc(a.items, func(x, y agendaItem) int { return x.dueAt.Compare(y.dueAt) })
	for _, d := range a.items {
		out.Items = append(out.Items, d.AgendaItem)
	}
	return out, nil
}

type agenda struct {
	rd      *app.Reader
	now     time.Time
	days    int
	zone    *time.Location
	filters []string // conditions on the owner and the queue
	items   []agendaItem
}

// restrictTo limits the agenda to a user (by email address or ID), to a queue (by name or ID), or to the
// user's items in that queue.
func (a *agenda) restrictTo(user, queue string) error {
	filters := []struct{ param, entity, key, link, text string }{
		{"user", "user", field.Email, field.Owner, user},
		{"queue", "queue", field.Name, "queue", queue},
	}
	for _, filter := range filters {
		if filter.text == "" {
			continue
		}
		rec, err := a.findByIDOrKey(filter.entity, filter.key, filter.text)
		if err != nil {
			return app.WithParam(filter.param, err)
		}
		a.filters = append(a.filters, filter.link+" == "+query.Literal(crm.TextValue(rec.ID.String())))
		if filter.entity == "user" {
			a.useZoneOf(rec)
		}
	}
	return nil
}

// useZoneOf switches to the user's time zone if the user has one and is not the caller, because tasks are due at
// the end of the day in their owner's time zone.
func (a *agenda) useZoneOf(user *crm.Record) {
	e := a.rd.Schema().EntityByID(user.Entity)
	email, name := e.Field(field.Email), e.Field(field.TimeZone)
	if email == nil || name == nil || user.Value(name.ID).IsNull() || strings.EqualFold(user.Value(email.ID).Str(), a.rd.Actor) {
		return
	}
	if zone, err := app.TimeZone(user.Value(name.ID).Str()); err == nil {
		a.zone = zone
	}
}

func (a *agenda) findByIDOrKey(entity, key, text string) (*crm.Record, error) {
	e, err := app.EntityOf(a.rd.Schema(), entity)
	if err != nil {
		return nil, err
	}
	id, err := crm.ParseRecordID(text)
	if f := e.Field(key); err != nil && f != nil && f.Unique {
		v, err := f.ParseText(text)
		if err != nil {
			return nil, err
		}
		if id, _, err = a.rd.Lookup(e, f, v); err != nil {
			return nil, err
		}
	}
	rec, err := a.rd.Record(e.ID, id)
	if err == nil && (rec == nil || rec.Deleted) {
		err = &crm.Error{Code: crm.CodeNotFound, Item: text, Message: "no such " + strings.ToLower(e.Label) + " on this node"}
	}
	return rec, err
}

// addSource adds the records of one entry of agendaSources to the agenda. If there are too many, it keeps
// those due closest to now. A source whose fields are hidden from the caller is skipped.
func (a *agenda) addSource(kind, entity, dueField, where string) error {
	e := a.rd.Schema().Entity(entity)
	if e == nil || e.Field(dueField) == nil {
		return nil
	}
	now, end := a.now.In(a.zone), a.now.In(a.zone).AddDate(0, 0, a.days)
	from, until := crm.InstantMillis(now.UnixMilli()), crm.InstantMillis(end.UnixMilli())
	if e.Field(dueField).Kind == crm.Date {
		from, until = crm.DateValue(now), crm.DateValue(end)
	}
	where = strings.Join(append([]string{where}, a.filters...), " && ")
	where = fmt.Sprintf("%s <= %s && %s", dueField, query.Literal(until), where)
	found, err := a.list(e, where, dueField)
	if len(found) == maxAgendaItems {
		overdue, overdueErr := a.list(e, fmt.Sprintf("%s < %s && %s", dueField, query.Literal(from), where), "-"+dueField)
		upcoming, upcomingErr := a.list(e, fmt.Sprintf("%s >= %s && %s", dueField, query.Literal(from), where), dueField)
		found, err = append(overdue, upcoming...), cmp.Or(overdueErr, upcomingErr)
	} else { // of the overdue items with one due time, the newest is first
		overdue, _ := slices.BinarySearchFunc(found, from, func(rec *crm.Record, v crm.Value) int {
			return crm.Compare(e.Row(rec).Value(dueField), v)
		})
		slices.Reverse(found[:overdue])
	}
	if err != nil {
		return err
	}
	return a.add(kind, e, dueField, found)
}

func (a *agenda) list(e *crm.Entity, where, sort string) ([]*crm.Record, error) {
	l, visible, err := app.BuiltinList(a.rd.Schema(), e.Name, where, sort)
	if !visible {
		return nil, err
	}
	l.Limit = maxAgendaItems
	page, err := a.rd.List(l)
	a.rd.RecordsScanned += page.Scanned
	return page.Records, err
}

func (a *agenda) add(kind string, e *crm.Entity, dueField string, records []*crm.Record) error {
	for _, rec := range records {
		account, err := a.accountTitle(e, rec)
		if err != nil {
			return err
		}
		v := e.Row(rec).Value(dueField)
		item := api.AgendaItem{
			Kind:    kind,
			Due:     v.Time().In(a.zone).Format(time.RFC3339),
			Entity:  e.Name,
			ID:      a.rd.Disclose(e.Name, rec.ID),
			Title:   e.TitleOf(rec),
			Account: account,
		}
		d := agendaItem{item, v.Time()}
		if v.Kind() == crm.Date { // due at the end of that day in the user's time zone
			d.Due, d.dueAt = v.String(), crm.StartOfDay(crm.DateDays(v.Int()+1), a.zone)
		}
		d.Overdue = dueField != field.At && !a.now.Before(d.dueAt) // a task without a due date is never overdue
		a.items = append(a.items, d)
	}
	return nil
}

func (a *agenda) accountTitle(e *crm.Entity, rec *crm.Record) (string, error) {
	account, err := app.LinkedRecord(a.rd.Reader, e, rec, field.Account)
	if account == nil || err != nil {
		return "", err
	}
	a.rd.DiscloseRefs(account.Ref())
	return a.rd.Schema().EntityByID(account.Entity).TitleOf(account), nil
}
