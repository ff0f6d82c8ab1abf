package httpapi_test

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
)

// newAuditedServer starts a test server. closeAndReadLog closes its audit log and returns its
// entries by request ID.
func newAuditedServer(t *testing.T) (s *testServer, closeAndReadLog func() map[string][]audit.Entry) {
	t.Helper()
	s = newTestServer(t, nil)
	s.skipAuditEntries()
	return s, func() map[string][]audit.Entry {
		t.Helper()
		defer func() { must(t, s.App().Env().Audit.Close()) }()
		out := map[string][]audit.Entry{}
		for f := range s.auditEntries(audit.Query{}) {
			e := f.Entry
			e.Records = slices.Clone(e.Records)
			out[e.Request] = append(out[e.Request], e)
		}
		return out
	}
}

// request sends a request and returns the status and the body, or the first line of a stream.
func (s *testServer) request(t *testing.T, method, path, id, token string) (int, string) {
	t.Helper()
	return s.requestWithBody(t, method, path, "{}", id, token)
}

func (s *testServer) requestWithBody(t *testing.T, method, path, requestBody, id, token string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.url+path, strings.NewReader(requestBody))
	must(t, err)
	req.Header.Set(api.HeaderRequestID, id)
	req.Header.Set("Content-Type", "application/json")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := s.client.HTTP.Do(req)
	must(t, err)
	defer resp.Body.Close()
	if strings.HasPrefix(resp.Header.Get("Content-Type"), "text/event-stream") {
		line, err := bufio.NewReader(resp.Body).ReadString('\n')
		must(t, err)
		return resp.StatusCode, line
	}
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	return resp.StatusCode, string(body)
}

var recordIDPattern = regexp.MustCompile(`"id": ?"([0-9a-f]{8}-[0-9a-f-]{27})"`)

