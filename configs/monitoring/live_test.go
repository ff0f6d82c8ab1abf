//go:build e2e

package monitoring

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/VictoriaMetrics/metricsql"
	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/configs/grafana"
	"github.com/tradepost-crm/tradepost/fleet/planner"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
)

// A liveCluster is a running cluster with a collector for its traces.
type liveCluster struct {
	*demo.Cluster
	collector collector
}

func TestLive(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: starts a whole cluster and Prometheus")
	}
	t.Parallel()
	l := newLiveCluster(t)
	l.generateTraffic(t)
	t.Run("Trace", l.testTrace)
	t.Run("Values", l.testValues)
	eventually(t, func() error { return l.applyPlan(t) })
	t.Run("Selectors", l.testSelectors)
	t.Run("Catalog", l.testCatalog)
	t.Run("Buckets", l.testBuckets)
	t.Run("CheckMetrics", func(t *testing.T) {
		for _, m := range l.Members() {
			promtool(t, scrape(t, m), "check", "metrics")
		}
	})
	t.Run("Prometheus", l.testPrometheus)
}

func newLiveCluster(t *testing.T) *liveCluster {
	l := new(liveCluster)
	traces := httptest.NewServer(&l.collector)
	t.Cleanup(traces.Close)
	backups, sameDisk := t.TempDir(), t.TempDir()
	key, err := age.GenerateX25519Identity()
	must(t, err)
	l.Cluster, err = demo.New(t.Context(), demo.Options{Cities: []string{"Madrid", "Warsaw"}, Dir: t.TempDir(), Configure: func(s *config.Settings) {
		s.PublicMetrics, s.Traces = true, config.Traces{Endpoint: traces.URL, Sample: 1}
		if filepath.Base(s.Dir) == "m1" {
			s.Backup.Target, s.Backup.Recipients = backups, []string{key.Recipient().String()}
		}
		if strings.HasSuffix(s.Dir, "warsaw") { // so that one node reports a problem
			s.Backup.Target = sameDisk
		}
	}}, config.Env{Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	return l
}

// generateTraffic sends requests that cause edits, a conflict and an error. Some series exist only after
// these have happened.
func (l *liveCluster) generateTraffic(t *testing.T) {
	ctx, first, second := t.Context(), clientOf(t, l.Branches()[0]), clientOf(t, l.Branches()[1])
	leader, err := l.Leader(ctx)
	must(t, err)
	metricsOnly := api.Fields{"name": "prometheus", "until": time.Now().AddDate(0, 6, 0), "token_hash": strings.Repeat("0", 64)}
	_, err = clientOf(t, leader).Records().Create(ctx, "service_account", metricsOnly, 0)
	must(t, err)
	created, err := first.Records().Create(ctx, "account", api.Fields{"name": "Acme", "territory": demo.KeyAccountsTerritory}, 0)
	must(t, err)
	must(t, l.Converge(ctx))
	fetched, _, err := second.Records().Get(ctx, "account", created.Item.ID, client.ReadOptions{})
	must(t, err)
	_, err = first.Records().Patch(ctx, "account", fetched.ID, created.Item.ETag, api.Fields{"name": "Acme Lda"}, 0)
	must(t, err)
	must(t, l.Converge(ctx))
	_, err = second.Records().Patch(ctx, "account", fetched.ID, fetched.ETag, api.Fields{"name": "Acme SA"}, 0) // conflicts with the patch at the first branch
	must(t, err)
	if _, _, err := first.Records().Get(ctx, "nothing", fetched.ID, client.ReadOptions{}); err == nil {
		t.Fatal("request for an unknown entity succeeded, want an error")
	}
}

// placementSpec describes the cluster's current layout.
const placementSpec = `
masters: 3
worth: 1
roles: [{name: application}, {name: platform}]
sites:
  - {name: Amsterdam, must: [application, platform]}
  - {name: London, must: [application, platform]}
  - {name: Paris, must: [application, platform]}
  - {name: Madrid, must: [application, platform], master: never}
  - {name: Warsaw, must: [application, platform], master: never}
clients: [{name: Madrid, demand: {application: 1, platform: 1}}]
`

// applyPlan probes the WAN and applies a placement plan, so that the WAN and placement metrics exist.
func (l *liveCluster) applyPlan(t *testing.T) error {
	ctx, branch := t.Context(), nodeOf(t, l.Branches()[0])
	if s, err := l.Rollout(ctx); err != nil || s.Plan != nil { // an earlier attempt may have succeeded although its response was lost
		return err
	}
	leader, err := l.Leader(ctx)
	must(t, err)
	cl := clientOf(t, leader)
	spec, err := planner.Read(strings.NewReader(placementSpec))
	must(t, err)
	rtts, err1 := clientOf(t, l.Branches()[0]).WAN().Echo(ctx)
	fleet, err2 := cl.Placement().PlannerInput(ctx)
	probeErr := branch.ProbeWAN(ctx)
	trains := []wan.Train{wan.NewTrain(uint32(branch.Identity().Node), rtts)}
	submitErr := cl.WAN().Submit(ctx, "madrid", trains)
	if err := errors.Join(err1, err2, probeErr, submitErr, spec.Adopt(fleet)); err != nil {
		return err
	}
	plan, err := planner.Make(ctx, spec, l.Network().Matrix(), time.Now())
	if err == nil {
		_, err = cl.Placement().Apply(ctx, plan, api.RolloutOptions{})
	}
	return err
}

func nodeOf(t *testing.T, m *demo.Member) *server.Node {
	n, err := m.Node()
	must(t, err)
	return n
}

func clientOf(t *testing.T, m *demo.Member) *client.Client {
	token, err := nodeOf(t, m).AdminToken()
	must(t, err)
	return &client.Client{BaseURL: "http://" + nodeOf(t, m).HTTPAddr(), Token: token}
}

func eventually(t *testing.T, fn func() error) {
	t.Helper()
	tick, deadline := time.NewTicker(250*time.Millisecond), time.After(2*time.Minute)
	defer tick.Stop()
	for err := fn(); err != nil; err = fn() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatal(err)
		}
	}
}

