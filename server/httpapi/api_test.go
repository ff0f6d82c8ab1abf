package httpapi_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// Fixed record IDs used by the scenarios.
const (
	acmeID    = "01900000-0000-7000-8000-000000000001"
	orderID   = "01900000-0000-7000-8000-000000000002"
	missingID = "01900000-0000-7000-8000-0000000000ff"
)

// A scenario is one request and its expected response.
type scenario struct {
	name         string
	method, path string
	header       map[string]string
	body         string
	anonymous    bool
	status       int
	code         string            // expected error code; "": not checked
	want         []string          // expected substrings of the body
	wantHeader   map[string]string // expected headers; an empty value only requires the header to be present
	notWant      []string
}

func (s *testServer) run(t *testing.T, sc scenario) {
	t.Helper()
	t.Run(sc.name, func(t *testing.T) {
		t.Helper()
		resp, body := s.send(t, sc)
		if resp.StatusCode != sc.status {
			t.Errorf("%s %s: status %d, want %d\n%s", sc.method, sc.path, resp.StatusCode, sc.status, body)
		}
		if sc.code != "" {
			checkProblem(t, resp, body, sc.code)
		}
		for _, substring := range sc.want {
			if !strings.Contains(body, substring) {
				t.Errorf("%s %s: body does not contain %s:\n%s", sc.method, sc.path, substring, body)
			}
		}
		for _, substring := range sc.notWant {
			if strings.Contains(body, substring) {
				t.Errorf("%s %s: body must not contain %s:\n%s", sc.method, sc.path, substring, body)
			}
		}
		for name, value := range sc.wantHeader {
			if got := resp.Header.Get(name); got == "" || value != "" && got != value {
				t.Errorf("header %s: got %q, want %q", name, got, value)
			}
		}
	})
}

func (s *testServer) send(t *testing.T, sc scenario) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), sc.method, s.url+sc.path, strings.NewReader(sc.body))
	must(t, err)
	if !sc.anonymous {
		r.Header.Set("Authorization", "Bearer "+s.token)
	}
	for name, value := range sc.header {
		r.Header.Set(name, value)
	}
	resp, err := s.client.HTTP.Do(r)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	return resp, string(body)
}

func checkProblem(t *testing.T, resp *http.Response, body, code string) {
	t.Helper()
	var p api.Problem
	if err := json.Unmarshal([]byte(body), &p); err != nil {
		t.Fatalf("body is not a problem document: %v\n%s", err, body)
	}
	if string(p.Code) != code || p.Type != "/docs/errors#"+code || p.Status != resp.StatusCode || p.Title == "" || p.Detail == "" || p.RequestID == "" {
		t.Errorf("problem %+v, want code %s", p, code)
	}
	if got := resp.Header.Get("Content-Type"); got != "application/problem+json" {
		t.Errorf("got Content-Type %q, want application/problem+json", got)
	}
}

