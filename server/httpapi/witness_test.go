package httpapi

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

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
)

// openAudit opens an audit log with a new signing key.
func openAudit(tb testing.TB, dir string) *audit.Log {
	tb.Helper()
	key, _, err := note.GenerateKey(nil, "test")
	must(tb, err)
	signer, err := note.NewSigner(key)
	must(tb, err)
	l, err := audit.Open(audit.Config{Dir: dir, Signer: signer})
	must(tb, err)
	tb.Cleanup(func() { l.Close() })
	return l
}

// newAuditedServer starts a test server with an audit log. read closes the log and returns its entries by
// request ID.
func witnessed(t *testing.T) (s *site, read func() map[string][]audit.Entry) {
	t.Helper()
	dir := t.TempDir()
	l := openAudit(t, dir)
	s = newSite(t, func(c *setup) { c.Core.Audit = l })
	return s, func() map[string][]audit.Entry {
		t.Helper()
		must(t, l.Close())
		out := map[string][]audit.Entry{}
		for f, err := range audit.Read(dir, audit.Query{}) {
			must(t, err)
			e := f.Entry
			e.Records = slices.Clone(e.Records)
			out[e.Request] = append(out[e.Request], e)
		}
		return out
	}
}

// request sends a request and returns the status and the body, or the first line of a stream.
func (s *site) ask(t *testing.T, method, path, id, token string) (int, string) {
	t.Helper()
	return s.askWith(t, method, path, "{}", id, token)
}

func (s *site) askWith(t *testing.T, method, path, sent, id, token string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.url+path, strings.NewReader(sent))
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

var shownID = regexp.MustCompile(`"id": ?"([0-9a-f]{8}-[0-9a-f-]{27})"`)

// This test compares the audit log with the IDs in the bytes of each response, so it fails if a use case
// forgets to disclose a record. Every denied request must be logged too.
func TestWitness_EveryRoute(t *testing.T) {
	s, read := witnessed(t)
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
	board := create("dashboard", api.Fields{"name": "Mine"})
	create("dashboard_card", api.Fields{"dashboard": board, "report": report})
	post("/api/v1/views", `{"name":"All","entity":"account"}`)
	post("/api/v1/favourites", `{"entity":"contact","record":"`+contact+`"}`)
	_, err := s.client.Delete(t.Context(), "lead", create("lead", api.Fields{"last_name": "Gone", "company": "Gone"}), "", 0)
	must(t, err)
	s.run(t, scenario{name: "rejected", method: "POST", path: "/api/v1/account", body: `{"id":"` + account + `","name":"Again"}`, status: 409})
	_, upload := s.send(t, scenario{method: "POST", path: "/api/v1/account/" + account + "/files", body: `{"name":"a.txt","size":2}`})
	s.run(t, scenario{name: "file", method: "PUT", path: "/api/v1/file/" + shownID.FindStringSubmatch(upload)[1] + "/content?at=0", body: "hi", status: 200})

	ids := map[string]string{"lead": lead, "contact": contact, "dashboards": board}
	queries := map[string]string{"run_report": "?entity=contact&group=account&measure=count&expand=*", "search": "?q=acme", "export": "?entity=account&format=jsonl", "list": "?expand=*",
		"get": "?expand=*", "list_duplicates": "?entity=account", "find_person": "?q=eva@example.com", "export_person": "?of=contact:" + contact}
	bodies := map[string]string{"create": `{"name":"New"}`, "update": `{"owner":null}`, "find_duplicates": `{"name":"Acme","website":"https://acme.example.com"}`,
		"mutate": `{"ops":[{"op":"create","entity":"account","fields":{"name":"M"}}]}`, "try_mutation": `{"ops":[{"op":"create","entity":"account","fields":{"name":"T"}}]}`,
		"attach": `{"name":"b.txt","size":2}`, "test_rule": `{"entity":"account","expression":"false"}`, "erase_person": `{"of":["contact:` + contact + `"],"preview":true}`, "undo": `{"dry_run":true}`}
	responses := map[string]string{}
	for i, rt := range s.server.routes() {
		s.pass(time.Second)
		if i%50 == 49 { // more anonymous requests in one minute would be aggregated
			s.pass(time.Minute)
		}
		first, _, _ := strings.Cut(strings.TrimPrefix(rt.path, "/api/v1/"), "/")
		id := cmp.Or(ids[first], account)
		if rt.method == "DELETE" {
			id = none
		}
		path, request := strings.NewReplacer("{entity}", "account", "{id}", id, "{node}", "7").Replace(rt.path), strconv.Itoa(i)
		_, responses[request] = s.askWith(t, rt.method, path+queries[rt.id], cmp.Or(bodies[rt.id], "{}"), request, s.token)
		if rt.allow != anyone {
			if status, _ := s.ask(t, rt.method, path, "denied-"+request, "wrong"); status != http.StatusUnauthorized {
				t.Errorf("%s %s without a token: status %d", rt.method, rt.path, status)
			}
		}
	}
	entries, disclosing := read(), map[string]bool{}
	for i, rt := range s.server.routes() {
		way, request := rt.method+" "+rt.path, strconv.Itoa(i)
		if denied := entries["denied-"+request]; rt.allow != anyone && (len(denied) != 1 || denied[0].Outcome != "unauthorized" || denied[0].Actor != "" || denied[0].Way != way) {
			t.Errorf("%s without a token logged %+v", way, denied)
		}
		left := entries[request]
		if rt.audit != app.AuditDenials && (len(left) == 0 || left[0].Actor != "ana" && rt.allow != anyone || left[0].Way != way || left[0].Action == "") {
			t.Errorf("%s logged %+v", way, left)
		}
		for _, m := range shownID.FindAllStringSubmatch(responses[request], -1) {
			disclosing[rt.id] = true
			id, err := crm.ParseRecordID(m[1])
			must(t, err)
			if !slices.ContainsFunc(left, func(e audit.Entry) bool { return slices.Contains(e.Records, id) }) {
				t.Errorf("%s returned %s, but logged %+v", way, id, left)
			}
		}
	}
	for id := range strings.FieldsSeq(`list create get update history annex find_duplicates list_files attach mutate try_mutation search export list_duplicates list_deleted list_views
		list_favourites list_attention test_rule account_overview contact_overview lead_likenesses agenda run_report list_saved_reports list_dashboards run_dashboard
		find_person export_person erase_person list_audit list_nodes`) {
		if !disclosing[id] {
			t.Errorf("%s returned no record, so it was not checked", id)
		}
	}
}

