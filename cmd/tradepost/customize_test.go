package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/data"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// TestCustomizePage runs docs/customize.md from top to bottom.
func TestCustomizePage(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "record", "create", "account", "name=Acme", "external_id=ACME")
	page := string(readFile(t, "../../docs/customize.md"))
	file := regexp.MustCompile("(?s)\n```yaml\n(.*?)\n```").FindStringSubmatch(page)[1]
	dir := t.TempDir()
	files := map[string]string{"visits.yaml": file, "machines.csv": "Serial no.,account,hours,status\nM-2,ACME,7,Thrown away\n"}
	for name, content := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
	}
	var out []string
	for _, args := range commandLines(fenced(page)) {
		for i, a := range args {
			if files[a] != "" {
				args[i] = filepath.Join(dir, a)
			}
		}
		out = append(out, ok(t, d, args...))
	}
	says := func(pieces ...string) {
		t.Helper()
		wants(t, strings.Join(out, "\n"), pieces...)
	}
	says("parent: account", "running | stopped | scrapped", "19", "label: Site visit", "retire  machine  hours", "name: badge")
	wants(t, ok(t, d, "record", "list", "machine", "--sort", "serial"), "M-2", "scrapped")
	if s := strings.TrimSpace(out[slices.IndexFunc(out, func(s string) bool { return strings.Contains(s, "label: Site visit") })+2]); strings.Contains(s, "\n") {
		t.Errorf("applying the file again made changes:\n%s", s)
	}

	var ours schemadiff.Design
	var tree any
	exported := ok(t, d, "schema", "entity", "export")
	must(t, yaml.Unmarshal([]byte(exported), &tree))
	text, err := json.Marshal(tree)
	must(t, err)
	must(t, json.Unmarshal(text, &ours))
	if len(ours.Entities) != 3 {
		t.Errorf("want 3 exported entities, got\n%s", exported)
	}
	other := newDesk(t)
	if r := tradepost(t, other, exported, "schema", "entity", "apply", "-"); r.code != cli.ExitOK {
		t.Fatalf("another cluster: %s", r.stderr)
	}
	if again := ok(t, other, "schema", "entity", "export"); again != exported {
		t.Errorf("export from the other cluster:\n%s\nwant\n%s", again, exported)
	}
}

func TestCustomizeRefusals(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "schema", "entity", "add", "machine", "serial")
	for line, want := range map[string]string{
		"schema entity add machine":                               "machine: it is there already",
		"schema entity add lead":                                  "lead: it is there already",
		"schema entity add site":                                  "site: it is there already",
		"schema entity add Machine":                               "small letters",
		"schema entity edit machien --label X":                    `did you mean "machine"?`,
		"schema field add machien x":                              `did you mean "machine"?`,
		"schema field add machine serial":                         "machine.serial: it is there already",
		"schema field edit machine seriel --search":               `did you mean "serial"?`,
		"schema field retire machine serial":                      "in the title",
		"schema field add machine x --kind number":                "there is no kind",
		"schema field add machine x --option a --move a:b":        `"b" is no option`,
		"schema field add machine x --option a --move a":          "want two options",
		"schema field edit machine serial --remove-option x":      `no option "x"`,
		"schema field edit machine serial --option a --search":    "a field of kind text cannot have it",
		"schema entity apply nowhere.yaml":                        "nowhere.yaml",
		"schema entity export nothing":                            "no such entity",
		"schema field add machine x --kind link":                  "needs a target",
		"schema field add machine serial_2 --series MAC --max -1": "max",
	} {
		if r := tradepost(t, d, "", strings.Fields(line)...); r.code == cli.ExitOK || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: exit %d, %s; want %s", line, r.code, r.stderr, want)
		}
	}
	for file, want := range map[string]string{
		"entities: 7": "must be a list",
		"entitys: []": "want entities:",
		"entities: [{name: x, fields: [{nam: y}]}]":            "a field needs a name",
		"entities: [{name: x, fields: [{name: y, knd: z}]}]":   `x.y: nothing called "knd"`,
		"entities: [{name: x, fields: {y: text}}]":             "fields: want a list",
		"entities: [{name: x, name: y}]":                       "already defined",
		"entities: [{name: x}, {name: x}]":                     "names it twice",
		"entities: [{name: x, fields: [{name: y, max: big}]}]": "want a number of bytes",
	} {
		if r := tradepost(t, d, file, "schema", "entity", "apply", "-"); r.code == cli.ExitOK || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: exit %d, %s; want %s", file, r.code, r.stderr, want)
		}
	}
	ok(t, d, "schema", "field", "add", "machine", "old")
	ok(t, d, "schema", "field", "retire", "machine", "old")
	if r := tradepost(t, d, "", "schema", "field", "add", "machine", "old"); !strings.Contains(r.stderr, "retire --undo") {
		t.Errorf("the name of a retired field: %s", r.stderr)
	}
}

// TestEntityJSONOutput checks the JSON output of the schema commands.
func TestEntityForms(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "schema", "entity", "add", "machine", "serial")
	var all cli.Listing[data.EntityText]
	must(t, json.Unmarshal([]byte(ok(t, d, "schema", "entity", "list", "-o", "json")), &all))
	i := slices.IndexFunc(all.Items, func(e data.EntityText) bool { return e.Name == "machine" })
	if i < 0 || !all.Items[i].Own || all.Items[i].Fields != 1 {
		t.Errorf("%+v", all.Items)
	}
	var made cli.Detail[api.Designed]
	must(t, json.Unmarshal([]byte(ok(t, d, "schema", "field", "add", "machine", "hours", "--kind", "integer", "-o", "json")), &made))
	if c := made.Item.Changes; len(c) != 1 || c[0].Field != "hours" || made.Item.Version == 0 {
		t.Errorf("%+v", made)
	}
	if f := d.schema().Entity("machine").Field("hours"); f.Kind != crm.Integer {
		t.Errorf("%+v", f)
	}
}
