package main

import (
	"encoding/json"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// createRecord creates a record and returns it.
func created(t *testing.T, d *desk, args ...string) api.Item {
	t.Helper()
	var w cli.WrittenText
	must(t, json.Unmarshal([]byte(ok(t, d, append(append([]string{"record", "create"}, args...), "-o", "json")...)), &w))
	return *w.Record
}

func TestLeadConvert(t *testing.T) {
	d := newDesk(t)
	costa := created(t, d, "account", "name=Costa")
	lead := created(t, d, "lead", "first_name=Rui", "last_name=Costa", "company=Costa Lda")
	r := tradepost(t, d, "", "lead", "convert", lead.ID)
	if r.code != cli.ExitFailed {
		t.Errorf("lead that matches an account: exit %d", r.code)
	}
	wants(t, r.stderr, "--account", costa.ID, "Costa", "name", "[resembles]")
	out := ok(t, d, "lead", "convert", lead.ID, "--account", costa.ID, "name=Nets", "amount=950 EUR")
	wants(t, out, "account "+costa.ID+" Costa", "Rui Costa", "Nets", "saved everywhere")
	if r := tradepost(t, d, "", "lead", "convert", lead.ID, "--no-opportunity", "name=Nets"); r.code != cli.ExitUsage {
		t.Errorf("opportunity fields with --no-opportunity: exit %d", r.code)
	}
	if r := tradepost(t, d, "", "lead", "convert", lead.ID, "--account", "new"); r.code != cli.ExitFailed {
		t.Errorf("already converted lead: exit %d\n%s", r.code, r.stderr)
	}
}