// This test compares the audit log with the record IDs in the body of each response, so it fails if a use
// case returns a record without logging it. Every denied request must be logged too.
func TestAudit_EveryRoute(t *testing.T) {
	t.Parallel()
	s, closeAndReadLog := newAuditedServer(t)
	create := func(entity string, fields api.Fields) string { return s.mustCreate(t, entity, fields).Item.ID }
	post := func(path, body string) {
		s.run(t, scenario{name: path, method: "POST", path: path, body: body, status: map[bool]int{true: 201, false: 200}[path == "/api/v1/views"]})
	}
	owner := create("user", api.Fields{"name": "Ana Reis", "email": "ana@example.com"})
	account := create("account", api.Fields{"name": "Acme", "owner": owner, "website": "https://acme.example.com"})
	create("account", api.Fields{"name": "Acme", "website": "https://acme.example.com"})
	contact := create("contact", api.Fields{"last_name": "Ortega", "email": "eva@example.com", "account": account})
	lead := create("lead", api.Fields{"last_name": "Ortega", "company": "Acme"})
	create("activity", api.Fields{"kind": "task", "subject": "Call", "at": "2026-11-20T10:00:00Z", "due_date": "2026-11-22", "account": account})
	report := create("saved_report", api.Fields{"name": "Contacts", "entity": "contact", "group": "account", "measure": "count"})
	dashboard := create("dashboard", api.Fields{"name": "Mine"})
	create("dashboard_card", api.Fields{"dashboard": dashboard, "report": report})
	post("/api/v1/views", `{"name":"All","entity":"account"}`)
	post("/api/v1/favorites", `{"entity":"contact","record":"`+contact+`"}`)
	post("/api/v1/follows", `{"entity":"contact","record":"`+contact+`"}`)
	_, err := s.client.Records().Delete(t.Context(), "lead", create("lead", api.Fields{"last_name": "Gone", "company": "Gone"}), "", 0)
	must(t, err)
	s.reject("ana", `{"op":"create","entity":"account","record":"`+account+`","fields":{"name":"Again"}}`)
	_, upload := s.send(t, scenario{method: "POST", path: "/api/v1/account/" + account + "/files", body: `{"name":"a.txt","size":2}`})
	contentPath := "/api/v1/file/" + recordIDPattern.FindStringSubmatch(upload)[1] + "/content?offset=0"
	s.run(t, scenario{name: "file", method: "PUT", path: contentPath, body: "hi", status: 200})

	ids := map[string]string{"lead": lead, "contact": contact, "dashboards": dashboard}
	queries := map[string]string{
		"run_report":      "?entity=contact&group=account&measure=count&expand=*",
		"search":          "?q=acme",
		"lookup":          "?entity=account&field=name&value=Acme",
		"export":          "?entity=account&format=jsonl",
		"list":            "?expand=*",
		"get":             "?expand=*",
		"list_duplicates": "?entity=account",
		"find_person":     "?q=eva@example.com",
		"export_person":   "?records=contact:" + contact,
	}
	bodies := map[string]string{
		"create":           `{"name":"New"}`,
		"update":           `{"owner":null}`,
		"find_duplicates":  `{"name":"Acme","website":"https://acme.example.com"}`,
		"mutate":           `{"ops":[{"op":"create","entity":"account","fields":{"name":"M"}}]}`,
		"preview_mutation": `{"ops":[{"op":"create","entity":"account","fields":{"name":"T"}}]}`,
		"attach":           `{"name":"b.txt","size":2}`,
		"test_rule":        `{"entity":"account","expression":"false"}`,
		"erase_person":     `{"records":["contact:` + contact + `"],"preview":true}`,
		"undo":             `{"dry_run":true}`,
	}
	responses := map[string]string{}
	for i, rt := range s.server.APIRoutes() {
		s.advance(time.Second)
		if i%50 == 49 { // the audit log would aggregate further anonymous requests in the same minute
			s.advance(time.Minute)
		}
		segment, _, _ := strings.Cut(strings.TrimPrefix(rt.Path, "/api/v1/"), "/")
		id := cmp.Or(ids[segment], account)
		if rt.Method == "DELETE" {
			id = missingID
		}
		path, request := strings.NewReplacer("{entity}", "account", "{id}", id, "{node}", "7").Replace(rt.Path), strconv.Itoa(i)
		_, responses[request] = s.requestWithBody(t, rt.Method, path+queries[rt.ID], cmp.Or(bodies[rt.ID], "{}"), request, s.token)
		if rt.Allow != httpapi.Anyone {
			if status, _ := s.request(t, rt.Method, path, "denied-"+request, "tp_wrong"); status != http.StatusUnauthorized {
				t.Errorf("%s %s without a token: got status %d, want 401", rt.Method, rt.Path, status)
			}
		}
	}
	entries, disclosing := closeAndReadLog(), map[string]bool{}
	for i, rt := range s.server.APIRoutes() {
		pattern, request := rt.Method+" "+rt.Path, strconv.Itoa(i)
		denied := entries["denied-"+request]
		deniedOnce := len(denied) == 1 && denied[0].Outcome == "unauthorized"
		if rt.Allow != httpapi.Anyone && (!deniedOnce || denied[0].Actor != "" || denied[0].Route != pattern) {
			t.Errorf("%s without a token logged %+v", pattern, denied)
		}
		logged := entries[request]
		attributed := len(logged) > 0 && (logged[0].Actor == "ana" || rt.Allow == httpapi.Anyone)
		if rt.Audit != app.AuditDenials && (!attributed || logged[0].Route != pattern || logged[0].Action == "") {
			t.Errorf("%s: missing or wrong audit entry: %+v", pattern, logged)
		}
		for _, m := range recordIDPattern.FindAllStringSubmatch(responses[request], -1) {
			disclosing[rt.ID] = true
			id, err := crm.ParseRecordID(m[1])
			must(t, err)
			if !slices.ContainsFunc(logged, func(e audit.Entry) bool {
				return slices.ContainsFunc(e.Records, func(r audit.Record) bool { return r.ID == id && r.Entity != "" })
			}) {
				t.Errorf("%s returned %s, but logged %+v", pattern, id, logged)
			}
		}
	}
	const returnRecords = `list create get update history sidebar find_duplicates list_files attach mutate
		preview_mutation search export list_duplicates list_deleted list_views
		list_favorites list_follows list_reviews test_rule account_overview contact_overview list_lead_matches
		agenda run_report list_saved_reports list_dashboards run_dashboard
		find_person export_person erase_person list_audit list_nodes`
	for id := range strings.FieldsSeq(returnRecords) {
		if !disclosing[id] {
			t.Errorf("%s returned no record, so it was not checked", id)
		}
	}
}

