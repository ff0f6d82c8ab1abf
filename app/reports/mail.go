package reports

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

const (
	pollInterval = time.Minute      // how often to check for due reports
	retryAfter   = 15 * time.Minute // delay before a branch retries a failed report
)

// A schedule makes one node email a report or a dashboard. Delivery is at most once: the run date is saved
// in the record before any email is sent, so that neither a restart nor the next poll sends it twice. If
// certainly no email was sent, the date is reset. If the node crashes in between, the record keeps the date and
// an error saying that the run was interrupted.
type schedule struct {
	id         crm.RecordID
	report     crm.RecordID
	dashboard  crm.RecordID // set if report is zero
	record     *crm.Record
	creator    string        // their current email address
	author     access.Author // whose permissions apply: the creator, or their successor
	frequency  string        // day, week or month
	hour       int
	zone       *time.Location
	recipients []string
	format     string
	language   string
	node       crm.NodeID
	last       run
	lastError  string
	createdAt  time.Time

	date     crm.Value // with due, the result of latestRunDate
	due      bool
	sender   crm.NodeID // see senderNode; set only while the schedule is due
	atBranch bool       // the sender is a branch
}

// A run is how far the report of a date has been sent.
type run struct {
	date      crm.Value
	postponed int // the number of recipients, at the end of the list, who wait for the provider's rate limit
}

func (r run) inputs(e *crm.Entity) []crm.Input {
	postponed := crm.Value{}
	if r.postponed != 0 {
		postponed = crm.IntegerValue(int64(r.postponed))
	}
	return []crm.Input{e.Input(field.LastRun, r.date), e.Input(field.Postponed, postponed)}
}

// scheduleOf reads a schedule. If the schedule has no time zone, the author's time zone is used.
func scheduleOf(rd *app.Reader, e *crm.Entity, r *crm.Record, now time.Time, branchesSend bool) (schedule, error) {
	row := e.Row(r)
	out := schedule{
		id:         r.ID,
		report:     row.Link(field.Report),
		dashboard:  row.Link(field.Dashboard),
		record:     r,
		author:     access.AuthorOf(creationStamp(r)),
		frequency:  row.Text(field.Every),
		hour:       int(min(max(row.Value(field.Hour).Int(), 0), 23)),
		recipients: splitRecipients(row.Text(field.To)),
		format:     row.Text(field.Format),
		language:   row.Text(field.Language),
		node:       crm.NodeID(row.Value(field.Node).Int()),
		last:       run{row.Value(field.LastRun), int(row.Value(field.Postponed).Int())},
		lastError:  row.Text(field.LastError),
		createdAt:  r.Value(crm.FieldCreatedAt).Time(),
	}
	err := out.resolveUsers(rd.Reader)
	if err != nil {
		return out, err
	}
	if out.zone, err = app.TimeZone(row.Text(field.TimeZone)); err != nil || !row.Has(field.TimeZone) {
		out.zone, err = rd.App.Zone(rd.Reader, app.Caller{Actor: out.author.Actor})
	}
	if err != nil {
		return out, err
	}
	if out.date, out.due = out.latestRunDate(now); out.due {
		out.sender, out.atBranch, err = out.senderNode(rd, branchesSend)
	}
	return out, err
}

// latestRunDate returns the most recent scheduled date and reports whether that run is still due. If
// several runs were missed, only the latest is sent.
func (sched schedule) latestRunDate(now time.Time) (crm.Value, bool) {
	y, m, d := now.In(sched.zone).Date()
	runDate := func(periodsAgo int) time.Time {
		switch sched.frequency {
		case "week":
			return time.Date(y, m, d-(int(now.In(sched.zone).Weekday())+6)%7-7*periodsAgo, 0, 0, 0, 0, time.UTC)
		case "month":
			return time.Date(y, m-time.Month(periodsAgo), 1, 0, 0, 0, 0, time.UTC)
		}
		return time.Date(y, m, d-periodsAgo, 0, 0, 0, 0, time.UTC)
	}
	day := runDate(0)
	if sched.runTime(day).After(now) {
		day = runDate(1)
	}
	date := crm.DateValue(day)
	continues := sched.last.postponed > 0 && sched.last.date.Equal(date)
	return date, continues || !sched.runTime(day).Before(sched.createdAt) && (sched.last.date.IsNull() || crm.Compare(sched.last.date, date) < 0)
}

