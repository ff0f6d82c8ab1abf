package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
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
		to: reports.Recipients(value("to").Str()), format: value("format").Str(), language: value("language").Str(), node: crm.NodeID(value("node").Int()), last: value("last_run"),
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
func (c schedule) sender(rd *store.Reader) (crm.NodeID, error) {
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

// mailReports sends the reports whose time has come until ctx ends.
func (s *Server) mailReports(ctx context.Context) {
	if s.cfg.Mail == nil {
		return
	}
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	tried := map[crm.RecordID]time.Time{}
	for {
		if err := s.mailDue(ctx, tried); err != nil && ctx.Err() == nil {
			s.log.Warn("reports are not sent; it will be tried again", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// mailer reads which reports are to be sent. Each of them is made with what its author may see.
const mailer = "report mailer"

// mailDue sends what is due. It notes in tried when something did not leave.
func (s *Server) mailDue(ctx context.Context, tried map[crm.RecordID]time.Time) error {
	var due []schedule
	now := s.now()
	_, err := s.readAs(ctx, mailer, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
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
			} else if node == s.cfg.Self {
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
func (s *Server) mailReport(ctx context.Context, c schedule, tried map[crm.RecordID]time.Time) error {
	date, _ := c.due(s.now())
	if err := s.note(ctx, c, date, "It was being sent when the node stopped. It may have arrived."); err != nil {
		return err
	}
	sent, err := s.letters(ctx, c)
	trouble := ""
	if err != nil {
		trouble = app.ErrorOf(err).Message
		s.log.Warn("a report was not sent", "schedule", c.id, "sent", sent, "of", len(c.to), "error", err)
	}
	if err != nil && sent == 0 {
		date, tried[c.id] = c.last, s.now()
	}
	return s.note(context.WithoutCancel(ctx), c, date, trouble)
}

// printout returns what is sent. It is counted with the rights of the schedule's author: nobody else may say
// what it shows them.
func (c schedule) printout(rd *store.Reader, texts *web.Texts) (printout, error) {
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
func (s *Server) letters(ctx context.Context, c schedule) (int, error) {
	format := cmp.Or(c.format, formatPDF)
	p, file, err := s.printed(ctx, c.author, c.printout, format, web.In(c.language))
	if err != nil {
		return 0, err
	}
	if s.cfg.Audit != nil {
		for _, part := range p.parts {
			if err := s.cfg.Audit.Write(audit.Entry{Time: s.now(), Actor: c.author, Action: "reports.mail", Way: "report_schedule " + c.id.String(), Entity: part.asked.Entity, Reason: app.Truncate(strings.Join(c.to, " "))}); err != nil {
				return 0, err
			}
		}
	}
	sent := 0
	var failed error
	for _, to := range c.to {
		l, err := mail.Write(mail.Report, to, mail.Words{Company: s.cfg.Company.Name, Name: c.author, Report: p.title, Link: s.cfg.Address + p.page}, c.language)
		if err != nil {
			return sent, err
		}
		l.Files = []mail.File{{Name: p.title + "." + format, Type: reportTypes[format], Data: file}}
		if err := s.cfg.Mail.Send(ctx, l); err != nil {
			failed = err
			continue
		}
		sent++
	}
	return sent, failed
}

// note keeps with the schedule for which date its report was sent last, and what went wrong.
func (s *Server) note(ctx context.Context, c schedule, date crm.Value, trouble string) error {
	var op crm.Op
	_, err := s.readAs(ctx, mailer, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		e, rec, err := app.LiveRecord(rd, "report_schedule", c.id)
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
	_, err = s.cfg.App.Commit(ctx, app.Caller{Actor: c.author, Channel: app.System}, crm.Request{Intent: "report.mail", Ops: []crm.Op{op}})
	return err
}

// mailsReports answers GET /api/v1/reports/mail with whether this node sends mail, and its number.
func (s *Server) mailsReports(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string]any{"mail": s.cfg.Mail != nil, "node": s.cfg.Self})
}
