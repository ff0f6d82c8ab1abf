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

var update = flag.Bool("update", false, "regenerate the metric catalog and the derived files in configs/ and docs/")

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func readFile(tb testing.TB, path string) []byte {
	tb.Helper()
	b, err := os.ReadFile(path)
	must(tb, err)
	return b
}

func writeFile(tb testing.TB, path string, b []byte) string {
	tb.Helper()
	must(tb, os.MkdirAll(filepath.Dir(path), 0o755))
	must(tb, os.WriteFile(path, b, 0o644))
	return path
}

func checkGolden(t *testing.T, path string, want []byte) {
	t.Helper()
	if *update {
		writeFile(t, path, want)
	}
	if !bytes.Equal(readFile(t, path), want) {
		t.Errorf("%s is out of date: run go test ./configs/monitoring -tags e2e -update, twice if the catalog changes", path)
	}
}

func TestFiles(t *testing.T) {
	checkGolden(t, "../prometheus/alerts.yaml", Rules().YAML())
	var tests []object
	for _, c := range loadCases(t) {
		tests = append(tests, c.promtoolTest(true), c.promtoolTest(false))
	}
	checkGolden(t, "../prometheus/alerts.test.yaml", promtoolTestFile(t, "alerts.yaml", tests))
	const marker = "<!-- Generated from package monitoring. Do not edit below this line. -->\n"
	for path, generated := range map[string]string{
		"../../docs/operations/runbooks.md": renderRunbooks(),
		"../../docs/reference/metrics.md":   renderCatalogTable(),
	} {
		handwritten, _, _ := strings.Cut(string(readFile(t, path)), marker)
		checkGolden(t, path, []byte(handwritten+marker+generated))
	}
}

var placeholder = regexp.MustCompile(`\{\{ \$(?:labels\.)?(\w+)[^}]*\}\}`)

func renderRunbooks() string {
	var b strings.Builder
	for _, g := range Rules().Groups {
		fmt.Fprintf(&b, "\n## Runbooks: %s\n", strings.TrimPrefix(g.Name, "tradepost-"))
		for _, r := range g.Rules {
			if r.Alert == "" {
				continue
			}
			text := func(name string) string { return placeholder.ReplaceAllString(r.Annotations[name], "*$1*") }
			severity, delay := r.Labels["severity"], cmp.Or(r.For, "0m")
			expr := strings.TrimSuffix(r.Expr, fmt.Sprintf(holdClause, r.Alert))
			fmt.Fprintf(&b, "\n### %s\n**%s**, after %s: %s.\n```promql\n%s\n```\n**Impact.** %s\n\n**What to do.** %s\n",
				r.Alert, severity, delay, text("summary"), expr, text("impact"), text("description"))
		}
	}
	return b.String()
}

func renderCatalogTable() string {
	var b strings.Builder
	b.WriteString("\n| `tradepost_`… | type | labels | roles | description |\n|---|---|---|---|---|\n")
	for _, m := range Catalog() {
		name := strings.TrimPrefix(m.Name, "tradepost_")
		labels, roles := strings.Join(m.Labels, ", "), strings.Join(m.Roles, ", ")
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", name, m.Type, labels, roles, m.Help)
	}
	return b.String()
}
