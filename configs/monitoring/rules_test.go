package monitoring

import (
	"bytes"
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// A ruleCase is an entry of testdata/cases.yaml. At minute At, the alert must fire if the series have
// their Firing values, and must not fire if they have their Silent values.
type ruleCase struct {
	Alert  string
	At     int
	Series []caseSeries
}

type caseSeries struct{ Name, Firing, Silent string }

type object = map[string]any

func loadCases(t *testing.T) []ruleCase {
	return mustDecodeYAML[[]ruleCase](readFile(t, "testdata/cases.yaml"))
}

func allRules() (list []Rule) {
	for _, g := range Rules().Groups {
		list = append(list, g.Rules...)
	}
	return list
}

// promtoolTestFile returns the input for "promtool test rules" that runs tests against the rule file at
// rulesPath.
func promtoolTestFile(t *testing.T, rulesPath string, tests []object) []byte {
	b, err := yaml.Marshal(object{"rule_files": []string{rulesPath}, "evaluation_interval": "1m", "tests": tests})
	must(t, err)
	return append([]byte("# For promtool test rules. Generated from configs/monitoring/testdata/cases.yaml.\n"), b...)
}

func (c ruleCase) promtoolTest(fires bool) object {
	name, want := c.Alert+" is silent", 0
	if fires {
		name, want = c.Alert+" fires", 1
	}
	var input []object
	for _, s := range c.Series {
		metric, labels, _ := strings.Cut(strings.TrimSuffix(s.Name, "}"), "{")
		if !strings.Contains(labels, "instance=") {
			labels = strings.TrimSuffix(`instance="a",`+labels, ",")
		}
		values := s.Firing
		if !fires {
			values = cmp.Or(s.Silent, s.Firing)
		}
		input = append(input, object{"series": metric + `{job="tradepost",` + labels + "}", "values": values})
	}
	exprTest := object{
		"expr":        fmt.Sprintf(`count(ALERTS{alertname=%q,alertstate="firing"}) or vector(0)`, c.Alert),
		"eval_time":   fmt.Sprint(c.At, "m"),
		"exp_samples": []object{{"value": want}},
	}
	return object{"name": name, "interval": "1m", "input_series": input, "promql_expr_test": []object{exprTest}}
}

func requireProgram(t *testing.T, program string) {
	t.Helper()
	if testing.Short() {
		t.Skip("end-to-end: needs Prometheus")
	}
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("%s is not installed; Debian has it in the package prometheus", program)
	}
}

func promtool(t *testing.T, stdin []byte, args ...string) {
	t.Helper()
	requireProgram(t, "promtool")
	cmd := exec.CommandContext(t.Context(), "promtool", args...)
	cmd.Stdin = bytes.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %s %s: %v\n%s", args[0], args[1], err, out)
	}
}

func TestRules_Complete(t *testing.T) {
	untested := map[string]bool{}
	for _, r := range allRules() {
		if r.Alert == "" {
			continue
		}
		a := r.Annotations
		knownSeverity := slices.Contains([]string{"page", "ticket", "security"}, r.Labels["severity"])
		if untested[r.Alert] || a["summary"] == "" || a["impact"] == "" || a["description"] == "" || !knownSeverity {
			t.Errorf("alert is incomplete or duplicated: %+v", r)
		}
		untested[r.Alert] = true
	}
	for _, c := range loadCases(t) {
		delete(untested, c.Alert)
	}
	if len(untested) > 0 {
		t.Errorf("testdata/cases.yaml has no case for alerts %v", untested)
	}
}

// TestRules_KeepFiringWithoutSeries makes each alert fire and then removes all series, as when every node
// dies. No alert may resolve.
func TestRules_KeepFiringWithoutSeries(t *testing.T) {
	t.Parallel()
	const outageMinutes = 70 // longer than the ranges over which alerts count events
	dir, args, seen := t.TempDir(), []string{"test", "rules"}, map[string]bool{}
	for _, c := range loadCases(t) {
		if seen[c.Alert] || c.Alert == "NodeDown" || c.Alert == "MasterNotScraped" { // their series up does not disappear
			continue
		}
		seen[c.Alert] = true
		for i := range c.Series {
			c.Series[i].Firing += " stale"
		}
		c.Series = append(c.Series, caseSeries{Name: "up", Firing: fmt.Sprintf("1+0x%d 0+0x%d", c.At, outageMinutes)})
		c.At += outageMinutes
		args = append(args, c.writeTest(t, filepath.Join(dir, c.Alert), c.promtoolTest(true)))
	}
	promtool(t, nil, args...)
}

func TestRules_Promtool(t *testing.T) {
	t.Parallel()
	promtool(t, nil, "check", "rules", "--lint-fatal", "../prometheus/alerts.yaml")
	dir, args := t.TempDir(), []string{"test", "rules"}
	for i, c := range loadCases(t) {
		args = append(args, c.writeTest(t, filepath.Join(dir, fmt.Sprint(i, c.Alert)), c.promtoolTest(true), c.promtoolTest(false)))
	}
	promtool(t, nil, args...)
}

// writeTest writes a promtool test file and returns its path. The file loads only the rules that the alert
// needs. promtool is many times slower if it evaluates all rules at every step, as it does for
// configs/prometheus/alerts.test.yaml.
func (c ruleCase) writeTest(t *testing.T, pathPrefix string, tests ...object) string {
	var needed []Rule
	for _, r := range slices.Backward(allRules()) {
		if r.Alert == c.Alert || r.Record != "" && slices.ContainsFunc(needed, func(n Rule) bool {
			return strings.Contains(n.Expr, r.Record) && strings.Contains(n.Expr, r.Labels["slo"])
		}) {
			needed = slices.Insert(needed, 0, r)
		}
	}
	rules := writeFile(t, pathPrefix+".yaml", RuleFile{[]Group{{"needed", needed}}}.YAML())
	return writeFile(t, pathPrefix+".test.yaml", promtoolTestFile(t, rules, tests))
}
