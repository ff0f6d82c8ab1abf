package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// wantSubstrings reports an error for each word that out does not contain.
func wantSubstrings(t *testing.T, out string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(out, w) {
			t.Errorf("%q is not in\n%s", w, out)
		}
	}
}

// TestMassUpdate_ViewUpdateAndUndo follows the workflow in docs/user-guide/records.md.
func TestMassUpdate_ViewUpdateAndUndo(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	for _, name := range []string{"Alta", "Bolt", "Coal"} {
		mustRun(t, d, "record", "create", "account", "name="+name, "industry=Mining", "tags=old")
	}
	mustRun(t, d, "record", "create", "saved_view", "name=Mines", "entity=account",
		`filter=industry == "Mining"`, "fields=name,tags", "sort=-name", "shared=true")
	wantSubstrings(t, mustRun(t, d, "record", "list", "saved_view"), "Mines", "admin")
	listed := mustRun(t, d, "record", "list", "account", "--view", "mines", "--filter", `name != "Bolt"`)
	if strings.Index(listed, "Coal") > strings.Index(listed, "Alta") || strings.Contains(listed, "Bolt") || strings.Contains(listed, "INDUSTRY") {
		t.Errorf("view has the wrong rows, order or columns:\n%s", listed)
	}

	updateArgs := []string{"record", "mass", "update", "account", "--view", "Mines", "tags+=dug,deep", "tags-=old", "description=hole"}
	wantSubstrings(t, mustRun(t, d, append(updateArgs, "--dry-run")...), "3 records found, such as Alta, Bolt, Coal")
	if r := tradepost(t, d, "", updateArgs...); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "--yes") {
		t.Errorf("without confirmation: exit %d, %s", r.code, r.stderr)
	}
	var job struct{ api.Job }
	must(t, json.Unmarshal([]byte(mustRun(t, d, append(updateArgs, "--yes", "-o", "json")...)), &job))
	if job.Counts.Updated != 3 || job.Mass == nil {
		t.Fatalf("got job %+v, want a mass update of 3 records", job)
	}
	wantSubstrings(t, collapseSpaces(mustRun(t, d, "report", "account", "--group", "tags")), "deep 3", "dug 3")
	wantSubstrings(t, mustRun(t, d, "job", "show", "1"), "(mass patch)", "3 changed, 0 failed")
	wantSubstrings(t, mustRun(t, d, "record", "list", "mass_update"), "tags+=dug,deep tags-=old description=hole", "done")
	wantSubstrings(t, mustRun(t, d, "undo", job.Mass.MassUpdate, "--dry-run"), "3 records would be reverted")
	wantSubstrings(t, mustRun(t, d, "undo", job.Mass.MassUpdate), "3 records reverted, 0 values skipped")
	wantSubstrings(t, collapseSpaces(mustRun(t, d, "report", "account", "--group", "tags")), "old 3")
	for _, arg := range []string{"name+=x", "tags+=", "tags-= ,"} {
		if r := tradepost(t, d, "", "record", "mass", "update", "account", arg, "--yes"); r.code != cli.ExitUsage {
			t.Errorf("%s: exit %d, %s", arg, r.code, r.stderr)
		}
	}
	r := tradepost(t, d, "", "record", "mass", "update", "account", "name=", "--yes")
	if r.code != 1 || strings.Contains(r.stdout, "to undo") || !strings.Contains(r.stdout, "0 changed, 3 failed") {
		t.Errorf("when every record fails: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	if failed := mustRun(t, d, "job", "failed", "3"); strings.Count(failed, ",required,") != 3 {
		t.Errorf("job failed: want 3 records with code required, got\n%s", failed)
	}
}

func TestRecycleBinHistoryAndUndo(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	var created cli.EditOutput
	must(t, json.Unmarshal([]byte(mustRun(t, d, "record", "create", "account", "name=Acme", "-o", "json")), &created))
	id := created.Record.ID
	mustRun(t, d, "record", "update", "account", id, "name=Acme Lda")
	mustRun(t, d, "record", "delete", "account", id, "--yes")
	wantSubstrings(t, mustRun(t, d, "record", "list-deleted"), "Acme Lda", "admin", "2027-01-20")
	wantSubstrings(t, mustRun(t, d, "record", "list-deleted", "account", "--filter", `name == "Acme"`), "ENTITY")
	wantSubstrings(t, mustRun(t, d, "undo"), "1 record reverted", "Acme Lda", "restored")
	wantSubstrings(t, mustRun(t, d, "record", "history", "account", id), "restored", "deleted", "changed", "Acme Lda", "created")
	mustRun(t, d, "record", "update", "account", id, "phone=112", "tags=vip")
	wantSubstrings(t, mustRun(t, d, "undo", "--dry-run"), "phone, tags")
	mustRun(t, d, "record", "create", "favorite", "entity=account", "record="+id, "user=admin")
	wantSubstrings(t, mustRun(t, d, "record", "list", "favorite"), id)
	mustRun(t, d, "record", "delete", "account", id, "--yes")
	wantSubstrings(t, mustRun(t, d, "record", "mass", "restore", "account", "--yes"), "1 changed, 0 failed")
}
