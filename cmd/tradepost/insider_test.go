package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// enableAudit serves the node again with an audit log and the default read quotas. It returns a function
// that runs a command as the user ana@example.com.
func (d *desk) watched(t *testing.T) func(...string) result {
	t.Helper()
	key, _, err := note.GenerateKey(nil, "test")
	must(t, err)
	signer, err := note.NewSigner(key)
	must(t, err)
	d.audit, err = audit.Open(audit.Config{Dir: t.TempDir(), Signer: signer})
	must(t, err)
	t.Cleanup(func() { d.audit.Close() })
	d.watch = anomaly.New(anomaly.DefaultPolicy())
	d.serve()
	ok(t, d, "user", "add", "ana@example.com", "--name", "Ana Reis")
	token := filepath.Join(t.TempDir(), "ana.token")
	must(t, os.WriteFile(token, []byte(ok(t, d, "user", "token", "ana@example.com")), 0o600))
	return func(args ...string) result { return tradepost(t, d, "", append(args, "--token-file", token)...) }
}

// TestBreakGlassLifecycle requests, approves and ends break-glass access.
func TestEmergencyLife(t *testing.T) {
	d := newDesk(t)
	for _, req := range catalog.Roles("system") {
		d.mustCommit(req)
	}
	ana := d.watched(t)
	asked := ana("role", "break-glass", "request", "service", "Rui is ill", "--ticket", "4711", "--minutes", "30")
	if asked.code != cli.ExitOK {
		t.Fatalf("exit %d\n%s", asked.code, asked.stderr)
	}
	id := strings.Fields(asked.stdout)[1]
	if r := ana("role", "break-glass", "approve", id); r.code != cli.ExitDenied {
		t.Errorf("self-approval: exit %d\n%s", r.code, r.stdout)
	}
	ok(t, d, "role", "break-glass", "approve", id)
	wants(t, ok(t, d, "role", "break-glass", "list"), "ana@example.com", "service", "Rui is ill", "4711")
	wants(t, ok(t, d, "review", "list", "--kind", "alert"), "emergency")
	ok(t, d, "role", "break-glass", "end", id)

	ana("record", "list", "emergency")
	wants(t, ok(t, d, "audit", "anomaly", "list"), "ana@example.com", "nothing")
	if r := tradepost(t, d, "", "audit", "anomaly", "unblock", "ana@example.com"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "holds nobody up") {
		t.Errorf("exit %d\n%s", r.code, r.stderr)
	}
}

// Normal work must not trigger an alert or block a user. The test imports real customer data and simulates
// a busy call center: 30 calls an hour, plus browsing lists.
func TestInsider_NobodyMeetsItAtWork(t *testing.T) {
	dir := dataset(t, "northwind")
	d := newDesk(t)
	ana := d.watched(t)
	runAll(t, d, dir, commands(t, "Northwind"))
	api := &client.Client{BaseURL: d.url, Token: strings.TrimSpace(string(readFile(t, d.token)))}
	var names []string
	for it, err := range api.List(t.Context(), "account", client.Query{Sort: "name"}) {
		must(t, err)
		names = append(names, it.ID)
	}
	most := 0
	for hour := range 2 {
		d.mu.Lock()
		d.now = d.now.Truncate(time.Hour).Add(time.Hour)
		d.mu.Unlock()
		do := func(args ...string) {
			t.Helper()
			if r := ana(args...); r.code != cli.ExitOK {
				t.Fatalf("hour %d, %v: exit %d\n%s", hour, args, r.code, r.stderr)
			}
		}
		for call := range 30 {
			id := names[(hour*30+call*7)%len(names)]
			do("search", fmt.Sprintf("%c", 'a'+rune(call%26)))
			do("record", "customer", "show", id)
			do("record", "list", "order", "--filter", `account == "`+id+`"`, "--limit", "20")
		}
		for _, entity := range []string{"account", "order", "contact", "product"} {
			do("record", "list", entity, "--limit", "50")
		}
		for _, s := range d.watch.Standings(d.clock()) {
			if s.Actor == "ana@example.com" {
				most = max(most, s.Shown)
				if s.Verdict != anomaly.Nothing {
					t.Errorf("hour %d: %+v", hour, s)
				}
			}
		}
	}
	t.Logf("at most %d distinct records per hour", most)
	if most < 100 {
		t.Error("fewer than 100 reads were counted")
	}
}
