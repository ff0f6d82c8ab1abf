package outgoing

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// A Recheck reports whether the workflow that queued an email would still send it, and whether a time rather than an
// edit led to it. rd is a master's, and unscoped.
type Recheck func(rd *store.Reader, email *crm.Record, now time.Time) (needed, timed bool, err error)

// isDelayed reports whether a workflow queued r, and it did not go out at once. It is false once a user has sent r again.
func isDelayed(a *queue.Attempt, r *crm.Record) bool {
	queued := r.Cell(catalog.ActivityDelivery).Stamp
	isLate := len(a.ToAPI().Attempts) > 0 || a.Call.App.Now().Sub(queued.HLC.Time()) > time.Minute
	return isLate && crm.IsWorkflowActor(queued.Actor)
}

// Task returns the task that sends each queued email and fax at most once.
func Task(links SecretLinks, recheck Recheck) queue.Task {
	run := func(ctx context.Context, a *queue.Attempt) error {
		if held, err := awaitBacklog(ctx, a, recheck); held || err != nil {
			return err
		}
		return send(ctx, a, links, recheck)
	}
	return queue.Task{Kind: jobKind, Outbound: true, Urgent: true,
		NewScanner: func() queue.Scanner { return findQueued }, Run: run}
}

// jobKey differs each time that a message is queued.
func jobKey(r *crm.Record) string {
	return fmt.Sprint(r.ID, "/", r.Cell(catalog.ActivityDelivery).Stamp.Rev)
}

// awaitBacklog holds the job while the node that queued its message uploads a backlog, in which a later edit may cancel
// or delete the message. A delayed email of a workflow waits for the backlogs of its territory, and a timed one also
// for its offline branches.
func awaitBacklog(ctx context.Context, a *queue.Attempt, recheck Recheck) (held bool, err error) {
	var from queue.Sources
	err = queue.Read(ctx, a.Call, func(rd *store.Reader) error {
		r, err := rd.Record(catalog.Activity, queue.WorkOf(a.Job).Source)
		if r != nil && r.Value(catalog.ActivityDelivery).Str() == catalog.DeliveryQueued {
			from.Node = r.Cell(catalog.ActivityDelivery).Stamp.Node
			if isDelayed(a, r) {
				needed, timed, _ := recheck(rd, r, a.Call.App.Now()) // send reports the error
				from.Territory, from.Offline = r.Territory, needed && timed
			}
		}
		return err
	})
	if err != nil {
		return false, err
	}
	return a.AwaitEdits(ctx, from)
}

// findQueued returns the queued messages that have no job. It ends those whose job has ended without a result, such as
// by a cancellation, so that none stays queued forever.
func findQueued(ctx context.Context, c *app.Call) (queued []queue.Work, err error) {
	var ended crm.Request
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		e := rd.Schema().EntityByID(catalog.Activity)
		if e == nil || e.FieldByID(catalog.ActivityDelivery) == nil {
			return nil
		}
		for r, err := range rd.Having(e, e.FieldByID(catalog.ActivityDelivery), crm.ChoiceValue(catalog.DeliveryQueued)) {
			if err != nil {
				return err
			}
			switch job, err := rd.Record(crm.EntityQueuedJob, queue.Task{Kind: jobKind}.JobID(jobKey(r))); {
			case err != nil:
				return err
			case r.Loading():
			case job == nil:
				queued = append(queued, queue.Work{Key: jobKey(r), Source: r.ID})
			case queue.Job{Record: job}.State() != api.QueuedWaiting && len(ended.Ops) < 100:
				state, note := catalog.DeliveryFailed, "Its job was canceled or failed."
				if IsClaimed(rd, r) {
					state, note = catalog.DeliveryUnknown, noteUnknown
				}
				if len(ended.Ops) == 0 && !job.Deleted { // first, so that a rejection creates no review item
					queue.Job{Record: job}.Update(rd, &ended, queue.Values{})
				}
				SetDelivery(rd, &ended, r, state, channel.Values{field.DeliveryNote: crm.TextValue(note)})
			}
		}
		return removeUnusedOriginals(rd, &ended, c.App.Now())
	})
	if ended.Intent = "email.deliver"; err == nil && len(ended.Ops) > 0 {
		_, _ = mailboxes.SystemCall(c.App).Commit(ctx, ended) // the next scan tries again, and other messages must not wait
	}
	return queued, err
}