func TestRecords(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	recordPath := "/api/v1/account/" + acmeID
	for _, sc := range []scenario{
		{name: "create", method: "POST", path: "/api/v1/account", body: `{"id":"` + acmeID + `","name":"Häusler <b>&\u2028","tags":["red","blue"],"annual_revenue":{"amount":"12.50","currency":"EUR"},"billing_address":{"city":"Köln"},"number_of_employees":7,"website":null}`,
			status: 201, want: []string{`{"saved":"committed","node":1,`, `"outcome":{"kind":"accepted"`,
				`"record":{"id":"` + acmeID + `","entity":"account","etag":"`,
				`"tags":["blue","red"]`, `"created_by":"ana"`, `\u003cb\u003e`},
			wantHeader: map[string]string{"Location": recordPath, "ETag": "", api.HeaderSessionToken: "", "Tradepost-Saved": "committed"}},
		{name: "get", method: "GET", path: recordPath, status: 200,
			want: []string{
				`"name":"Häusler `, `"annual_revenue":{"amount":"12.50","currency":"EUR"}`,
				`"billing_address":{"city":"Köln"}`, `"number_of_employees":7`, `"updated_by":"ana"`,
			},
			notWant: []string{"website"},
			wantHeader: map[string]string{
				api.HeaderSessionToken: "", api.HeaderAsOf: "", api.HeaderStaleness: "",
				api.HeaderPending: "0", api.HeaderConnected: "true", "Content-Type": "application/json",
			}},
		{name: "get fields", method: "GET", path: recordPath + "?fields=number_of_employees,website",
			status: 200, want: []string{`"number_of_employees":7,"website":null}`}, notWant: []string{`"name"`}},
		{name: "get unknown field", method: "GET", path: recordPath + "?fields=nmae",
			status: 400, code: "unknown_field", want: []string{`did you mean \"name\"`}},
		{name: "get unknown parameter", method: "GET", path: recordPath + "?feilds=name",
			status: 400, code: "invalid", want: []string{`did you mean \"fields\"`}},
		{name: "get parameter twice", method: "GET", path: recordPath + "?fields=name&fields=tags", status: 400, code: "invalid"},
		{name: "expand a field that is not a link", method: "GET", path: recordPath + "?expand=name", status: 400, code: "invalid"},
		{name: "get bad id", method: "GET", path: "/api/v1/account/7", status: 400, code: "invalid", want: []string{"record ID"}},
		{name: "get absent", method: "GET", path: "/api/v1/account/" + missingID, status: 404, code: "not_found"},
		{name: "get unknown entity", method: "GET", path: "/api/v1/acount/" + acmeID,
			status: 404, code: "unknown_entity", want: []string{`did you mean \"account\"`}},
		{name: "create again", method: "POST", path: "/api/v1/account", body: `{"id":"` + acmeID + `","name":"B"}`,
			status: 409, code: "already_exists"},
		{name: "create without required", method: "POST", path: "/api/v1/account", body: `{}`, status: 422, code: "required"},
		{name: "create unknown field", method: "POST", path: "/api/v1/account", body: `{"naem":"B"}`,
			status: 400, code: "unknown_field", want: []string{`"item":"naem"`, `did you mean \"name\"`}},
		{name: "create wrong type", method: "POST", path: "/api/v1/account", body: `{"name":"B","number_of_employees":"many"}`,
			status: 400, code: "invalid", want: []string{`"item":"number_of_employees"`}},
		{name: "create system field", method: "POST", path: "/api/v1/account",
			body: `{"name":"B","created_at":"2020-01-01T00:00:00Z"}`, status: 400, code: "read_only_field"},
		{name: "create bad id", method: "POST", path: "/api/v1/account", body: `{"name":"B","id":"x"}`, status: 400, code: "invalid"},
		{name: "create id of wrong type", method: "POST", path: "/api/v1/account", body: `{"name":"B","id":5}`,
			status: 400, code: "invalid", want: []string{"must be a string"}},
		{name: "create unknown entity", method: "POST", path: "/api/v1/accounts", body: `{}`, status: 404, code: "unknown_entity"},
		{name: "create missing link", method: "POST", path: "/api/v1/contact",
			body: `{"last_name":"X","account":"` + missingID + `"}`, status: 404, code: "not_found"},
		{name: "patch", method: "PATCH", path: recordPath, body: `{"rating":"hot","number_of_employees":null}`,
			status: 200, want: []string{`"rating":"hot"`}, notWant: []string{"number_of_employees"}},
		{name: "patch any version", method: "PATCH", path: recordPath, header: map[string]string{"If-Match": "*"}, body: `{"rating":"cold"}`, status: 200},
		{name: "patch weak ETag", method: "PATCH", path: recordPath, header: map[string]string{"If-Match": `W/"10-99"`},
			body: `{"rating":"warm"}`, status: 200},
		{name: "patch malformed version", method: "PATCH", path: recordPath,
			header: map[string]string{"If-Match": `"99.0"`}, body: `{"rating":"warm"}`,
			status: 400, code: "invalid", want: []string{"If-Match", "is not a record version"}},
		{name: "patch bad version", method: "PATCH", path: recordPath,
			header: map[string]string{"If-Match": `"yesterday"`}, body: `{"rating":"hot"}`,
			status: 400, code: "invalid", want: []string{`"item":"If-Match"`}},
		{name: "patch set", method: "PATCH", path: recordPath, body: `{"tags":{"add":["green"],"remove":["red"]}}`,
			status: 200, want: []string{`"tags":["blue","green"]`}},
		{name: "patch set with unknown operation", method: "PATCH", path: recordPath, body: `{"tags":{"ad":["green"]}}`,
			status: 400, code: "unknown_field", want: []string{`did you mean \"add\"`}},
		{name: "patch without fields", method: "PATCH", path: recordPath, body: `{}`, status: 400, code: "invalid"},
		{name: "patch empty delta", method: "PATCH", path: recordPath, body: `{"tags":{}}`, status: 400, code: "invalid"},
		{name: "patch id", method: "PATCH", path: recordPath, body: `{"id":"` + missingID + `"}`, status: 400, code: "read_only_field"},
		{name: "patch absent", method: "PATCH", path: "/api/v1/account/" + missingID, body: `{"rating":"hot"}`, status: 404, code: "not_found"},
		{name: "patch bad choice", method: "PATCH", path: recordPath, body: `{"rating":"tepid"}`,
			status: 400, code: "invalid", want: []string{"hot, warm, cold"}},
		{name: "delete", method: "DELETE", path: recordPath, status: 200, want: []string{`"record":null`}},
		{name: "get deleted", method: "GET", path: recordPath, status: 410, code: "deleted"},
		{name: "patch deleted", method: "PATCH", path: recordPath, body: `{"rating":"hot"}`, status: 410, code: "deleted"},
		{name: "restore", method: "POST", path: recordPath + "/restore", status: 200, want: []string{`"tags":["blue","green"]`}},
		{name: "get restored", method: "GET", path: recordPath, status: 200},
		{name: "wait", method: "PATCH", path: recordPath + "?wait=committed&timeout=1s", body: `{"rating":"hot"}`,
			status: 200, want: []string{`"saved":"committed"`}},
		{name: "unknown wait value", method: "PATCH", path: recordPath + "?wait=forever", body: `{"rating":"hot"}`, status: 400, code: "invalid"},
		{name: "wait too long", method: "PATCH", path: recordPath + "?wait=committed&timeout=1h", body: `{"rating":"hot"}`, status: 400, code: "invalid"},
	} {
		s.run(t, sc)
	}
}

