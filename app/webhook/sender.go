package webhook

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	jobKind        = "webhook"
	requestTimeout = 15 * time.Second
	// maxResponseBytes is how much of a response is read, so that the connection can be reused.
	maxResponseBytes = 64 << 10
	// eventsPerEdit limits the events that one edit queues or skips.
	eventsPerEdit = 100
)

// retryDelays is the schedule that the specification recommends: 10 attempts in about three days.
var retryDelays = []time.Duration{
	5 * time.Second, 5 * time.Minute, 30 * time.Minute,
	2 * time.Hour, 5 * time.Hour, 10 * time.Hour, 14 * time.Hour, 20 * time.Hour, 24 * time.Hour,
}

// A Sender is the [queue.Handler] for deliveries. Each webhook is a group.
type Sender struct {
	App       *app.App          // for alerts
	Transport http.RoundTripper // from package egress; used directly, so that redirects are not followed
}

// Groups returns the enabled webhooks.
func (Sender) Groups(rd *store.Reader) (ids []crm.RecordID, err error) {
	for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityWebhook)) {
		if err != nil {
			return nil, err
		}
		if isEnabled(r) {
			ids = append(ids, r.ID)
		}
	}
	return ids, nil
}

func isEnabled(hook *crm.Record) bool {
	return hook != nil && !hook.Deleted && hook.Value(crm.WebhookDisabled).IsNull()
}

func cursorOf(hook *crm.Record) store.EventPosition {
	return store.EventPosition{Rev: crm.Rev(hook.Value(crm.WebhookCursorRev).Int()), Index: uint32(hook.Value(crm.WebhookCursorIndex).Int())}
}

func cursorValues(p store.EventPosition) queue.Values {
	return queue.Values{crm.WebhookCursorRev: crm.IntegerValue(int64(p.Rev)), crm.WebhookCursorIndex: crm.IntegerValue(int64(p.Index))}
}

// Enqueue adds a delivery for each of the webhook's next events. The same edit advances the webhook's cursor, so an event
// is queued exactly once.
func (s Sender) Enqueue(rd *store.Reader, req *crm.Request, id crm.RecordID, now time.Time) error {
	hook, err := rd.Record(crm.EntityWebhook, id)
	if !isEnabled(hook) {
		return err
	}
	lineage, err := rd.Lineage()
	if err != nil {
		return err
	}
	page, err := rd.Events().Read(cursorOf(hook), nil, eventsPerEdit)
	if errors.Is(err, store.ErrEventsTrimmed) {
		return s.disable(rd, req, id, "events left the event log before they were queued; sync the receiver again")
	} else if err != nil {
		return err
	}
	size := 0
	for _, ev := range page.Events {
		data := records.ToAPIEvent(rd.Schema(), lineage.Timeline, ev)
		payload := api.WebhookPayload{Type: data.Entity + "." + data.Type, Timestamp: data.At, Data: data}
		if !slices.ContainsFunc(hook.Value(crm.WebhookEvents).Set(), func(pattern string) bool { ok, _ := path.Match(pattern, payload.Type); return ok }) {
			continue
		}
		if loaded, err := isLoad(rd, ev); err != nil {
			return err
		} else if loaded {
			continue
		}
		body, err := json.Marshal(payload)
		if err != nil {
			return err
		}
		req.Ops = append(req.Ops, queue.Spec{ID: queue.IDForEvent(id, ev), Kind: jobKind, Group: id, Payload: body, Due: now}.Op())
		if size += len(body); size > crm.MaxEdit/4 {
			page.Next = ev.EventPosition
			break
		}
	}
	if len(req.Ops) > 0 || page.More { // reading a few skipped events again is cheaper than an edit
		queue.Update(rd, req, hook, cursorValues(page.Next))
		req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardEquals, Entity: hook.Entity, Record: id, Field: crm.WebhookDisabled})
	}
	return nil
}

// isLoad reports whether an event only repeats what happened in the cluster of a complete archive. A receiver must
// still learn of an erasure.
func isLoad(rd *store.Reader, ev store.Event) (bool, error) {
	if !ev.Imported || ev.Kind == store.EventErased {
		return false, nil
	}
	r, err := rd.Record(ev.Record.Entity, ev.Record.ID)
	if r == nil {
		return false, err
	}
	mark := r.Cell(crm.FieldArchive)
	return r.Stamp.Loaded() || mark != nil && mark.Stamp.Rev >= ev.Rev, nil
}

// CheckExists returns a crm.CodeNotFound error unless a webhook has that name.
func CheckExists(rd *store.Reader, name string) error {
	_, err := ByName{name}.find(rd)
	return err
}

