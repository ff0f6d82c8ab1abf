package httpapi_test

import (
	"bytes"
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/client/errcode"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
)

func TestConsistency(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	s.useBranch()
	token := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).SessionToken
	s.Sync(t, s.hq)
	at := func(rev, seq int) string { return fmt.Sprintf("%d.%d.%d.%d", token.Timeline, rev, token.Node, seq) }
	get := func(name, level, session string, status int, code string) {
		if status == 503 {
			defer s.Wrap(impatientNode{s.Backend()})()
		}
		h := map[string]string{}
		if level != "" {
			h[api.HeaderConsistency] = level
		}
		if session != "" {
			h[api.HeaderSession] = session
		}
		s.run(t, scenario{name: name, method: "GET", path: "/api/v1/account", header: h, status: status, code: code})
	}
	get("local", "local", "", 200, "")
	get("leader", "leader", "", 200, "")
	get("bounded", "bounded;max=5s", "", 200, "")
	get("bounded with a space", "bounded; max=5s", "", 200, "")
	get("session", "session", at(1, 1), 200, "")
	get("session implied by a token", "", at(1, 1), 200, "")
	get("session ahead", "session", at(99999, 1), 503, "stale")
	get("session ahead of local edits", "", at(1, 99999), 503, "stale")
	get("local ignores the session token", "local", at(99999, 1), 200, "")
	invalidLevels := []string{
		"strong", "bounded", "bounded;max=", "bounded;max=0s", "bounded;max=-1s", "bounded;max=48h", "bounded;max=5",
		"local;max=5s", "session",
	}
	for _, bad := range invalidLevels {
		get("bad "+bad, bad, "", 400, "invalid")
	}
	for _, bad := range []string{"1", "1.2.3", "1.2.3.4.5", "1.2.3.x", "1.2.99999999999.4", "-1.2.3.4", "1..3.4"} {
		get("bad session token "+bad, "", bad, 400, "invalid")
	}
	s.goOffline()
	s.advance(time.Minute)
	get("too far behind", "bounded;max=5s", "", 503, "stale")
	get("fresh enough", "bounded;max=5m", "", 200, "")
	get("no leader", "leader", "", 503, "stale")
	s.run(t, scenario{name: "reports staleness", method: "GET", path: "/api/v1/account", status: 200,
		wantHeader: map[string]string{api.HeaderStaleness: "60.000", api.HeaderConnected: "false"}})
	s.run(t, scenario{name: "counts rejections", method: "GET", path: "/metrics", status: 200, want: []string{"tradepost_read_bounded_rejected_total 1\n"}})
}

func TestMetrics_Lint(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(*httpapi.Config) {}) // with a registry that has only the requests below
	created := s.mustCreate(t, "account", api.Fields{"name": "Acme"})
	for _, path := range []string{
		"/api/v1/account", "/api/v1/account/" + created.Item.ID, "/api/v1/search?q=acme",
		"/api/v1/reviews", "/api/v1/reports?entity=account", "/nowhere",
	} {
		s.send(t, scenario{method: "GET", path: path})
	}
	families, err := s.server.Config().Registry.Gather()
	must(t, err)
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	must(t, err)
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
	sampleCounts := map[string]uint64{}
	for _, f := range families {
		for _, m := range f.Metric {
			if h := m.GetHistogram(); h != nil {
				sampleCounts[f.GetName()] += h.GetSampleCount()
				if h.GetSchema() == 0 && h.GetSampleCount() > 0 && len(h.GetPositiveSpan()) == 0 {
					t.Errorf("%s has no native histogram", f.GetName())
				}
			}
		}
	}
	for name, want := range map[string]uint64{
		"tradepost_http_request_duration_seconds": 7,
		"tradepost_http_request_size_bytes":       1,
		"tradepost_query_duration_seconds":        5,
		"tradepost_query_rows_scanned":            5,
		"tradepost_report_duration_seconds":       1,
		"tradepost_read_staleness_seconds":        5,
	} {
		if sampleCounts[name] != want {
			t.Errorf("%s has %d samples, want %d", name, sampleCounts[name], want)
		}
	}
}

