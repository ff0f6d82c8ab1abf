package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server/config"
)

// wantOutput runs a command that must succeed and print want, ignoring the widths of columns.
func wantOutput(t *testing.T, d *testNode, want string, args ...string) {
	t.Helper()
	wantContains(t, collapseSpaces(mustRun(t, d, args...)), want)
}

// wantFailure runs a command that must fail with an error that contains want.
func wantFailure(t *testing.T, d *testNode, want string, args ...string) {
	t.Helper()
	if r := tradepost(t, d, "", args...); r.code == cli.ExitOK || !strings.Contains(r.stderr, want) {
		t.Errorf("%v: got exit %d and %q, want an error with %q", args, r.code, r.stderr, want)
	}
}

func TestAdminCommands(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateX25519Identity()
	must(t, err)
	target := t.TempDir()
	d := newTestNode(t, func(s *config.Settings, _ *config.Env) {
		s.Backup.Target, s.Backup.Recipients = target, []string{key.Recipient().String()}
	})
	mustRun(t, d, "territory", "add", "iberia")
	acme := createRecordID(t, d, "account", "name=Acme", "territory=iberia")

	t.Run("backup", func(t *testing.T) {
		identity := tempFile(t, "backup.key", key.String())
		name := regexp.MustCompile(`tp-\S+`).FindString(mustRun(t, d, "backup", "run")) // the schedule may add another
		wantOutput(t, d, "last drill never", "backup", "list")
		wantOutput(t, d, "checksum only", "backup", "verify", name, "--from", target)
		wantFailure(t, d, "contains the recovery key", "backup", "drill", name, "--from", target)
		wantOutput(t, d, " iberia 1 ", "backup", "drill", name, "--from", target, "--recovery-key", identity)
		wantOutput(t, d, "passed "+name, "backup", "list", "--from", target)
		wantOutput(t, d, "passed with backup "+name, "backup", "list")
	})
	t.Run("snapshot", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "snapshot.db")
		saved := collapseSpaces(mustRun(t, d, "backup", "run", file))
		wantOutput(t, d, saved+" announced yes", "backup", "verify", "--announce", file)
	})
	t.Run("wan", func(t *testing.T) {
		wantOutput(t, d, "between 2 locations", "wan", "import", tempCSV(t, "from,to,rtt_ms\nfaro,porto,12\n"))
		wantOutput(t, d, "faro i12.0 porto i12.0", "wan", "matrix", "faro", "porto")
		saved := tempCSV(t, "")
		mustRun(t, d, "wan", "matrix", "--save", saved)
		wantContains(t, string(readFile(t, saved)), "faro,porto,12", "porto,faro,12")
		mustRun(t, d, "wan", "import", "--clear")
		if got := mustRun(t, d, "wan", "matrix"); strings.Contains(got, "faro") {
			t.Errorf("after --clear: got %q", got)
		}
		wantOutput(t, d, "here hq (1) http", "wan", "probe", "--from-here")
	})
	t.Run("cluster", func(t *testing.T) {
		wantOutput(t, d, "No plan has been applied.", "plan", "status")
		wantFailure(t, d, "9: no such node", "node", "restart", "9", "--yes")
	})
	t.Run("webhook", func(t *testing.T) {
		wantFailure(t, d, "[not_found]", "channel", "webhook", "set", "billing", "--enabled=false")
		wantOutput(t, d, "enabled secret", "channel", "webhook", "set", "billing", "--url", "https://127.0.0.1/a", "--events", "invoice.*")
		wantOutput(t, d, "/a invoice.* disabled", "channel", "webhook", "set", "billing", "--enabled=false")
		wantOutput(t, d, "/b invoice.* disabled", "channel", "webhook", "set", "billing", "--url", "https://127.0.0.1/b")
		wantOutput(t, d, "/b invoice.* enabled", "channel", "webhook", "set", "billing", "--enabled")
	})
	t.Run("job queue", func(t *testing.T) {
		mustRun(t, d, "job", "queue", "pause")
		wantOutput(t, d, "the queue is paused", "job", "list")
		mustRun(t, d, "job", "queue", "resume")
		wantOutput(t, d, "the queue runs", "job", "list")
	})
	t.Run("workflow", func(t *testing.T) {
		definition := func(name string) string {
			return tempFile(t, "rename.yaml", "{name: rename, entity: account, trigger: {type: button}, steps: [{type: update, set: {name: "+name+"}}]}")
		}
		wantOutput(t, d, "entity: lead", "workflow", "template", "assign-new-leads")
		wantFailure(t, d, "no such template", "workflow", "template", "missing")
		wantOutput(t, d, "name=Bolt", "workflow", "dry-run", definition("Bolt"), acme)
		wantExportedRows(t, d, "account", "name", `name != ""`, "Acme")
		wantOutput(t, d, "rename account button 1 enabled", "workflow", "apply", definition("Bolt"))
		wantOutput(t, d, "rename account button 2 disabled", "workflow", "apply", definition("Cork"), "--disabled")
		wantOutput(t, d, "name: Bolt", "workflow", "export", "rename", "--version", "1")
		wantOutput(t, d, "2 enabled", "workflow", "enable", "rename")
		if got := mustRun(t, d, "workflow", "list", "rename"); strings.Count(got, "admin") != 2 {
			t.Errorf("got %q, want two versions by admin", got)
		}
		wantOutput(t, d, "you can start: rename", "workflow", "history", "account", acme)
		wantOutput(t, d, "RUN WORKFLOW", "workflow", "history", "rename")
		wantOutput(t, d, "disabled rename and stopped 0 runs", "workflow", "stop", "rename")
		mustRun(t, d, "workflow", "remove", "rename", "--yes")
		wantFailure(t, d, "no such workflow", "workflow", "export", "rename")
	})
}

func TestPluginTest_RejectsInvalidSteps(t *testing.T) {
	t.Parallel()
	for steps, want := range map[string]string{
		"[{name: a, crate: lead}]":                            "must be a list of steps",
		"[{create: lead}]":                                    "step 1 needs a name",
		"[{name: a, get: lead}, {name: b, get: x, panel: y}]": "step 2 needs a name and one of",
	} {
		wantFailure(t, nil, want, "plugin", "test", tempFolder(t, "tests.yaml", steps))
	}
}
