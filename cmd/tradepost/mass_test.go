package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// contains reports an error for each word that out does not contain.
func contains(t *testing.T, out string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(out, w) {
			t.Errorf("%q is not in\n%s", w, out)
		}
	}
}

// TestMassUpdate_ViewUpdateAndUndo follows the workflow in docs/desk.md.
func TestMassUpdate_FromAViewToItsUndo(t *testing.T) {
	d := newDesk(t)
	for _, name := range []string{"Alta", "Bolt", "Coal"} {
		ok(t, d, "record", "create", "account", "name="+name, "industry=Mining", "tags=old")
	}
	ok(t, d, "record", "view", "save", "account", "Mines", "--filter", `industry == "Mining"`, "--fields", "name,tags", "--sort", "-name", "--shared")
	contains(t, ok(t, d, "record", "view", "list"), "Mines", "ana")
	listed := ok(t, d, "record", "list", "account", "--view", "mines", "--filter", `name != "Bolt"`)
	if strings.Index(listed, "Coal") > strings.Index(listed, "Alta") || strings.Contains(listed, "Bolt") || strings.Contains(listed, "INDUSTRY") {
		t.Errorf("the view lists\n%s", listed)
	}

	change := []string{"record", "mass", "update", "account", "--view", "Mines", "tags+=dug,deep", "tags-=old", "description=hole"}
	contains(t, ok(t, d, append(change, "--dry-run")...), "3 records found, such as Alta, Bolt, Coal")
	if r := tradepost(t, d, "", change...); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "--yes") {
		t.Errorf("without confirmation: exit %d, %s", r.code, r.stderr)
	}
	var done struct{ api.Job }
	must(t, json.Unmarshal([]byte(ok(t, d, append(change, "--yes", "-o", "json")...)), &done))
	if done.Counts.Updated != 3 || done.Mass == nil {
		t.Fatalf("%+v", done)
	}
	contains(t, ok(t, d, "record", "tag", "list", "account"), "deep        3", "dug         3")
	contains(t, ok(t, d, "job", "show", "1"), "(mass patch)", "3 changed, 0 failed")
	contains(t, ok(t, d, "record", "mass", "list"), "tags+=dug,deep tags-=old description=hole", "done")
	contains(t, ok(t, d, "record", "mass", "undo", done.Mass.MassUpdate, "--dry-run"), "3 records would be put back")
	contains(t, ok(t, d, "record", "mass", "undo", done.Mass.MassUpdate), "3 records put back, 0 values left alone")
	contains(t, ok(t, d, "record", "tag", "list", "account"), "old        3")
	for _, arg := range []string{"name+=x", "tags+=", "tags-= ,"} {
		if r := tradepost(t, d, "", "record", "mass", "update", "account", arg, "--yes"); r.code != cli.ExitUsage {
			t.Errorf("%s: exit %d, %s", arg, r.code, r.stderr)
		}
	}
	r := tradepost(t, d, "", "record", "mass", "update", "account", "name=", "--yes")
	if r.code != 1 || strings.Contains(r.stdout, "takes it back") || !strings.Contains(r.stdout, "0 changed, 3 failed") {
		t.Errorf("when every record fails: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	if failed := ok(t, d, "job", "failed", "3"); strings.Count(failed, ",required,") != 3 {
		t.Errorf("the failed records are\n%s", failed)
	}
}

func TestRecycleBinHistoryAndUndo(t *testing.T) {
	d := newDesk(t)
	var made cli.WrittenText
	must(t, json.Unmarshal([]byte(ok(t, d, "record", "create", "account", "name=Acme", "-o", "json")), &made))
	id := made.Record.ID
	ok(t, d, "record", "update", "account", id, "name=Acme Lda")
	ok(t, d, "record", "delete", "account", id, "--yes")
	contains(t, ok(t, d, "record", "list-deleted"), "Acme Lda", "ana", "2027-01-20")
	contains(t, ok(t, d, "record", "list-deleted", "account", "--filter", `name == "Acme"`), "ENTITY")
	contains(t, ok(t, d, "undo"), "1 record put back", "Acme Lda", "restored")
	contains(t, ok(t, d, "record", "history", "account", id), "restored", "deleted", "changed", "Acme Lda", "created")
	ok(t, d, "record", "update", "account", id, "phone=112", "tags=vip")
	contains(t, ok(t, d, "undo", "--dry-run"), "phone, tags")
	ok(t, d, "record", "favorite", "add", "account", id)
	contains(t, ok(t, d, "record", "favorite", "list"), "Acme Lda")
	ok(t, d, "record", "delete", "account", id, "--yes")
	contains(t, ok(t, d, "record", "mass", "restore", "account", "--yes"), "1 changed, 0 failed")
}
