package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
)

const (
	// speedup is the factor by which the durations of the rules are shortened.
	speedup = 20
	// ruleInterval is the time between scrapes and between evaluations.
	ruleInterval = time.Minute / speedup
	pollInterval = ruleInterval / 6
)

var (
	// ruleDurations matches the parts of a rule that hold durations: for, ranges, subquery steps and offsets.
	ruleDurations = regexp.MustCompile(`(?m)^ *for: \w+|\[\d\w+(:\w+)?\]|offset \d\w+`)
	duration      = regexp.MustCompile(`\d+[smhd]`)
)

// speedUp divides the durations in a rule file by speedup. The thresholds stay, because they are
// compared with the intervals of the nodes, which are not sped up.
func speedUp(t *testing.T, rules string) string {
	return ruleDurations.ReplaceAllStringFunc(rules, func(part string) string {
		return duration.ReplaceAllStringFunc(part, func(text string) string {
			d, err := model.ParseDuration(text)
			must(t, err)
			return (d / speedup).String()
		})
	})
}

// A prometheusServer is a Prometheus process that scrapes nodes and evaluates the shipped rules, sped up.
type prometheusServer struct {
	dir    string
	url    string
	client *http.Client
}

func requirePrometheus(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("prometheus"); err != nil {
		t.Skip("prometheus is not installed; Debian has it in the package prometheus")
	}
}

// startPrometheus runs a server in the namespace until ctx is done.
func startPrometheus(ctx context.Context, t *testing.T, n *Netns, targets []*Process) *prometheusServer {
	t.Helper()
	addr := n.Host + ":9090"
	s := &prometheusServer{dir: t.TempDir(), url: "http://" + addr, client: n.Location().client(20 * time.Second)}
	rules, err := os.ReadFile("../../configs/prometheus/alerts.yaml")
	must(t, err)
	s.write(t, "alerts.yaml", speedUp(t, string(rules)))
	s.setTargets(t, targets)
	config := s.write(t, "prometheus.yaml", fmt.Sprintf(`
global: {scrape_interval: %[1]s, evaluation_interval: %[1]s}
rule_files: [alerts.yaml]
scrape_configs: [{job_name: tradepost, file_sd_configs: [{files: [targets.json]}]}]
`, ruleInterval))
	cmd := exec.CommandContext(ctx, "ip", "netns", "exec", n.Name, "prometheus", "--config.file", config, "--storage.tsdb.path", filepath.Join(s.dir, "data"),
		"--web.listen-address", addr, "--scrape.discovery-reload-interval", "200ms", "--log.level", "error")
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the error only says that it was killed
	must(t, awaitEvery(ctx, pollInterval, "Prometheus to scrape every node", func() (bool, error) {
		up, err := s.query(ctx, "up == 1")
		return len(up) == len(targets), err
	}))
	return s
}

// write replaces a file atomically, because the server may be watching it.
func (s *prometheusServer) write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(s.dir, name)
	must(t, os.WriteFile(path+".tmp", []byte(text), 0o600))
	must(t, os.Rename(path+".tmp", path))
	return path
}

// setTargets makes the server scrape the given nodes, with their names as the instance label.
func (s *prometheusServer) setTargets(t *testing.T, nodes []*Process) {
	t.Helper()
	var groups []string
	for _, p := range nodes {
		groups = append(groups, fmt.Sprintf(`{"targets": [%q], "labels": {"instance": %q}}`, p.httpAddr, p.Name))
	}
	s.write(t, "targets.json", "["+strings.Join(groups, ",")+"]")
}

func (s *prometheusServer) get(ctx context.Context, path string, data any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url+"/api/v1/"+path, nil)
	if err != nil {
		return err
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("get %s: %s", path, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(&struct{ Data any }{data})
}

func (s *prometheusServer) query(ctx context.Context, expr string) (model.Vector, error) {
	var data struct{ Result model.Vector }
	err := s.get(ctx, "query?query="+url.QueryEscape(expr), &data)
	return data.Result, err
}

// alerts returns the alerts in a state, sorted. Each is its name, followed by its instance or site.
func (s *prometheusServer) alerts(ctx context.Context, state string) (alerts []string, err error) {
	samples, err := s.query(ctx, fmt.Sprintf("ALERTS{alertstate=%q}", state))
	for _, sample := range samples {
		m := sample.Metric
		alerts = append(alerts, strings.TrimSpace(string(m["alertname"]+" "+m["instance"]+m["peer_site"])))
	}
	slices.Sort(alerts)
	return alerts, err
}

// awaitEvaluation waits until every target has been scraped again, and every rule has then been evaluated
// without an error.
func (s *prometheusServer) awaitEvaluation(ctx context.Context) error {
	scraped := fmt.Sprintf("min(timestamp(up)) * 1000 > %d", time.Now().UnixMilli())
	err := awaitEvery(ctx, pollInterval, "a scrape of every target", func() (bool, error) {
		result, err := s.query(ctx, scraped)
		return len(result) > 0, err
	})
	if err != nil {
		return err
	}
	since := time.Now()
	return awaitEvery(ctx, pollInterval, "an evaluation of every rule", func() (bool, error) {
		var data struct {
			Groups []struct {
				Rules []struct {
					Name, LastError string
					LastEvaluation  time.Time
				}
			}
		}
		err := s.get(ctx, "rules", &data)
		for _, g := range data.Groups {
			for _, r := range g.Rules {
				if r.LastEvaluation.Before(since) || r.LastError != "" {
					return false, fmt.Errorf("rule %+v", r)
				}
			}
		}
		return err == nil, err
	})
}