// An edit is logged with its records before it is applied. A rejection adds a second entry.
func TestAudit_LogsEditsBeforeApplying(t *testing.T) {
	t.Parallel()
	s, closeAndReadLog := newAuditedServer(t)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	if _, err := s.client.Records().Create(t.Context(), "account", api.Fields{"id": account, "name": "Acme"}, 0); crm.CodeOf(err) != crm.CodeExists {
		t.Errorf("duplicate ID: got %v, want already_exists", err)
	}
	var got []string
	for _, e := range closeAndReadLog()[""] {
		got = append(got, e.Actor+" "+e.Action+" "+e.Records[0].String()+" "+e.Outcome)
	}
	entry := "ana account.create account:" + account
	want := []string{entry + " ", entry + " ", entry + " already_exists"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// If the audit log is unavailable, the node serves no reads and applies no edits.
func TestAudit_FailsClosed(t *testing.T) {
	t.Parallel()
	s, closeAndReadLog := newAuditedServer(t)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	freshness := func() crm.Freshness {
		f, err := s.Backend().Read(t.Context(), crm.Consistency{Level: crm.Local}, func(*store.Reader) error { return nil })
		must(t, err)
		return f
	}
	before := freshness()
	closeAndReadLog()
	for _, pattern := range []string{
		"GET /api/v1/account", "GET /api/v1/account/" + account, "DELETE /api/v1/account/" + account,
		"GET /api/v1/export?entity=account", "POST /api/v1/nodes", "GET /api/v1/account/" + missingID,
	} {
		method, path, _ := strings.Cut(pattern, " ")
		status, body := s.request(t, method, path, "x", s.token)
		if status != http.StatusServiceUnavailable || !strings.Contains(body, string(audit.CodeUnavailable)) || strings.Contains(body, "Acme") {
			t.Errorf("%s: got %d %s, want 503 without record data", pattern, status, body)
		}
	}
	if status, _ := s.request(t, "GET", "/livez", "x", ""); status != http.StatusOK {
		t.Errorf("/livez: got status %d, want 200", status)
	}
	if after := freshness(); after.SessionToken != before.SessionToken {
		t.Errorf("the node advanced from %+v to %+v", before.SessionToken, after.SessionToken)
	}
}

// Anonymous requests cannot fill the disk, but the audit log still records their address and count.
func TestAudit_AggregatesAnonymousFlood(t *testing.T) {
	t.Parallel()
	s, closeAndReadLog := newAuditedServer(t)
	const flood, others = 5000, 1000
	request := func(addr string) {
		r := httptest.NewRequest("GET", "/api/v1/account", nil)
		r.RemoteAddr = addr
		w := httptest.NewRecorder()
		if s.server.ServeHTTP(w, r); w.Code != http.StatusUnauthorized {
			t.Fatalf("got status %d, want 401", w.Code)
		}
	}
	for range flood {
		request("192.0.2.7:1234")
	}
	for i := range others {
		request(fmt.Sprintf("[2001:db8::%x]:1234", i))
	}
	entries, maxRows := 0, 0
	for _, logged := range closeAndReadLog() {
		for _, e := range logged {
			if entries++; e.Reason == "from 192.0.2.7" {
				maxRows = max(maxRows, e.Rows)
			}
		}
	}
	if entries > 500 || maxRows < flood/4 { // the requests may span two one-minute aggregation periods
		t.Errorf("%d requests logged %d entries; the largest counts %d requests", flood+others, entries, maxRows)
	}
}
