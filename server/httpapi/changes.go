package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/phone"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
)

const mediaEventStream = "text/event-stream"

// eventWriteTimeout is the write timeout for one server-sent event.
const eventWriteTimeout = 30 * time.Second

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
	out := eventStream{x, sub}
	if err != nil {
		out.sendReload(err.Error())
		return nil
	}
	for _, ev := range missed {
		if !out.sendEvent("change", "", ev) {
			return nil
		}
	}
	calls, err := pops.Missed(ctx, time.Duration(in.CallsWithin)*time.Millisecond)
	if err != nil {
		s.log.Warn("cannot read missed calls for the change stream", "error", err)
	}
	for _, call := range calls {
		if !out.sendEvent("call", "", call) {
			return nil
		}
	}
	heartbeat := time.NewTicker(s.cfg.HeartbeatInterval)
	defer heartbeat.Stop()
	for ok := out.sendEvent("ready", sessionToken, struct{}{}); ok; {
		select {
		case c, open := <-sub.Changes:
			if !open && ctx.Err() == nil {
				out.sendReload("the client could not keep up with the changes")
			}
			ok = open && out.checkAccess() && out.sendChange(sub.Event(ctx, c)) && (in.Entity != "" || out.sendCall(pops.For(ctx, c)))
		case <-heartbeat.C:
			ok = out.checkAccess() && out.sendEvent("heartbeat", "", struct{}{})
		case <-ctx.Done():
			return nil
		case <-s.stopping:
			return nil
		}
	}
	return nil
}

// An eventStream writes server-sent events. Its methods report whether the stream can continue.
type eventStream struct {
	x   *exchange
	sub *records.Subscription
}

// checkAccess ends the stream if the caller has lost access. Permissions are records, so changes to them
// arrive on the same feed and take effect immediately.
func (e eventStream) checkAccess() bool {
	err := e.x.call.CheckAccess()
	if err != nil {
		p := app.Problem(err)
		e.sendEvent("ended", "", api.StreamEnd{Code: p.Code, Reason: p.Detail})
	}
	return err == nil
}

func (e eventStream) sendChange(ev *api.ChangeEvent, err error) bool {
	if errors.Is(err, records.ErrPermissionsChanged) {
		e.sendReload(err.Error())
		return false
	}
	if err != nil {
		e.x.server.log.Warn("cannot read a record for the change stream", "error", err)
	}
	return ev == nil || e.sendEvent("change", e.sub.ResumeToken(ev), ev)
}

func (e eventStream) sendCall(call *api.Call, err error) bool {
	if err != nil {
		e.x.server.log.Warn("cannot read a call for the change stream", "error", err)
	}
	return call == nil || e.sendEvent("call", "", call)
}

func (e eventStream) sendReload(reason string) {
	e.sendEvent("reload", "", api.StreamEnd{Reason: reason})
}

func (e eventStream) sendEvent(name, id string, data any) bool {
	b, err := json.Marshal(data)
	if err != nil {
		panic("httpapi: cannot encode event: " + err.Error())
	}
	if id != "" {
		id = "\nid: " + id
	}
	control := http.NewResponseController(e.x)
	if err := control.SetWriteDeadline(time.Now().Add(eventWriteTimeout)); err != nil {
		return false
	}
	_, err = io.WriteString(e.x, "event: "+name+id+"\ndata: "+string(b)+"\n\n")
	return err == nil && control.Flush() == nil
}