// Every error code in package crm has an HTTP status and round-trips through a problem.
func TestProblem_EveryCode(t *testing.T) {
	t.Parallel()
	codes := declaredCodes(t)
	if len(codes) < 28 {
		t.Fatalf("found %d codes only", len(codes))
	}
	for _, code := range append(codes, api.CodeMethod, api.CodeMediaType, "site_has_replica") {
		status := errcode.Lookup(code).Status
		if status == 0 {
			t.Errorf("%s has no status", code)
			continue
		}
		p := httpapi.ProblemOf(&crm.Error{Code: code, Op: "op", Item: "item", Message: "message"})
		if p.Status != status || p.Code != code || p.Title == "" || p.Type != "/docs/errors#"+string(code) {
			t.Errorf("%s: unexpected problem %+v", code, p)
		}
		if code == crm.CodeInternal {
			if strings.Contains(p.Detail, "message") || p.Item != "" {
				t.Errorf("internal details are exposed: %+v", p)
			}
			continue
		}
		if decoded := p.Err(); *decoded != (crm.Error{Code: code, Op: "op", Item: "item", Message: "message"}) {
			t.Errorf("%s round-trips to %+v", code, decoded)
		}
	}
}

func declaredCodes(t *testing.T) []crm.Code {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), "../../crm/error.go", nil, 0)
	must(t, err)
	var out []crm.Code
	ast.Inspect(f, func(n ast.Node) bool {
		if v, ok := n.(*ast.ValueSpec); ok && strings.HasPrefix(v.Names[0].Name, "Code") {
			text, err := strconv.Unquote(v.Values[0].(*ast.BasicLit).Value)
			must(t, err)
			out = append(out, crm.Code(text))
		}
		return true
	})
	return out
}

// Internal errors are logged, and their details are not sent to the client.
func TestFailures(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	for name, tc := range map[string]struct {
		node           func(app.Node) app.Node
		status         int
		code           string
		wantRetryAfter bool
	}{
		"panic": {func(n app.Node) app.Node { return panickingNode{n} }, 500, "internal", false},
		"plain": {func(n app.Node) app.Node { return failingNode{n, errUntyped} }, 500, "internal", false},
		"disk full": {func(n app.Node) app.Node {
			return failingNode{n, &crm.Error{Code: crm.CodeDiskFull, Message: "no room"}}
		}, 507, "disk_full", false},
		"no data": {func(n app.Node) app.Node {
			return failingNode{n, &crm.Error{Code: crm.CodeUnavailable, Message: "no data yet"}}
		}, 503, "unavailable", true},
		"corrupt": {func(n app.Node) app.Node {
			return failingNode{n, &crm.Error{Code: crm.CodeCorrupt, Message: "checksum"}}
		}, 500, "corrupt", false},
	} {
		var log strings.Builder
		s.reconfigure(func(c *httpapi.Config) { // with its own app, so that the node's background tasks neither fail nor log
			c.App = app.New(app.Config{Node: tc.node(s.Backend()), Logger: slog.New(slog.NewTextHandler(&log, nil))})
		})
		resp, body := s.send(t, scenario{method: "GET", path: "/api/v1/account"})
		if resp.StatusCode != tc.status || strings.Contains(body, "/secret") || strings.Contains(body, "boom") {
			t.Errorf("%s: got %d %s, want %d without internal details", name, resp.StatusCode, body, tc.status)
		}
		checkProblem(t, resp, body, tc.code)
		if got := resp.Header.Get("Retry-After") != ""; got != tc.wantRetryAfter {
			t.Errorf("%s: Retry-After present = %v, want %v", name, got, tc.wantRetryAfter)
		}
		if _, body := s.send(t, scenario{method: "GET", path: "/metrics"}); !strings.Contains(body, "tradepost_http_requests_in_flight 1\n") {
			t.Errorf("%s: requests stay in flight", name)
		}
		if (tc.status == 500) != (log.Len() > 0) {
			t.Errorf("%s: got log %q, want output only for status 500", name, log.String())
		}
	}
}

func TestNew_RejectsIncompleteConfig(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	for _, clearField := range []func(*httpapi.Config){
		func(c *httpapi.Config) { c.App = nil }, func(c *httpapi.Config) { c.Authenticate = nil },
		func(c *httpapi.Config) { c.Status = nil }, func(c *httpapi.Config) { c.Registry = nil },
		func(c *httpapi.Config) { c.Reports = nil }, func(c *httpapi.Config) { c.Analytics = nil },
		func(c *httpapi.Config) { c.Accounts = nil },
	} {
		cfg := *s.server.Config()
		cfg.Registry = prometheus.NewRegistry()
		clearField(&cfg)
		if _, err := httpapi.New(cfg); err == nil {
			t.Error("New accepted an incomplete Config")
		}
	}
}

