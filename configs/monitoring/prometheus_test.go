//go:build e2e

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

	"github.com/tradepost-crm/tradepost/client"
)

// A prometheusURL is the base URL of a Prometheus server.
type prometheusURL string

var listenPattern = regexp.MustCompile(`Listening on.* address=(127\.0\.0\.1:\d+)`)

// startPrometheus starts a Prometheus server that scrapes the nodes and evaluates the rules until the test
// ends. feature is the value of its --enable-feature flag.
func (l *liveCluster) startPrometheus(t *testing.T, feature string) (s prometheusURL) {
	requireProgram(t, "prometheus")
	dir := t.TempDir()
	var targets []string
	for _, m := range l.Members() {
		targets = append(targets, nodeOf(t, m).HTTPAddr())
	}
	config, err := json.Marshal(object{"global": object{"scrape_interval": "3s", "evaluation_interval": "3s"},
		"rule_files":     []string{writeFile(t, filepath.Join(dir, "rules.yaml"), Rules().YAML())},
		"scrape_configs": []object{{"job_name": Job, "static_configs": []object{{"targets": targets}}}}})
	must(t, err)
	log, err := os.Create(filepath.Join(dir, "log"))
	must(t, err)
	defer log.Close()
	configFile := writeFile(t, filepath.Join(dir, "config.yaml"), config)
	cmd := exec.CommandContext(t.Context(), "prometheus",
		"--config.file", configFile, "--storage.tsdb.path", filepath.Join(dir, "data"),
		"--web.listen-address", "127.0.0.1:0", "--enable-feature", feature, "--scrape.discovery-reload-interval", "200ms")
	cmd.Stderr = log
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the error only says that it was killed
	eventually(t, func() error {
		m := listenPattern.FindSubmatch(readFile(t, log.Name()))
		if m == nil {
			return fmt.Errorf("no port in the log: %s", readFile(t, log.Name()))
		}
		s = prometheusURL("http://" + string(m[1]))
		return nil
	})
	return s
}

// queryContains returns an error unless the response to a query contains want.
func (s prometheusURL) queryContains(path, expr, want string) error {
	body, err := get(string(s) + "/api/v1/" + path + "?query=" + url.QueryEscape(expr))
	if err != nil || !strings.Contains(string(body), want) {
		return errors.Join(fmt.Errorf("%s %s: no %s in %s", path, expr, want, body), err)
	}
	return nil
}

// testPrometheus checks that Prometheus ingests every scrape and the exemplars, and can evaluate every
// rule and panel.
func (l *liveCluster) testPrometheus(t *testing.T) {
	t.Parallel()
	s, native := l.startPrometheus(t, "exemplar-storage"), l.startPrometheus(t, "native-histograms")
	eventually(t, func() error {
		return native.queryContains("query", "histogram_count(tradepost_write_ack_duration_seconds) > 0", `"value"`)
	})
	eventually(t, func() error {
		return s.queryContains("query", fmt.Sprint("count(count_over_time(tradepost_node_info[5m])) == ", len(l.Members())), `"value"`)
	})
	must(t, s.queryContains("query_exemplars", "tradepost_write_visible_seconds_bucket", `"trace_id"`))
	const waitReduced = "instance:tradepost_user_wait_at_masters_seconds:quantile15m - " +
		"instance:tradepost_user_wait_seconds:quantile15m > 0.01"
	eventually(t, func() error {
		_, _, err := clientOf(t, l.Branches()[0]).Records().Page(t.Context(), "account", client.Query{})
		return errors.Join(err,
			// The simulated round trip from Madrid to the nearest master takes more than 10 ms.
			s.queryContains("query", waitReduced, `"site":"madrid"`),
			s.queryContains("query", "histogram_quantile(0.5, tradepost_wan_rtt_seconds_bucket) > 0.01", `"value"`))
	})
	queries := panelQueries(t)
	for _, r := range allRules() {
		queries = append(queries, query{expr: r.Expr})
	}
	for _, q := range queries {
		if err := s.queryContains("query", q.expr, `"status":"success"`); err != nil {
			t.Error(err)
		}
	}
	t.Logf("Prometheus scraped %d nodes and evaluated %d rule and panel expressions", len(l.Members()), len(queries))
}
