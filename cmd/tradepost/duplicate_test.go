package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestDuplicate(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "territory", "add", "iberia")
	create := func(words ...string) (id, told string) {
		t.Helper()
		r := tradepost(t, d, "", append([]string{"record", "create", "account", "-o", "json"}, words...)...)
		var made cli.WrittenText
		must(t, json.Unmarshal([]byte(r.stdout), &made))
		return made.Record.ID, r.stderr
	}
	old, told := create("name=Acme Lda", "phone=+351 21 000 0100", "territory=iberia")
	if told != "" {
		t.Errorf("first record: unexpected warning: %s", told)
	}
	double, told := create("name=ACME", "phone=+351210000100", "email=a@acme.example", "territory=iberia")
	if !strings.Contains(told, "tradepost duplicate merge account "+double+" "+old) {
		t.Errorf("duplicate record: want a merge hint, got %s", told)
	}
	if got := ok(t, d, "duplicate", "list", "account"); !strings.Contains(got, "same phone, same name") {
		t.Errorf("duplicate list:\n%s", got)
	}
	if r := tradepost(t, d, "", "duplicate", "list", "account", "--detailed-exitcode"); r.code != cli.ExitAttention {
		t.Errorf("exit %d", r.code)
	}
	ok(t, d, "duplicate", "merge", "account", double, old, "--take", "name")
	if got := ok(t, d, "record", "get", "account", double); !strings.Contains(got, old) || !strings.Contains(got, "a@acme.example") || !strings.Contains(got, "ACME") {
		t.Errorf("lookup by the merged ID:\n%s", got)
	}
	ok(t, d, "duplicate", "undo", "account", double)
	if got := ok(t, d, "record", "get", "account", old); !strings.Contains(got, "Acme Lda") || strings.Contains(got, "a@acme.example") {
		t.Errorf("after unmerge:\n%s", got)
	}
	create("name=Harbour Hotel")
	twin, _ := create("name=Harbour Hotel")
	if got := ok(t, d, "duplicate", "list", "account"); !strings.Contains(got, twin) {
		t.Errorf("records with the same name are not listed:\n%s", got)
	}
	pair := strings.Fields(strings.Split(ok(t, d, "duplicate", "list", "account", "--limit", "1"), "\n")[1])
	ok(t, d, "duplicate", "dismiss", "account", pair[3], pair[6])
	if got := ok(t, d, "duplicate", "list", "account"); strings.Contains(got, twin) {
		t.Errorf("dismissed pair is still listed:\n%s", got)
	}
}