func TestPointRead_Allocations(t *testing.T) {
	s := newTestServer(t, nil)
	created := s.mustCreate(t, "account", api.Fields{"name": "Acme", "rating": "hot", "description": "A customer of ours"})
	r := httptest.NewRequest("GET", "/api/v1/account/"+created.Item.ID, nil)
	r.Header.Set("Authorization", "Bearer "+s.token)
	w := discardWriter{http.Header{}}
	const limit = 63
	if n := testing.AllocsPerRun(100, func() { s.server.Server.ServeHTTP(w, r) }); n > limit || w.header.Get("Etag") == "" {
		t.Errorf("%v allocations, want at most %d; headers %v", n, limit, w.header)
	}
}

// Reading a single record should cost little more than a handler that writes a fixed response. Compare the
// two with benchstat; the budget is a ratio of 0.6.
func BenchmarkPointRead(b *testing.B) {
	s := newTestServer(b, nil)
	created := s.mustCreate(b, "account", api.Fields{
		"name":                "Acme",
		"rating":              "hot",
		"phone":               "+351 21 000 000",
		"tags":                []string{"a", "b"},
		"annual_revenue":      "1000.50 EUR",
		"number_of_employees": 12,
		"website":             "https://example.com",
		"email":               "x@example.com",
		"description":         "A customer of ours",
		"billing_address":     map[string]string{"city": "Lisboa", "country": "PT"},
	})
	b.Run("tradepost", func(b *testing.B) { benchmarkGet(b, s.url+"/api/v1/account/"+created.Item.ID, s.token) })
	baseline := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(created.Record)
	}))
	defer baseline.Close()
	b.Run("bare", func(b *testing.B) { benchmarkGet(b, baseline.URL, "") })
	b.Run("handler", func(b *testing.B) {
		r := httptest.NewRequest("GET", "/api/v1/account/"+created.Item.ID, nil)
		r.Header.Set("Authorization", "Bearer "+s.token)
		b.ReportAllocs()
		for b.Loop() {
			s.server.Server.ServeHTTP(discardWriter{http.Header{}}, r)
		}
	})
}

// Audit logging should add little to the cost of a point read.
func BenchmarkPointRead_AuditLog(b *testing.B) {
	for _, name := range []string{"with", "without"} {
		b.Run(name, func(b *testing.B) {
			s := newTestServer(b, nil)
			if name == "without" {
				s.reconfigure(func(c *httpapi.Config) { c.App = app.New(app.Config{Node: s.Backend(), Now: s.clock}) })
			}
			created := s.mustCreate(b, "account", api.Fields{"name": "Acme", "rating": "hot", "phone": "+351 21 000 000", "description": "A customer of ours"})
			r := httptest.NewRequest("GET", "/api/v1/account/"+created.Item.ID, nil)
			r.Header.Set("Authorization", "Bearer "+s.token)
			b.ReportAllocs()
			for b.Loop() {
				s.server.Server.ServeHTTP(discardWriter{http.Header{}}, r)
			}
		})
	}
}

type discardWriter struct{ header http.Header }

func (d discardWriter) Header() http.Header         { return d.header }
func (d discardWriter) Write(b []byte) (int, error) { return len(b), nil }
func (d discardWriter) WriteHeader(int)             {}

// A panickingNode panics when read.
type panickingNode struct{ app.Node }

func (panickingNode) Read(context.Context, crm.Consistency, func(*store.Reader) error) (crm.Freshness, error) {
	panic("boom")
}

// A failingNode fails with err when read.
type failingNode struct {
	app.Node
	err error
}

func (b failingNode) Read(context.Context, crm.Consistency, func(*store.Reader) error) (crm.Freshness, error) {
	return crm.Freshness{}, b.err
}

// benchmarkGet benchmarks GET requests to url over one connection.
func benchmarkGet(b *testing.B, url, token string) {
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	r, err := http.NewRequest("GET", url, nil)
	must(b, err)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	var sink bytes.Buffer
	for b.Loop() {
		resp, err := client.Do(r)
		must(b, err)
		sink.Reset()
		_, err = sink.ReadFrom(resp.Body)
		must(b, err)
		must(b, resp.Body.Close())
	}
}

// An impatientNode hardly waits for a consistency level.
type impatientNode struct{ app.Node }

func (n impatientNode) Read(ctx context.Context, c crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	if c.Level != crm.Local {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, 10*time.Millisecond)
		defer cancel()
	}
	return n.Node.Read(ctx, c, fn)
}
