package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
)

func TestPlacement_PrintsWhatTheDocsShow(t *testing.T) {
	page, err := os.ReadFile("../../docs/placement.md")
	must(t, err)
	blocks := strings.Split(string(page), "```")
	wish, captures := strings.TrimPrefix(blocks[1], "yaml"), strings.Split(blocks[len(blocks)-2], "$ tradepost ")[1:]
	if len(captures) == 0 {
		t.Fatal("the page ends with no captures")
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
	for _, args := range [][]string{{"placement", "show", "-", "-o", "json"}, {"placement", "diff", name, "-"}} {
		r := tradepost(t, nil, strings.Replace(string(text), "EUR", "USD", 1), args...)
		if r.code != exitOK || strings.Count(r.stderr, "was changed") != 1 || !strings.Contains(r.stderr, "in: currency") {
			t.Errorf("%v: exit %d\n%s", args, r.code, r.stderr)
		}
	}
}

func TestPlacement_ExplainsPinAndGapWithoutAnotherPlan(t *testing.T) {
	var out bytes.Buffer
	showReason(&out, planfile.Reason{In: true, Pinned: true, Gap: 0.1}, "EUR")
	if text := out.String(); !strings.Contains(text, "pinned") || !strings.Contains(text, "10.00 %") {
		t.Error(text)
	}
}

func TestPlacement_AnInterruptBlamesNoLimit(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out bytes.Buffer
	c := &cli{world: &world{stderr: &out}}
	c.complain(nil, planningError(ctx, "fleet.yaml", placement.ErrUndecided))
	if got := out.String(); got != "tradepost: interrupted [timeout]\n" {
		t.Error(got)
	}
}
