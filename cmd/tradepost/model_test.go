package main

import (
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestModel_SaveReportsAFailedFit(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the job queue in real time")
	}
	t.Parallel()
	d, _ := startSingleMaster(t)
	r := tradepost(t, d, "", "analyze", "model", "fit", "leads", "score", "entity=lead")
	if r.code != cli.ExitFailed {
		t.Errorf("got exit code %d, want %d", r.code, cli.ExitFailed)
	}
	wantContains(t, r.stderr, "at least 20 records with the outcome")
	wantContains(t, mustRun(t, d, "analyze", "model", "list"), "fit failed")
	wantContains(t, mustRun(t, d, "analyze", "model", "list", "leads", "-o", "json"), `"schema_version": 1`)
	wantContains(t, mustRun(t, d, "analyze", "model", "remove", "leads", "--yes"), "removed")
}
