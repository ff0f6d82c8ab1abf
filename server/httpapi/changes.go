package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
)

const mediaEventStream = "text/event-stream"

// eventWriteTimeout is the write timeout for one server-sent event.
const eventWriteTimeout = 30 * time.Second

type changesInput struct {
	records.ChangesInput
	LastEventID string `header:"Last-Event-ID" doc:"ID of the ready event of an earlier stream"`
}

// streamChanges streams server-sent events: first "ready", then one "change" per change. The stream ends
// with "reload" if changes were missed, or with "ended" if the caller has lost access.
//
// The ID of "ready" is the node's session token. A client that reconnects with it gets "reload"
// immediately unless the token is still current. Change events have no ID, because one revision may change
// many records and the client may have received only some of them.
func (s *Server) streamChanges(x *exchange, in changesInput) error {
	ctx, cancel := context.WithCancel(x.ctx())
	defer cancel()
	sub, err := records.Subscribe(ctx, &x.call, in.ChangesInput)
	if err != nil {
		return err
	}
	sessionToken := string(api.AppendSessionToken(nil, sub.SessionToken))
	x.Header().Set("Content-Type", mediaEventStream)
	x.Header().Set(api.HeaderSessionToken, sessionToken)
	x.WriteHeader(http.StatusOK)
	out := eventStream{x}
	if in.LastEventID != "" && in.LastEventID != sessionToken {
		out.sendReload("changes were missed while the stream was disconnected")
		return nil
	}
	heartbeat := time.NewTicker(s.cfg.HeartbeatInterval)
	defer heartbeat.Stop()
	for ok := out.write("event: ready\nid: " + sessionToken + "\ndata: {}\n\n"); ok; {
		select {
		case c, open := <-sub.Changes:
			if !open && ctx.Err() == nil {
				out.sendReload("the client could not keep up with the changes")
			}
			ok = open && out.checkAccess() && out.sendChange(sub.Event(ctx, c))
		case <-heartbeat.C:
			ok = out.checkAccess() && out.write(":\n\n")
		case <-ctx.Done():
			return nil
		case <-s.stopping:
			return nil
		}
	}
	return nil
}

// An eventStream writes server-sent events. Its methods report whether the stream can continue.
type eventStream struct{ x *exchange }

// checkAccess ends the stream if the caller has lost access. Permissions are records, so changes to them
// arrive on the same feed and take effect immediately.
func (e eventStream) checkAccess() bool {
	err := e.x.call.CheckAccess()
	if err != nil {
		p := app.Problem(err)
		e.sendEvent("ended", api.StreamEnd{Code: p.Code, Reason: p.Detail})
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
	return ev == nil || e.sendEvent("change", ev)
}

func (e eventStream) sendReload(reason string) { e.sendEvent("reload", api.StreamEnd{Reason: reason}) }

func (e eventStream) sendEvent(name string, data any) bool {
	b, err := json.Marshal(data)
	if err != nil {
		panic("httpapi: cannot encode event: " + err.Error())
	}
	return e.write("event: " + name + "\ndata: " + string(b) + "\n\n")
}

func (e eventStream) write(text string) bool {
	control := http.NewResponseController(e.x)
	if err := control.SetWriteDeadline(time.Now().Add(eventWriteTimeout)); err != nil {
		return false
	}
	_, err := io.WriteString(e.x, text)
	return err == nil && control.Flush() == nil
}
