package campaign

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// testKeyPrefix starts the key of a job that sends a test.
const testKeyPrefix = "test "

// Task returns the queue's task that sends campaigns and their tests.
func Task() queue.Task {
	var running sync.Map // IDs of campaigns
	run := func(ctx context.Context, a *queue.Attempt) error {
		w := queue.WorkOf(a.Job)
		if a.Intent = sendIntent; strings.HasPrefix(w.Key, testKeyPrefix) {
			return runTest(ctx, a, w.Source)
		}
		// The job from before a pause or a cancellation may have a batch in flight, which would count as unknown.
		if _, busy := running.LoadOrStore(w.Source, true); busy {
			return a.End(ctx, queue.Result{ContinueAt: a.Call.App.Now().Add(time.Second)})
		}
		defer running.Delete(w.Source)
		return (&sender{job: a, work: w, composer: composer{}}).run(ctx)
	}
	return queue.Task{Kind: "campaign", Outbound: true, NewScanner: func() queue.Scanner { return scan }, Run: run}
}

const mayHaveWork = `status == "scheduled" || status == "sending" || status == "cancelled" && finished_at == null || test_to != null`

func scan(ctx context.Context, c *app.Call) (work []queue.Work, err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		e := rd.Schema().EntityByID(catalog.Campaign)
		if n, err := rd.Count(catalog.Campaign); e == nil || n == 0 {
			return err
		}
		where, err := query.Parse(rd.Schema(), e, mayHaveWork)
		if err != nil {
			return err
		}
		for campaign, err := range all(rd, e, where) {
			if err != nil {
				return err
			}
			if campaign.Record.Loading() {
				continue
			}
			if campaign.Has(field.TestTo) {
				work = append(work, queue.Work{
					Key:    fmt.Sprint(testKeyPrefix, campaign.Record.ID, campaign.stampOf(field.TestTo).Rev),
					Source: campaign.Record.ID,
				})
			}
			// A changed campaign is paused at once, so that its owner can review it before it is due.
			if key := jobKey(campaign); key != "" && (isDue(campaign, c.App.Now()) || checkUnchanged(campaign) != nil) {
				work = append(work, queue.Work{Key: key, Source: campaign.Record.ID})
			}
		}
		return nil
	})
	return work, err
}

// jobKey identifies the request to send or cancel a campaign that is in effect. It is "" if there is none.
func jobKey(campaign record) string {
	switch status := campaign.Text(field.Status); {
	case status == scheduled || status == sending:
		return fmt.Sprint("send ", campaign.Record.ID, campaign.stampOf(field.Checksum).Rev, campaign.restoredAt())
	case status == canceled && !campaign.Has(field.FinishedAt):
		return fmt.Sprint("cancel ", campaign.Record.ID, campaign.stampOf(field.Status).Rev, campaign.restoredAt())
	}
	return ""
}

func isDue(campaign record, now time.Time) bool {
	return campaign.Text(field.Status) != scheduled || !campaign.Value(field.SendAt).Time().After(now)
}

// checkUnchanged returns an error unless the campaign is what its author scheduled.
func checkUnchanged(campaign record) error {
	nonce, _, _ := strings.Cut(campaign.Text(field.Checksum), ":")
	sum, err := checksum(campaign, campaign.Value(field.SendAt), nonce)
	if err == nil && (sum != campaign.Text(field.Checksum) || campaign.restoredAt() > campaign.stampOf(field.Checksum).Rev) {
		return app.Invalid("campaign", "the campaign or its template was changed after it was scheduled; review it before you continue")
	}
	return err
}

// asAuthor returns a Reader for the actor and node that set a field of the campaign, if they may still edit it.
func asAuthor(a *app.App, campaign record, field string) (*app.Reader, error) {
	author := access.AuthorOf(campaign.stampOf(field))
	rd, err := campaign.rd.AsAuthor(author)
	if err != nil {
		return nil, err
	}
	ok, err := rd.May(access.Edit, campaign.Record)
	if !ok && err == nil {
		err = &crm.Error{Code: crm.CodeForbidden, Item: "campaign", Message: author.Actor + " may no longer send this campaign; an administrator can resume it"}
	}
	call := a.BeginSend(app.DeferredCaller(author), "campaign")
	call.Disclose("campaign", campaign.Record.ID)
	return &app.Reader{Reader: rd, Call: call}, err
}

// runTest sends a test. A failure other than a rate limit is shown to the user instead of retried.
func runTest(ctx context.Context, job *queue.Attempt, id crm.RecordID) error {
	var to string
	var from outgoing.Sender
	var messages []mail.Message
	failure := queue.Read(ctx, job.Call, func(rd *store.Reader) error {
		campaign, err := load(rd, catalog.Campaign, id)
		if to = campaign.Text(field.TestTo); to == "" {
			return err
		}
		author, err := asAuthor(job.Call.App, campaign, field.TestTo)
		if err == nil {
			messages, err = testMessages(author, campaign, to)
		}
		if err == nil {
			from, err = senderOf(job.Call.App, campaign, access.AuthorOf(campaign.stampOf(field.TestTo)))
		}
		if err == nil {
			err = author.AuditSend()
		}
		return err
	})
	if failure == nil {
		failure = from.SendOnce(ctx, job, messages, nil)
	}
	result := from.JobResult(job, failure)
	if !result.Postponed {
		result.RetryAfter = 0
	}
	return job.Save(ctx, func(rd *store.Reader, req *crm.Request) (queue.Result, error) {
		campaign, err := load(rd, catalog.Campaign, id)
		if campaign.Text(field.TestTo) == to {
			v := channel.Values{field.LastError: errorValue(failure)}
			if !result.Postponed {
				v[field.TestTo] = crm.Value{}
			}
			campaign.patch(req, v)
		}
		return result, err
	})
}
