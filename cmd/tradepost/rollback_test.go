package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

const tokyoSpec = `worth: 1
roles: [{name: platform}]
sites:
  - {name: Amsterdam, rent: 100}
  - {name: Tokyo, rent: 100, url: "https://tokyo.example.com"}
clients:
  - {name: HongKong, demand: {platform: 5}}
`

// A triggerWriter collects output, and calls fn when text is written.
type triggerWriter struct {
	written bytes.Buffer
	text    string
	fn      func()
}

func (w *triggerWriter) Write(b []byte) (int, error) {
	if strings.Contains(string(b), w.text) {
		w.fn()
	}
	return w.written.Write(b)
}

// Another admin starts a rollout between the preview of a rollback and its confirmation.
func TestPlanRollback_OnlyThePreviewedRollout(t *testing.T) {
	t.Parallel()
	d, _ := startSingleMaster(t)
	dir := t.TempDir()
	spec := filepath.Join(dir, "fleet.yaml")
	must(t, os.WriteFile(spec, []byte(tokyoSpec), 0o600))
	mustRun(t, d, "territory", "add", "south-china", "--wait", "committed")
	mustRun(t, d, "site", "add", "hong-kong", "--territories", "south-china", "--wait", "committed")
	startRollout := func(plan string) {
		plan = filepath.Join(dir, plan)
		for _, args := range [][]string{{"plan", spec, "--save", plan}, {"apply", plan, "--yes", "--detach"}} {
			if r := runWithProcess(t, d, func(p *cli.Process) { p.Now = time.Now }, "", args...); r.code != cli.ExitOK {
				t.Fatalf("%s: exit %d\n%s", args[0], r.code, r.stderr)
			}
		}
	}
	startRollout("first.json")

	stderr := &triggerWriter{text: "Rollback of rollout 1", fn: func() {
		for _, out := range []string{mustRun(t, d, "plan", "abort", "--yes"), mustRun(t, d, "plan", "status")} {
			wantContains(t, out, "Rollout 1 is aborted", "Tokyo has no node", "`tradepost plan rollback`")
		}
		startRollout("second.json")
	}}
	r := runWithProcess(t, d, func(p *cli.Process) { p.Stderr = stderr }, "", "plan", "rollback", "--yes", "--detach")
	if r.code != cli.ExitFailed {
		t.Fatalf("rollback after another rollout started: exit %d, want a failure\n%s", r.code, r.stdout)
	}
	wantContains(t, stderr.written.String(), "rollout 1 was not rolled back, because the latest is rollout 2", "[plan_stale]")
	wantContains(t, mustRun(t, d, "apply", "--detach"), "Rollout 2 is")
	wantContains(t, mustRun(t, d, "plan", "rollback", "--yes", "--detach"), "Rollout 3 is")
}
