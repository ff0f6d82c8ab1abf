package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// TestServiceAccountLifecycle creates, disables, enables, rotates and removes a service account.
func TestServiceAccountLifecycle(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "account", "name=Acme", "annual_revenue=5000 EUR")
	mustRun(t, d, "role", "set", "erp", "account", "--read", "all", "--only", "name")
	file := filepath.Join(t.TempDir(), "erp.token")
	saveToken := func(args ...string) string {
		t.Helper()
		token := mustRun(t, d, args...)
		must(t, os.WriteFile(file, []byte(token), 0o600))
		return strings.TrimSpace(token)
	}
	listAccounts := func() result { return tradepost(t, d, "", "record", "list", "account", "--token-file", file) }
	checkAccess := func(want bool, text string) {
		t.Helper()
		if r := listAccounts(); (r.code == cli.ExitOK) != want || !strings.Contains(r.stdout+r.stderr, text) || strings.Contains(r.stdout, "5000") {
			t.Errorf("record list: got exit %d, want success = %t and %q, with revenue hidden\n%s%s", r.code, want, text, r.stdout, r.stderr)
		}
	}
	first := saveToken("user", "service-account", "add", "erp", "--role", "erp", "--from", "127.0.0.0/8,::1")
	checkAccess(true, "Acme")
	list := mustRun(t, d, "record", "list", "service_account")
	details := mustRun(t, d, "record", "get", "service_account", "erp", "-o", "json")
	wantContains(t, list, "erp", "127.0.0.0/8")
	wantContains(t, details, "erp", "127.0.0.0/8")
	if strings.Contains(list+details, first) || strings.Contains(list, "HASH") {
		t.Errorf("the output reveals the token:\n%s%s", list, details)
	}
	mustRun(t, d, "record", "update", "service_account", "erp", "active=false")
	checkAccess(false, "is disabled")
	mustRun(t, d, "user", "service-account", "renew", "erp")
	checkAccess(true, "Acme")
	second := saveToken("user", "service-account", "rotate", "erp", "--grace", "0s")
	checkAccess(true, "Acme")
	must(t, os.WriteFile(file, []byte(first), 0o600))
	checkAccess(false, "unknown bearer token")
	must(t, os.WriteFile(file, []byte(second), 0o600))
	mustRun(t, d, "record", "delete", "service_account", "erp", "--yes")
	checkAccess(false, "unknown bearer token")
	if r := tradepost(t, d, "", "user", "service-account", "add", "erp", "--role", "erp", "--days", "9999"); r.code == cli.ExitOK || r.stdout != "" {
		t.Errorf("service account with an excessive lifetime: exit %d, %s", r.code, r.stdout)
	}
}
