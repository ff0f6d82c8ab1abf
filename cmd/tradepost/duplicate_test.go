package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestDuplicate(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "territory", "add", "iberia")
	create := func(args ...string) (id, stderr string) {
		t.Helper()
		r := tradepost(t, d, "", append([]string{"record", "create", "account", "-o", "json"}, args...)...)
		var created cli.EditOutput
		must(t, json.Unmarshal([]byte(r.stdout), &created))
		return created.Record.ID, r.stderr
	}
	original, stderr := create("name=Acme Lda", "phone=+351 21 000 0100", "territory=iberia")
	if stderr != "" {
		t.Errorf("first record: unexpected warning: %s", stderr)
	}
	duplicate, stderr := create("name=ACME", "phone=+351210000100", "email=a@acme.example", "territory=iberia")
	if !strings.Contains(stderr, "tradepost record duplicate merge account "+duplicate+" "+original) {
		t.Errorf("duplicate record: want a merge hint, got %s", stderr)
	}
	if got := mustRun(t, d, "record", "duplicate", "list", "account"); !strings.Contains(got, "same phone, same name") {
		t.Errorf("record duplicate list:\n%s", got)
	}
	if r := tradepost(t, d, "", "record", "duplicate", "list", "account", "--detailed-exitcode"); r.code != cli.ExitNeedsReview {
		t.Errorf("--detailed-exitcode with duplicates: got exit %d, want 2", r.code)
	}
	var merge cli.EditOutput
	merged := mustRun(t, d, "record", "duplicate", "merge", "account", duplicate, original, "--take", "name", "-o", "json")
	must(t, json.Unmarshal([]byte(merged), &merge))
	got := mustRun(t, d, "record", "get", "account", duplicate)
	if !strings.Contains(got, original) || !strings.Contains(got, "a@acme.example") || !strings.Contains(got, "ACME") {
		t.Errorf("lookup by the merged ID:\n%s", got)
	}
	mustRun(t, d, "undo", fmt.Sprint(merge.Node), fmt.Sprint(merge.Seq))
	if got := mustRun(t, d, "record", "get", "account", original); !strings.Contains(got, "Acme Lda") || strings.Contains(got, "a@acme.example") {
		t.Errorf("after unmerge:\n%s", got)
	}
	create("name=Harbour Hotel")
	sameNameID, _ := create("name=Harbour Hotel")
	if got := mustRun(t, d, "record", "duplicate", "list", "account"); !strings.Contains(got, sameNameID) {
		t.Errorf("records with the same name are not listed:\n%s", got)
	}
	pair := strings.Fields(strings.Split(mustRun(t, d, "record", "duplicate", "list", "account", "--limit", "1"), "\n")[1])
	mustRun(t, d, "record", "duplicate", "dismiss", "account", pair[3], pair[6])
	if got := mustRun(t, d, "record", "duplicate", "list", "account"); strings.Contains(got, sameNameID) {
		t.Errorf("dismissed pair is still listed:\n%s", got)
	}
}

func TestRecordCommands_AcceptNames(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "account", "name=Pesca Lima")
	mustRun(t, d, "record", "file", "add", "account", "Pesca Lima", tempCSV(t, "a,b\n"))
	wantContains(t, mustRun(t, d, "record", "file", "list", "account", "Pesca Lima"), ".csv")
	for _, entity := range []string{"favorite", "follow"} {
		mustRun(t, d, "record", "create", entity, "entity=account", "record=Pesca Lima")
		wantContains(t, mustRun(t, d, "record", "list", entity, "--fields", "user"), "admin")
	}
	for _, first := range []string{"Ana", "Ana Maria", "Rui", "Rui"} {
		mustRun(t, d, "record", "create", "contact", "first_name="+first, "last_name=da Silva")
	}
	wantFailure(t, d, "2 records have this full name", "record", "duplicate", "merge", "contact", "Rui da Silva", "Ana da Silva")
	r := tradepost(t, d, "", "record", "duplicate", "merge", "contact", "Ana da Silva", "Ana Maria da Silva")
	_, undo, found := strings.Cut(r.stderr, "to undo this, run: tradepost ")
	if !found {
		t.Fatalf("the merge offers no undo: %s", r.stderr)
	}
	mustRun(t, d, strings.Fields(undo)...)
	mustRun(t, d, "record", "get", "contact", "Ana da Silva")
	mustRun(t, d, "record", "create", "lead", "first_name=Eva", "last_name=Ruiz", "company=Pesca")
	mustRun(t, d, "sales", "lead", "convert", "Eva Ruiz", "--account", "Pesca Lima", "--contact", "new", "--no-opportunity")
}
