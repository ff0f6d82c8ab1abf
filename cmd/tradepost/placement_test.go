package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestPlacement_PrintsWhatTheDocsShow(t *testing.T) {
	page, err := os.ReadFile("../../docs/placement.md")
	must(t, err)
	blocks := strings.Split(string(page), "```")
	wish, captures := strings.TrimPrefix(blocks[1], "yaml"), strings.Split(blocks[len(blocks)-2], "$ tradepost ")[1:]
	if len(captures) == 0 {
		t.Fatal("no sample output at the end of the page")
	}
	for _, capture := range captures {
		line, want, _ := strings.Cut(capture, "\n")
		r := tradepost(t, nil, wish, strings.Fields(strings.Replace(line, "fleet.yaml", "- --limit 1h", 1))...)
		if strings.TrimSpace(r.stdout) != strings.TrimSpace(want) {
			t.Errorf("%s prints\n%s%s", line, r.stdout, r.stderr)
		}
	}
}

func TestPlacement_WarnsOfAnEditedPlan(t *testing.T) {
	name := filepath.Join(t.TempDir(), "plan.json")
	ok(t, nil, "plan", "../../docs/fleet.yaml", "--fleet", "file", "--save", name)
	text, err := os.ReadFile(name)
	must(t, err)
	for _, args := range [][]string{{"plan", "show", "-", "-o", "json"}, {"plan", "diff", name, "-"}} {
		r := tradepost(t, nil, strings.Replace(string(text), "EUR", "USD", 1), args...)
		if r.code != cli.ExitOK || strings.Count(r.stderr, "was changed") != 1 || !strings.Contains(r.stderr, "in: currency") {
			t.Errorf("%v: exit %d\n%s", args, r.code, r.stderr)
		}
	}
}
