package reports

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// MailTask sends the scheduled reports that no branch sends, with one job for each schedule and date.
func (s *Service) MailTask() queue.Task {
	return queue.Task{Kind: "report", Interval: pollInterval, Outbound: true, NewScanner: func() queue.Scanner { return s.scanSchedules }, Run: s.runMailJob}
}

func (sched schedule) jobKey() string { return sched.id.String() + " " + sched.date.String() }

func (s *Service) scanSchedules(ctx context.Context, _ *app.Call) (work []queue.Work, err error) {
	due, err := s.dueSchedules(ctx, s.app.Now())
	for _, sched := range due {
		if sched.atBranch {
			continue
		}
		work = append(work, queue.Work{Key: sched.jobKey(), Source: cmp.Or(sched.report, sched.dashboard)})
	}
	return work, err
}

func (s *Service) runMailJob(ctx context.Context, a *queue.Attempt) error {
	key := queue.WorkOf(a.Job).Key
	scheduleID, _, _ := strings.Cut(key, " ")
	id, err := crm.ParseRecordID(scheduleID)
	if err != nil {
		return err
	}
	settings, err := company.ReadMail(ctx, s.app)
	if err != nil {
		return err
	}
	var sched schedule
	err = s.callAs(mailerActor).ReadAt(ctx, crm.Consistency{Level: crm.Leader}, func(rd *app.Reader) error {
		rec, err := rd.Record(catalog.ReportSchedule, id)
		if rec != nil && !rec.Deleted {
			sched, err = scheduleOf(rd, rd.Schema().EntityByID(rec.Entity), rec, s.app.Now(), settings.BranchesSend())
		}
		return err
	})
	switch {
	case err != nil:
		return err
	case sched.jobKey() != key || sched.atBranch: // deleted, replaced by a later date, or moved to a branch
		return a.End(ctx, queue.Result{})
	case !sched.due && sched.lastError != "":
		return a.End(ctx, queue.Result{Err: fmt.Errorf("not sent again, because recipients may already have it: %s", sched.lastError)})
	case !sched.due:
		return a.End(ctx, queue.Result{})
	}
	d, err := s.mailReport(ctx, sched)
	r, total := outgoing.Sender{}.JobResult(a, err), len(sched.recipients)
	r.Progress = &api.QueuedJobProgress{Done: total - len(sched.waitingRecipients()) + d.sent, Total: total}
	if !d.mayRepeat() && !r.Postponed {
		r.RetryAfter = 0
	}
	return a.End(ctx, r)
}