// runTime returns the scheduled time on the given day. The result falls on that day even if a clock change skips
// midnight.
func (sched schedule) runTime(day time.Time) time.Time {
	if sched.hour == 0 {
		return crm.StartOfDay(crm.DateValue(day), sched.zone)
	}
	return time.Date(day.Year(), day.Month(), day.Day(), sched.hour, 0, 0, 0, sched.zone)
}

// senderNode returns the node that sends a schedule's reports: the node set in the schedule, otherwise the
// lowest-numbered node at the author's site, otherwise the lowest-numbered node overall. Nodes that do not
// serve the platform role are skipped, as are branches unless branchesSend is set. It returns 0 if there is none.
func (sched schedule) senderNode(rd *app.Reader, branchesSend bool) (node crm.NodeID, isBranch bool, err error) {
	site := ""
	if e := rd.Schema().Entity("user"); e != nil {
		id, ok, err := rd.Lookup(e, e.Field(field.Email), crm.EmailValue(sched.author.Actor))
		if err != nil {
			return 0, false, err
		}
		user, err := rd.Record(e.ID, id)
		if err != nil {
			return 0, false, err
		}
		if ok && user != nil {
			site = e.Row(user).Text(field.Site)
		}
	}
	var preferredNodes, serving, branches []crm.NodeID
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return 0, false, err
		}
		n := crm.NodeID(rec.Value(crm.NodeNumber).Int())
		if !discovery.NodeOf(rec).Serves(discovery.Platform) {
			continue
		}
		if rec.Value(crm.NodeRole).Str() != "master" {
			if !branchesSend {
				continue
			}
			branches = append(branches, n)
		}
		if serving = append(serving, n); rec.Value(crm.NodeSite).Str() == site {
			preferredNodes = append(preferredNodes, n)
		}
	}
	switch {
	case slices.Contains(serving, sched.node):
		node = sched.node
	case len(preferredNodes) > 0:
		node = slices.Min(preferredNodes)
	case len(serving) > 0:
		node = slices.Min(serving)
	}
	return node, slices.Contains(branches, node), nil
}

