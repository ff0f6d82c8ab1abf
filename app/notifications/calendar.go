package notifications

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/importer/vobject"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// CalendarPath serves [Calendar]. The token is in the query parameter "token", because paths appear in logs.
const CalendarPath = "/calendar.ics"

const (
	maxCalendarEvents = 1000 // of each query
	calendarPastDays  = 90
	defaultDuration   = 30 * time.Minute
)

var errNoCalendar = &crm.Error{Code: crm.CodeNotFound, Item: "token",
	Message: "this calendar link was revoked, or has not reached this node yet; create a new one on the Calendar page"}

func hashToken(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

// CreateCalendarLink returns a link that works at every node, and revokes the caller's previous one.
func CreateCalendarLink(ctx context.Context, c *app.Call, _ app.None) (out api.CalendarLink, err error) {
	s, err := app.Query(ctx, c, callerState)
	if err != nil {
		return out, err
	}
	urls, err := app.ReadURLs(ctx, c.App)
	if err != nil {
		return out, err
	}
	old, err := readCalendarLink(ctx, c.App, s.user.Record.ID)
	if err != nil {
		return out, err
	}
	var secret [20]byte
	if _, err := io.ReadFull(c.App.Env().Rand, secret[:]); err != nil {
		return out, err
	}
	token := s.user.Record.ID.String() + "." + hex.EncodeToString(secret[:])
	c.IdempotencyKey = nil // a replay would return a token that was not saved
	_, err = patchState(ctx, c, "calendar.subscribe", api.Fields{field.CalendarToken: hashToken(token) + "." + old.generation})
	return api.CalendarLink{URL: urls.HeadOffice() + CalendarPath + "?token=" + token}, err
}

// RevokeCalendarLink revokes the caller's link, if there is one.
func RevokeCalendarLink(ctx context.Context, c *app.Call, _ app.None) (app.Written, error) {
	return patchState(ctx, c, "calendar.revoke", api.Fields{field.CalendarToken: nil})
}

// A calendarLink is a user's valid link. If there is none, only generation is set.
type calendarLink struct {
	generation string // changes when someone else revokes the user's sessions
	hash       string
	author     access.Author
	created    time.Time
}

// readCalendarLink trusts only the stamp of the token's field, because any branch can write the record.
func readCalendarLink(ctx context.Context, a *app.App, userID crm.RecordID) (link calendarLink, err error) {
	_, err = a.TrustedNode(app.System).Read(ctx, app.Local, func(rd *store.Reader) error {
		user, err := rd.Record(catalog.User, userID)
		if user == nil {
			return err
		}
		link.generation = crm.GenerationOf(user).Admin
		s, err := stateOf(rd, user)
		hash, generation, found := strings.Cut(s.Text(field.CalendarToken), ".")
		if !found || generation != link.generation || !work.IsActive(rd.Schema(), user) {
			return err
		}
		stamp, email := s.Cell(field.CalendarToken).Stamp, s.user.Text(field.Email)
		if creator, err := crm.CurrentEmail(rd, stamp.Actor); !strings.EqualFold(creator, email) || !access.NeedsAuthorization(email) {
			return err
		}
		author := access.Author{Actor: email, Node: stamp.Node}
		if ok, err := author.IsPlausible(rd); !ok {
			return err
		}
		if _, err = access.LimitOf(rd, author.Node); crm.CodeOf(err) == crm.CodeForbidden { // its branch was removed
			return nil
		}
		link.hash, link.author, link.created = hash, author, stamp.HLC.Time()
		return err
	})
	return link, err
}

// Calendar returns the iCalendar feed of a link: the user's open tasks, and their meetings and calls from 90 days ago.
// It has no descriptions, because another company's servers may store it. The error has crm.CodeNotFound unless the
// token is valid.
func Calendar(ctx context.Context, a *app.App, token string) ([]byte, error) {
	user, _, _ := strings.Cut(token, ".")
	userID, _ := crm.ParseRecordID(user) // no user has the zero ID
	link, err := readCalendarLink(ctx, a, userID)
	if err != nil || link.hash != hashToken(token) {
		return nil, cmp.Or[error](err, errNoCalendar)
	}
	mail, err := company.ReadMail(ctx, a)
	if err != nil {
		return nil, err
	}
	c := a.BeginSend(app.DeferredCaller(link.author), "calendar")
	events, err := app.Query(ctx, c, func(rd *app.Reader) ([]vobject.Event, error) { return calendarEvents(rd, userID, mail.URLs.Local()) })
	if err != nil {
		return nil, err
	}
	return vobject.Feed(cmp.Or(mail.Company(), "Tradepost"), events), c.AuditSend()
}

func calendarEvents(rd *app.Reader, user crm.RecordID, baseURL string) (events []vobject.Event, err error) {
	const meetings, tasks = `kind in ["meeting", "call"] && `, work.OpenTasks + " && "
	now := rd.App.Now()
	today, since := query.Literal(crm.DateValue(now)), instant(now.AddDate(0, 0, -calendarPastDays))
	for _, q := range []struct{ where, sort string }{ // each starts from the present, in case it reaches the limit
		{meetings + "at >= " + instant(now), "at"},
		{meetings + "at < " + instant(now) + " && at >= " + since, "-at"},
		{tasks + "due_date >= " + today, "due_date"},
		{tasks + "due_date < " + today, "-due_date"},
	} {
		l, visible, err := app.BuiltinList(rd.Schema(), "activity", fmt.Sprintf("owner == %q && %s", user, q.where), q.sort)
		var page store.Page
		if l.Limit = maxCalendarEvents; visible {
			page, err = rd.List(l)
		}
		if err != nil {
			return nil, err
		}
		for _, rec := range page.Records {
			ev, err := calendarEvent(rd, rec, baseURL)
			if err != nil {
				return nil, err
			}
			events = append(events, ev)
		}
	}
	slices.SortStableFunc(events, func(a, b vobject.Event) int { return a.Start.Compare(b.Start) })
	return events, nil
}

func calendarEvent(rd *app.Reader, rec *crm.Record, baseURL string) (vobject.Event, error) {
	update, err := describe(rd, event{record: rec})
	row := rd.Row(rec)
	ev := vobject.Event{
		UID: rec.ID.String(), Modified: rec.Stamp.HLC.Time(), URL: recordURL(baseURL, update.Record),
		Summary: cmp.Or(update.Record.Title, update.ActivityKind), Location: row.Text(field.Location),
		Start: row.Value(field.At).Time(), End: row.Value(field.EndsAt).Time(),
	}
	if update.About != nil {
		ev.Description = update.About.Title
	}
	if update.ActivityKind == "task" {
		ev.Start, ev.AllDay = row.Value(field.DueDate).Time(), true
	} else if !row.Has(field.EndsAt) || !ev.End.After(ev.Start) {
		minutes := min(max(row.Value(field.DurationMinutes).Int(), 0), 366*24*60)
		ev.End = ev.Start.Add(cmp.Or(time.Duration(minutes)*time.Minute, defaultDuration))
	}
	if row.Has(field.RemindAt) && !row.Value(field.Done).Bool() {
		ev.Alarm = row.Value(field.RemindAt).Time()
	}
	return ev, err
}

// recordURL returns the address of a record's page, or "" without a base.
func recordURL(base string, r api.SearchHit) string {
	if base == "" {
		return ""
	}
	return base + "/app/" + r.Entity + "/" + r.ID
}
