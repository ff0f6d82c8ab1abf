package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
)

// openAudit opens a log with a key of its own.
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

// witnessed serves a site with a witness. read ends that and returns its entries by
// request.
func witnessed(t *testing.T) (s *site, read func() map[string][]audit.Entry) {
	t.Helper()
	dir := t.TempDir()
	l := openAudit(t, dir)
	s = newSite(t, func(c *Config) { c.Audit = l })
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

// ask sends a request, and returns the status and what was answered, or the beginning of
// a stream.
func (s *site) ask(t *testing.T, method, path, id, token string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.url+path, strings.NewReader("{}"))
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

// TestWitness_EveryRoute: there is no way to see a record, or to be refused one, that
// the witness does not have.
func TestWitness_EveryRoute(t *testing.T) {
	s, read := witnessed(t)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	s.mustCreate(t, "contact", api.Fields{"last_name": "Ortega", "account": account})
	lead := s.mustCreate(t, "lead", api.Fields{"last_name": "Ortega", "company": "Acme"}).Item.ID
	bodies := map[string]string{}
	queries := map[string]string{"/api/v1/reports": "?entity=account&measure=count", "/api/v1/search": "?q=acme", "/api/v1/export": "?entity=account&format=jsonl", "/api/v1/{entity}": "?expand=*"}
	for i, rt := range s.server.routes() {
		s.pass(time.Second)             // so that strangers are not too many in a minute to have an entry each
		if i%maxSingle == maxSingle-1 { // from here on strangers are counted together until the minute is over
			s.mu.Lock()
			s.now = s.now.Add(time.Minute)
			s.mu.Unlock()
		}
		id := account
		if strings.HasPrefix(rt.path, "/api/v1/lead/") {
			id = lead
		}
		path := strings.NewReplacer("{entity}", "account", "{id}", id, "{node}", "7").Replace(rt.path)
		if rt.method == "DELETE" {
			path = strings.Replace(path, account, none, 1)
		}
		request := strings.NewReplacer("/", ".", "{", "", "}", "").Replace(rt.method + rt.path)
		_, bodies[request] = s.ask(t, rt.method, path+queries[rt.path], request, s.token)
		if !rt.open {
			if status, _ := s.ask(t, rt.method, path, "denied-"+request, "wrong"); status != http.StatusUnauthorized {
				t.Errorf("%s %s without a token: status %d", rt.method, rt.path, status)
			}
		}
	}
	entries, shown := read(), 0
	for _, rt := range s.server.routes() {
		way := rt.method + " " + rt.path
		request := strings.NewReplacer("/", ".", "{", "", "}", "").Replace(rt.method + rt.path)
		if denied := entries["denied-"+request]; !rt.open && (len(denied) != 1 || denied[0].Outcome != "unauthorized" || denied[0].Actor != "" || denied[0].Way != way) {
			t.Errorf("%s without a token left %+v", way, denied)
		}
		if unseen[way] {
			continue
		}
		left := entries[request]
		if len(left) == 0 || left[0].Actor != "ana" && !rt.open || left[0].Way != way || left[0].Action == "" {
			t.Errorf("%s left %+v", way, left)
		}
		for _, m := range shownID.FindAllStringSubmatch(bodies[request], -1) {
			shown++
			id, err := crm.ParseRecordID(m[1])
			must(t, err)
			if !slices.ContainsFunc(left, func(e audit.Entry) bool { return slices.Contains(e.Records, id) }) {
				t.Errorf("%s has shown %s, and left %+v", way, id, left)
			}
		}
	}
	if shown < 10 {
		t.Errorf("only %d records were shown", shown)
	}
	for path := range editing {
		if !slices.ContainsFunc(s.server.routes(), func(rt route) bool { return rt.path == path }) {
			t.Errorf("there is no route %s", path)
		}
	}
}

// TestWitness_EditsComeFirst: an edit is on record with its records, and if it was
// refused, that too.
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

// TestWitness_Gone: without a witness nothing is shown and nothing is done.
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
		t.Errorf("the node went on from %+v to %+v", before.Mark, after.Mark)
	}
}

// TestWitness_Flood: whoever has no token cannot fill the disk, and it is still on record
// that he tried, from where and how often.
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
		t.Errorf("%d requests left %d entries, of which one tells of %d", flood+others, entries, most)
	}
}

// TestRecorder_Flush: a handler that flushes before it writes sends its own status.
func TestRecorder_Flush(t *testing.T) {
	sent := httptest.NewRecorder()
	w := &recorder{ResponseWriter: sent}
	w.WriteHeader(http.StatusAccepted)
	must(t, http.NewResponseController(w).Flush())
	if sent.Code != http.StatusAccepted || !sent.Flushed {
		t.Errorf("status %d, flushed: %t", sent.Code, sent.Flushed)
	}
}

func TestAppendShown(t *testing.T) {
	body := `{"items":[{"id":"` + acme + `","name":"{\"id\":\"` + lines + `\"}","owner":{"id":"` + none + `","title":"Ana"}},{"id":"7"},{"id":"` + acme + `"`
	asked, err := crm.ParseRecordID(none)
	must(t, err)
	got := appendShown([]crm.RecordID{asked}, []byte(body))
	if len(got) != 2 || got[1].String() != acme {
		t.Errorf("got %v", got)
	}
}

func BenchmarkAppendShown(b *testing.B) {
	record := `{"id":"` + acme + `","entity":"account","token":"12.3.0","name":"Dupont and Sons Limited","city":"Lisbon","country":"PT","phone":"+351 21 555 12 33","owner":{"id":"` + none + `","title":"Ana"},"revenue":{"amount":"120000.00","currency":"EUR"},"notes":"some text that is longer than others"},`
	body := []byte(strings.Repeat(record, 50))
	var ids []crm.RecordID
	for b.Loop() {
		ids = appendShown(ids[:0], body)
	}
}
