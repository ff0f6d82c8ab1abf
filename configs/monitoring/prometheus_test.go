package monitoring

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A prometheusURL is the URL of a Prometheus.
type prometheusURL string

var listening = regexp.MustCompile(`Listening on.* address=(127\.0\.0\.1:\d+)`)

// prometheus runs one that scrapes the nodes and evaluates the rules, until the test ends.
func (l *live) prometheus(t *testing.T, feature string) (s prometheusURL) {
	need(t, "prometheus")
	dir := t.TempDir()
	var targets []string
	for _, m := range l.Members() {
		targets = append(targets, running(t, m).HTTPAddr())
	}
	config, err := json.Marshal(object{"global": object{"scrape_interval": "3s", "evaluation_interval": "3s"},
		"rule_files":     []string{write(t, filepath.Join(dir, "rules.yaml"), Rules(Options{}).YAML())},
		"scrape_configs": []object{{"job_name": DefaultJob, "static_configs": []object{{"targets": targets}}}}})
	must(t, err)
	log, err := os.Create(filepath.Join(dir, "log"))
	must(t, err)
	defer log.Close()
	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file", write(t, filepath.Join(dir, "config.yaml"), config), "--storage.tsdb.path", filepath.Join(dir, "data"),
		"--web.listen-address", "127.0.0.1:0", "--enable-feature", feature, "--scrape.discovery-reload-interval", "200ms")
	cmd.Stderr = log
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	eventually(t, func() error {
		m := listening.FindSubmatch(read(t, log.Name()))
		if m == nil {
			return fmt.Errorf("no port in the log: %s", read(t, log.Name()))
		}
		s = prometheusURL("http://" + string(m[1]))
		return nil
	})
	return s
}

// answers returns an error unless the answer to a query holds a text.
func (s prometheusURL) answers(path, expr, want string) error {
	body, err := get(string(s) + "/api/v1/" + path + "?query=" + url.QueryEscape(expr))
	if err != nil || !strings.Contains(string(body), want) {
		return errors.Join(fmt.Errorf("%s %s: no %s in %s", path, expr, want, body), err)
	}
	return nil
}

// testPrometheus: it takes every scrape and the exemplars, and can evaluate every rule and panel.
func (l *live) testPrometheus(t *testing.T) {
	t.Parallel()
	s, native := l.prometheus(t, "exemplar-storage"), l.prometheus(t, "native-histograms")
	eventually(t, func() error {
		return native.answers("query", "histogram_count(tradepost_write_ack_duration_seconds) > 0", `"value"`)
	})
	eventually(t, func() error {
		return s.answers("query", fmt.Sprint("count(count_over_time(tradepost_node_info[5m])) == ", len(l.Members())), `"value"`)
	})
	must(t, s.answers("query_exemplars", "tradepost_write_visible_seconds_bucket", `"trace_id"`))
	queries := panelQueries(t)
	for _, r := range allRules() {
		queries = append(queries, query{expr: r.Expr})
	}
	for _, q := range queries {
		if err := s.answers("query", q.expr, `"status":"success"`); err != nil {
			t.Error(err)
		}
	}
	t.Logf("Prometheus has scraped %d nodes, and evaluated %d expressions of rules and panels", len(l.Members()), len(queries))
}
