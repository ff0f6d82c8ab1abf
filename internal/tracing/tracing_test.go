package tracing

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
)

func newTracer(sample float64) *Tracer {
	return New(Config{Sample: sample, Cluster: "acme", Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
}

func canceledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// All releases must derive the same trace ID. The expected value was computed with Python's hashlib.
func TestTraceID_IsFixed(t *testing.T) {
	if got := newTracer(1).TraceID(Edit{4, 17}); got != "c55349a50dc9b101095329fae2ddb5ba" {
		t.Errorf("TraceID = %s, want the fixed test vector", got)
	}
}

func TestSample_NodesAgree(t *testing.T) {
	none, few, many, n := newTracer(0), newTracer(0.01), newTracer(0.5), 0
	for seq := range crm.Seq(20_000) {
		e := Edit{4, seq}
		if id := few.TraceID(e); id != "" {
			if n++; many.TraceID(e) != id || none.TraceID(e) != "" {
				t.Fatalf("tracers disagree on %v", e)
			}
		}
	}
	if n < 150 || n > 250 {
		t.Errorf("sampled %d of 20,000, want about 1 %%", n)
	}
}

func TestRequest_SlowAndFailedAreKept(t *testing.T) {
	for _, c := range []struct {
		slow, failed bool
		spans        int
	}{{false, false, 0}, {true, false, 2}, {false, true, 2}} {
		tr := newTracer(0)
		ctx, r := tr.Begin(t.Context(), "POST /", "")
		tr.ReportSave(ctx, Edit{4, 17}, time.Now())
		id := r.End(c.slow, c.failed)
		if got := tr.nextBatch(canceledContext()); len(got) != c.spans || (id != "") != (c.spans > 0) {
			t.Errorf("%+v: %q, %v", c, id, got)
		}
	}
}

const callerTraceparent = "00-000102030405060708090a0b0c0d0e0f-00000000000000aa-01"

func TestRequest_StaysInItsCallersTrace(t *testing.T) {
	tr := newTracer(1)
	ctx, r := tr.Begin(t.Context(), "POST /", callerTraceparent)
	edit := tr.ReportSave(ctx, Edit{4, 17}, time.Now())
	id := r.End(false, false)
	got := tr.nextBatch(canceledContext())
	save, request := got[0], got[1]
	continuesCaller := id == callerTraceparent[3:35] && request.parent == 0xaa
	saveIsRoot := save.traceID() == edit && save.parent == 0
	if !continuesCaller || !saveIsRoot || request.links[0] != save.spanContext || save.links[0] != request.spanContext {
		t.Errorf("wrong trace, parent or links in spans %+v", got)
	}
	var log bytes.Buffer
	Logger(slog.New(slog.NewJSONHandler(&log, nil))).With("node", 4).ErrorContext(ctx, "failed")
	if !strings.Contains(log.String(), `"trace_id":"`+id+`"`) {
		t.Error(log.String())
	}
}

func TestTraceparent_Malformed(t *testing.T) {
	for _, text := range []string{
		"",
		callerTraceparent[:54],
		callerTraceparent + "0",
		strings.ToUpper(callerTraceparent),
		"ff" + callerTraceparent[2:],
		strings.Replace(callerTraceparent, "aa", "00", 1),
		"00-" + strings.Repeat("0", 32) + callerTraceparent[35:],
	} {
		if c, ok := parseTraceparent(text); ok || c != (spanContext{}) {
			t.Errorf("%q was accepted", text)
		}
	}
}

// Every span is counted once, whatever the collector does, and a failure is logged once.
func TestExport_CountsDroppedSpans(t *testing.T) {
	for _, c := range []struct {
		status                   int
		body                     string
		spans, dropped, warnings int
	}{
		{200, "", 3, 0, 0},
		{200, `{"partialSuccess":{"rejectedSpans":"2"}}`, 3, 2, 0},
		{200, `{"partialSuccess":{"rejectedSpans":"-2"}}`, 3, 0, 0},
		{503, "", maxQueue + 10, maxQueue + 10, 1},
	} {
		collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/v1/traces" || r.Header.Get("Authorization") != "Bearer x" {
				t.Errorf("%s %v", r.URL, r.Header)
			}
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		defer collector.Close()
		var log bytes.Buffer
		tr := New(Config{
			Endpoint:      collector.URL + "/",
			Authorization: "Bearer x",
			Client:        collector.Client(),
			Sample:        1,
			Now:           time.Now,
			Logger:        slog.New(slog.NewTextHandler(&log, nil)),
		})
		for seq := range crm.Seq(c.spans) {
			tr.ReportStep("push", Edit{4, seq}, time.Now())
		}
		for len(tr.queue) > 0 {
			tr.export(t.Context(), tr.nextBatch(canceledContext()))
		}
		reg := prometheus.NewRegistry()
		reg.MustRegister(tr.Metrics())
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		dropped, exported := int(families[0].Metric[0].Counter.GetValue()), int(families[0].Metric[1].Counter.GetValue())
		if dropped != c.dropped || dropped+exported != c.spans || strings.Count(log.String(), "WARN") != c.warnings {
			t.Errorf("%+v: dropped %d, exported %d, logged %s", c, dropped, exported, &log)
		}
	}
}

func TestRun_StopsWhenCollectorHangs(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	collector := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release }))
	defer collector.Close()
	defer close(release)
	tr := newTracer(1)
	tr.cfg.Endpoint, tr.cfg.Client = collector.URL, collector.Client()
	tr.ReportStep("push", Edit{4, 17}, time.Now())
	if err := tr.Run(canceledContext()); err != nil {
		t.Error(err)
	}
}
