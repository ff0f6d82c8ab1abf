package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"golang.org/x/oauth2"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// An mcpServer has a service account named assistant that can read and edit the name and description of the
// accounts in Lisbon. Every value that is hidden from it contains "secret".
type mcpServer struct {
	*permissionMatrix
	t                    *testing.T
	key, visible, hidden string // the API key, and the IDs of two accounts
}

func newMCPServer(t *testing.T) *mcpServer {
	s := &mcpServer{permissionMatrix: newRBACServer(t), t: t}
	s.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	s.do(t, "system", "POST", "/api/v1/permission", `{"role":"assistant","entity":"account","read":"territory","create":"territory","edit":"territory","only":["name","description","territory"]}`, 201)
	s.visible = s.addAccount(`"name":"Acme","territory":"lis","website":"https://secret.example"`)
	s.hidden = s.addAccount(`"name":"Acme secret","territory":"osl"`)
	s.key = newServiceClient(t, s.permissionMatrix, "assistant", `,"roles":["assistant"],"site":"lisbon"`).token
	return s
}

func (s *mcpServer) addAccount(fields string) string {
	return createdID(s.t, s.do(s.t, "system", "POST", "/api/v1/account", "{"+fields+"}", 201))
}

func (s *mcpServer) post(key, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest("POST", "/mcp", strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+key)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "application/json, text/event-stream")
	w := httptest.NewRecorder()
	s.server.ServeHTTP(w, r)
	return w
}

const listToolsMessage = `{"jsonrpc":"2.0","id":1,"method":"tools/list"}`