func TestConditionalGet(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	created := s.mustCreate(t, "account", api.Fields{"name": "Acme"})
	path := "/api/v1/account/" + created.Item.ID
	etag := `"` + created.Item.ETag + `"`
	s.run(t, scenario{name: "unchanged", method: "GET", path: path, header: map[string]string{"If-None-Match": etag},
		status: 304, wantHeader: map[string]string{"ETag": etag, api.HeaderSessionToken: ""}})
	s.run(t, scenario{name: "changed", method: "GET", path: path, header: map[string]string{"If-None-Match": `"10-1"`},
		status: 200, wantHeader: map[string]string{"ETag": etag}})
	s.run(t, scenario{name: "expanded has no ETag", method: "GET", path: path + "?expand=owner", header: map[string]string{"If-None-Match": etag}, status: 200})
}

func TestList(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	owner := s.mustCreate(t, "user", api.Fields{"name": "Ana Reis", "email": "ana@example.com"})
	for i := range 7 {
		s.mustCreate(t, "account", api.Fields{"name": fmt.Sprintf("Account %d", i), "number_of_employees": i, "owner": owner.Item.ID, "tags": []string{"t"}})
	}
	for _, sc := range []scenario{
		{name: "all", method: "GET", path: "/api/v1/account",
			status: 200, want: []string{`{"items":[{"id":"`, `"count":7}`}, notWant: []string{`"next"`},
			wantHeader: map[string]string{api.HeaderSessionToken: ""}},
		{name: "filtered", method: "GET", path: "/api/v1/account?filter=number_of_employees+%3E+4&sort=-name&fields=name",
			status: 200, want: []string{`"name":"Account 6"},{"id":`, `"name":"Account 5"}],"count":2}`}},
		{name: "first page", method: "GET", path: "/api/v1/account?limit=3&sort=name", status: 200, want: []string{`"next":"`, `"count":7`}},
		{name: "filtered page has no count", method: "GET",
			path:   "/api/v1/account?limit=3&filter=number_of_employees+%3E+1",
			status: 200, want: []string{`"next":"`}, notWant: []string{`"count"`}},
		{name: "filter on a linked record", method: "GET", path: `/api/v1/account?filter=owner.name+%3D%3D+"ana+reis"`,
			status: 200, want: []string{`"count":7`}},
		{name: "expanded", method: "GET", path: "/api/v1/account?expand=owner&limit=1",
			status: 200, want: []string{`"owner":{"id":"` + owner.Item.ID + `","title":"Ana Reis"}`}},
		{name: "all expanded", method: "GET", path: "/api/v1/account?expand=*&limit=1", status: 200, want: []string{`"title":"Ana Reis"`}},
		{name: "bad filter", method: "GET", path: "/api/v1/account?filter=name+%3D%3D", status: 400, code: "invalid", want: []string{`"item":"filter 1:8"`}},
		{name: "filter of unknown field", method: "GET", path: "/api/v1/account?filter=nam+%3D%3D+null",
			status: 400, code: "unknown_field", want: []string{`"item":"filter 1:1"`, `did you mean \"name\"`}},
		{name: "bad sort", method: "GET", path: "/api/v1/account?sort=tags", status: 400, code: "invalid", want: []string{`"item":"sort 1:1"`}},
		{name: "bad limit", method: "GET", path: "/api/v1/account?limit=0", status: 400, code: "invalid"},
		{name: "bad cursor", method: "GET", path: "/api/v1/account?cursor=zzz", status: 400, code: "invalid"},
		{name: "bad query", method: "GET", path: "/api/v1/account?filter=%zz", status: 400, code: "invalid"},
		{name: "unknown entity", method: "GET", path: "/api/v1/acounts", status: 404, code: "unknown_entity"},
		{name: "system entity", method: "GET", path: "/api/v1/territory", status: 200, want: []string{`"code":"lis"`}},
		{name: "reserved keys get a prefix", method: "GET", path: "/api/v1/field?limit=1",
			status: 200, want: []string{`"_entity":"field","etag":"`, `"entity":`}},
		{name: "search", method: "GET", path: "/api/v1/search?q=acc+6", status: 200, want: []string{`"entity":"account","title":"Account 6","etag":"`}},
		{name: "search selected entities", method: "GET", path: "/api/v1/search?q=ana&entity=account,contact", status: 200, want: []string{`{"items":[]}`}},
		{name: "search without keywords", method: "GET", path: "/api/v1/search?q=...", status: 400, code: "invalid"},
		{name: "search unknown entity", method: "GET", path: "/api/v1/search?q=a&entity=zebra", status: 404, code: "unknown_entity"},
		{name: "search limit", method: "GET", path: "/api/v1/search?q=a&limit=5000", status: 400, code: "invalid"},
		{name: "report", method: "GET", path: "/api/v1/reports?entity=account&group=owner.name&measure=count,sum(number_of_employees)+as+staff", status: 200,
			want: []string{
				`{"columns":[{"name":"owner.name","kind":"text"},{"name":"count","kind":"integer"},` +
					`{"name":"staff","kind":"integer"}]`,
				`"rows":[["Ana Reis",7,21]]`, `"totals":[null,7,21],"mixed":0}`,
			}},
		{name: "report by month", method: "GET", path: "/api/v1/reports?entity=account&group=created_at:month",
			status: 200, want: []string{`"bucket":"month"`, `"rows":[["2026-11-01",7]]`}},
		{name: "report without entity", method: "GET", path: "/api/v1/reports", status: 400, code: "invalid"},
		{name: "report with bad expand", method: "GET", path: "/api/v1/reports?entity=account&expand=owner", status: 400, code: "invalid"},
		{name: "report with bad group", method: "GET", path: "/api/v1/reports?entity=account&group=nme", status: 400, code: "unknown_field"},
		{name: "report with bad measure", method: "GET", path: "/api/v1/reports?entity=account&measure=sum(name)", status: 400, code: "invalid"},
		{name: "report with bad limit", method: "GET", path: "/api/v1/reports?entity=account&limit=x", status: 400, code: "invalid"},
	} {
		s.run(t, sc)
	}
}

