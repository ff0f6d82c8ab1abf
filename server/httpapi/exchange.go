package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"mime"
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
	r              *http.Request
	server         *Server
	route          *route
	call           app.Call
	pendingMFA     identity.PendingMFA // the MFA step that the caller's session has yet to complete
	demo           bool                // the caller signed in with a demo link
	span           *tracing.Request    // nil: not traced
	responseBuffer *responseBuffer

	releaseProcessor func() // see Server.runWithin; nil until the request has passed the concurrency limits

	status     int
	outcome    crm.Code // code of the error response; "": success
	headerSent bool     // the status and headers have been sent
	auditErr   error    // error from Call.FinishAudit; if set, the response must not be sent
}

func (x *exchange) ctx() context.Context { return x.r.Context() }

func (x *exchange) WriteHeader(status int) {
	if x.status == 0 {
		x.status = status
	}
}

func (x *exchange) Write(b []byte) (int, error) {
	if err := x.sendHeader(); err != nil {
		return 0, err
	}
	return x.ResponseWriter.Write(b)
}

// FlushError implements flushing for http.ResponseController.
func (x *exchange) FlushError() error {
	if err := x.sendHeader(); err != nil {
		return err
	}
	return http.NewResponseController(x.ResponseWriter).Flush()
}

// Unwrap lets http.ResponseController reach the connection.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// headerBreakGlass names the role that the caller holds through break-glass access, and when it expires.
const headerBreakGlass = "Tradepost-Break-Glass"

// sendHeader writes the audit event, then sends the status and headers. It does so only once.
func (x *exchange) sendHeader() error {
	if x.headerSent || x.auditErr != nil {
		return x.auditErr
	}
	if x.auditErr = x.call.FinishAudit(x.outcome); x.auditErr != nil {
		return x.auditErr
	}
	x.headerSent, x.status = true, cmp.Or(x.status, http.StatusOK)
	if e := x.call.BreakGlass; e != nil {
		x.Header().Set(headerBreakGlass, e.Value(crm.BreakGlassRole).Str()+"; until="+e.Value(crm.BreakGlassUntil).Time().Format(time.RFC3339))
	}
	if x.call.Replayed {
		x.Header().Set(api.HeaderReplayed, "true")
	}
	x.setTraceHeader()
	x.ResponseWriter.WriteHeader(x.status)
	return nil
}

// finish sends the status and headers if that has not happened yet. If the audit log cannot be written or
// the read quota is exceeded, finish sends that error instead.
func (x *exchange) finish() {
	if err := x.sendHeader(); err != nil {
		x.call.SkipAudit()
		x.auditErr = nil
		x.sendError(err)
	}
}

// A responseBuffer holds the body and headers of one response. Buffers are pooled, because reading a
// single record takes only a few microseconds, and allocation would dominate that time.
type responseBuffer struct {
	body    []byte
	headers headerBlock
}

var responseBuffers = sync.Pool{New: func() any { return &responseBuffer{body: make([]byte, 0, 4<<10)} }}

// maxPooledBody is the capacity, in bytes, of the largest body buffer that is reused.
const maxPooledBody = 512 << 10

func (p *responseBuffer) release() {
	p.headers = headerBlock{p.headers.text[:0], p.headers.names[:0], p.headers.valueEnds[:0]}
	responseBuffers.Put(p)
}

// sendResult writes the result of a use case as the response.
func (x *exchange) sendResult(result any) error {
	result, err := x.call.WithinQuota(result)
	if err != nil {
		return err
	}
	status, h := x.route.defaultStatus(), x.Header()
	var body []byte
	switch v := result.(type) {
	case app.None:
		x.WriteHeader(status)
		return nil
	case app.File:
		h.Set("Content-Type", v.Type)
		if v.Name != "" {
			h.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": v.Name}))
		}
		return x.sendBody(v.Content)
	case interface{ Encoded() []byte }:
		if body = v.Encoded(); cap(body) <= maxPooledBody {
			x.responseBuffer.body = body[:0]
		}
	case interface{ Empty() bool }:
		if v.Empty() {
			body = append(x.responseBuffer.body, `{"items":[]}`...)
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
	b, version := &x.responseBuffer.headers, x.call.ETag
	if f := x.call.Freshness; f != nil {
		b.appendFreshness(*f, x.server.now())
	}
	if version != "" {
		b.text = append(append(append(b.text, '"'), version...), '"')
		b.endValue("Etag")
		if x.route.method == http.MethodGet && x.r.Header.Get("If-None-Match") == `"`+version+`"` {
			b.copyTo(x.Header())
			x.WriteHeader(http.StatusNotModified)
			return
		}
	}
	body = append(body, '\n')
	b.text = append(b.text, "application/json"...)
	b.endValue("Content-Type")
	b.text = strconv.AppendInt(b.text, int64(len(body)), 10)
	b.endValue("Content-Length")
	b.copyTo(x.Header())
	x.WriteHeader(status)
	_ = x.sendBody(body) // the client may have left
}

// sendBody writes the whole body of the response, which can wait for a slow client.
func (x *exchange) sendBody(body []byte) error {
	if x.releaseProcessor != nil {
		x.releaseProcessor()
	}
	_, err := x.Write(body)
	return err
}

// observeQuery records the metrics of a query that started at start, and adds its cost to the call for
// rate limiting.
func (x *exchange) observeQuery(start time.Time, err error) {
	m, c, kind := x.server.metrics, &x.call, x.route.queryKind
	if c.Consistency.Level == crm.Bounded && crm.CodeOf(err) == crm.CodeStale {
		m.boundedRejections.Inc()
	}
	if kind == "" || err != nil {
		return
	}
	now := x.server.now()
	took := now.Sub(start).Seconds()
	m.queryDuration[queryLabels{kind, c.Freshness.Pending > 0}].Observe(took)
	m.rowsScanned[kind].Observe(float64(c.RecordsScanned))
	if !c.Freshness.AsOf.IsZero() {
		m.staleness[c.Consistency.Level].Observe(staleness(*c.Freshness, now).Seconds())
	}
	if kind == "report" {
		m.reportDuration.Observe(took)
		c.AddCost(c.RecordsScanned / reportCostDivisor)
	} else {
		c.AddCost(c.RecordsScanned)
	}
}

// clearDeadlines removes the read and write deadlines of a long-running request.
func (x *exchange) clearDeadlines() {
	control := http.NewResponseController(x)
	if control.SetReadDeadline(time.Time{}) == nil { // fails if the writer does not support deadlines
		_ = control.SetWriteDeadline(time.Time{})
	}
}
