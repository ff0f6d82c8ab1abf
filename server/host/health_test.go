package host

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/configs/monitoring"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
)

func (h *testHost) awaitSeries(series string) {
	h.t.Helper()
	await(h.t, series, func() bool {
		_, body := send("GET", h.Client.BaseURL+"/metrics", "", "Authorization", "Bearer "+auth.MetricsBearer(h.Client.Token))
		return strings.Contains(body, "tradepost_"+series)
	})
}

func TestHealth_FullDisk(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	check(t, h.Client.Diagnostics().Ready(t.Context()))
	h.stop()
	h.disk.Store(&platform.Disk{Total: 1 << 40})
	h.start()
	wantCode(t, h.Client.Diagnostics().Ready(t.Context()), crm.CodeUnavailable)
	h.awaitSeries(`host_problem{code="disk_full"} 2`)

	h.Client.Token = auth.MetricsBearer(h.Client.Token)
	wantCode(t, errOf(h.List(t.Context())), crm.CodeUnauthorized)
}

func TestHealth_OfAClosedOrganization(t *testing.T) {
	slow(t)
	h := newHost(t, func(s *config.Settings) { s.Backup.Target = filepath.Join(t.TempDir(), "not", "mounted") })
	s := newSettings(t)
	must(server.Join(t.Context(), s, branchToken(t, h.add("acme")), quiet))
	_, stopBranch := startNode(t, s)
	h.awaitSeries(`org_branch_cert_expiry_timestamp_seconds{org="acme",site="lisbon"}`)
	h.awaitSeries(`org_backup_failing{org="acme"} 1`)
	stopBranch()
	await(t, "the organization to close", func() bool { return !h.advance(time.Minute, "acme").Open })
	h.stop()
	h.start()
	h.awaitSeries(`org_backup_failing{org="acme"} 1`)
	h.awaitSeries(`org_branch_problem{code="unreachable",org="acme",site="lisbon"} 2`)
	h.awaitSeries(`org_open{org="acme"} 0`)
	got := strings.Join(must(h.List(t.Context()))[0].Problems, "; ")
	if want := "backups are failing; branch lisbon: unreachable"; !strings.HasSuffix(got, want) {
		t.Errorf("got the problems %q, want %q", got, want)
	}
}

func TestAlerts_UseTheMetricsOfAHost(t *testing.T) {
	t.Parallel()
	descs := make(chan *prometheus.Desc, 1000)
	newHost(t).host.metrics.registry.Describe(descs)
	close(descs)
	name, byName := regexp.MustCompile(`tradepost_(org|host)_\w+`), map[string]string{}
	for d := range descs {
		_, byName[name.FindString(d.String())], _ = strings.Cut(d.String(), "variableLabels")
	}
	for _, rule := range monitoring.HostRules().Groups[1].Rules {
		for _, metric := range name.FindAllString(rule.Expr, -1) {
			for _, label := range regexp.MustCompile(`\$labels\.(\w+)`).FindAllStringSubmatch(rule.Annotations["summary"], -1) {
				if label[1] != "instance" && !strings.Contains(byName[metric], label[1]) {
					t.Errorf("%s: the host has no metric %s with the label %s", rule.Alert, metric, label[1])
				}
			}
		}
	}
}