func TestBodies(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	post := func(name, body string, status int, code string) {
		s.run(t, scenario{name: name, method: "POST", path: "/api/v1/account", body: body, status: status, code: code})
	}
	post("not JSON", `{"name":`, 400, "invalid")
	post("list", `[]`, 400, "invalid")
	post("empty", ``, 400, "invalid")
	post("trailing data", `{"name":"A"} {}`, 400, "invalid")
	post("duplicate key", `{"name":"A","name":"B"}`, 400, "invalid")
	post("duplicate key in another case", `{"name":"A","NAME":"B"}`, 400, "invalid")
	post("duplicate key with escapes", `{"name":"A","n\u0061me":"B"}`, 400, "invalid")
	post("nested duplicate key", `{"name":"A","billing_address":{"city":"a","city":"b"}}`, 400, "invalid")
	post("unpaired surrogate", `{"name":"\ud800"}`, 400, "invalid")
	post("surrogate pair", `{"name":"\ud83d\ude00"}`, 201, "")
	post("not UTF-8", "{\"name\":\"\xff\"}", 400, "invalid")
	post("control character", `{"name":"a\u0000b"}`, 400, "invalid")
	post("too deep", `{"name":`+strings.Repeat("[", 20)+strings.Repeat("]", 20)+`}`, 400, "invalid")
	post("much too deep", `{"name":`+strings.Repeat("[", 200_000)+strings.Repeat("]", 200_000)+`}`, 400, "invalid")
	post("too large", `{"name":"`+strings.Repeat("a", api.MaxBody)+`"}`, 413, "too_large")
	post("value too large", `{"name":"`+strings.Repeat("a", 300)+`"}`, 413, "too_large")
	post("mutation too large", `{"name":"a","description":"`+strings.Repeat("a", 32<<10)+`","legal_name":"`+strings.Repeat("b", 32<<10)+`"}`, 413, "too_large")
	s.run(t, scenario{name: "wrong content type", method: "POST", path: "/api/v1/account",
		header: map[string]string{"Content-Type": "text/csv"}, body: "name\nA",
		status: 415, code: "unsupported_media_type"})
	s.run(t, scenario{name: "type with parameter", method: "POST", path: "/api/v1/account",
		header: map[string]string{"Content-Type": "application/json; charset=utf-8"}, body: `{"name":"A"}`, status: 201})
}

