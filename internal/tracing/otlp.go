package tracing

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	maxBatch    = 512             // spans per export
	batchDelay  = time.Second     // how long a span waits for its batch to fill
	stopTimeout = 2 * time.Second // for the final flush at shutdown
)

// Run exports spans until ctx ends, and then flushes the rest. It always returns nil, because a collector
// failure must not stop the node. t must not be nil.
func (t *Tracer) Run(ctx context.Context) error {
	exportCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopTimeout, cancel) })()
	for exportCtx.Err() == nil {
		batch := t.nextBatch(ctx)
		if len(batch) == 0 {
			break
		}
		t.export(exportCtx, batch)
	}
	return nil
}

// nextBatch returns the next batch of spans. It is empty once ctx has ended and the queue is drained.
func (t *Tracer) nextBatch(ctx context.Context) (batch []span) {
	var due <-chan time.Time
	for len(batch) < maxBatch {
		select {
		case s := <-t.queue:
			if batch = append(batch, s); due == nil {
				due = time.After(batchDelay)
			}
		case <-due:
			return batch
		case <-ctx.Done():
			if len(t.queue) == 0 {
				return batch
			}
		}
	}
	return batch
}

func (t *Tracer) export(ctx context.Context, batch []span) {
	for _, s := range batch {
		summary := []slog.Attr{slog.String("span", s.name), slog.Duration("duration", s.end.Sub(s.start))}
		t.cfg.Logger.LogAttrs(ctx, slog.LevelDebug, "span ended", slices.Concat(summary, s.logAttrs(), s.attrs)...)
	}
	rejected, err := t.post(ctx, batch)
	if err != nil {
		rejected = len(batch)
	}
	t.spanCounts.WithLabelValues("exported").Add(float64(len(batch) - rejected))
	t.spanCounts.WithLabelValues("dropped").Add(float64(rejected))
	switch {
	case err != nil && !t.failing:
		t.cfg.Logger.Warn("trace export failed; dropping spans until the collector recovers: check the traces.endpoint setting", "error", err)
	case err == nil && t.failing:
		t.cfg.Logger.Info("trace export recovered")
	}
	t.failing = err != nil
}

// post sends a batch, and returns how many of its spans the collector has rejected.
func (t *Tracer) post(ctx context.Context, batch []span) (rejected int, err error) {
	body, err := json.Marshal(encodeBatch(t.cfg.Resource, batch))
	if err != nil {
		return 0, err
	}
	const path = "/v1/traces"
	url := strings.TrimSuffix(strings.TrimSuffix(t.cfg.Endpoint, "/"), path) + path
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Content-Type", "application/json")
	if t.cfg.Authorization != "" {
		req.Header.Set("Authorization", t.cfg.Authorization)
	}
	resp, err := t.cfg.Client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return 0, fmt.Errorf("export spans to %s: %s", url, resp.Status)
	}
	return min(max(0, rejectedSpanCount(resp.Body)), len(batch)), nil
}

// rejectedSpanCount returns the number of rejected spans in a successful response, whose body may be
// empty.
func rejectedSpanCount(body io.Reader) int {
	var response struct {
		PartialSuccess struct{ RejectedSpans json.Number }
	}
	if json.NewDecoder(body).Decode(&response) != nil {
		return 0
	}
	n, _ := strconv.Atoi(string(response.PartialSuccess.RejectedSpans)) // absent means 0
	return max(0, n)
}

type object = map[string]any

// Values of OTLP's enumerations.
const (
	kindInternal, kindServer = 1, 2
	statusError              = 2
)

// encodeBatch returns an ExportTraceServiceRequest in the JSON encoding of OTLP 1
// (https://opentelemetry.io/docs/specs/otlp/): ids in hex, 64-bit numbers as text.
func encodeBatch(resource []slog.Attr, batch []span) object {
	spans := make([]object, len(batch))
	for i, s := range batch {
		spans[i] = s.encode()
	}
	return object{"resourceSpans": []object{{
		"resource":   object{"attributes": encodeAttrs(resource)},
		"scopeSpans": []object{{"scope": object{"name": "tradepost"}, "spans": spans}},
	}}}
}

func (s span) encode() object {
	links := []object{}
	for _, l := range s.links {
		links = append(links, object{"traceId": l.traceID(), "spanId": formatSpanID(l.id)})
	}
	o := object{"traceId": s.traceID(), "spanId": formatSpanID(s.id), "name": s.name, "kind": kindInternal, "attributes": encodeAttrs(s.attrs), "links": links,
		"startTimeUnixNano": strconv.FormatInt(s.start.UnixNano(), 10), "endTimeUnixNano": strconv.FormatInt(s.end.UnixNano(), 10)}
	if s.parent != 0 {
		o["parentSpanId"] = formatSpanID(s.parent)
	}
	if s.server {
		o["kind"] = kindServer
	}
	if s.failed {
		o["status"] = object{"code": statusError}
	}
	return o
}

func encodeAttrs(attrs []slog.Attr) []object {
	out := make([]object, len(attrs))
	for i, a := range attrs {
		kind := "stringValue"
		if a.Value.Kind() == slog.KindInt64 {
			kind = "intValue"
		}
		out[i] = object{"key": a.Key, "value": object{kind: a.Value.String()}}
	}
	return out
}