// Call adds the delivery of a workflow step for the record r to req. While the webhook is disabled, the delivery waits.
func Call(rd *store.Reader, req *crm.Request, name string, id crm.RecordID, workflow string, r *crm.Record, now time.Time) error {
	hook, err := ByName{name}.find(rd)
	if err != nil {
		return err
	}
	data := api.Event{
		ID:     id.String(),
		Type:   "workflow",
		Entity: rd.Schema().EntityByID(r.Entity).Name,
		Record: r.ID.String(),
		Rev:    r.Stamp.Rev,
		At:     now.UTC().Truncate(time.Millisecond),
	}
	payload := api.WebhookPayload{Type: "workflow." + workflow, Timestamp: data.At, Data: data}
	req.Ops = append(req.Ops, queue.Spec{ID: id, Kind: jobKind, Group: hook.ID, Payload: queue.JSON(payload), Due: now}.Op())
	return nil
}

func (s Sender) disable(rd *store.Reader, req *crm.Request, id crm.RecordID, reason string) error {
	hook, err := rd.Record(crm.EntityWebhook, id)
	if isEnabled(hook) {
		queue.Update(rd, req, hook, queue.Values{crm.WebhookDisabled: crm.TextValue(reason)})
		name := hook.Value(crm.WebhookName).Str()
		s.App.AlertDisabled(req, fmt.Sprintf("the webhook %s was disabled because %s. Check it, then enable it again", name, reason))
	}
	return err
}

// Run sends one delivery. It disables the webhook if the receiver answers 410, or if the delivery has no retries left
// and no other has succeeded in the last three days.
func (s Sender) Run(ctx context.Context, a *queue.Attempt) error {
	return a.End(ctx, s.deliver(ctx, a.Call, a.Job))
}

func (s Sender) deliver(ctx context.Context, c *app.Call, j queue.Job) queue.Result {
	status, err := s.send(ctx, c, j)
	switch {
	case err == nil:
		return queue.Result{}
	case status == http.StatusGone:
		return queue.Result{Err: err, Also: func(rd *store.Reader, req *crm.Request) error {
			return s.disable(rd, req, j.Group(), "the receiver answered 410 Gone")
		}}
	case j.Failures() < len(retryDelays):
		delay := retryDelays[j.Failures()]
		return queue.Result{Err: err, RetryAfter: delay + delay/10*time.Duration(j.ID[0])/256} // up to 10% of jitter
	}
	return queue.Result{Err: err, Also: func(rd *store.Reader, req *crm.Request) error {
		done, err := queue.Find(rd, queue.Filter{Group: j.Group(), State: api.QueuedDone, Since: c.App.Now().AddDate(0, 0, -3), Limit: 1})
		if err != nil || len(done.Records) > 0 {
			return err
		}
		return s.disable(rd, req, j.Group(), "no delivery has succeeded for three days")
	}}
}

// send returns the status of the response, or 0 if there is none. The error is nil only for a 2xx status.
func (s Sender) send(ctx context.Context, c *app.Call, j queue.Job) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := signedRequest(ctx, c, j)
	if err != nil {
		return 0, err
	}
	resp, err := s.Transport.RoundTrip(req)
	if errors.Is(err, context.DeadlineExceeded) {
		return 0, fmt.Errorf("the receiver did not answer within %s", requestTimeout)
	} else if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, maxResponseBytes) // only the status counts
	switch resp.StatusCode / 100 {
	case 2:
	case 3:
		err = fmt.Errorf("the receiver answered %d, and redirects are not followed; update the webhook's URL", resp.StatusCode)
	default:
		err = fmt.Errorf("the receiver answered %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return resp.StatusCode, err
}

func signedRequest(ctx context.Context, c *app.Call, j queue.Job) (*http.Request, error) {
	var hook *crm.Record
	err := queue.Read(ctx, c, func(rd *store.Reader) (err error) {
		hook, err = rd.Record(crm.EntityWebhook, j.Group())
		return err
	})
	if !isEnabled(hook) {
		return nil, cmp.Or(err, errors.New("the webhook is disabled"))
	}
	now, secrets := c.App.Now(), []crm.FieldID{crm.WebhookSecret}
	if !hook.Value(crm.WebhookOldSecret).IsNull() && now.Before(hook.Value(crm.WebhookOldSecretUntil).Time()) {
		secrets = append(secrets, crm.WebhookOldSecret)
	}
	signatures := make([]string, len(secrets))
	for i, f := range secrets {
		secret, err := decrypt(c, hook, f)
		if err != nil {
			return nil, err
		}
		signer, err := standardwebhooks.NewWebhook(secret)
		if err != nil {
			return nil, err
		}
		if signatures[i], err = signer.Sign(j.ID.String(), now, j.Payload()); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, hook.Value(crm.WebhookURL).Str(), bytes.NewReader(j.Payload()))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "Tradepost")
	req.Header.Set(standardwebhooks.HeaderWebhookID, j.ID.String())
	req.Header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	req.Header.Set(standardwebhooks.HeaderWebhookSignature, strings.Join(signatures, " "))
	return req, nil
}

func decrypt(c *app.Call, hook *crm.Record, f crm.FieldID) (string, error) {
	return c.App.Env().Keys.Ring().Decrypt(hook.Entity, f, hook.Value(f))
}