// RunAtBranch sends the reports whose sender is this branch, which has no access to the job queue and may be offline. It
// returns nil when ctx ends.
func (s *Service) RunAtBranch(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	lastFailure := map[crm.RecordID]time.Time{}
	for {
		err := concurrency.CatchPanic(s.app.Env().Logger, func() error {
			if isReady := s.app.Ready() == nil; !isReady { // the schedules arrive with the first sync
				return nil
			}
			return s.SendDue(ctx, lastFailure)
		})
		if err != nil && ctx.Err() == nil {
			s.app.Env().Logger.Warn("failed to send scheduled reports; will retry", "error", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// mailerActor is the actor that reads the schedules. Each report is run with the permissions of its schedule's
// author.
const mailerActor = "report mailer"

// dueSchedules returns the schedules whose latest run is due.
func (s *Service) dueSchedules(ctx context.Context, now time.Time) (out []schedule, err error) {
	settings, err := company.ReadMail(ctx, s.app)
	if err != nil {
		return nil, err
	}
	err = s.callAs(mailerActor).Read(ctx, func(rd *app.Reader) error {
		e := rd.Schema().Entity("report_schedule")
		if e == nil || e.Field(field.Dashboard) == nil {
			return nil
		}
		for rec, err := range rd.Scan(e) {
			if err != nil {
				return err
			}
			sched, err := scheduleOf(rd, e, rec, now, settings.BranchesSend())
			if err != nil {
				return err
			}
			if sched.due {
				out = append(out, sched)
			}
		}
		return nil
	})
	return out, err
}

// SendDue sends the due reports whose sender is this node. lastFailure holds when each schedule last failed; a failed
// schedule shows its error and is not retried for 15 minutes. While the mail server's secrets are locked, reports wait.
func (s *Service) SendDue(ctx context.Context, lastFailure map[crm.RecordID]time.Time) error {
	if settings, err := company.ReadMail(ctx, s.app); err != nil || settings.Locked() {
		return err
	}
	now := s.app.Now()
	due, err := s.dueSchedules(ctx, now)
	for _, sched := range due {
		if sched.sender != s.app.Env().Self || now.Sub(lastFailure[sched.id]) < retryAfter {
			continue
		}
		send := func(ctx context.Context) error { _, err := s.mailReport(ctx, sched); return err }
		if s.app.Env().Background.Do(ctx, crashloop.Work{Name: "the report schedule " + sched.id.String()}, send) != nil {
			lastFailure[sched.id] = now
		}
	}
	return err
}

// A delivery counts the emails of one run that the mail server has accepted, may have accepted, or has postponed.
type delivery struct{ sent, unknown, postponed int }

func (d delivery) mayRepeat() bool { return d == delivery{} }

// mailReport runs one report with its author's permissions, sends it to all recipients, and saves the result in the
// schedule.
func (s *Service) mailReport(ctx context.Context, sched schedule) (d delivery, err error) {
	defer func() {
		if err != nil {
			s.app.Env().Logger.Warn("failed to send scheduled report", "schedule", sched.id, "sent", d.sent, "recipients", len(sched.recipients), "error", err)
		}
	}()
	var notice outgoing.Notice
	if err = company.CheckMail(ctx, s.app); err == nil {
		notice, err = s.composeNotice(ctx, sched)
	}
	if err != nil {
		if ctx.Err() == nil {
			const format = "a report that %s scheduled cannot be sent (%s). Check their access and `tradepost record get report_schedule %s`"
			s.app.AlertFailing(fmt.Sprintf(format, sched.author.Actor, app.ErrorOf(err).Code, sched.id))
		}
		return d, cmp.Or(err, s.recordRun(ctx, sched, sched.last, sched.last, app.ErrorOf(err).Message))
	}
	claimed := run{date: sched.date}
	if err := s.recordRun(ctx, sched, sched.last, claimed, "The node stopped while sending this report. It may have been delivered."); err != nil {
		return d, err
	}
	d, err = s.sendToEach(ctx, notice, sched.waitingRecipients())
	result, lastError := run{sched.date, d.postponed}, ""
	if err != nil {
		if lastError = channel.Describe(err); d.mayRepeat() {
			result = sched.last
		} else if d.unknown > 0 {
			lastError = "The mail server did not confirm an email. It may have been delivered."
		}
	}
	return d, cmp.Or(s.recordRun(context.WithoutCancel(ctx), sched, claimed, result, lastError), err)
}

// sendToEach returns the first error, unless a rate limit makes it stop.
func (s *Service) sendToEach(ctx context.Context, n outgoing.Notice, to []string) (d delivery, first error) {
	for i := range to {
		n.To.Email = to[i]
		err := n.SendNow(ctx, s.app)
		switch first = cmp.Or(first, err); mail.OutcomeOf(err) {
		case mail.Accepted:
			d.sent++
		case mail.AnswerLost:
			d.unknown++
		case mail.RateLimited:
			d.postponed = len(to) - i
			return d, err
		}
	}
	return d, first
}

// waitingRecipients returns those who have not had the run that is due.
func (sched schedule) waitingRecipients() []string {
	if sched.last.date.Equal(sched.date) {
		return sched.recipients[max(0, len(sched.recipients)-sched.last.postponed):]
	}
	return sched.recipients
}

// loadDocument loads the document to send, and checks that only the schedule's author has changed it since the
// schedule was created.
func (sched schedule) loadDocument(rd *app.Reader, texts *i18n.Texts) (doc document, err error) {
	if sched.report.IsZero() {
		doc, err = dashboardDocument(rd, sched.dashboard, "", texts)
	} else {
		doc, err = reportDocument(rd, sched.report, texts)
	}
	if err != nil {
		return doc, err
	}
	return doc, sched.checkEditors(rd, doc.sources)
}

// composeNotice runs the report and returns its email, without an address.
func (s *Service) composeNotice(ctx context.Context, sched schedule) (outgoing.Notice, error) {
	format := cmp.Or(sched.format, formatPDF)
	call := &app.Call{App: s.app, Caller: app.DeferredCaller(sched.author), Consistency: app.Local}
	call.RequestZone, call.Languages = sched.zone, sched.language
	call.BeginAudit(app.Operation{Policy: app.AuditExport, Action: "reports.mail", Route: "report_schedule " + sched.id.String()}, s.app.Now())
	doc, file, err := s.renderDocument(ctx, call, sched.loadDocument, format, i18n.AppTexts(sched.language))
	if err != nil {
		return outgoing.Notice{}, err
	}
	return outgoing.Notice{
		To:          app.Recipient{Language: sched.language},
		Kind:        mail.Report,
		Path:        doc.pagePath,
		Data:        mail.TemplateData{Name: sched.author.Actor, Report: doc.title},
		Attachments: []mail.Attachment{{Name: doc.title + "." + format, Type: MediaTypes[format], Data: file}},
	}, call.AuditScheduledExport(ctx, sched.record, sched.recipients)
}

// recordRun changes the schedule's last run from previous to next, and saves the error message, if any.
func (s *Service) recordRun(ctx context.Context, sched schedule, previous, next run, lastError string) error {
	var op crm.Op
	var guards []crm.Guard
	err := s.callAs(mailerActor).Read(ctx, func(rd *app.Reader) error {
		e, rec, err := app.LiveRecord(rd.Reader, "report_schedule", sched.id)
		if err != nil {
			return err
		}
		if s.app.Env().Master { // two masters can run the same job during a failover, and only one may send
			for _, in := range previous.inputs(e) {
				if in.Field == e.Field(field.LastRun).ID || previous.postponed > 0 {
					guards = append(guards, crm.Guard{Kind: crm.GuardEquals, Entity: e.ID, Record: rec.ID, Field: in.Field, Value: in.Value})
				}
			}
		}
		errorValue := crm.Value{}
		if lastError != "" {
			errorValue = crm.TextValue(lastError)
		}
		cells := append(next.inputs(e), e.Input(field.LastError, errorValue))
		app.SortInputs(cells)
		op = crm.Op{Kind: crm.OpPatch, Entity: e.ID, Record: rec.ID, BaseVersion: rd.Version(rec), Cells: cells}
		return nil
	})
	if err != nil {
		return err
	}
	_, err = s.callAs(sched.author.Actor).Commit(ctx, crm.Request{Intent: "report.mail", Ops: []crm.Op{op}, Guards: guards})
	return err
}

// callAs returns a call for scheduled work with the permissions of actor.
func (s *Service) callAs(actor string) *app.Call {
	return &app.Call{App: s.app, Caller: app.Caller{Actor: actor, Channel: app.System}, Consistency: app.Local}
}

// MailStatus reports whether this node knows of a mail server for scheduled reports.
func MailStatus(ctx context.Context, call *app.Call, _ app.None) (api.MailStatus, error) {
	settings, err := company.ReadMail(ctx, call.App)
	return api.MailStatus{Mail: settings.From().Address != "", Node: call.App.Env().Self}, err
}
