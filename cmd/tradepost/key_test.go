package main

import (
	"encoding/json"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestKeys(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	wantContains(t, mustRun(t, d, "operator", "key", "status"), "UTC  active")
	wantContains(t, mustRun(t, d, "operator", "key", "rotate"), "UTC  active", "UTC  pending")
	key, err := age.ParseX25519Identity(strings.TrimSpace(mustRun(t, d, "operator", "key", "rotate", "--recovery-key")))
	must(t, err)
	wantContains(t, mustRun(t, d, "operator", "key", "status"), key.Recipient().String())
}

func TestNodeRemove_ReportsData(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "account", "name=Acme", "external_id=A")
	mustRun(t, d, "territory", "add", "iberia")
	mustRun(t, d, "territory", "add", "nordic")
	mustRun(t, d, "site", "add", "lisbon", "--territories", "iberia,nordic")
	d.AddPusher(t, "lisbon")
	mustRun(t, d, "territory", "revoke", "lisbon", "nordic", "--yes") // the node has not received this change
	if r := tradepost(t, d, "", "node", "remove", "2", "--deadline", "1ms", "--yes"); r.code == cli.ExitOK {
		t.Errorf("remove an undrained node: got %+v, want an error", r)
	}
	wantContains(t, mustRun(t, d, "node", "remove", "2", "--force", "--yes"), "certificate is no longer accepted")
	if r := tradepost(t, d, "", "node", "remove", "2", "--force", "--yes"); r.code == cli.ExitOK {
		t.Errorf("second removal succeeded, want an error: %s", r.stdout)
	}
	// The theft is discovered after the removal.
	wantContains(t, mustRun(t, d, "node", "remove", "2", "--stolen", "--yes"),
		"certificate is no longer accepted", "lisbon", "iberia, nordic", "new password", "audit query --node")
	wantContains(t, mustRun(t, d, "node", "list"), "removed")
	wantContains(t, mustRun(t, d, "operator", "key", "status"), "UTC  pending")
}

// TestRecordReveal checks that only encrypted fields are revealed, and only while the audit log works.
func TestRecordReveal(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "contact", "last_name=Silva", "national_id=AB123456")
	var list struct{ Items []struct{ ID string } }
	must(t, json.Unmarshal([]byte(mustRun(t, d, "record", "list", "contact", "-o", "json")), &list))
	contact := list.Items[0].ID
	reveal := []string{"record", "reveal", "contact", contact, "national_id", "--reason", "curious"}
	wantContains(t, mustRun(t, d, reveal...), "AB123456")
	if r := tradepost(t, d, "", "record", "reveal", "contact", contact, "last_name", "--reason", "curious"); !strings.Contains(r.stderr, "not encrypted") {
		t.Errorf("reveal an unencrypted field: exit %d\n%s", r.code, r.stderr)
	}
	must(t, d.App().Env().Audit.Close())
	if r := tradepost(t, d, "", reveal...); r.stdout != "" || !strings.Contains(r.stderr, "audit_unavailable") {
		t.Errorf("reveal without an audit log: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
}

func TestFieldAdd_Encrypted(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "schema", "field", "add", "contact", "passport", "--kind", "encrypted", "--indexed")
	wantContains(t, mustRun(t, d, "schema", "entity", "show", "contact"), "passport", "encrypted")
	for _, flag := range []string{"--unique", "--search"} {
		r := tradepost(t, d, "", "schema", "field", "add", "contact", "visa", "--kind", "encrypted", flag)
		if r.code == cli.ExitOK || !strings.Contains(r.stderr, "encrypted, so it cannot be unique") {
			t.Errorf("encrypted field with %s: exit %d\n%s", flag, r.code, r.stderr)
		}
	}
	for _, command := range []string{
		"report contact --group passport",
		"record list contact --sort passport",
		`record list contact --filter passport.contains("1")`,
	} {
		if r := tradepost(t, d, "", strings.Fields(command)...); r.code == cli.ExitOK || !strings.Contains(r.stderr, "encrypted") {
			t.Errorf("%s: exit %d\n%s", command, r.code, r.stderr)
		}
	}
}