func get(url string) ([]byte, error) {
	resp, err := http.Get(url)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", resp.Status, body)
	}
	return body, err
}

func scrape(t *testing.T, m *demo.Member) []byte {
	body, err := get("http://" + nodeOf(t, m).HTTPAddr() + "/metrics")
	must(t, err)
	return body
}

// testValues checks that requests to a replica show up in its metrics.
func (l *liveCluster) testValues(t *testing.T) {
	branch := l.Branches()[1]
	value := func(series string) float64 {
		m := regexp.MustCompile(`(?m)^tradepost_` + regexp.QuoteMeta(series) + ` (.*)`).FindSubmatch(scrape(t, branch))
		if m == nil {
			t.Fatalf("series %s not found", series)
		}
		v, err := strconv.ParseFloat(string(m[1]), 64)
		must(t, err)
		return v
	}
	wantValues := map[string]float64{
		`records{entity="lead"}`:                             1,
		`records_read_total{actor_kind="token"}`:             1,
		`export_rows_total{actor_kind="token"}`:              1,
		`authz_denied_total{rule="unauthorized"}`:            1,
		`http_requests_total{code_class="2xx",kind="write"}`: 1,
		`http_requests_total{code_class="4xx",kind="read"}`:  1,
	}
	for series := range wantValues {
		wantValues[series] += value(series)
	}
	cl := clientOf(t, branch)
	_, err := cl.Records().Create(t.Context(), "lead", api.Fields{"last_name": "Reis"}, 0)
	must(t, err)
	must(t, cl.Exports().Records(t.Context(), "lead", client.Export{}, io.Discard))
	if _, err := get(cl.BaseURL + "/api/v1/lead"); err == nil {
		t.Error("unauthenticated request succeeded, want an error")
	}
	eventually(t, func() (errs error) {
		for series, want := range wantValues {
			if got := value(series); got != want {
				errs = errors.Join(errs, fmt.Errorf("%s is %v, want %v", series, got, want))
			}
		}
		return errs
	})
}

