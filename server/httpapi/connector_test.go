package httpapi

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// useRealTokens makes the server validate "tp_" tokens like a real node, so that only service accounts'
// API keys are accepted.
func strictly(t *testing.T, m *matrix) {
	t.Helper()
	tokens, err := auth.LoadTokens(t.TempDir())
	must(t, err)
	m.setup.Access.Uses, err = auth.LoadUses(t.TempDir())
	must(t, err)
	m.setup.Authenticate = func(h string) (string, error) {
		if actor := strings.TrimPrefix(h, "Bearer "); !strings.HasPrefix(actor, "tp_") {
			return actor, nil
		}
		_, actor, err := tokens.Check(h)
		return actor, err
	}
	m.restart(nil)
}

// A serviceClient is an API client that authenticates as a service account.
type program struct {
	m         *matrix
	id, token string
}

func newProgram(t *testing.T, m *matrix, name, fields string) *program {
	t.Helper()
	d := &program{m: m, token: newToken(t)}
	body := fmt.Sprintf(`{"name":%q,"token_hash":%q,"until":%q,"started":%q%s}`, name, hashed(d.token), m.clock().AddDate(0, 0, 90).Format(time.RFC3339), m.clock().Format(time.RFC3339), fields)
	answer := m.do(t, "system", "POST", "/api/v1/connector", body, 201)
	_, rest, _ := strings.Cut(answer, `{"id":"`)
	d.id = rest[:36]
	return d
}

func newToken(t *testing.T) string {
	t.Helper()
	token, err := auth.NewBearer(rand.Reader)
	must(t, err)
	return token
}

func hashed(token string) string {
	hash := auth.HashBearer(token)
	return hex.EncodeToString(hash[:])
}

