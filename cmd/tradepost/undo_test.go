package main

import (
	"regexp"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// offeredUndo runs a command and returns the arguments of the undo that it offers, or nil.
func offeredUndo(t *testing.T, d *testNode, args ...string) []string {
	t.Helper()
	r := tradepost(t, d, "", append(args, "--yes")...)
	if r.code != cli.ExitOK {
		t.Fatalf("%v: exit %d\n%s", args, r.code, r.stderr)
	}
	if m := regexp.MustCompile(`tradepost undo (\S+)`).FindStringSubmatch(r.stdout + r.stderr); m != nil {
		return []string{"undo", m[1], "--yes"}
	}
	return nil
}

func TestUndo_TakesWhatTheCommandPrinted(t *testing.T) {
	t.Parallel()
	d, account, _ := newPopulatedNode(t)
	rate := []string{"record", "mass", "update", "account", "rating=cold"}
	mustRun(t, d, append(rate, "--yes")...)
	wantFailure(t, d, "revert all changes of job 2, account (mass patch)", "undo", "2")
	wantOutput(t, d, "1 record reverted", "undo", "2", "--yes")
	wantFailure(t, d, "is itself an undo", "undo", "3", "--yes")
	wantOutput(t, d, "1 record reverted", offeredUndo(t, d, rate...)...)
	wantOutput(t, d, "1 review item reopened", offeredUndo(t, d, "review", "resolve", "--dismiss-all")...)

	load := []string{"import", "product", tempCSV(t, "code,name\nR1,Rope\n")}
	if undo := offeredUndo(t, d, append(load, "--dry-run")...); undo != nil {
		t.Errorf("a dry run offers %v", undo)
	}
	undo := offeredUndo(t, d, load...)
	wantFailure(t, d, "has no preview", append(undo, "--dry-run")...)
	wantOutput(t, d, "1 deleted", undo...)

	wantFailure(t, d, "no mass update or review decision", "undo", account)
	wantFailure(t, d, "pass NODE and SEQ", "undo", "lisbon")
}

func TestUndo_IsNotOfferedForRetriedEdits(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	branch := d.addBranch("lisbon")
	mustRun(t, branch, "record", "create", "account", "name=Acme", "--wait", "committed")
	branch.Disconnect(t)
	mustRun(t, d, "schema", "rule", "add", "no phone", "--entity", "account", "--expression", "phone == null")
	mustRun(t, branch, "record", "update", "account", "Acme", "phone=+351 21 222 2222")
	branch.Reconnect(t)
	branch.Sync(t, d.Node)
	wantOutput(t, d, "no phone", "review", "list")
	mustRun(t, d, "record", "update", "rule", "no phone", "active=false")
	if undo := offeredUndo(t, d, "review", "resolve", "--use", "lisbon"); undo != nil {
		t.Errorf("the retry offers %v", undo)
	}
	wantOutput(t, d, "+351 21 222 2222", "record", "get", "account", "Acme")
}