// testBuckets checks that every histogram has enough classic buckets for histogram_quantile.
func (l *liveCluster) testBuckets(t *testing.T) {
	const minBuckets = 10
	counts := map[string]int{}
	for _, m := range l.Members() {
		families, err := nodeOf(t, m).Registry().Gather()
		must(t, err)
		for _, f := range families {
			if h := f.GetMetric()[0].GetHistogram(); h != nil {
				counts[f.GetName()] = len(h.GetBucket())
			}
		}
	}
	for _, m := range catalog() {
		if m.Type == "histogram" && counts[m.Name] < minBuckets {
			t.Errorf("%s has %d classic buckets, want at least %d", m.Name, counts[m.Name], minBuckets)
		}
	}
}

// descPattern parses the output of prometheus.Desc.String, because a Desc has no accessors.
var descPattern = regexp.MustCompile(`fqName: "(tradepost_\w+)", help: ("(?:[^"\\]|\\.)*").*variableLabels: \{(.*?)\}`)

// testCatalog checks that the catalog lists exactly the metrics that nodes register, including those
// without a series yet.
func (l *liveCluster) testCatalog(t *testing.T) {
	found := map[string]Metric{}
	union := func(a []string, b ...string) []string {
		return slices.Compact(slices.Sorted(slices.Values(append(a, b...))))
	}
	var scraped []byte
	for _, member := range l.Members() {
		scraped = append(scraped, scrape(t, member)...)
		descs := make(chan *prometheus.Desc, 1000)
		nodeOf(t, member).Registry().Describe(descs)
		close(descs)
		for d := range descs {
			if match := descPattern.FindStringSubmatch(d.String()); match != nil {
				help, err := strconv.Unquote(match[2])
				must(t, err)
				m := found[match[1]]
				found[match[1]] = Metric{Name: match[1], Help: cmp.Or(m.Help, help), Roles: union(m.Roles, string(member.Role)),
					Labels: union(m.Labels, strings.Fields(strings.ReplaceAll(match[3], ",", " "))...)}
			}
		}
	}
	var list []Metric
	for _, name := range slices.Sorted(maps.Keys(found)) {
		m := found[name]
		m.Type = "gauge"
		if strings.HasSuffix(name, "_total") {
			m.Type = "counter"
		} else if bytes.Contains(scraped, []byte("# TYPE "+name+" histogram")) {
			m.Type = "histogram"
		}
		list = append(list, m)
	}
	b, err := yaml.Marshal(list)
	must(t, err)
	checkGolden(t, "catalog.yaml", append([]byte("# Generated by TestLive from the metrics that nodes register.\n"), b...))
}

type query struct{ expr, legend string }

var catalog = sync.OnceValue(Catalog)

// panelQueries returns the panel queries from the dashboards' JSON, with the Grafana variables
// substituted.
func panelQueries(t *testing.T) (out []query) {
	variables := strings.NewReplacer("$job", Job, "$instance", ".*", "$__rate_interval", "1m", "$__range", "1h")
	for _, d := range grafana.Dashboards() {
		var page struct {
			Panels []struct {
				Targets []struct{ Expr, LegendFormat string }
			}
		}
		must(t, json.Unmarshal(d.JSON(), &page))
		for _, p := range page.Panels {
			for _, q := range p.Targets {
				out = append(out, query{variables.Replace(q.Expr), q.LegendFormat})
			}
		}
	}
	return out
}

// A seriesIndex maps each metric name to the label sets of its series.
type seriesIndex map[string][]map[string]string

