package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// A stalledClient stops reading after the start of a successful response, until ctx ends.
type stalledClient struct {
	deadlineRecorder
	ctx     context.Context
	started func()
}

func (c stalledClient) Write(b []byte) (int, error) {
	n, err := c.deadlineRecorder.Write(b)
	if c.Code < 300 {
		c.started()
		<-c.ctx.Done()
	}
	return n, err
}

// stall sends a request and keeps it in progress, if it succeeds, until end is called or the test ends.
func (s *testServer) stall(t *testing.T, r *http.Request) (status int, end func()) {
	ctx, cancel := context.WithCancel(t.Context())
	statuses, recorder := make(chan int, 1), httptest.NewRecorder()
	w := stalledClient{deadlineRecorder{recorder}, ctx, sync.OnceFunc(func() { statuses <- recorder.Code })}
	var serving sync.WaitGroup
	serving.Go(func() { s.server.Server.ServeHTTP(w, r.WithContext(ctx)); w.started() })
	end = func() { cancel(); serving.Wait() }
	t.Cleanup(end)
	if status = <-statuses; status != 429 {
		return status, end
	}
	hasCode := strings.Contains(recorder.Body.String(), `"code":"concurrency_limit"`)
	if !hasCode || recorder.Header().Get("Retry-After") == "" {
		t.Errorf("got %s %v, want concurrency_limit with Retry-After", recorder.Body, recorder.Header())
	}
	return status, end
}

// wantConcurrencyLimit checks that the caller of request can have exactly limit requests in progress, and that
// the caller of other is not affected.
func (s *testServer) wantConcurrencyLimit(t *testing.T, limit int, request, other func() *http.Request) {
	t.Helper()
	want := func(step string, r *http.Request, wantStatus int) func() {
		t.Helper()
		status, end := s.stall(t, r)
		if status != wantStatus {
			t.Fatalf("%s, %s: got %d, want %d", r.URL, step, status, wantStatus)
		}
		return end
	}
	var endLast func()
	for range limit {
		endLast = want("within the limit", request(), 200)
	}
	want("over the limit", request(), 429)
	want("another caller", other(), 200)
	endLast()
	want("after one has ended", request(), 200)
}

func bearerRequest(token, method, path, body string) func() *http.Request {
	return func() *http.Request {
		r := httptest.NewRequest(method, path, strings.NewReader(body))
		r.Header.Set("Authorization", "Bearer "+token)
		return r
	}
}

func TestConcurrencyLimit_PortalStreams(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	streamOf := func(contact string) func() *http.Request {
		browser := s.signedInCustomer(t, s.ids[contact])
		return func() *http.Request {
			r := httptest.NewRequest("GET", "https://lisbon.example.com/portal/api/v1/changes", nil)
			for name, value := range browser.cookies {
				r.AddCookie(&http.Cookie{Name: name, Value: value})
			}
			return r
		}
	}
	s.wantConcurrencyLimit(t, 16, streamOf("EvaAcme"), streamOf("RuiAcme"))
}

func TestConcurrencyLimit(t *testing.T) {
	t.Parallel()
	const admin = "admin@example.com"
	m := newImportServer(t, "admin")
	serviceAccount := newServiceClient(t, m, "bi", `,"roles":["auditor"]`).token
	job := m.upload(t, admin, "name\nAcme\n")
	l := m.server.Limits()
	for _, limit := range []*httpapi.ConcurrencyLimit{l.Parses, l.Exports, l.Reports, l.Queries} {
		limit.Timeout = 0
	}
	for _, c := range []struct {
		token, method, path, body string
		limit                     int
	}{
		{admin, "GET", "/api/v1/changes", "", 16},
		{serviceAccount, "GET", "/api/v1/changes", "", 16},
		{serviceAccount, "GET", "/api/v1/reports?entity=account&measure=count", "", 4},
		{serviceAccount, "GET", "/api/v1/export?entity=account", "", 4},
		{serviceAccount, "GET", "/api/v1/reports/file?entity=account&measure=count&format=csv", "", 4},
		{serviceAccount, "GET", "/api/v1/account", "", 32},
		{admin, "POST", job + "/preview", `{"entity":"account"}`, 2},
	} {
		t.Run(c.path, func(t *testing.T) {
			m.wantConcurrencyLimit(t, c.limit, bearerRequest(c.token, c.method, c.path, c.body), bearerRequest("system", c.method, c.path, c.body))
		})
	}

	l.NodeParses.Timeout = 0
	for i, actor := range []string{"a", "b", "c", "d", "e"} {
		if status, _ := m.stall(t, bearerRequest(actor, "POST", job+"/analyze", `{"entity":"account"}`)()); (status == 429) != (i == 4) {
			t.Errorf("caller %d that reads an import file: got %d, want 429 only for the fifth", i+1, status)
		}
	}
}

func TestConcurrencyLimit_SlowClientHoldsNoProcessorOfAHost(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.reconfigure(func(s *httpapi.Config) { s.Hosted = true })
	for path, l := range map[string]*httpapi.ConcurrencyLimit{
		"/api/v1/account": m.server.Limits().Queries,
		"/api/v1/reports?entity=account&measure=count": m.server.Limits().Reports,
	} {
		l.Timeout, l.Processors().Timeout, l.Processors().Running = 0, 0, 1
		want := func(step string, wantStatus int) {
			t.Helper()
			if status, _ := m.stall(t, bearerRequest("system", "GET", path, "")()); status != wantStatus {
				t.Fatalf("%s, %s: got %d, want %d", path, step, status, wantStatus)
			}
		}
		release, err := l.AcquireProcessor(t.Context())
		must(t, err)
		want("while another request computes", 429)
		release()
		for range l.Running {
			want("while other clients read slowly", 200)
		}
		want("with too many unsent responses", 429)
	}
}

// A page that asks for many reports at once gets all of them.
func TestConcurrencyLimit_ReportsWaitForTheirTurn(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	var requests sync.WaitGroup
	for range 40 {
		requests.Go(func() {
			w := deadlineRecorder{httptest.NewRecorder()}
			if m.server.Server.ServeHTTP(w, bearerRequest("system", "GET", "/api/v1/reports?entity=account&measure=count", "")()); w.Code != 200 {
				t.Errorf("got %d %s, want 200", w.Code, w.Body)
			}
		})
	}
	requests.Wait()
}

func TestDashboard_CardLimit(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	report := m.create(t, "system", "saved_report", `{"name":"Accounts","entity":"account","measure":"count"}`)
	dashboard := m.create(t, "system", "dashboard", `{"name":"Large"}`)
	for range 51 {
		m.create(t, "system", "dashboard_card", `{"dashboard":%q,"report":%q}`, dashboard, report)
	}
	if n := strings.Count(m.do(t, "system", "GET", "/api/v1/dashboards/"+dashboard, "", 200), `"code":"`+string(crm.CodeTooLarge)); n != 1 {
		t.Errorf("%d of 51 cards were not run, want 1", n)
	}
	m.do(t, "system", "GET", "/api/v1/dashboards/"+dashboard+"/file?format=csv", "", 413)
}
