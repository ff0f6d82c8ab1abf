package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/time/rate"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/phone"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
)

const mediaEventStream = "text/event-stream"

// eventWriteTimeout is the write timeout for one batch of server-sent events.
const eventWriteTimeout = 30 * time.Second

// Every change goes to every stream, and checking the caller's credentials and writing to the connection cost more
// than the event. A busy stream therefore does both once for a batch of changes.
const (
	eventBatchBurst    = 8 // batches that a quiet stream sends without delay
	eventBatchInterval = 250 * time.Millisecond
	eventBatchBytes    = 16 << 10 // a batch of this size is sent at once
)

type changesInput struct {
	records.ChangesInput
	LastEventID string `header:"Last-Event-ID" doc:"The last event ID of an earlier stream, to resume it"`
	CallsWithin int    `query:"calls_within_ms" minimum:"0" maximum:"120000" doc:"After a reconnect: also send calls in progress that began to ring up to this many milliseconds ago"`
}

// streamChanges streams server-sent events: first "ready", then one "change" per change. The stream ends
// with "reload" if changes were missed, or with "ended" if the caller has lost access. A stream of all entities also
// sends "call" when the caller's phone rings. "heartbeat" is an event because browsers hide comments from scripts.
//
// The ID of "ready" is the node's session token. At a master, the changes after it have IDs too. A client that
// reconnects with an ID gets the changes that it missed before "ready", or else "reload".
func (s *Server) streamChanges(x *exchange, in changesInput) error {
	ctx, cancel := context.WithCancel(x.ctx())
	defer cancel()
	pops := phone.NewPops(&x.call)
	sub, err := records.Subscribe(ctx, &x.call, in.ChangesInput)
	if err != nil {
		return err
	}
	missed, err := sub.Missed(ctx, in.LastEventID)
	if err != nil && !errors.Is(err, records.ErrCannotResume) && !errors.Is(err, records.ErrPermissionsChanged) {
		return err
	}
	sessionToken := string(api.AppendSessionToken(nil, sub.SessionToken))
	x.Header().Set("Content-Type", mediaEventStream)
	x.Header().Set(api.HeaderSessionToken, sessionToken)
	x.WriteHeader(http.StatusOK)
	out := &eventStream{x: x, sub: sub}
	if err != nil {
		out.sendReload(err.Error())
		return nil
	}
	for _, ev := range missed {
		if out.add("change", "", ev); !out.flushIfFull() {
			return nil
		}
	}
	calls, err := pops.Missed(ctx, time.Duration(in.CallsWithin)*time.Millisecond)
	if err != nil {
		s.log.Warn("cannot read missed calls for the change stream", "error", err)
	}
	for _, call := range calls {
		out.add("call", "", call)
	}
	heartbeat := time.NewTicker(s.cfg.HeartbeatInterval)
	defer heartbeat.Stop()
	batches := rate.NewLimiter(rate.Every(eventBatchInterval), eventBatchBurst)
	var batchDue <-chan time.Time
	for ok := out.send("ready", sessionToken, struct{}{}); ok; {
		select {
		case c, open := <-sub.Changes:
			if !open && ctx.Err() == nil {
				out.sendReload("the client could not keep up with the changes")
			}
			ok = open && out.addChange(sub.Event(ctx, c)) && (in.Entity != "" || out.sendCall(pops.For(ctx, c)))
			if batchDue == nil { // also for a change that the caller cannot see, which may have ended their access
				batchDue = time.After(batches.Reserve().Delay())
			}
		case <-batchDue:
			ok, batchDue = out.flush(), nil
		case <-heartbeat.C:
			ok = out.send("heartbeat", "", struct{}{})
		case <-ctx.Done():
			return nil
		case <-s.stopping:
			return nil
		}
	}
	return nil
}

// An eventStream writes server-sent events in batches. Its methods report whether the stream can continue.
type eventStream struct {
	x     *exchange
	sub   *records.Subscription
	batch []byte
}

func (e *eventStream) addChange(ev *api.ChangeEvent, err error) bool {
	switch {
	case errors.Is(err, records.ErrPermissionsChanged):
		e.sendReload(err.Error())
		return false
	case err != nil:
		if !e.flush() { // a read also fails if the caller has lost access
			return false
		}
		e.x.server.log.Warn("cannot read a record for the change stream", "error", err)
	case ev != nil:
		e.add("change", e.sub.ResumeToken(ev), ev)
	}
	return e.flushIfFull()
}

func (e *eventStream) sendCall(call *api.Call, err error) bool {
	if err != nil {
		e.x.server.log.Warn("cannot read a call for the change stream", "error", err)
	}
	return call == nil || e.send("call", "", call)
}

func (e *eventStream) sendReload(reason string) {
	e.send("reload", "", api.StreamEnd{Reason: reason})
}

func (e *eventStream) send(name, id string, data any) bool {
	e.add(name, id, data)
	return e.flush()
}

func (e *eventStream) add(name, id string, data any) {
	b, err := json.Marshal(data)
	if err != nil {
		panic("httpapi: cannot encode event: " + err.Error())
	}
	if id != "" {
		id = "\nid: " + id
	}
	e.batch = fmt.Appendf(e.batch, "event: %s%s\ndata: %s\n\n", name, id, b)
}

func (e *eventStream) flushIfFull() bool { return len(e.batch) < eventBatchBytes || e.flush() }

// flush writes the batch. If the caller has lost access, it discards the batch and ends the stream instead.
func (e *eventStream) flush() bool {
	denied := e.x.call.CheckAccess()
	if denied != nil {
		p := app.Problem(denied)
		e.batch = nil
		e.add("ended", "", api.StreamEnd{Code: p.Code, Reason: p.Detail})
	}
	if len(e.batch) == 0 {
		return true
	}
	control := http.NewResponseController(e.x)
	if err := control.SetWriteDeadline(time.Now().Add(eventWriteTimeout)); err != nil {
		return false
	}
	_, err := e.x.Write(e.batch)
	e.batch = e.batch[:0]
	return err == nil && control.Flush() == nil && denied == nil
}