var labelPair = regexp.MustCompile(`(\w+)="([^"]*)"`)

func (index seriesIndex) add(line string) {
	labels := map[string]string{"job": Job, "instance": "any"}
	for _, m := range labelPair.FindAllStringSubmatch(line, -1) {
		labels[m[1]] = m[2]
	}
	name := line[:strings.IndexAny(line, "{ ")]
	index[name] = append(index[name], labels)
}

var labelReference = regexp.MustCompile(`\{\{(?: \$labels\.)?(\w+)`)

// check returns the labels of the series that expr selects. It fails if a selector matches no series or is
// not in the catalog, or if text (an alert annotation or a panel legend) refers to a label that none of
// the selected series has.
func (index seriesIndex) check(expr, text string) (map[string]string, error) {
	e, err := metricsql.Parse(expr)
	if err != nil {
		return nil, err
	}
	labels := map[string]string{}
	metricsql.VisitAll(e, func(e metricsql.Expr) {
		m, ok := e.(*metricsql.MetricExpr)
		if !ok {
			return
		}
		name, filters := m.LabelFilterss[0][0].Value, m.LabelFilterss[0][1:]
		if i := slices.IndexFunc(index[name], func(s map[string]string) bool { return matchesFilters(filters, s) }); i >= 0 {
			maps.Copy(labels, index[name][i])
		} else {
			err = errors.Join(err, fmt.Errorf("no series matches %s", m.AppendString(nil)))
		}
		if strings.HasPrefix(name, "tradepost_") && !*update && !slices.ContainsFunc(catalog(), func(c Metric) bool {
			return c.Name == name || c.Type == "histogram" && c.Name == name[:strings.LastIndex(name, "_")]
		}) {
			err = errors.Join(err, fmt.Errorf("%s is not in the catalog", name))
		}
	})
	for _, m := range labelReference.FindAllStringSubmatch(text, -1) {
		if labels[m[1]] == "" {
			err = errors.Join(err, fmt.Errorf("no series in %s has the label %s", expr, m[1]))
		}
	}
	return labels, err
}

func matchesFilters(filters []metricsql.LabelFilter, series map[string]string) bool {
	return !slices.ContainsFunc(filters, func(f metricsql.LabelFilter) bool {
		value, ok := series[f.Label]
		matches := value == f.Value || f.IsRegexp && regexp.MustCompile("^(?:"+f.Value+")$").MatchString(value)
		return !ok || matches == f.IsNegative
	})
}

// testSelectors checks that every selector in a rule or panel matches a scraped series.
func (l *liveCluster) testSelectors(t *testing.T) {
	t.Parallel()
	rules, panels := allRules(), panelQueries(t)
	hostRules := HostRules().Groups[1].Rules // package host checks these against a running host
	rules = slices.DeleteFunc(rules, func(r Rule) bool {
		return slices.ContainsFunc(hostRules, func(h Rule) bool { return h.Alert == r.Alert })
	})
	eventually(t, func() (errs error) {
		index := seriesIndex{}
		index.add("up 1") // Prometheus itself generates up and ALERTS
		for _, r := range rules {
			index.add(fmt.Sprintf(`ALERTS{alertname=%q,alertstate="firing"} 1`, r.Alert))
		}
		for _, m := range l.Members() {
			for line := range strings.Lines(string(scrape(t, m))) {
				index.add(line)
			}
		}
		for _, r := range rules {
			labels, err := index.check(r.Expr, r.Annotations["summary"]+r.Annotations["description"])
			if errs = errors.Join(errs, err); r.Record != "" && err == nil {
				maps.Copy(labels, r.Labels)
				index[r.Record] = append(index[r.Record], labels)
			}
		}
		for _, q := range panels {
			_, err := index.check(q.expr, q.legend)
			errs = errors.Join(errs, err)
		}
		return errs
	})
}
