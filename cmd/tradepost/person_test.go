package main

import (
	"archive/zip"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// createRecordID creates a record and returns its ID.
func made(t *testing.T, d *desk, words ...string) string {
	t.Helper()
	var w cli.WrittenText
	must(t, json.Unmarshal([]byte(ok(t, d, append([]string{"record", "create", "-o", "json"}, words...)...)), &w))
	return w.Record.ID
}

// TestPrivacyLifecycle covers a data subject request: find, export, erase, and verify the receipt.
func TestPersonLife(t *testing.T) {
	d, dir := newDesk(t), t.TempDir()
	d.signer = newMember(t, dir)
	d.mustCommit(catalog.PrivacyRecords("system"))
	ok(t, d, "territory", "add", "iberia")
	acme := made(t, d, "account", "name=Acme", "territory=iberia", "description=Ask Anna Xylander, anna@x.example or +351 21 000 0100")
	ok(t, d, "record", "update", "account", acme, "phone=+351 21 999 9999")
	anna := made(t, d, "contact", "first_name=Anna", "last_name=Xylander", "email=anna@x.example", "phone=+351210000100", "account="+acme)
	made(t, d, "activity", "kind=call", "at=2026-01-02T10:00:00Z", "subject=Call with Xylander", "contact="+anna)
	made(t, d, "consent", "contact="+anna, "purpose=newsletter", "given=2026-01-02T10:00:00Z", "source=web form")
	complaint := made(t, d, "case", "subject=Anna Xylander complains", "contact="+anna, "account="+acme)
	invoice := made(t, d, "invoice", "account="+acme, "contact="+anna, "invoice_date=2026-01-05", "status=issued", "total=10 EUR")
	person := "contact:" + anna

	for _, text := range []string{"anna@x.example", "+351 21 000 01 00", "xylander anna", anna} {
		wants(t, ok(t, d, "privacy", "find", text), person, "Anna Xylander")
	}
	wants(t, ok(t, d, "record", "list", "contact", "--filter", `consents.contains("newsletter:email")`), "Xylander")

	archive := filepath.Join(dir, "anna.zip")
	ok(t, d, "privacy", "export", person, "--to", archive)
	z, err := zip.OpenReader(archive)
	must(t, err)
	defer z.Close()
	for _, f := range z.File {
		r, err := f.Open()
		must(t, err)
		text, err := io.ReadAll(r)
		must(t, err)
		if f.Name != "seen_by.csv" {
			wants(t, string(text), "anna@x.example", "Call with Xylander", "newsletter", "web form")
		}
	}

	r := tradepost(t, d, "", "privacy", "erase", person)
	wants(t, r.stdout, "contact:"+anna, "named", "kept", "cleaned", "erased", "2036-01-05")
	wants(t, r.stderr, "Nothing is erased yet", "the case is open", "the invoice is not paid")
	if r := tradepost(t, d, "", "privacy", "erase", person, "--reason", "asked", "--confirm"); r.code == cli.ExitOK {
		t.Error("erasure succeeded despite an open case")
	}
	ok(t, d, "record", "update", "case", complaint, "status=closed")
	var done struct{ Item api.Forgotten }
	must(t, json.Unmarshal([]byte(ok(t, d, "privacy", "erase", person, "--reason", "asked by letter", "--force", "--confirm", "-o", "json")), &done))
	if len(done.Item.Erasures) != 1 {
		t.Fatalf("%+v", done.Item)
	}
	if r := tradepost(t, d, "", "privacy", "receipt", anna); r.code == cli.ExitOK || !strings.Contains(r.stderr, "this is no erasure") {
		t.Errorf("receipt for a contact ID: exit %d\n%s", r.code, r.stderr)
	}
	all := ok(t, d, "record", "list", "account", "--fields", "name,description") + ok(t, d, "record", "get", "account", acme) + ok(t, d, "record", "list-deleted") +
		ok(t, d, "record", "list", "activity") + ok(t, d, "record", "list", "case") + ok(t, d, "record", "history", "account", acme) + ok(t, d, "record", "list", "erasure")
	if strings.Contains(all, "Xylander") || strings.Contains(all, "anna@") || strings.Contains(all, "21 000 0100") {
		t.Errorf("personal data remains after erasure:\n%s", all)
	}
	wants(t, ok(t, d, "record", "get", "invoice", invoice), "Anna Xylander") // kept for legal retention
	if got := ok(t, d, "record", "get", "contact", anna); strings.Contains(got, "anna@") {
		t.Errorf("the contact still has its email address:\n%s", got)
	}
	if r := tradepost(t, d, "", "record", "update", "contact", anna, "email=anna@x.example"); !strings.Contains(r.stderr, "erased") {
		t.Errorf("updating an erased contact was not rejected: %s", r.stderr)
	}

	receipt, ca := filepath.Join(dir, "receipt.txt"), filepath.Join(dir, "ca.crt")
	text := ok(t, d, "privacy", "receipt", done.Item.Erasures[0])
	wants(t, text, "node 1 (lisbon, replica): has not said yet", "stays until 2036-01-05", "asked by letter", "state: pending at 1 nodes")
	must(t, os.WriteFile(receipt, []byte(text), 0o600))
	wants(t, ok(t, nil, "privacy", "receipt", "--verify", receipt, "--ca", ca), "signed by spiffe://shop/", "pending")
	must(t, os.WriteFile(receipt, []byte(strings.Replace(text, "has not said yet that it has forgotten", "has forgotten", 1)), 0o600))
	if r := tradepost(t, nil, "", "privacy", "receipt", "--verify", receipt, "--ca", ca); r.code == cli.ExitOK {
		t.Error("a tampered receipt was accepted")
	}
	wants(t, ok(t, d, "privacy", "retention"), "Closed cases", "anonymise", "no")
}

// The privacy commands require a role with permission to create erasures.
func TestPerson_WhoMay(t *testing.T) {
	d := newDesk(t)
	for _, req := range append(catalog.Roles("system"), catalog.PrivacyRecords("system")) {
		d.mustCommit(req)
	}
	anna := made(t, d, "contact", "first_name=Anna", "last_name=Xylander")
	for role, may := range map[string]bool{"sales": false, "auditor": false, "data_protection": true} {
		ok(t, d, "user", "add", role+"@example.com", "--name", role, "--role", role)
		tradepost(t, d, "gravel umbrella sonata\n", "user", "password", role+"@example.com")
		token := filepath.Join(t.TempDir(), "token")
		must(t, os.WriteFile(token, []byte(ok(t, d, "user", "token", role+"@example.com")), 0o600))
		if r := tradepost(t, d, "", "privacy", "export", "contact:"+anna, "--token-file", token); may && (r.code != cli.ExitDenied || !strings.Contains(r.stderr, d.url+"/signin")) {
			t.Errorf("%s before signing in: exit %d\n%s", role, r.code, r.stderr)
		}
		signIn(t, d, `{"email":"`+role+`@example.com","password":"gravel umbrella sonata"}`)
		for _, words := range [][]string{{"find", "anna xylander"}, {"export", "contact:" + anna}, {"erase", "contact:" + anna}, {"retention"}} {
			r := tradepost(t, d, "", slices.Concat([]string{"privacy"}, words, []string{"--token-file", token})...)
			if (r.code == cli.ExitOK) != may {
				t.Errorf("%s: privacy %s: exit %d\n%s", role, words[0], r.code, r.stderr)
			}
		}
		if may { // erasure also covers other users' private records, which the caller cannot see
			made(t, d, "mass_update", "name=Anna Xylander has moved", `filter=last_name == "Silva"`, "entity=contact")
			made(t, d, "mass_update", "name=She has moved", `filter=name == "Anna Xylander"`, "entity=contact")
			ok(t, d, "privacy", "erase", "contact:"+anna, "--reason", "asked", "--confirm", "--token-file", token)
			if left := ok(t, d, "record", "list", "mass_update", "--fields", "name,filter"); strings.Contains(left, "Xylander") {
				t.Errorf("the name remains after erasure:\n%s", left)
			}
		}
	}
}
