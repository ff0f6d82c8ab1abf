package reports

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/web"
)

const (
	lookEvery  = time.Minute      // for reports whose time has come
	againAfter = 15 * time.Minute // a report that did not leave is tried again
)

// A schedule has one node send a report or a dashboard. Simple version: the date for which it is sent is noted with
// the record before a letter leaves, so that no restart and no second look sends it twice. If none leaves, the note
// is taken back. A node that dies in between leaves the note and the trouble that it began with.
type schedule struct {
	id        crm.RecordID
	report    crm.RecordID
	dashboard crm.RecordID // if there is no report
	author    string
	every     string // day, week or month
	hour      int
	zone      *time.Location
	to        []string
	format    string
	language  string
	node      crm.NodeID
	last      crm.Value // date
	made      time.Time
}

func scheduleOf(e *crm.Entity, r *crm.Record) schedule {
	value := func(name string) crm.Value { return r.Value(e.Field(name).ID) }
	out := schedule{id: r.ID, report: value("report").Link(), dashboard: value("dashboard").Link(), author: r.Value(crm.FieldCreatedBy).Str(), every: value("every").Str(), hour: int(min(max(value("hour").Int(), 0), 23)),
		to: recipients(value("to").Str()), format: value("format").Str(), language: value("language").Str(), node: crm.NodeID(value("node").Int()), last: value("last_run"),
		made: r.Value(crm.FieldCreatedAt).Time()}
	var err error
	if out.zone, err = time.LoadLocation(value("time_zone").Str()); err != nil {
		out.zone = time.UTC
	}
	return out
}

// due returns the last date whose time has come, if the report was not sent for it. Of several that were
// missed that is one.
func (c schedule) due(now time.Time) (crm.Value, bool) {
	y, m, d := now.In(c.zone).Date()
	at := func(back int) time.Time {
		switch c.every {
		case "week":
			return time.Date(y, m, d-(int(now.In(c.zone).Weekday())+6)%7-7*back, c.hour, 0, 0, 0, c.zone)
		case "month":
			return time.Date(y, m-time.Month(back), 1, c.hour, 0, 0, 0, c.zone)
		}
		return time.Date(y, m, d-back, c.hour, 0, 0, 0, c.zone)
	}
	when := at(0)
	if when.After(now) {
		when = at(1)
	}
	date := crm.DateDays(time.Date(when.Year(), when.Month(), when.Day(), 0, 0, 0, 0, time.UTC).Unix() / 86400)
	return date, !when.Before(c.made) && (c.last.IsNull() || crm.Compare(c.last, date) < 0)
}

// sender returns the node that sends the reports of a schedule: the one that it names, else the first of its
// author's site, else the first of all. Nodes that do not serve the role platform are passed over.
func (c schedule) sender(rd *app.Reader) (crm.NodeID, error) {
	site := ""
	if e := rd.Schema().Entity("user"); e != nil {
		id, ok, err := rd.Lookup(e, e.Field("email"), crm.TextValue(c.author))
		if err != nil {
			return 0, err
		}
		if user, err := rd.Record(e.ID, id); ok && user != nil && err == nil {
			site = user.Value(e.Field("site").ID).Str()
		}
	}
	var here, all, idle []crm.NodeID
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return 0, err
		}
		n := crm.NodeID(rec.Value(crm.NodeNumber).Int())
		if !discovery.NodeOf(rec).Serves(discovery.Platform) {
			idle = append(idle, n)
			continue
		}
		if all = append(all, n); rec.Value(crm.NodeSite).Str() == site {
			here = append(here, n)
		}
	}
	if c.node != 0 && !slices.Contains(idle, c.node) {
		return c.node, nil
	}
	if len(here) == 0 {
		here = all
	}
	return slices.Min(append(here, ^crm.NodeID(0))), nil
}

