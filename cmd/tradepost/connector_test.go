package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// TestServiceAccountLifecycle creates, disables, enables, rotates and removes a service account.
func TestConnectorLife(t *testing.T) {
	d := newDesk(t)
	for _, req := range catalog.Roles("system") {
		d.mustCommit(req)
	}
	ok(t, d, "record", "create", "account", "name=Acme", "annual_revenue=5000 EUR")
	ok(t, d, "role", "set", "erp", "account", "--read", "all", "--only", "name")
	file := filepath.Join(t.TempDir(), "erp.token")
	keep := func(words ...string) string {
		t.Helper()
		token := ok(t, d, words...)
		must(t, os.WriteFile(file, []byte(token), 0o600))
		return strings.TrimSpace(token)
	}
	as := func() result { return tradepost(t, d, "", "record", "list", "account", "--token-file", file) }
	served := func(want bool, text string) {
		t.Helper()
		if r := as(); (r.code == cli.ExitOK) != want || !strings.Contains(r.stdout+r.stderr, text) || strings.Contains(r.stdout, "5000") {
			t.Errorf("exit %d\n%s%s", r.code, r.stdout, r.stderr)
		}
	}
	first := keep("user", "service-account", "add", "erp", "--role", "erp", "--from", "127.0.0.0/8,::1")
	served(true, "Acme")
	for _, words := range [][]string{{"user", "service-account", "list"}, {"user", "service-account", "show", "erp"}, {"user", "service-account", "show", "erp", "-o", "json"}} {
		text := ok(t, d, words...)
		wants(t, text, "erp", "127.0.0.0/8")
		if strings.Contains(text, first) || strings.Contains(text, "hash") {
			t.Errorf("%v reveals the token: %s", words, text)
		}
	}
	ok(t, d, "user", "service-account", "disable", "erp")
	served(false, "was stopped")
	ok(t, d, "user", "service-account", "enable", "erp")
	served(true, "Acme")
	second := keep("user", "service-account", "rotate", "erp", "--grace", "0s")
	served(true, "Acme")
	must(t, os.WriteFile(file, []byte(first), 0o600))
	served(false, "does not know the bearer token")
	must(t, os.WriteFile(file, []byte(second), 0o600))
	ok(t, d, "user", "service-account", "remove", "erp", "--yes")
	served(false, "does not know the bearer token")
	if r := tradepost(t, d, "", "user", "service-account", "add", "erp", "--role", "erp", "--days", "9999"); r.code == cli.ExitOK || r.stdout != "" {
		t.Errorf("service account with an excessive lifetime: exit %d, %s", r.code, r.stdout)
	}
}
