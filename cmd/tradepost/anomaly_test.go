package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// addAna adds the user ana@example.com and returns a function that runs a command as that user.
func (d *testNode) addAna(t *testing.T) func(...string) result {
	t.Helper()
	mustRun(t, d, "user", "add", "ana@example.com", "--name", "Ana Reis", "--role", "admin")
	token := filepath.Join(t.TempDir(), "ana.token")
	must(t, os.WriteFile(token, []byte(mustRun(t, d, "user", "token", "ana@example.com")), 0o600))
	return func(args ...string) result { return tradepost(t, d, "", append(args, "--token-file", token)...) }
}

// TestBreakGlassLifecycle requests, approves and ends break-glass access.
func TestBreakGlassLifecycle(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	runAsAna := d.addAna(t)
	request := runAsAna("role", "break-glass", "request", "service", "Rui is ill", "--ticket", "4711", "--minutes", "30")
	if request.code != cli.ExitOK {
		t.Fatalf("break-glass request failed: exit %d\n%s", request.code, request.stderr)
	}
	id := strings.Fields(request.stdout)[1]
	if r := runAsAna("role", "break-glass", "approve", id); r.code != cli.ExitDenied {
		t.Errorf("self-approval: exit %d\n%s", r.code, r.stdout)
	}
	mustRun(t, d, "role", "break-glass", "approve", id)
	wantContains(t, mustRun(t, d, "record", "list", "break_glass"), "ana@example.com", "service", "Rui is ill", "4711")
	wantContains(t, mustRun(t, d, "review", "list", "--kind", "alert"), "break_glass")
	mustRun(t, d, "role", "break-glass", "end", id)

	runAsAna("record", "list", "break_glass")
	wantContains(t, mustRun(t, d, "audit", "anomaly", "list"), "ana@example.com", "none")
	if r := tradepost(t, d, "", "audit", "anomaly", "unblock", "ana@example.com"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "is not blocked") {
		t.Errorf("unblock a user who is not blocked: exit %d\n%s", r.code, r.stderr)
	}
}

// Normal work must not trigger an alert or block a user. The test imports real customer data and simulates
// a busy call center: 30 calls an hour, plus browsing lists.
func TestAnomaly_NormalWorkRaisesNoAlert(t *testing.T) {
	t.Parallel()
	dir := copyDataset(t, "northwind")
	d := newTestNode(t)
	runAsAna := d.addAna(t)
	runImportCommands(t, d, dir, importDocCommands(t, "Northwind"))
	api := &client.Client{BaseURL: d.url, Token: strings.TrimSpace(string(readFile(t, d.tokenFile)))}
	var accountIDs []string
	for it, err := range api.Records().List(t.Context(), "account", client.Query{Sort: "name"}) {
		must(t, err)
		accountIDs = append(accountIDs, it.ID)
	}
	maxViewed := 0
	for hour := range 2 {
		d.clock.Advance(d.clock.Now().Truncate(time.Hour).Add(time.Hour).Sub(d.clock.Now()))
		mustRunAsAna := func(args ...string) {
			t.Helper()
			if r := runAsAna(args...); r.code != cli.ExitOK {
				t.Fatalf("hour %d, %v: exit %d\n%s", hour, args, r.code, r.stderr)
			}
		}
		for call := range 30 {
			id := accountIDs[(hour*30+call*7)%len(accountIDs)]
			mustRunAsAna("record", "search", fmt.Sprintf("%c", 'a'+rune(call%26)))
			mustRunAsAna("record", "customer", "show", id)
			mustRunAsAna("record", "list", "order", "--filter", `account == "`+id+`"`, "--limit", "20")
		}
		for _, entity := range []string{"account", "order", "contact", "product"} {
			mustRunAsAna("record", "list", entity, "--limit", "50")
		}
		for _, s := range d.App().Env().Anomalies.Usages(d.clock.Now()) {
			if s.Actor == "ana@example.com" {
				maxViewed = max(maxViewed, s.Viewed)
				if s.Action != anomaly.Allow {
					t.Errorf("hour %d: got usage %+v, want action Allow", hour, s)
				}
			}
		}
	}
	t.Logf("at most %d distinct records per hour", maxViewed)
	if maxViewed < 100 {
		t.Error("fewer than 100 reads were counted")
	}
}
