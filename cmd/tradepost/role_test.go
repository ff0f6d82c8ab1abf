package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// TestRoleLifecycle creates a role, checks its effect on a user, and then deactivates the user.
func TestRoleLife(t *testing.T) {
	d := newDesk(t)
	for _, req := range catalog.Roles("system") {
		d.mustCommit(req)
	}
	acme := strings.Fields(ok(t, d, "record", "create", "account", "name=Acme", "annual_revenue=5000 EUR", "rating=hot"))[1]
	ok(t, d, "role", "set", "interns", "account", "--read", "all", "--edit", "all", "--hide", "annual_revenue", "--read-only", "rating")
	ok(t, d, "user", "add", "ana@example.com", "--name", "Ana Reis", "--role", "interns")
	wants(t, ok(t, d, "role", "list"), "interns", "ana@example.com", "shipping")
	wants(t, ok(t, d, "role", "show", "interns"), "account", "annual_revenue", "rating")
	wants(t, ok(t, d, "user", "list"), "Ana Reis", "interns")

	token := filepath.Join(t.TempDir(), "ana.token")
	must(t, os.WriteFile(token, []byte(ok(t, d, "user", "token", "ana@example.com")), 0o600))
	as := func(words ...string) result {
		return tradepost(t, d, "", append(slices.Clone(words), "--token-file", token)...)
	}
	if r := as("record", "list", "account", "--fields", "name,rating"); r.code != cli.ExitOK {
		t.Errorf("exit %d\n%s", r.code, r.stderr)
	} else {
		wants(t, r.stdout, "Acme", "hot")
	}
	refused := func(want string, words ...string) {
		t.Helper()
		r := as(words...)
		if r.code == cli.ExitOK {
			t.Errorf("%v succeeded, want an error", words)
		}
		wants(t, r.stderr, want)
	}
	refused(`no field "annual_revenue"`, "record", "list", "account", "--filter", "annual_revenue > 1")
	refused("rating: your role does not let you set this field", "record", "update", "account", acme, "rating=cold")
	refused("your role does not let you write these records into a file", "export", "account")
	refused("no such entity", "record", "list", "contact")

	person := strings.Fields(ok(t, d, "record", "create", "contact", "last_name=Costa", "account="+acme))[1]
	customer := filepath.Join(t.TempDir(), "customer.token")
	must(t, os.WriteFile(customer, []byte(ok(t, d, "record", "customer", "token", person)), 0o600))
	if r := tradepost(t, d, "", "record", "list", "account", "--token-file", customer); r.code != cli.ExitOK || !strings.Contains(r.stdout, "Acme") || strings.Contains(r.stdout, "5000") {
		t.Errorf("exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	ok(t, d, "record", "customer", "token", person, "--revoke")

	ok(t, d, "role", "set", "interns", "account", "--hide", "")
	if r := as("record", "list", "account", "--filter", "annual_revenue > 1"); r.code != cli.ExitOK {
		t.Errorf("exit %d\n%s", r.code, r.stderr)
	}
	ok(t, d, "user", "edit", "ana@example.com", "--active=false")
	refused("no such entity", "record", "list", "account")
	ok(t, d, "role", "remove", "interns", "account")
	ok(t, d, "user", "revoke", "ana@example.com")
	refused("unauthorized", "record", "list", "account")
}
