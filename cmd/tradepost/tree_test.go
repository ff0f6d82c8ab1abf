package main

import (
	"context"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"gopkg.in/yaml.v3"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// walk calls fn for every command in the tree, except hidden ones and completion.
func walk(cmd *cobra.Command, fn func(*cobra.Command)) {
	fn(cmd)
	for _, k := range cmd.Commands() {
		if !k.Hidden && k.Name() != "completion" {
			walk(k, fn)
		}
	}
}

func tree() *cobra.Command {
	return rootCommand(&cli.Env{World: &cli.World{Lookup: func(string) (string, bool) { return "", false }}})
}

// TestHelp compares every command's help with a golden file, so that CLI changes are visible in code
// review.
func TestHelp(t *testing.T) {
	walk(tree(), func(cmd *cobra.Command) {
		path := strings.Fields(cmd.CommandPath())
		got := ok(t, nil, append(path[1:], "--help")...)
		golden := filepath.Join("testdata", "help", strings.Join(path, "-")+".txt")
		if *update {
			must(t, os.MkdirAll(filepath.Dir(golden), 0o755))
			must(t, os.WriteFile(golden, []byte(got), 0o644))
		}
		want, err := os.ReadFile(golden)
		if err != nil {
			t.Errorf("%s has no golden help: go test -run TestHelp -update", cmd.CommandPath())
			return
		}
		if diff := cmp.Diff(string(want), got); diff != "" {
			t.Errorf("%s --help (go test -run TestHelp -update):\n%s", cmd.CommandPath(), diff)
		}
		if cmd.Short == "" || strings.HasSuffix(cmd.Short, ".") {
			t.Errorf("%s: short help %q", cmd.CommandPath(), cmd.Short)
		}
	})
}

// TestTree checks that every golden help file belongs to an existing command. TestHelp checks the reverse.
func TestTree(t *testing.T) {
	got := map[string]bool{}
	walk(tree(), func(cmd *cobra.Command) { got[strings.ReplaceAll(cmd.CommandPath(), " ", "-")+".txt"] = true })
	files, err := os.ReadDir(filepath.Join("testdata", "help"))
	must(t, err)
	for _, f := range files {
		if !got[f.Name()] {
			t.Errorf("%s is the help of a command that no longer exists", f.Name())
		}
	}
}

func TestTree_TopLevelIsSmallAndGrouped(t *testing.T) {
	root := tree()
	root.InitDefaultCompletionCmd()
	visible := slices.DeleteFunc(slices.Clone(root.Commands()), func(cmd *cobra.Command) bool { return cmd.Hidden })
	if len(visible) > 35 {
		t.Errorf("%d top-level commands, want at most 35", len(visible))
	}
	for _, cmd := range visible {
		if !root.ContainsGroup(cmd.GroupID) {
			t.Errorf("%s is in no group", cmd.Name())
		}
	}
	walk(root, func(cmd *cobra.Command) {
		if len(cmd.Aliases) > 0 {
			t.Errorf("%s has aliases", cmd.CommandPath())
		}
	})
}

func TestVersionFlag(t *testing.T) {
	if got, want := ok(t, nil, "--version"), ok(t, nil, "version"); got != want {
		t.Errorf("--version printed %q, want %q", got, want)
	}
}

// newPopulatedNode returns a node with one of everything that a command can list or show.
func newBusyDesk(t *testing.T) (d *desk, account, conflict string) {
	t.Helper()
	d = newDesk(t)
	ok(t, d, "territory", "add", "iberia", "--name", "Spain and Portugal")
	ok(t, d, "import", "product", csvIn(t, "code,name\nT1,Tea\n"))
	ok(t, d, "site", "add", "lisbon", "--city", "Lisbon", "--territories", "iberia", "--home", "iberia")
	ok(t, d, "role", "set", "interns", "account", "--read", "all")
	ok(t, d, "user", "service-account", "add", "erp", "--role", "interns")
	ok(t, d, "schema", "rule", "add", "named", "--entity", "account", "--expression", "name != null")
	var made cli.WrittenText
	must(t, json.Unmarshal([]byte(ok(t, d, "record", "create", "account", "name=Acme", "external_id=ACME", "phone=+351 21 000 0000", "-o", "json")), &made))
	account = made.Record.ID
	seen := made.Record.Token
	ok(t, d, "record", "update", "account", account, "phone=+351 21 111 1111")
	d.clash(account, seen)
	var list cli.Listing[api.Attention]
	must(t, json.Unmarshal([]byte(ok(t, d, "review", "list", "-o", "json")), &list))
	if len(list.Items) != 1 {
		t.Fatalf("%d conflicts, want 1", len(list.Items))
	}
	return d, account, list.Items[0].ID
}

// createConflict edits the account's phone on another node, based on the older record version seen.
func (d *desk) clash(account, seen string) {
	id, err := crm.ParseRecordID(account)
	must(d.tb, err)
	token, err := crm.ParseToken(seen)
	must(d.tb, err)
	e := d.schema().Entity("account")
	d.far(crm.Request{Actor: "bo", Intent: "account.patch", Ops: []crm.Op{{
		Kind: crm.OpPatch, Entity: e.ID, Record: id, Seen: token,
		Cells: []crm.Input{{Field: e.Field("phone").ID, Value: crm.PhoneValue("+351 21 222 2222")}},
	}}})
}

func (d *desk) schema() *crm.Schema {
	api := &client.Client{BaseURL: d.url, Token: strings.TrimSpace(string(readFile(d.tb, d.token)))}
	s, err := api.Schema(context.Background())
	must(d.tb, err)
	return s
}

func readFile(tb testing.TB, name string) []byte {
	tb.Helper()
	b, err := os.ReadFile(name)
	must(tb, err)
	return b
}

// TestEveryListHasJSON checks that every command that lists or shows something supports JSON and YAML
// output with a schema_version.
func TestEveryListHasJSON(t *testing.T) {
	d, account, conflict := newBusyDesk(t)
	plan := filepath.Join(t.TempDir(), "plan.json")
	ok(t, d, "plan", "../../crm/fleet/planfile/testdata/fleet.yaml", "--save", plan)
	args := map[string][]string{
		"backup list": {"--from", t.TempDir()},
		"record list": {"account"}, "duplicate list": {"account"}, "record tag list": {"account"}, "record get": {"account", account}, "record customer show": {account}, "review show": {conflict},
		"report": {"account", "--group", "name"}, "job show": {"1"}, "search": {"acme"}, "schema rule show": {"named"}, "role show": {"interns"}, "user service-account show": {"erp"}, "schema entity show": {"account"},
		"plan show": {plan}, "node status": {"1"}, "file list": {"account", account},
	}
	shows := []string{"list", "show", "get", "status", "check", "version", "report", "search", "list-peers"}
	count := 0
	walk(tree(), func(cmd *cobra.Command) {
		path := strings.TrimPrefix(cmd.CommandPath(), "tradepost ")
		if cmd.HasSubCommands() || !slices.Contains(shows, cmd.Name()) || path == "file get" { // file get prints the file's contents
			return
		}
		if slices.Contains(ofRealMasters, path) {
			return
		}
		count++
		line := append(strings.Fields(path), args[path]...)
		var v map[string]any
		out := ok(t, d, append(line, "-o", "json")...)
		if err := json.Unmarshal([]byte(out), &v); err != nil || v["schema_version"] != float64(cli.SchemaVersion) {
			t.Errorf("%s -o json: %v\n%s", path, err, out)
		}
		out = ok(t, d, append(line, "-o", "yaml")...)
		if err := yaml.Unmarshal([]byte(out), &v); err != nil || !strings.HasPrefix(out, "schema_version: 1\n") {
			t.Errorf("%s -o yaml: %v\n%s", path, err, out)
		}
		if out := ok(t, d, line...); strings.TrimSpace(out) == "" || strings.Contains(out, "{") {
			t.Errorf("%s as a table:\n%s", path, out)
		}
	})
	if count < 14 {
		t.Errorf("only %d commands were checked", count)
	}
}