func TestAccess(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(c *httpapi.Config) { c.Web = nil })
	account := "/api/v1/account"
	for _, sc := range []scenario{
		{name: "no token", method: "GET", path: account, anonymous: true, status: 401, code: "unauthorized",
			want: []string{"auth/token_missing"}, wantHeader: map[string]string{"WWW-Authenticate": ""}},
		{name: "wrong scheme", method: "GET", path: account, anonymous: true,
			header: map[string]string{"Authorization": "Basic YTpi"},
			status: 401, code: "unauthorized", want: []string{"auth/token_not_bearer"}},
		{name: "wrong token", method: "GET", path: account, anonymous: true,
			header: map[string]string{"Authorization": "Bearer tp_" + strings.Repeat("A", 43)},
			status: 401, code: "unauthorized", want: []string{"auth/token_unknown"}, notWant: []string{"AAAA"}},
		{name: "livez is open", method: "GET", path: "/livez", anonymous: true, status: 200},
		{name: "readyz is open", method: "GET", path: "/readyz", anonymous: true, status: 200},
		{name: "metrics require a token", method: "GET", path: "/metrics", anonymous: true, status: 401, code: "unauthorized"},
		{name: "metrics", method: "GET", path: "/metrics", status: 200, want: []string{"tradepost_http_requests_in_flight", `route="/api/v1/{entity}"`}},
		{name: "openapi requires a token", method: "GET", path: "/openapi.json", anonymous: true, status: 401, code: "unauthorized"},
		{name: "cross-origin write", method: "POST", path: account,
			header: map[string]string{"Sec-Fetch-Site": "cross-site"}, body: `{"name":"A"}`,
			status: 403, code: "forbidden"},
		{name: "unknown path", method: "GET", path: "/api/v2/account", status: 404, code: "not_found"},
		{name: "root", method: "GET", path: "/", status: 404, code: "not_found"},
		{name: "trailing slash", method: "GET", path: account + "/", status: 404, code: "not_found"},
		{name: "unsupported method", method: "PUT", path: account,
			status: 405, code: "method_not_allowed", wantHeader: map[string]string{"Allow": "GET, POST"}},
		{name: "unsupported method on a fixed path", method: "DELETE", path: "/api/v1/status", status: 405, code: "method_not_allowed"},
		{name: "client-supplied request id", method: "GET", path: account,
			header: map[string]string{api.HeaderRequestID: "abc-1.2"},
			status: 200, wantHeader: map[string]string{api.HeaderRequestID: "abc-1.2"}},
		{name: "invalid request id", method: "GET", path: account, header: map[string]string{api.HeaderRequestID: "a b"},
			status: 200, wantHeader: map[string]string{api.HeaderRequestID: ""}, notWant: []string{"a b"}},
	} {
		s.run(t, sc)
	}
	s.Wrap(unreadyNode{s.Backend()})
	s.run(t, scenario{name: "not ready", method: "GET", path: "/readyz", anonymous: true, status: 503, code: "unavailable",
		want: []string{errUntyped.Error()}, wantHeader: map[string]string{"Retry-After": ""}})
}

type unreadyNode struct{ app.Node }

func (unreadyNode) Ready() error { return errUntyped }
