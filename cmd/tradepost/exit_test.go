package main

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// TestOnlyMainTouchesTheProcess checks that only main.go imports os or os/signal, so that tests can run
// every command in memory.
func TestOnlyMainTouchesTheProcess(t *testing.T) {
	t.Parallel()
	var files []string
	for _, pattern := range []string{"*.go", "cli/*.go", "cli/*/*.go"} {
		matches, err := filepath.Glob(pattern)
		must(t, err)
		files = append(files, matches...)
	}
	for _, name := range files {
		if name == "main.go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		must(t, err)
		for _, imp := range f.Imports {
			if imp.Path.Value == `"os"` || imp.Path.Value == `"os/signal"` {
				t.Errorf("%s imports %s; use cli.Process instead", name, imp.Path.Value)
			}
		}
	}
}

func TestUsageErrors(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	file := filepath.Join(t.TempDir(), "a.csv")
	must(t, os.WriteFile(file, []byte("name,nonsense\nAcme,1\n"), 0o600))
	for _, c := range []struct {
		args, want string
	}{
		{"recrod list", "did you mean \"record\"?"},
		{"record lits account", "did you mean \"list\"?"},
		{"record list account --fliter x", "did you mean \"--filter\"?"},
		{"record list", "ENTITY: missing required argument"},
		{"record list acount", "acount: no such entity"},
		{"record list account extra", "extra: unexpected argument"},
		{"record list account --limit 0", "--limit: must be at least 1, got 0"},
		{"record list account --limit many", "invalid argument"},
		{"record list account --filter name=", "filter 1:5"},
		{"record list account -o xml", `--output: invalid format "xml"; use table, json or yaml`},
		{"record list account --timeout -1s", "--timeout"},
		{"record list account --token-file /does/not/exist", "--token-file"},
		{"record get contact nonsense", "nonsense"},
		{"record create account", "FIELD=VALUE"},
		{"record create account name", "want FIELD=VALUE"},
		{"record create account naem=Acme", "did you mean \"name\"?"},
		{"record create account name=Acme name=Bolt", "name is given twice"},
		{`record create account --json {"name":"Acme"}`, "expected a file name"},
		{"record list account --token-file " + file, "does not contain a valid token"},
		{"report order --limit -1", "--limit"},
		{"record search acme --limit 0", "--limit"},
		{"record search acme --limit 101", "--limit"},
		{"operator recovery confirm --site lisbon", "requires --finish"},
		{"operator recovery confirm --finish --overwrite", "either items or --list"},
		{"node remove seven", "no node has this number"},
		{"node remove 7 --yes", "no such node"},
		{"record create account created_at=2026-01-01", "set by the system"},
		{"record create account billing_address.town=Oslo", `no part "town"`},
		{"record create account name=Acme --wait forever", "--wait"},
		{"record create account name=Acme parent=ACME", "no account with external_id"},
		{"record create account name=Acme --json -", "not both"},
		{"record delete account 01890f3e-7c5a-7d2b-8e4f-0123456789ab", "--yes"},
		{"territory revoke lisbon iberia", "--yes"},
		{"territory grant nowhere iberia", "iberia: no such territory"},
		{"review resolve 01890f3e-7c5a-7d2b-8e4f-0123456789ab --action use_othr", "did you mean \"use_other\"?"},
		{"import account " + file, `--map "nonsense=field"`},
		{"import account " + file + " --map nonsens=name", "did you mean \"nonsense\"?"},
		{"import account " + file + " --map nonsense=naem", "did you mean \"name\"?"},
		{"import account " + file + " --map nonsense=name", "both map to name"},
		{"import account " + file + " --map nonsense=parent.naem", "did you mean \"name\"?"},
		{"import account " + file + " --map nonsense=billing_address.town", "no part"},
		{"import account " + file + " --map nonsense", "Header=field"},
		{"import account " + file + " --ignore-unmapped --mode replace", "--mode"},
		{"import account " + file + " --ignore-unmapped --mode update", "--key"},
		{"import account " + file + " --ignore-unmapped --key name", "not unique"},
		{"import account " + file + " --ignore-unmapped --currency euro", "ISO 4217"},
		{"import account " + file + " --ignore-unmapped --encoding klingon", "unknown encoding"},
		{"import account " + file + " --ignore-unmapped --delimiter ;;", "--delimiter"},
		{"import account " + file + " --ignore-unmapped --resume", "--resume"},
		{"import account " + file + " --ignore-unmapped --resume --dry-run", "--resume"},
		{"import account /does/not/exist.csv", "no such file"},
		{"export account -o yaml", "JSON Lines"},
		{"export account --fields naem", "did you mean \"name\"?"},
		{"export account --safe --raw", "safe raw"},
		{"report order --measure sum(nonsense)", "nonsense"},
		{"node add", "SITE"},
		{"node add lisbon --role clerk", "role"},
		{"init", "--site"},
		{"dev --sites 0", "--sites"},
		{"init --site Head_Office!", "site"},
		{"init --site hq --http nonsense", "listen.http"},
		{"init --site hq --config /does/not/exist.yaml", "exist.yaml"},
		{"join", "TOKEN"},
		{"join tpj1.nonsense", "join"},
		{"join x --file y", "twice"},
		{"serve --dir /does/not/exist", "no node in this directory"},
		{"node check --dir /does/not/exist", "no node in this directory"},
		{"schema field update account rating --required", "update: no such command"},
		{"report order --mesure count", "--mesure: no such flag"},
		{"help job retyr", "retyr: no such command"},
		{"wan cut", "SITE: missing required argument"},
	} {
		r := tradepost(t, d, "", strings.Fields(c.args)...)
		lines := strings.Split(r.stderr, "\n")
		if r.code != cli.ExitUsage && r.code != cli.ExitFailed {
			t.Errorf("tradepost %s: exit %d\n%s", c.args, r.code, r.stderr)
		}
		if !strings.HasPrefix(lines[0], "tradepost: ") || !strings.HasSuffix(lines[0], "]") || !strings.Contains(lines[0], c.want) {
			t.Errorf("tradepost %s: want %q in one line, got\n%s", c.args, c.want, r.stderr)
		}
		if r.stdout != "" {
			t.Errorf("tradepost %s: unexpected stdout with an error:\n%s", c.args, r.stdout)
		}
	}
}

