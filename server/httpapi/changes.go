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

// eventTimeout is the write timeout for one event.
const eventTimeout = 30 * time.Second

type changesInput struct {
	records.ChangesInput
	Last string `header:"Last-Event-ID" doc:"ID of the ready event of an earlier stream"`
}

// changes streams server-sent events: first "ready", then one "change" per change. The stream ends with
// "reload" if changes were missed, or with "ended" if the caller has lost access.
//
// The ID of "ready" is the node's session token. A client that reconnects with it gets "reload"
// immediately unless the token is still current. Change events have no ID, because one revision may change
// many records and the client may have received only some of them.
func (s *Server) changes(x *exchange, in changesInput) error {
	ctx, cancel := context.WithCancel(x.ctx())
	defer cancel()
	sub, err := records.Subscribe(ctx, &x.call, in.ChangesInput)
	if err != nil {
		return err
	}
	mark := string(api.AppendMark(nil, sub.Mark))
	x.Header().Set("Content-Type", "text/event-stream")
	x.Header().Set(api.HeaderMark, mark)
	x.WriteHeader(http.StatusOK)
	out := events{x}
	if in.Last != "" && in.Last != mark {
		out.reload("changes were missed while the stream was disconnected")
		return nil
	}
	beat := time.NewTicker(s.cfg.Heartbeat)
	defer beat.Stop()
	for ok := out.write("event: ready\nid: " + mark + "\ndata: {}\n\n"); ok; {
		select {
		case c, open := <-sub.Changes:
			if !open && ctx.Err() == nil {
				out.reload("the client could not keep up with the changes")
			}
			ok = open && out.admitted() && out.change(sub.Event(ctx, c))
		case <-beat.C:
			ok = out.admitted() && out.write(":\n\n")
		case <-ctx.Done():
			return nil
		case <-s.stopping:
			return nil
		}
	}
	return nil
}

// An eventStream writes server-sent events. Its methods report whether the stream can continue.
type events struct{ x *exchange }

// checkAccess ends the stream if the caller has lost access. Permissions are records, so changes to them
// arrive on the same feed and take effect immediately.
func (e events) admitted() bool {
	err := e.x.call.Admitted()
	if err != nil {
		p := app.Problem(err)
		e.event("ended", api.StreamEnd{Code: p.Code, Reason: p.Detail})
	}
	return err == nil
}

func (e events) change(ev *api.ChangeEvent, err error) bool {
	if errors.Is(err, records.ErrReload) {
		e.reload(err.Error())
		return false
	}
	if err != nil {
		e.x.server.log.Warn("cannot read a record for the change stream", "error", err)
	}
	return ev == nil || e.event("change", ev)
}

func (e events) reload(reason string) { e.event("reload", api.StreamEnd{Reason: reason}) }

func (e events) event(name string, data any) bool {
	b, err := json.Marshal(data)
	if err != nil {
		panic("httpapi: cannot encode event: " + err.Error())
	}
	return e.write("event: " + name + "\ndata: " + string(b) + "\n\n")
}

func (e events) write(text string) bool {
	control := http.NewResponseController(e.x)
	if err := control.SetWriteDeadline(time.Now().Add(eventTimeout)); err != nil {
		return false
	}
	_, err := io.WriteString(e.x, text)
	return err == nil && control.Flush() == nil
}