// call calls a tool and checks that its result contains want and no hidden value. In arguments, VISIBLE and
// HIDDEN stand for the entity and the ID of the two accounts.
func (s *mcpServer) call(tool, arguments, want string) string {
	s.t.Helper()
	arguments = strings.NewReplacer("VISIBLE", `"entity":"account","id":"`+s.visible+`"`, "HIDDEN", `"entity":"account","id":"`+s.hidden+`"`).Replace(arguments)
	w := s.post(s.key, fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":%q,"arguments":{%s}}}`, tool, arguments))
	var response struct{ Result mcp.CallToolResult }
	if json.Unmarshal(w.Body.Bytes(), &response) != nil || len(response.Result.Content) != 1 || w.Header().Get("Cache-Control") != "no-store" {
		s.t.Fatalf("%s: %d %v %s", tool, w.Code, w.Header(), w.Body)
	}
	text := response.Result.Content[0].(*mcp.TextContent).Text
	wantError := strings.HasPrefix(want, `"code"`)
	hasSecret, hasData := strings.Contains(text, "secret"), strings.Contains(text, `"untrusted_data":`)
	if !strings.Contains(text, want) || hasSecret || response.Result.IsError != wantError || hasData == wantError {
		s.t.Errorf("%s %.200s: got %.900s, want %s", tool, arguments, text, want)
	}
	return text
}

func TestMCP_Permissions(t *testing.T) {
	t.Parallel()
	s := newMCPServer(t)
	s.reconfigure(func(c *httpapi.Config) { c.MCPWriters = []string{"assistant"} })
	s.do(t, "system", "PATCH", "/api/v1/account/"+s.visible, `{"description":"Anvils","website":"https://new.secret.example"}`, 200)
	entityList := s.call("list_entities", "", `"account"`)
	accountSchema := s.call("describe_entity", `"entity":"account"`, `"description"`)
	if text := entityList + accountSchema; strings.Contains(text, "invoice") || strings.Contains(text, "website") {
		t.Errorf("the schema has hidden parts: %s", text)
	}
	s.call("search", `"query":"acme"`, s.visible)
	s.call("list_records", `"entity":"account"`, `"count":1`)
	s.call("run_report", `"entity":"account","group":"name","measure":"count"`, `[["Acme",1]]`)
	for _, tool := range []string{"get_record", "get_history", "get_overview"} {
		s.call(tool, "VISIBLE", "Anvils")
		s.call(tool, "HIDDEN", `"code":"not_found"`)
	}
	s.call("get_record", `VISIBLE,"fields":["website"]`, `"code":"unknown_field"`)
	s.call("list_records", `"entity":"account","filter":"website != null"`, `"code":"unknown_field"`)
	s.call("run_report", `"entity":"account","group":"website"`, `"code":"unknown_field"`)
	s.call("list_records", `"entity":"invoice"`, `"code":"unknown_entity"`)
	for _, tool := range []string{"preview_change", "update_record"} {
		s.call(tool, `VISIBLE,"values":{"website":null}`, `"code":"unknown_field"`)
		s.call(tool, `HIDDEN,"values":{"description":"x"}`, `"code":"not_found"`)
	}
}

func TestMCP_WritesNeedTheSetting(t *testing.T) {
	t.Parallel()
	s := newMCPServer(t)
	wantTools := func(want int) {
		t.Helper()
		server := httptest.NewServer(s.server.Server)
		defer server.Close()
		httpClient := oauth2.NewClient(t.Context(), oauth2.StaticTokenSource(&oauth2.Token{AccessToken: s.key}))
		transport := &mcp.StreamableClientTransport{Endpoint: server.URL + "/mcp", HTTPClient: httpClient}
		session, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(t.Context(), transport, nil)
		must(t, err)
		defer session.Close()
		list, err := session.ListTools(t.Context(), nil)
		must(t, err)
		if len(list.Tools) != want || list.CacheScope != "private" {
			t.Errorf("got %d tools with cache scope %q, want %d and private", len(list.Tools), list.CacheScope, want)
		}
	}
	const id = "01890f3e-7c5a-7d2b-8e4f-0123456789ab"
	const create, update = `"entity":"account","id":"` + id + `","values":{"name":"Globex","territory":"lis"}`, `VISIBLE,"values":{"name":"Renamed"}`
	s.reconfigure(func(c *httpapi.Config) { c.MCPWriters = []string{"another"} })
	wantTools(9)
	s.call("create_record", create, `"code":"forbidden"`)
	s.call("update_record", update, `"code":"forbidden"`)
	s.call("preview_change", update, "Renamed")
	s.call("preview_change", `"entity":"account","values":{"name":"Globex","territory":"lis"}`, "Globex")
	s.call("run_report", `"entity":"account","group":"name"`, `[["Acme",1]]`)

	s.reconfigure(func(c *httpapi.Config) { c.MCPWriters = []string{"assistant"} })
	wantTools(11)
	s.call("create_record", create, id)
	s.call("create_record", create, `"code":"`+string(crm.CodeExists))
	s.call("update_record", update, s.visible)
	s.call("run_report", `"entity":"account","group":"name","sort":"name"`, `[["Globex",1],["Renamed",1]]`)
}

func TestMCP_RefusesAdministration(t *testing.T) {
	t.Parallel()
	s := newMCPServer(t)
	s.key = newServiceClient(t, s.permissionMatrix, "root", `,"roles":["admin"]`).token
	s.reconfigure(func(c *httpapi.Config) { c.MCPWriters = []string{"root"} })
	s.call("list_records", `"entity":"service_account"`, `"code":"forbidden"`)
	s.call("run_report", `"entity":"permission"`, `"code":"forbidden"`)
	s.call("search", `"entity":"site","query":"oslo"`, `"code":"forbidden"`)
	for _, entity := range []string{"permission", "user", "share", "report_schedule", "retention_rule"} {
		s.call("create_record", `"entity":"`+entity+`","values":{"name":"x"}`, `"code":"forbidden"`)
	}
}

func TestMCP_AuditLog(t *testing.T) {
	t.Parallel()
	s := newMCPServer(t)
	s.skipAuditEntries()
	s.post(s.key, listToolsMessage)
	s.call("search", `"query":"acme"`, "Acme")
	s.call("get_record", "HIDDEN", `"code":"not_found"`)
	s.call("get_record", `"entity":7`, `"code":"invalid"`)
	s.call("update_record", `VISIBLE,"values":{"name":"Renamed"}`, `"code":"forbidden"`)
	s.reconfigure(func(c *httpapi.Config) { c.MCPWriters = []string{"assistant"} })
	s.call("update_record", `VISIBLE,"values":{"name":"Renamed"}`, s.visible)
	entries := s.auditEntries(audit.Query{Actor: "service_account:assistant"})
	must(t, s.App().Env().Audit.Close())
	s.call("search", `"query":"renamed"`, `"code":"`+string(audit.CodeUnavailable))

	var got []string
	for e := range entries {
		words := strings.Fields(e.Route + " " + e.Kind + " " + e.Action + " " + e.Outcome)
		for _, r := range e.Records {
			words = append(words, r.ID.String())
		}
		got = append(got, strings.Join(words, " "))
	}
	want := []string{"mcp read search " + s.visible, "mcp read get_record not_found " + s.hidden, "mcp read get_record invalid",
		"mcp action update_record forbidden " + s.visible, "mcp action update_record " + s.visible, "mcp edit account.patch " + s.visible}
	if !slices.Equal(got, want) {
		t.Errorf("got entries %q, want %q", got, want)
	}
}

func TestMCP_BoundsAndReadQuota(t *testing.T) {
	t.Parallel()
	s := newMCPServer(t)
	for i := range 30 {
		s.addAccount(fmt.Sprintf(`"name":"Customer %d","territory":"lis","description":%q`, i, strings.Repeat("text ", 1000)))
	}
	s.call("list_records", `"entity":"account","limit":101`, `"code":"invalid"`)
	s.call("list_records", `"entity":"account","filtre":"x"`, `"code":"invalid"`)
	if n := strings.Count(s.call("list_records", `"entity":"account"`, `"next"`), `"etag"`); n != 20 {
		t.Errorf("got %d records by default, want 20", n)
	}
	s.advance(time.Hour)
	s.setReadQuota(anomaly.Policy{Records: 5, ServiceAccounts: 5})
	s.reconfigure(func(c *httpapi.Config) { c.MCPWriters = []string{"assistant"} })
	s.call("list_records", `"entity":"account","limit":100`, `"code":"too_large"`)
	s.call("get_record", "VISIBLE", "Acme") // the result that was not sent used none of the quota
	s.call("search", `"query":"customer"`, `"code":"read_quota_exceeded"`)
	s.call("create_record", `"entity":"account","values":{"name":"Globex","territory":"lis"}`, `"saved"`)
}

func TestMCP_ConcurrencyLimits(t *testing.T) {
	t.Parallel()
	s := newMCPServer(t)
	for tool, limit := range map[string]*httpapi.ConcurrencyLimit{"run_report": s.server.Limits().Reports, "list_records": s.server.Limits().Queries} {
		limit.Running, limit.Waiting = 1, 0
		must(t, limit.Do(t.Context(), crm.FoldCase("service_account:assistant"), func() error {
			s.call(tool, `"entity":"account"`, `"code":"concurrency_limit"`)
			s.call("get_record", "VISIBLE", "Acme")
			return nil
		}))
	}
}

func TestMCP_RefusedRequests(t *testing.T) {
	t.Parallel()
	s := newMCPServer(t)
	want := func(key, body string, code crm.Code) {
		t.Helper()
		if w := s.post(key, body); w.Code < 400 || !strings.Contains(w.Body.String(), `"code":"`+string(code)) {
			t.Errorf("got %d %.300s, want %s", w.Code, w.Body, code)
		}
	}
	want(newToken(t), listToolsMessage, crm.CodeUnauthorized)
	want("system", listToolsMessage, crm.CodeForbidden)
	want(s.key, "["+listToolsMessage+"]", crm.CodeInvalid)
	want(s.key, strings.Repeat(" ", api.MaxBody)+listToolsMessage, crm.CodeTooLarge)
	s.server.Serving().SetRestarting(true)
	want(s.key, listToolsMessage, api.CodeRestarting)
	s.reconfigure(func(c *httpapi.Config) { c.RateLimit = 1 })
	s.call("get_record", "VISIBLE", "Acme")
	want(s.key, listToolsMessage, api.CodeRateLimited)
	s.reconfigure(func(c *httpapi.Config) {
		c.CheckUnlocked = func() error { return &crm.Error{Code: crm.CodeLeaseLocked} }
	})
	want(s.key, listToolsMessage, crm.CodeLeaseLocked)

	browser := newSignInServer(t).webClient()
	browser.signIn(t, "ana")
	browser.want(t, "POST", "/mcp", listToolsMessage, 403, "service account")
}
