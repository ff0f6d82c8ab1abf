package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestPlacement_OutputMatchesDocs(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/operations/placement.md")
	must(t, err)
	blocks := strings.Split(string(page), "```")
	_, spec, _ := strings.Cut(string(page), "```yaml\n")
	spec, _, _ = strings.Cut(spec, "```")
	samples := strings.Split(blocks[len(blocks)-2], "$ tradepost ")[1:]
	if len(samples) == 0 {
		t.Fatal("no sample output at the end of the page")
	}
	for _, sample := range samples {
		line, want, _ := strings.Cut(sample, "\n")
		r := tradepost(t, nil, spec, strings.Fields(strings.Replace(line, "fleet.yaml", "- --time-limit 1h", 1))...)
		if strings.TrimSpace(r.stdout) != strings.TrimSpace(want) {
			t.Errorf("output of %s differs from the docs:\n%s%s", line, r.stdout, r.stderr)
		}
	}
}

func TestPlacement_WarnsOfAnEditedPlan(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "plan.json")
	mustRun(t, nil, "plan", "../../docs/operations/fleet.yaml", "--fleet", "file", "--save", name)
	text, err := os.ReadFile(name)
	must(t, err)
	must(t, os.WriteFile(name, []byte(strings.Replace(string(text), "EUR", "USD", 1)), 0o600))
	if r := tradepost(t, nil, "", "plan", name); r.code != cli.ExitOK || !strings.Contains(r.stderr, "in: currency") {
		t.Errorf("exit %d\n%s", r.code, r.stderr)
	}
}
