package main

import (
	"encoding/json"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// createRecord creates a record and returns it.
func createRecord(t *testing.T, d *testNode, args ...string) api.Record {
	t.Helper()
	var created cli.EditOutput
	must(t, json.Unmarshal([]byte(mustRun(t, d, append(append([]string{"record", "create"}, args...), "-o", "json")...)), &created))
	return *created.Record
}

func TestLeadConvert(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	costa := createRecord(t, d, "account", "name=Costa")
	lead := createRecord(t, d, "lead", "first_name=Rui", "last_name=Costa", "company=Costa Lda")
	r := tradepost(t, d, "", "sales", "lead", "convert", lead.ID)
	if r.code != cli.ExitFailed {
		t.Errorf("lead that matches an account: exit %d", r.code)
	}
	wantContains(t, r.stderr, "--account", costa.ID, "Costa", "name", "[possible_duplicate]")
	out := mustRun(t, d, "sales", "lead", "convert", lead.ID, "--account", costa.ID, "name=Nets", "amount=950 EUR")
	wantContains(t, out, "account "+costa.ID+" Costa", "Rui Costa", "Nets", "committed (node")
	if r := tradepost(t, d, "", "sales", "lead", "convert", lead.ID, "--no-opportunity", "name=Nets"); r.code != cli.ExitUsage {
		t.Errorf("opportunity fields with --no-opportunity: exit %d", r.code)
	}
	if r := tradepost(t, d, "", "sales", "lead", "convert", lead.ID, "--account", "new"); r.code != cli.ExitFailed {
		t.Errorf("already converted lead: exit %d\n%s", r.code, r.stderr)
	}
}
