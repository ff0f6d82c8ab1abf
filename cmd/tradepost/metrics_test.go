package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestOperatorMetrics_KeyReadsOnlyMetricsAtEveryMaster(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		masters, dir := servertest.NewTrio(t), filepath.Join(t.TempDir(), "new")
		setUp := func(dir string) (key string) {
			if r := runNow(t, masters.Nodes[1], "operator", "metrics", dir); r.code != cli.ExitOK {
				t.Fatalf("%+v", r)
			}
			servertest.PassTime(time.Second)
			return strings.TrimSpace(string(readFile(t, filepath.Join(dir, "metrics.token"))))
		}
		key := setUp(dir)
		if setUp(dir) != key {
			t.Error("a second run replaced the key")
		}
		var cl *client.Client
		for _, m := range masters.Nodes {
			wantContains(t, string(readFile(t, filepath.Join(dir, "prometheus.yml"))), m.HTTPAddr())
			cl = &client.Client{BaseURL: m.Client.BaseURL, HTTP: m.Client.HTTP, Token: key}
			metrics, err := cl.Diagnostics().Metrics(t.Context())
			must(t, err)
			wantContains(t, string(metrics), `tradepost_metrics_key_expiry_timestamp_seconds{account="prometheus"}`)
			for _, path := range []string{"status", "nodes", "schema", "session", "account"} {
				if err := cl.Do(t.Context(), "GET", "/api/v1/"+path, nil, nil); crm.CodeOf(err) != crm.CodeUnauthorized {
					t.Errorf("%s: got %v, want unauthorized", path, err)
				}
			}
		}
		setUp(t.TempDir())
		if _, err := cl.Diagnostics().Metrics(t.Context()); crm.CodeOf(err) != crm.CodeUnauthorized {
			t.Errorf("the replaced key: got %v, want unauthorized", err)
		}
	})
}

func TestOperatorMetrics_PrometheusAcceptsTheFiles(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil || testing.Short() {
		t.Skip("end-to-end: needs Prometheus")
	}
	t.Parallel()
	dir := t.TempDir()
	r := runNow(t, servertest.NewMaster(t), "operator", "metrics", dir)
	if out, err := exec.Command("promtool", "check", "config", filepath.Join(dir, "prometheus.yml")).CombinedOutput(); err != nil {
		t.Errorf("%+v\n%s", r, out)
	}
	wantContains(t, string(readFile(t, filepath.Join(dir, "dashboards", "tradepost-fleet.json"))), "tradepost_node_health")
}
