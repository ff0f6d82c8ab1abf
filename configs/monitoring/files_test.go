package monitoring

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the catalogue, and the files of configs/ and docs/ that follow from this package")

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func read(tb testing.TB, path string) []byte {
	tb.Helper()
	b, err := os.ReadFile(path)
	must(tb, err)
	return b
}

func write(tb testing.TB, path string, b []byte) string {
	tb.Helper()
	must(tb, os.MkdirAll(filepath.Dir(path), 0o755))
	must(tb, os.WriteFile(path, b, 0o644))
	return path
}

func golden(t *testing.T, path string, want []byte) {
	t.Helper()
	if *update {
		write(t, path, want)
	}
	if !bytes.Equal(read(t, path), want) {
		t.Errorf("%s is out of date: run go test ./configs/monitoring -update, twice if the catalogue changes", path)
	}
}

func TestFiles(t *testing.T) {
	golden(t, "../prometheus/alerts.yaml", Rules(Options{}).YAML())
	golden(t, "../prometheus/alerts.test.yaml", ruleTests(t, "alerts.yaml", cases(t)))
	const mark = "<!-- The rest is written from package monitor. -->\n"
	for path, rest := range map[string]string{"../../docs/alerts.md": runbooks(), "../../docs/metrics.md": catalogueTable()} {
		byHand, _, _ := strings.Cut(string(read(t, path)), mark)
		golden(t, path, []byte(byHand+mark+rest))
	}
}

var placeholder = regexp.MustCompile(`\{\{ \$(?:labels\.)?(\w+)[^}]*\}\}`)

func runbooks() string {
	var b strings.Builder
	for _, g := range Rules(Options{}).Groups {
		fmt.Fprintf(&b, "\n## Runbooks: %s\n", strings.TrimPrefix(g.Name, "tradepost-"))
		for _, r := range g.Rules {
			if r.Alert == "" {
				continue
			}
			text := func(name string) string { return placeholder.ReplaceAllString(r.Annotations[name], "*$1*") }
			fmt.Fprintf(&b, "\n### %s\n**%s**, after %s: %s.\n```promql\n%s\n```\n**Impact.** %s\n\n**What to do.** %s\n",
				r.Alert, r.Labels["severity"], cmp.Or(r.For, "no wait"), text("summary"), r.Expr, text("impact"), text("description"))
		}
	}
	return b.String()
}

func catalogueTable() string {
	var b strings.Builder
	b.WriteString("\n| `tradepost_`… | type | labels | at | meaning |\n|---|---|---|---|---|\n")
	for _, m := range Catalogue() {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", strings.TrimPrefix(m.Name, "tradepost_"), m.Type, strings.Join(m.Labels, ", "), strings.Join(m.Roles, ", "), m.Help)
	}
	return b.String()
}
