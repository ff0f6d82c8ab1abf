package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestMetricsCommands(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new")
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"catalog", "Outbox"}, cli.ExitOK, "tradepost_outbox_rejected_total{reason}  counter, at replica"},
		{[]string{"catalog", "-o", "json"}, cli.ExitOK, `"schema_version"`},
		{[]string{"rules"}, cli.ExitOK, string(readFile(t, "../../configs/prometheus/alerts.yaml"))},
		{[]string{"rules", "--runbooks", "alerts.md"}, cli.ExitUsage, "invalid URL"},
		{[]string{"dashboard", "wan"}, cli.ExitOK, string(readFile(t, "../../configs/grafana/tradepost-wan.json"))},
		{[]string{"dashboard", "van"}, cli.ExitUsage, "fleet, site, masters, wan, crm"},
		{[]string{"dashboard"}, cli.ExitUsage, "--to DIR"},
		{[]string{"dashboard", "--to", dir}, cli.ExitOK, "tradepost-crm.json"},
	} {
		if r := tradepost(t, nil, "", append([]string{"operator", "metrics"}, c.args...)...); r.code != c.code || !strings.Contains(r.stdout+r.stderr, c.want) {
			t.Errorf("%v: exit %d: %.300s%s", c.args, r.code, r.stdout, r.stderr)
		}
	}
	if files, err := filepath.Glob(filepath.Join(dir, "*.json")); len(files) != 5 {
		t.Errorf("got files %v, error %v; want 5 dashboards", files, err)
	}
}
