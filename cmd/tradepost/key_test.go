package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
)

func TestKeys(t *testing.T) {
	d := newDesk(t)
	wants(t, ok(t, d, "operator", "key", "status"), "in force")
	wants(t, ok(t, d, "operator", "key", "rotate"), "in force", "not yet in force")
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	out := ok(t, d, "operator", "key", "export", "--to", identity.Recipient().String())
	ring, err := keyring.Open(keyring.Config{Now: d.clock})
	must(t, err)
	must(t, ring.Bring(strings.NewReader(out), strings.NewReader(identity.String()), nil))
	if n := len(ring.Ring().Roots()); n != 2 {
		t.Errorf("export contains %d keys, want 2", n)
	}
	other, err := age.GenerateX25519Identity()
	must(t, err)
	if err := ring.Bring(strings.NewReader(out), strings.NewReader(other.String()), nil); err == nil {
		t.Error("a different identity decrypted the export")
	}
	if r := tradepost(t, d, "", "operator", "key", "export", "--to", "age1nobody"); r.code != cli.ExitFailed && r.code != cli.ExitUsage || !strings.Contains(r.stderr, "age-keygen") {
		t.Errorf("%d %s", r.code, r.stderr)
	}
	if r := tradepost(t, d, "", "operator", "key", "import", filepath.Join(t.TempDir(), "none"), "--identity", "none"); r.code != cli.ExitUsage {
		t.Errorf("%d %s", r.code, r.stderr)
	}
}

func TestNodeDecommission(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "record", "create", "account", "name=Acme", "external_id=A")
	ok(t, d, "record", "create", "territory", "code=iberia", "name=Iberia")
	ok(t, d, "record", "create", "territory", "code=nordic", "name=Nordic")
	ok(t, d, "record", "create", "site", "name=lisbon", "territories=iberia,nordic")
	var sites struct{ Items []struct{ ID string } }
	must(t, json.Unmarshal([]byte(ok(t, d, "record", "list", "site", "-o", "json")), &sites))
	ok(t, d, "record", "update", "site", sites.Items[0].ID, "territories=iberia") // the node has not received this change
	if r := tradepost(t, d, "", "node", "decommission", "1", "--yes"); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "tradepost node drain 1") {
		t.Errorf("a node that is not drained: %+v", r)
	}
	wants(t, ok(t, d, "node", "decommission", "1", "--force", "--yes"), "certificate is no longer accepted")
	if r := tradepost(t, d, "", "node", "decommission", "1", "--force", "--yes"); r.code == cli.ExitOK {
		t.Errorf("removed twice: %s", r.stdout)
	}
	wants(t, ok(t, d, "node", "decommission", "1", "--stolen", "--yes"), "certificate is no longer accepted", "lisbon", "iberia, nordic", "new password", "operator key export") // the theft is discovered after the removal
	wants(t, ok(t, d, "node", "list"), "removed")
	wants(t, ok(t, d, "operator", "key", "status"), "not yet in force")
}

// TestRecordReveal checks that a node without an audit log does not reveal encrypted fields.
func TestRecordReveal(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "record", "create", "contact", "last_name=Silva")
	var list struct{ Items []struct{ ID string } }
	must(t, json.Unmarshal([]byte(ok(t, d, "record", "list", "contact", "-o", "json")), &list))
	contact := list.Items[0].ID
	if r := tradepost(t, d, "", "record", "reveal", "contact", contact, "national_id", "--reason", "curious"); r.code == cli.ExitOK || !strings.Contains(r.stderr, "reveals nothing") {
		t.Errorf("%d %s%s", r.code, r.stdout, r.stderr)
	}
	if r := tradepost(t, d, "", "record", "reveal", "contact", contact, "last_name", "--reason", "curious"); !strings.Contains(r.stderr, "not sealed") {
		t.Errorf("%d %s", r.code, r.stderr)
	}
}

func TestFieldAdd_Sealed(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "schema", "field", "add", "contact", "passport", "--kind", "sealed", "--indexed")
	wants(t, ok(t, d, "schema", "entity", "show", "contact"), "passport", "sealed")
	for _, flag := range []string{"--unique", "--search"} {
		if r := tradepost(t, d, "", "schema", "field", "add", "contact", "visa", "--kind", "sealed", flag); r.code == cli.ExitOK || !strings.Contains(r.stderr, "sealed, so it cannot be unique") {
			t.Errorf("%s: %d %s", flag, r.code, r.stderr)
		}
	}
	for _, command := range []string{"report contact --group passport", "record list contact --sort passport", `record list contact --filter passport.contains("1")`} {
		if r := tradepost(t, d, "", strings.Fields(command)...); r.code == cli.ExitOK || !strings.Contains(r.stderr, "sealed") {
			t.Errorf("%s: %d %s", command, r.code, r.stderr)
		}
	}
}
