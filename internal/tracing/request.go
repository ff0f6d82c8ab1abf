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

// maxLinks bounds the edits that the span of one request points to.
const maxLinks = 32

// A Request is the span of a request that is being answered. If its caller has a trace, it is
// part of that one, and is linked with its edits. Otherwise it becomes the root of the trace of
// its first edit.
type Request struct {
	t *Tracer

	mu   sync.Mutex // protects the rest
	span span
	save *span // of the edit whose trace it has entered; reported with it
}

type requestKey struct{}

func requestIn(ctx context.Context) *Request {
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
		caller.sampled = t.samples(caller.trace)
	}
	r := &Request{t: t, span: span{spanContext: spanContext{caller.trace, newSpanID(), caller.sampled}, parent: caller.id, name: name, start: t.cfg.Now(), server: true}}
	return context.WithValue(ctx, requestKey{}, r), r
}

var traceparentForm = regexp.MustCompile(`^00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$`)

func parseTraceparent(text string) (spanContext, bool) {
	m := traceparentForm.FindStringSubmatch(text)
	if m == nil {
		return spanContext{}, false
	}
	b, _ := hex.DecodeString(m[1] + m[2] + m[3]) // the form admits only hex digits
	c := spanContext{[16]byte(b), binary.BigEndian.Uint64(b[16:]), b[24]&1 == 1}
	if c.trace == [16]byte{} || c.id == 0 {
		return spanContext{}, false
	}
	return c, true
}

// adopt ties the saving of an edit to the request, and reports whether End will report it.
func (r *Request) adopt(save *span) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !r.span.end.IsZero():
	case r.span.parent == 0 && r.save == nil:
		r.span.trace, r.span.sampled = save.trace, save.sampled
		r.save, save.parent = save, r.span.id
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

// Traceparent names the span in the form of that header. r must not be nil.
func (r *Request) Traceparent() string {
	c, flags := r.context(), 0
	if c.sampled {
		flags = 1
	}
	return fmt.Sprintf("00-%x-%016x-%02x", c.trace, c.id, flags)
}

// End reports the span if it is sampled, slow or has failed, and then returns its trace id; else "".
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
	if r.save != nil {
		r.t.report(*r.save)
	}
	return r.span.traceID()
}