// An edit is logged with its records before it is applied. A rejection adds a second entry.
func TestWitness_EditsComeFirst(t *testing.T) {
	s, read := witnessed(t)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	if _, err := s.client.Create(t.Context(), "account", api.Fields{"id": account, "name": "Acme"}, 0); crm.CodeOf(err) != crm.CodeExists {
		t.Errorf("got %v", err)
	}
	var got []string
	for _, e := range read()[""] {
		got = append(got, e.Actor+" "+e.Action+" "+e.Records[0].String()+" "+e.Outcome)
	}
	want := []string{"ana account.create " + account + " ", "ana account.create " + account + " ", "ana account.create " + account + " already_exists"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// If the audit log is unavailable, the node serves no reads and applies no edits.
func TestWitness_Gone(t *testing.T) {
	s, read := witnessed(t)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	commits := func() crm.Freshness {
		f, err := s.desk.Read(t.Context(), crm.Demand{Level: crm.Local}, func(*store.Reader) error { return nil })
		must(t, err)
		return f
	}
	before := commits()
	read()
	for _, way := range []string{"GET /api/v1/account", "GET /api/v1/account/" + account, "DELETE /api/v1/account/" + account, "GET /api/v1/export?entity=account", "POST /api/v1/tokens", "GET /api/v1/account/" + none} {
		method, path, _ := strings.Cut(way, " ")
		status, body := s.ask(t, method, path, "x", s.token)
		if status != http.StatusServiceUnavailable || !strings.Contains(body, string(audit.CodeUnavailable)) || strings.Contains(body, "Acme") {
			t.Errorf("%s: %d %s", way, status, body)
		}
	}
	if status, _ := s.ask(t, "GET", "/livez", "x", ""); status != http.StatusOK {
		t.Errorf("/livez: %d", status)
	}
	if after := commits(); after.Mark != before.Mark {
		t.Errorf("the node advanced from %+v to %+v", before.Mark, after.Mark)
	}
}

// Anonymous requests cannot fill the disk, but the audit log still records their address and count.
func TestWitness_Flood(t *testing.T) {
	s, read := witnessed(t)
	const flood, others = 5000, 1000
	ask := func(addr string) {
		r := httptest.NewRequest("GET", "/api/v1/account", nil)
		r.RemoteAddr = addr
		w := httptest.NewRecorder()
		if s.server.ServeHTTP(w, r); w.Code != http.StatusUnauthorized {
			t.Fatalf("status %d", w.Code)
		}
	}
	for range flood {
		ask("192.0.2.7:1234")
	}
	for i := range others {
		ask(fmt.Sprintf("[2001:db8::%x]:1234", i))
	}
	entries, most := 0, 0
	for _, left := range read() {
		for _, e := range left {
			if entries++; e.Reason == "from 192.0.2.7" {
				most = max(most, e.Rows)
			}
		}
	}
	if entries > 500 || most < flood/4 { // a minute may have ended meanwhile
		t.Errorf("%d requests logged %d entries; the largest counts %d requests", flood+others, entries, most)
	}
}

// A handler that flushes before it writes sends its own status.
func TestExchange_Flush(t *testing.T) {
	sent := httptest.NewRecorder()
	w := &exchange{ResponseWriter: sent}
	w.WriteHeader(http.StatusAccepted)
	must(t, http.NewResponseController(w).Flush())
	if sent.Code != http.StatusAccepted || !sent.Flushed {
		t.Errorf("status %d, flushed: %t", sent.Code, sent.Flushed)
	}
}
