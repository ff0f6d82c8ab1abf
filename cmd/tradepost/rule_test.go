package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestRuleLifecycle(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "account", "name=Acme")
	mustRun(t, d, "record", "create", "opportunity", "name=Old", "account.name=Acme", "stage=Closed Won")
	mustRun(t, d, "record", "create", "opportunity", "name=Next", "account.name=Acme")

	expression := `stage != "Closed Won" || amount > 0`
	validation := mustRun(t, d, "schema", "rule", "test", "--entity", "opportunity",
		"--expression", expression, "--message", "How much?")
	wantContains(t, validation, "1 of 2 opportunity records violate the rule", "Old", "How much?")
	mustRun(t, d, "schema", "rule", "add", "won", "--entity", "opportunity", "--field", "amount",
		"--expression", expression, "--message", "A sale that is won has an amount")
	wantContains(t, mustRun(t, d, "record", "list", "rule"), "won", "opportunity", "validation", expression)
	wantContains(t, mustRun(t, d, "record", "get", "rule", "won"), "A sale that is won has an amount", "active      true")

	r := tradepost(t, d, "", "record", "create", "opportunity", "name=New", "account.name=Acme", "stage=Closed Won")
	if r.code != cli.ExitFailed || !strings.Contains(r.stderr, "amount: A sale that is won has an amount") {
		t.Errorf("create a record that violates the rule: exit %d\n%s", r.code, r.stderr)
	}
	if r := tradepost(t, d, "", "schema", "rule", "test", "won", "--detailed-exitcode"); r.code != cli.ExitNeedsReview {
		t.Errorf("violated rule: exit %d", r.code)
	}
	move := mustRun(t, d, "schema", "rule", "test", "--entity", "opportunity",
		"--kind", "move", "--field", "stage", "--expression", `was.stage != "Closed Won"`)
	wantContains(t, move, "0 of 2 opportunity records")
	var out struct{ Item api.TestRuleResult }
	computed := mustRun(t, d, "schema", "rule", "test", "won",
		"--kind", "computed", "--field", "next_step", "--expression", `"call"`, "-o", "json")
	must(t, json.Unmarshal([]byte(computed), &out))
	if out.Item.Violations != 2 || out.Item.Checked != 2 || !strings.Contains(out.Item.Examples[0].Message, `would be "call", not ""`) {
		t.Errorf("test of a computed rule: got %+v, want 2 violations in 2 records", out.Item)
	}

	mustRun(t, d, "schema", "rule", "add", "next", "--entity", "opportunity", "--kind", "computed", "--field", "next_step", "--expression", `"call " + name`)
	for _, want := range []string{"2 of 2 records", "0 of 2 records"} {
		wantContains(t, mustRun(t, d, "schema", "rule", "apply", "next"), want)
	}
	wantContains(t, mustRun(t, d, "record", "list", "opportunity", "--fields", "next_step"), "call Old", "call Next")
	mustRun(t, d, "schema", "rule", "add", "short", "--entity", "opportunity", "--expression", `size(next_step) <= 9`)
	mustRun(t, d, "record", "update", "rule", "next", `expression="phone " + name`)
	wantContains(t, mustRun(t, d, "schema", "rule", "apply", "next"), "1 of 2 records", "skipped 1")
	mustRun(t, d, "record", "delete", "rule", "short", "--yes")
	if r := tradepost(t, d, "", "schema", "rule", "apply", "won"); r.code != cli.ExitFailed {
		t.Errorf("apply a validation rule: exit %d", r.code)
	}

	for expression, want := range map[string]string{
		`amount >`:               "1:9: unexpected end",
		`amont > 0`:              `did you mean "amount"?`,
		`name.matches("(a+)+$")`: "unknown function matches",
	} {
		for _, args := range [][]string{
			{"record", "update", "rule", "won", "expression=" + expression},
			{"schema", "rule", "test", "won", "--expression", expression},
		} {
			if r := tradepost(t, d, "", args...); r.code != cli.ExitUsage || !strings.Contains(r.stderr, want) {
				t.Errorf("%v: exit %d\n%s", args, r.code, r.stderr)
			}
		}
	}
	wantFailure(t, d, `no rule with name "lost"`, "record", "update", "rule", "lost", "active=false")
	mustRun(t, d, "record", "update", "rule", "won", "active=false")
	mustRun(t, d, "record", "create", "opportunity", "name=New", "account.name=Acme", "stage=Closed Won")
	mustRun(t, d, "record", "delete", "rule", "won", "--yes")
	if out := mustRun(t, d, "record", "list", "rule"); strings.Contains(out, "won") {
		t.Errorf("removed rule is still listed:\n%s", out)
	}
}