func TestHelp_AsACommand(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"help", "help job", "help job retry", "node help drain", "help import account"} {
		withFlag := strings.Replace(line, "help", "", 1) + " --help"
		got, want := mustRun(t, nil, strings.Fields(line)...), mustRun(t, nil, strings.Fields(withFlag)...)
		if got != want {
			t.Errorf("tradepost %s: got\n%s\nwant\n%s", line, got, want)
		}
	}
}

func TestUnreachable(t *testing.T) {
	t.Parallel()
	r := tradepost(t, nil, "", "status", "--addr", "127.0.0.1:1")
	if r.code != cli.ExitUnavailable || !strings.Contains(r.stderr, "[unavailable]") || !strings.Contains(r.stderr, "TRADEPOST_ADDR") {
		t.Errorf("unreachable node: exit %d\n%s", r.code, r.stderr)
	}
	if strings.Count(r.stderr, "select a node") != 1 {
		t.Errorf("want the hint exactly once:\n%s", r.stderr)
	}
	r = tradepost(t, nil, "", "org", "list", "--addr", "127.0.0.1:1")
	if !strings.Contains(r.stderr, "tradepost org serve") || strings.Contains(r.stderr, "tradepost serve") {
		t.Errorf("want the hint for a host:\n%s", r.stderr)
	}
	d := newTestNode(t)
	d.failEdit(1)
	if r := tradepost(t, d, "", "record", "create", "account", "name=Acme"); r.code != cli.ExitUnavailable || strings.Contains(r.stderr, "TRADEPOST_ADDR") {
		t.Errorf("an error from a reachable node must not include the address hint: exit %d\n%s", r.code, r.stderr)
	}
	r = tradepost(t, d, "", "record", "list", "account", "--filter", strings.Repeat("true || ", 20_000)+"true")
	if r.code != cli.ExitFailed || !strings.Contains(r.stderr, "[too_large]") {
		t.Errorf("oversized filter: exit %d\n%s", r.code, r.stderr)
	}
	r = runWithProcess(t, nil, nil, "", "status", "--addr", d.url)
	if r.code != cli.ExitDenied || !strings.Contains(r.stderr, "--token-file") {
		t.Errorf("without a token: exit %d\n%s", r.code, r.stderr)
	}
	if r := tradepost(t, d, "", "status", "--timeout", "1ns"); r.code != cli.ExitDeadline {
		t.Errorf("expired deadline: exit %d\n%s", r.code, r.stderr)
	}
}
