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
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Bounds of an agenda.
const (
	agendaDays = 7   // ahead, unless asked otherwise
	maxAgenda  = 200 // of each of the duties: late ones, and as many others
)

// A dueDuty is a Duty with the instant by which it is sorted.
type dueDuty struct {
	api.Duty
	at time.Time // that By stands for, in the user's time zone
}

// duties are the lists that an agenda is made of: what is open, and by when.
var duties = []struct{ what, entity, by, where string }{
	{"task", "activity", "due_date", `kind == "task" && done != true`},
	{"reminder", "activity", "remind_at", `done != true`},
	{"answer", "case", "respond_by", `responded_at == null && status in ["new", "assigned", "pending"]`},
	{"solve", "case", "resolve_by", `status in ["new", "assigned"]`},
}

// AgendaInput is the input of Agenda.
type AgendaInput struct {
	User  string `query:"user" doc:"Only this user's items: an e-mail address or an id"`
	Queue string `query:"queue" doc:"Only this queue's items: a name or an id"`
	Days  int    `query:"days" minimum:"1" maximum:"366" doc:"How many days ahead; 7 by default"`
}

// Agenda returns the tasks, reminders and cases that are late or due soon, the earliest first. It
// is computed from the records on each call, so nothing is lost in a restart.
func Agenda(rd *app.Reader, in AgendaInput) (out api.Items[api.Duty], err error) {
	a := agenda{rd: rd, now: rd.App.Now(), days: cmp.Or(in.Days, agendaDays), zone: time.UTC}
	if err := a.of(in.User, in.Queue); err != nil {
		return out, err
	}
	for _, d := range duties {
		if err := a.add(d.what, d.entity, d.by, d.where); err != nil {
			return out, err
		}
	}
	slices.SortStableFunc(a.out, func(x, y dueDuty) int { return x.at.Compare(y.at) })
	for _, d := range a.out {
		out.Items = append(out.Items, d.Duty)
	}
	return out, nil
}

type agenda struct {
	rd    *app.Reader
	now   time.Time
	days  int
	zone  *time.Location
	whose []string // conditions
	out   []dueDuty
}

// of has the agenda be that of a user, by e-mail address or id, or of a queue, by name
// or id; of both it is what the user has in that queue.
func (a *agenda) of(user, queue string) error {
	for _, who := range []struct{ param, entity, key, link, text string }{{"user", "user", "email", "owner", user}, {"queue", "queue", "name", "queue", queue}} {
		if who.text == "" {
			continue
		}
		rec, err := a.find(who.entity, who.key, who.text)
		if err != nil {
			return app.InParam(who.param, err)
		}
		a.whose = append(a.whose, who.link+" == "+query.Literal(crm.TextValue(rec.ID.String())))
		if f := a.rd.Schema().Entity(who.entity).Field("time_zone"); f != nil && !rec.Value(f.ID).IsNull() {
			if zone, err := time.LoadLocation(rec.Value(f.ID).Str()); err == nil {
				a.zone = zone
			}
		}
	}
	return nil
}

func (a *agenda) find(entity, key, text string) (*crm.Record, error) {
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
		err = &crm.Error{Code: crm.CodeNotFound, Item: text, Message: "this node knows no such " + strings.ToLower(e.Label)}
	}
	return rec, err
}

// add puts the records of one list on the agenda, those nearest to now if there are too
// many. A schema that has other fields of these names has none of its duties.
func (a *agenda) add(what, entity, by, where string) error {
	e := a.rd.Schema().Entity(entity)
	if e == nil || e.Field(by) == nil {
		return nil
	}
	now, end := a.now.In(a.zone), a.now.In(a.zone).AddDate(0, 0, a.days)
	from, until := crm.InstantMillis(now.UnixMilli()), crm.InstantMillis(end.UnixMilli())
	if e.Field(by).Kind == crm.Date {
		from, until = crm.DateValue(now), crm.DateValue(end)
	}
	where = strings.Join(append([]string{where}, a.whose...), " && ")
	late := fmt.Sprintf("%s < %s && %s", by, query.Literal(from), where)
	next := fmt.Sprintf("%s >= %s && %s <= %s && %s", by, query.Literal(from), by, query.Literal(until), where)
	if err := a.list(what, e, by, late, "-"+by); err != nil {
		return err
	}
	return a.list(what, e, by, next, by)
}

func (a *agenda) list(what string, e *crm.Entity, by, where, sort string) error {
	l := query.List{Entity: e, Limit: maxAgenda}
	var err error
	if l.Where, err = query.Parse(a.rd.Schema(), e, where); err != nil {
		return nil
	}
	if l.Sort, err = query.ParseSort(e, sort); err != nil {
		return nil
	}
	found, err := a.rd.List(l)
	if err != nil {
		return err
	}
	a.rd.Scanned += found.Scanned
	for _, rec := range found.Records {
		account, err := a.account(e, rec)
		if err != nil {
			return err
		}
		v := rec.Value(e.Field(by).ID)
		d := dueDuty{api.Duty{What: what, By: v.Time().In(a.zone).Format(time.RFC3339), Entity: e.Name, ID: a.rd.Disclose(rec.ID), Title: e.TitleOf(rec), Account: account}, v.Time()}
		if v.Kind() == crm.Date { // by the end of that day where the user is
			y, m, day := v.Time().Date()
			d.By, d.at = v.String(), time.Date(y, m, day+1, 0, 0, 0, 0, a.zone)
		}
		d.Late = !a.now.Before(d.at)
		a.out = append(a.out, d)
	}
	return nil
}

func (a *agenda) account(e *crm.Entity, rec *crm.Record) (string, error) {
	at, err := app.Linked(a.rd.Reader, e, rec, "account")
	if at == nil || err != nil {
		return "", err
	}
	return a.rd.Schema().EntityByID(at.Entity).TitleOf(at), nil
}
