package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/tracing"
)

// An exchange is one request and its response. It sends nothing until the call has been written to the
// audit log.
type exchange struct {
	http.ResponseWriter
	r      *http.Request
	server *Server
	route  *route
	call   app.Call
	owes   identity.Debt    // the MFA step that the caller's session has yet to complete
	demo   bool             // the caller signed in with a demo link
	span   *tracing.Request // nil: not traced
	page   *page

	status  int
	outcome crm.Code // code of the error response; "": success
	begun   bool     // the status and headers have been sent
	blocked error    // if set, the reason why the response must not be sent
}

func (x *exchange) ctx() context.Context { return x.r.Context() }

func (x *exchange) WriteHeader(status int) {
	if x.status == 0 {
		x.status = status
	}
}

func (x *exchange) Write(b []byte) (int, error) {
	if err := x.begin(); err != nil {
		return 0, err
	}
	return x.ResponseWriter.Write(b)
}

// FlushError implements flushing for http.ResponseController.
func (x *exchange) FlushError() error {
	if err := x.begin(); err != nil {
		return err
	}
	return http.NewResponseController(x.ResponseWriter).Flush()
}

// Unwrap lets http.ResponseController reach the connection.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// headerBreakGlass names the role that the caller holds through break-glass access, and when it expires.
const headerEmergency = "Tradepost-Emergency"

// begin writes the audit event, then sends the status and headers.
func (x *exchange) begin() error {
	if x.begun || x.blocked != nil {
		return x.blocked
	}
	if x.blocked = x.call.Finish(x.outcome); x.blocked != nil {
		return x.blocked
	}
	x.begun, x.status = true, cmp.Or(x.status, http.StatusOK)
	if e := x.call.Emergency; e != nil {
		x.Header().Set(headerEmergency, e.Value(crm.EmergencyRole).Str()+"; until="+e.Value(crm.EmergencyUntil).Time().Format(time.RFC3339))
	}
	if x.call.Replayed {
		x.Header().Set(api.HeaderReplayed, "true")
	}
	x.nameSpan()
	x.ResponseWriter.WriteHeader(x.status)
	return nil
}

// end completes a response that has no body. If the response is blocked, end sends the reason instead.
func (x *exchange) end() {
	if err := x.begin(); err != nil {
		x.call.Unlogged()
		x.blocked = nil
		x.fail(err)
	}
}

// A responseBuffer holds the body and headers of one response. Buffers are pooled, because allocation
// would dominate a point read, which takes a few microseconds.
type page struct {
	body    []byte
	headers headerBlock
}

var pages = sync.Pool{New: func() any { return &page{body: make([]byte, 0, 4<<10)} }}

// maxPooledBody is the capacity, in bytes, of the largest body buffer that is reused.
const maxKept = 64 << 10

func (p *page) free() {
	p.headers = headerBlock{p.headers.text[:0], p.headers.names[:0], p.headers.ends[:0]}
	pages.Put(p)
}

// send writes the result of a use case.
func (x *exchange) send(result any) error {
	status, h := x.route.status(), x.Header()
	var body []byte
	switch v := result.(type) {
	case app.None:
		x.WriteHeader(status)
		return nil
	case app.File:
		h.Set("Content-Type", v.Type)
		_, err := x.Write(v.Content)
		return err
	case interface{ Encoded() []byte }:
		if body = v.Encoded(); cap(body) <= maxKept {
			x.page.body = body[:0]
		}
	case interface{ Empty() bool }:
		if v.Empty() {
			body = append(x.page.body, `{"items":[]}`...)
		}
	case records.Upload:
		if v.Created {
			status = http.StatusCreated
		}
	case app.Written:
		status = writtenStatus(v)
		h.Set("Tradepost-Saved", v.Saved)
		if v.Created && v.Subject.Entity != nil {
			h.Set("Location", "/api/v1/"+v.Subject.Entity.Name+"/"+v.Subject.ID.String())
		}
	}
	if body == nil {
		var err error
		if body, err = json.Marshal(result); err != nil {
			return err
		}
	}
	x.sendJSON(status, body)
	return nil
}

func writtenStatus(w app.Written) int {
	switch {
	case w.TimedOut:
		return http.StatusAccepted
	case w.Created:
		return http.StatusCreated
	}
	return http.StatusOK
}

// sendJSON writes a JSON body with its freshness and ETag headers, or 304 if the client's copy is current.
func (x *exchange) sendJSON(status int, body []byte) {
	b, version := &x.page.headers, x.call.Version
	if f := x.call.Freshness; f != nil {
		b.freshness(*f, x.server.now())
	}
	if version != "" {
		b.text = append(append(append(b.text, '"'), version...), '"')
		b.end("Etag")
		if x.route.method == http.MethodGet && x.r.Header.Get("If-None-Match") == `"`+version+`"` {
			b.set(x.Header())
			x.WriteHeader(http.StatusNotModified)
			return
		}
	}
	body = append(body, '\n')
	b.text = append(b.text, "application/json"...)
	b.end("Content-Type")
	b.text = strconv.AppendInt(b.text, int64(len(body)), 10)
	b.end("Content-Length")
	b.set(x.Header())
	x.WriteHeader(status)
	x.Write(body)
}

// measure records the metrics and the cost of a query that started at start.
func (x *exchange) measure(start time.Time, err error) {
	m, c, kind := x.server.metrics, &x.call, x.route.query
	if c.Demand.Level == crm.Bounded && crm.CodeOf(err) == crm.CodeStale {
		m.bounded.Inc()
	}
	if kind == "" || err != nil {
		return
	}
	now := x.server.now()
	took := now.Sub(start).Seconds()
	m.queries[queryLabels{kind, c.Freshness.Pending > 0}].Observe(took)
	m.scanned[kind].Observe(float64(c.Scanned))
	if !c.Freshness.AsOf.IsZero() {
		m.staleness[c.Demand.Level].Observe(staleness(*c.Freshness, now).Seconds())
	}
	if kind == "report" {
		m.reports.Observe(took)
		c.Cost(c.Scanned / reported)
	} else {
		c.Cost(c.Scanned)
	}
}

// noDeadline removes the read and write deadlines of a long-running request.
func (x *exchange) noDeadline() {
	control := http.NewResponseController(x)
	if control.SetReadDeadline(time.Time{}) == nil { // fails if the writer does not support deadlines
		_ = control.SetWriteDeadline(time.Time{})
	}
}