func (d *program) ask(from, method, path string) (int, string) {
	r := httptest.NewRequest(method, path, nil)
	r.RemoteAddr = from
	r.Header.Set("Authorization", "Bearer "+d.token)
	w := patient{httptest.NewRecorder()}
	d.m.server.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func (d *program) want(t *testing.T, what, from string, status int, text string) {
	t.Helper()
	if got, answer := d.ask(from, "GET", "/api/v1/account"); got != status || !strings.Contains(answer, text) {
		t.Errorf("%s: %d %s, want %d and %q", what, got, answer, status, text)
	}
}

const inside, outside = "10.1.2.3:4711", "203.0.113.9:4711"

func TestConnector(t *testing.T) {
	m := newRightsSite(t)
	strictly(t, m)
	dir := t.TempDir()
	log := openAudit(t, dir)
	m.restart(func(c *setup) { c.Core.Audit = log })
	m.do(t, "system", "POST", "/api/v1/account", `{"name":"Acme","territory":"lis","credit_limit":{"amount":"7","currency":"EUR"}}`, 201)
	m.do(t, "system", "POST", "/api/v1/right", `{"role":"erp","entity":"account","read":"all","only":["name"]}`, 201)
	d := newProgram(t, m, "erp", `,"roles":["erp"],"addresses":["10.1.0.0/16"]`)
	set := func(fields string) { t.Helper(); m.do(t, "system", "PATCH", "/api/v1/connector/"+d.id, fields, 200) }

	d.want(t, "with its token", inside, 200, `"name":"Acme"`)
	if _, answer := d.ask(inside, "GET", "/api/v1/account"); strings.Contains(answer, "credit_limit") || strings.Contains(answer, "territory\"") {
		t.Errorf("response has fields other than name: %s", answer)
	}
	d.want(t, "from another address", outside, 401, "from this IP address")
	for _, path := range []string{"/api/v1/contact", "/api/v1/connector", "/api/v1/right"} {
		if status, answer := d.ask(inside, "GET", path); status != http.StatusNotFound {
			t.Errorf("%s: %d %s", path, status, answer)
		}
	}
	if status, answer := d.ask(inside, "GET", "/api/v1/backup"); status != http.StatusForbidden {
		t.Errorf("a backup: %d %s", status, answer)
	}

	set(`{"active":false}`)
	d.want(t, "disabled", inside, 401, "is disabled")
	set(`{"active":true}`)
	d.want(t, "enabled", inside, 200, "Acme")

	old, next := d.token, newToken(t)
	set(fmt.Sprintf(`{"token_hash":%q,"old_token_hash":%q,"old_until":%q}`, hashed(next), hashed(old), m.clock().Add(time.Hour).Format(time.RFC3339)))
	d.want(t, "with the old token in its grace period", inside, 200, "Acme")
	d.token = next
	d.want(t, "with the new token", inside, 200, "Acme")
	set(fmt.Sprintf(`{"old_until":%q}`, m.clock().Add(-time.Second).Format(time.RFC3339)))
	d.token = old
	d.want(t, "with the old token after its grace period", inside, 401, "has been rotated")
	d.token = next

	set(`{"started":"2020-01-01T00:00:00Z","idle_days":1}`)
	d.want(t, "used today", inside, 200, "Acme")
	m.server.cfg.Accounts.Uses, _ = auth.LoadUses(t.TempDir()) // simulates a node that the account has never used
	d.want(t, "idle", inside, 401, "idle for too long")
	set(fmt.Sprintf(`{"started":%q}`, m.clock().Format(time.RFC3339)))
	d.want(t, "enabled again", inside, 200, "Acme")

	set(fmt.Sprintf(`{"until":%q}`, m.clock().Format(time.RFC3339)))
	d.want(t, "expired", inside, 401, "has expired")
	m.do(t, "system", "DELETE", "/api/v1/connector/"+d.id, "", 200)
	d.want(t, "removed", inside, 401, "unknown bearer token")

	must(t, log.Close())
	seen := map[string]int{}
	for f, err := range audit.Read(dir, audit.Query{Actor: "connector:erp"}) {
		must(t, err)
		seen[f.Action+" "+f.Outcome+" "+f.Reason]++
	}
	if seen["list  "] != 7 || seen["list unauthorized from 203.0.113.9"] != 1 || seen["list unauthorized from 10.1.2.3"] != 4 {
		t.Errorf("unexpected audit events: %v", seen)
	}
}

func TestConnector_Invalid(t *testing.T) {
	m := newRightsSite(t)
	soon := m.clock().AddDate(0, 0, 30).Format(time.RFC3339)
	for name, fields := range map[string]string{
		"a name with a space":   `"name":"my erp"`,
		"a name with an @":      `"name":"ana@example.com"`,
		"no such role":          `"roles":["nobody"]`,
		"no role":               `"roles":[]`,
		"invalid CIDR range":    `"addresses":["10.1.0.0/99"]`,
		"host name as address":  `"addresses":["erp.example"]`,
		"expiry too late":       fmt.Sprintf(`"until":%q`, m.clock().AddDate(2, 0, 0).Format(time.RFC3339)),
		"idle limit too long":   `"idle_days":100000`,
		"grace period too long": fmt.Sprintf(`"old_until":%q`, m.clock().AddDate(2, 0, 0).Format(time.RFC3339)),
	} {
		body := fmt.Sprintf(`{"name":"erp","roles":["sales"],"token_hash":"x","until":%q}`, soon)
		key, _, _ := strings.Cut(fields, ":")
		if i := strings.Index(body, key+":"); i >= 0 {
			body = strings.Replace(body, map[string]string{`"name"`: `"name":"erp"`, `"roles"`: `"roles":["sales"]`, `"until"`: fmt.Sprintf(`"until":%q`, soon)}[key], fields, 1)
		} else {
			body = "{" + fields + "," + body[1:]
		}
		if status, answer := m.ask("system", "POST", "/api/v1/connector", body); status < 400 || status > 422 {
			t.Errorf("%s: %d %s", name, status, answer)
		}
	}
	m.do(t, "sales@example.com", "POST", "/api/v1/connector", fmt.Sprintf(`{"name":"erp","roles":["sales"],"token_hash":"x","until":%q}`, soon), 404)
}