// Run sends scheduled reports when they are due. It returns nil when ctx ends.
func (s *Service) Run(ctx context.Context) error {
	if s.app.Env().Mail.Ready() != nil {
		<-ctx.Done()
		return nil
	}
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	tried := map[crm.RecordID]time.Time{}
	for {
		if err := s.SendDue(ctx, tried); err != nil && ctx.Err() == nil {
			s.app.Env().Logger.Warn("reports are not sent; it will be tried again", "error", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// mailer reads which reports are to be sent. Each of them is made with what its author may see.
const mailer = "report mailer"

// SendDue sends the reports that are due. tried holds when each schedule last failed; it is not
// retried for 15 minutes.
func (s *Service) SendDue(ctx context.Context, tried map[crm.RecordID]time.Time) error {
	var due []schedule
	now := s.app.Now()
	err := s.as(mailer).Read(ctx, func(rd *app.Reader) error {
		due = nil
		e := rd.Schema().Entity("report_schedule")
		if e == nil || e.Field("dashboard") == nil {
			return nil
		}
		for rec, err := range rd.Scan(e) {
			if err != nil {
				return err
			}
			c := scheduleOf(e, rec)
			if _, is := c.due(now); !is || now.Sub(tried[c.id]) < againAfter {
				continue
			}
			if node, err := c.sender(rd); err != nil {
				return err
			} else if node == s.app.Env().Self {
				due = append(due, c)
			}
		}
		return nil
	})
	for _, c := range due {
		if failed := s.mailReport(ctx, c, tried); failed != nil { // one whose author may not edit it any more keeps no other back
			tried[c.id] = now
			err = errors.Join(err, fmt.Errorf("schedule %s: %w", c.id, failed))
		}
	}
	return err
}

// mailReport sends one report to all who shall have it, as its author may see it.
func (s *Service) mailReport(ctx context.Context, c schedule, tried map[crm.RecordID]time.Time) error {
	date, _ := c.due(s.app.Now())
	if err := s.note(ctx, c, date, "It was being sent when the node stopped. It may have arrived."); err != nil {
		return err
	}
	sent, err := s.letters(ctx, c)
	trouble := ""
	if err != nil {
		trouble = app.ErrorOf(err).Message
		s.app.Env().Logger.Warn("a report was not sent", "schedule", c.id, "sent", sent, "of", len(c.to), "error", err)
	}
	if err != nil && sent == 0 {
		date, tried[c.id] = c.last, s.app.Now()
	}
	return s.note(context.WithoutCancel(ctx), c, date, trouble)
}

// printout returns what is sent. It is counted with the rights of the schedule's author: nobody else may say
// what it shows them.
func (c schedule) printout(rd *app.Reader, texts *web.Texts) (printout, error) {
	find, id := reportPrintout, c.report
	if id.IsZero() {
		find, id = dashboardPrintout, c.dashboard
	}
	p, err := find(rd, id, texts)
	for _, rec := range p.sources {
		if by := rec.Value(crm.FieldUpdatedBy).Str(); crm.FoldText(by) != crm.FoldText(c.author) && rec.Value(crm.FieldUpdatedAt).Time().After(c.made) {
			return p, &crm.Error{Code: crm.CodeForbidden, Item: id.String(), Message: "somebody else has changed what it shows since you had it sent: look at it, and have it sent anew"}
		}
	}
	return p, err
}

// letters returns how many letters have left.
func (s *Service) letters(ctx context.Context, c schedule) (int, error) {
	format, env := cmp.Or(c.format, formatPDF), s.app.Env()
	p, file, err := s.printed(ctx, s.as(c.author), c.printout, format, web.In(c.language))
	if err != nil {
		return 0, err
	}
	if env.Audit != nil {
		for _, part := range p.parts {
			if err := env.Audit.Write(audit.Entry{Time: s.app.Now(), Actor: c.author, Kind: app.KindExport, Action: "reports.mail", Way: "report_schedule " + c.id.String(), Entity: part.asked.Entity, Reason: app.Truncate(strings.Join(c.to, " "))}); err != nil {
				return 0, err
			}
		}
	}
	sent := 0
	var failed error
	for _, to := range c.to {
		l, err := mail.Write(mail.Report, to, mail.Words{Company: env.Mail.Company, Name: c.author, Report: p.title, Link: env.Mail.Address + p.page}, c.language)
		if err != nil {
			return sent, err
		}
		l.Files = []mail.File{{Name: p.title + "." + format, Type: MediaTypes[format], Data: file}}
		if err := env.Mail.Sender.Send(ctx, l); err != nil {
			failed = err
			continue
		}
		sent++
	}
	return sent, failed
}

// note keeps with the schedule for which date its report was sent last, and what went wrong.
func (s *Service) note(ctx context.Context, c schedule, date crm.Value, trouble string) error {
	var op crm.Op
	err := s.as(mailer).Read(ctx, func(rd *app.Reader) error {
		e, rec, err := app.LiveRecord(rd.Reader, "report_schedule", c.id)
		if err != nil {
			return err
		}
		said := crm.Value{}
		if trouble != "" {
			said = crm.TextValue(trouble)
		}
		op = crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: rec.ID, Seen: rd.Token(rec), Cells: []crm.Input{{Field: e.Field("last_run").ID, Value: date}, {Field: e.Field("trouble").ID, Value: said}}}
		return nil
	})
	if err != nil {
		return err
	}
	_, err = s.as(c.author).Commit(ctx, crm.Request{Intent: "report.mail", Ops: []crm.Op{op}})
	return err
}

// as returns a call for scheduled work with the permissions of actor.
func (s *Service) as(actor string) *app.Call {
	return &app.Call{App: s.app, Caller: app.Caller{Actor: actor, Channel: app.System}, Demand: app.Local}
}

// MailStatus says whether this node can send scheduled reports.
func MailStatus(_ context.Context, c *app.Call, _ app.None) (api.MailStatus, error) {
	env := c.App.Env()
	return api.MailStatus{Mail: env.Mail.Ready() == nil, Node: env.Self}, nil
}
