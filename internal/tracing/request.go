package tracing

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"sync"
)

// maxLinks limits how many edits a request's span links to.
const maxLinks = 32

// A Request is the span of a request in progress. If the caller sent a trace context, the span joins that
// trace and links to the request's edits. Otherwise it becomes the root of its first edit's trace.
type Request struct {
	t *Tracer

	mu       sync.Mutex // protects the fields below
	span     span
	saveSpan *span // save span of the edit whose trace the request joined; reported by End
}

type requestKey struct{}

func requestFromContext(ctx context.Context) *Request {
	r, _ := ctx.Value(requestKey{}).(*Request)
	return r
}

// Begin starts the span of a request, and returns a context that holds it. traceparent is the
// header of W3C Trace Context; one that is empty or malformed is ignored. t must not be nil.
func (t *Tracer) Begin(ctx context.Context, name, traceparent string) (context.Context, *Request) {
	caller, ok := parseTraceparent(traceparent)
	if !ok {
		binary.BigEndian.PutUint64(caller.trace[:], newSpanID())
		binary.BigEndian.PutUint64(caller.trace[8:], rand.Uint64())
		caller.sampled = t.shouldSample(caller.trace)
	}
	child := spanContext{caller.trace, newSpanID(), caller.sampled}
	r := &Request{t: t, span: span{spanContext: child, parent: caller.id, name: name, start: t.cfg.Now(), server: true}}
	return context.WithValue(ctx, requestKey{}, r), r
}

var traceparentPattern = regexp.MustCompile(`^00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$`)

func parseTraceparent(text string) (spanContext, bool) {
	m := traceparentPattern.FindStringSubmatch(text)
	if m == nil {
		return spanContext{}, false
	}
	b, _ := hex.DecodeString(m[1] + m[2] + m[3]) // the pattern matches only hex digits
	c := spanContext{[16]byte(b), binary.BigEndian.Uint64(b[16:]), b[24]&1 == 1}
	if c.trace == [16]byte{} || c.id == 0 {
		return spanContext{}, false
	}
	return c, true
}

// attachSaveSpan associates an edit's save span with the request, and reports whether End is now
// responsible for exporting it.
func (r *Request) attachSaveSpan(save *span) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !r.span.end.IsZero():
	case r.span.parent == 0 && r.saveSpan == nil:
		r.span.trace, r.span.sampled = save.trace, save.sampled
		r.saveSpan, save.parent = save, r.span.id
		return true
	case save.sampled && len(r.span.links) < maxLinks:
		r.span.sampled = true
		r.span.links, save.links = append(r.span.links, save.spanContext), []spanContext{r.span.spanContext}
	}
	return false
}

func (r *Request) context() spanContext {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.span.spanContext
}

// Traceparent returns the span's traceparent header value. r must not be nil.
func (r *Request) Traceparent() string {
	c, flags := r.context(), 0
	if c.sampled {
		flags = 1
	}
	return fmt.Sprintf("00-%x-%016x-%02x", c.trace, c.id, flags)
}

// End ends the span. If it is sampled, slow or failed, End exports it and returns its trace ID. Otherwise
// it returns "".
func (r *Request) End(slow, failed bool, attrs ...slog.Attr) string {
	if r == nil {
		return ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.span.end, r.span.failed, r.span.attrs = r.t.cfg.Now(), failed, attrs
	if !r.span.sampled && !slow && !failed {
		return ""
	}
	r.t.report(r.span)
	if r.saveSpan != nil {
		r.t.report(*r.saveSpan)
	}
	return r.span.traceID()
}
