package httpapi_test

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

// A serviceClient is an API client that authenticates as a service account.
type serviceClient struct {
	m         *permissionMatrix
	id, token string
}

func newServiceClient(t *testing.T, m *permissionMatrix, name, fields string) *serviceClient {
	t.Helper()
	apiClient := &serviceClient{m: m, token: newToken(t)}
	until, started := m.clock().AddDate(0, 0, 90).Format(time.RFC3339), m.clock().Format(time.RFC3339)
	body := fmt.Sprintf(`{"name":%q,"token_hash":%q,"until":%q,"started":%q%s}`,
		name, hashToken(apiClient.token), until, started, fields)
	response := m.do(t, "system", "POST", "/api/v1/service_account", body, 201)
	_, rest, _ := strings.Cut(response, `{"id":"`)
	apiClient.id = rest[:36]
	return apiClient
}

func newToken(t *testing.T) string {
	t.Helper()
	token, err := auth.NewBearer(rand.Reader)
	must(t, err)
	return token
}

func hashToken(token string) string {
	hash := auth.HashBearer(token)
	return hex.EncodeToString(hash[:])
}

func (apiClient *serviceClient) request(remoteAddr, method, path string) (int, string) {
	r := httptest.NewRequest(method, path, nil)
	r.RemoteAddr = remoteAddr
	r.Header.Set("Authorization", "Bearer "+apiClient.token)
	w := deadlineRecorder{httptest.NewRecorder()}
	apiClient.m.server.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func (apiClient *serviceClient) want(t *testing.T, name, remoteAddr string, status int, text string) {
	t.Helper()
	if got, response := apiClient.request(remoteAddr, "GET", "/api/v1/account"); got != status || !strings.Contains(response, text) {
		t.Errorf("%s: %d %s, want %d and %q", name, got, response, status, text)
	}
}

const allowedAddr, deniedAddr = "10.1.2.3:4711", "203.0.113.9:4711"

func TestServiceAccount(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.skipAuditEntries()
	m.do(t, "system", "POST", "/api/v1/account", `{"name":"Acme","territory":"lis","credit_limit":{"amount":"7","currency":"EUR"}}`, 201)
	m.do(t, "system", "POST", "/api/v1/permission", `{"role":"erp","entity":"account","read":"all","only":["name"]}`, 201)
	apiClient := newServiceClient(t, m, "erp", `,"roles":["erp"],"addresses":["10.1.0.0/16"]`)
	set := func(fields string) {
		t.Helper()
		m.do(t, "system", "PATCH", "/api/v1/service_account/"+apiClient.id, fields, 200)
	}

	apiClient.want(t, "with its token", allowedAddr, 200, `"name":"Acme"`)
	_, accountList := apiClient.request(allowedAddr, "GET", "/api/v1/account")
	if strings.Contains(accountList, "credit_limit") || strings.Contains(accountList, "territory\"") {
		t.Errorf("response has fields other than name: %s", accountList)
	}
	apiClient.want(t, "from another address", deniedAddr, 401, "from this IP address")
	for _, path := range []string{"/api/v1/contact", "/api/v1/service_account", "/api/v1/permission"} {
		if status, response := apiClient.request(allowedAddr, "GET", path); status != http.StatusNotFound {
			t.Errorf("%s: got %d %s, want 404", path, status, response)
		}
	}
	if status, response := apiClient.request(allowedAddr, "GET", "/api/v1/backup"); status != http.StatusForbidden {
		t.Errorf("backup: got %d %s, want 403", status, response)
	}

	set(`{"active":false}`)
	apiClient.want(t, "disabled", allowedAddr, 401, "is disabled")
	set(`{"active":true}`)
	apiClient.want(t, "enabled", allowedAddr, 200, "Acme")

	oldToken, rotatedToken := apiClient.token, newToken(t)
	graceEnd := m.clock().Add(time.Hour).Format(time.RFC3339)
	set(fmt.Sprintf(`{"token_hash":%q,"old_token_hash":%q,"old_until":%q}`,
		hashToken(rotatedToken), hashToken(oldToken), graceEnd))
	apiClient.want(t, "with the old token in its grace period", allowedAddr, 200, "Acme")
	apiClient.token = rotatedToken
	apiClient.want(t, "with the new token", allowedAddr, 200, "Acme")
	set(fmt.Sprintf(`{"old_until":%q}`, m.clock().Add(-time.Second).Format(time.RFC3339)))
	apiClient.token = oldToken
	apiClient.want(t, "with the old token after its grace period", allowedAddr, 401, "has been rotated")
	apiClient.token = rotatedToken

	set(`{"started":"2020-01-01T00:00:00Z","idle_days":1}`)
	apiClient.want(t, "used today", allowedAddr, 200, "Acme")
	m.server.Config().Accounts.ServiceAccountUses, _ = auth.LoadUsageLog(t.TempDir()) // simulates a node that the account has never used
	apiClient.want(t, "idle", allowedAddr, 401, "idle for too long")
	set(fmt.Sprintf(`{"started":%q}`, m.clock().Format(time.RFC3339)))
	apiClient.want(t, "enabled again", allowedAddr, 200, "Acme")

	set(fmt.Sprintf(`{"until":%q}`, m.clock().Format(time.RFC3339)))
	apiClient.want(t, "expired", allowedAddr, 401, "has expired")
	m.do(t, "system", "DELETE", "/api/v1/service_account/"+apiClient.id, "", 200)
	apiClient.want(t, "removed", allowedAddr, 401, "unknown bearer token")

	eventCounts := map[string]int{}
	for f := range m.auditEntries(audit.Query{Actor: "service_account:erp"}) {
		eventCounts[f.Action+" "+f.Outcome+" "+f.Reason]++
	}
	if eventCounts["list  "] != 7 || eventCounts["list unauthorized from 203.0.113.9"] != 1 || eventCounts["list unauthorized from 10.1.2.3"] != 4 {
		t.Errorf("unexpected audit events: %v", eventCounts)
	}
}

func TestServiceAccount_Invalid(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	expiry := m.clock().AddDate(0, 0, 30).Format(time.RFC3339)
	for name, fields := range map[string]string{
		"a name with a space":   `"name":"my erp"`,
		"a name with an @":      `"name":"ana@example.com"`,
		"no such role":          `"roles":["nobody"]`,
		"invalid CIDR range":    `"addresses":["10.1.0.0/99"]`,
		"host name as address":  `"addresses":["erp.example"]`,
		"expiry too late":       fmt.Sprintf(`"until":%q`, m.clock().AddDate(2, 0, 0).Format(time.RFC3339)),
		"idle limit too long":   `"idle_days":100000`,
		"grace period too long": fmt.Sprintf(`"old_until":%q`, m.clock().AddDate(2, 0, 0).Format(time.RFC3339)),
	} {
		body := fmt.Sprintf(`{"name":"erp","roles":["sales"],"token_hash":"x","until":%q}`, expiry)
		key, _, _ := strings.Cut(fields, ":")
		if i := strings.Index(body, key+":"); i >= 0 {
			validFields := map[string]string{
				`"name"`:  `"name":"erp"`,
				`"roles"`: `"roles":["sales"]`,
				`"until"`: fmt.Sprintf(`"until":%q`, expiry),
			}
			body = strings.Replace(body, validFields[key], fields, 1)
		} else {
			body = "{" + fields + "," + body[1:]
		}
		if status, response := m.request("system", "POST", "/api/v1/service_account", body); status < 400 || status > 422 {
			t.Errorf("%s: got %d %s, want a validation error", name, status, response)
		}
	}
	m.do(t, "sales@example.com", "POST", "/api/v1/service_account", fmt.Sprintf(`{"name":"erp","roles":["sales"],"token_hash":"x","until":%q}`, expiry), 404)
}
