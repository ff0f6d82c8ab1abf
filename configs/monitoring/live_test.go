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
	"gopkg.in/yaml.v3"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/configs/grafana"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
)

// A live is a cluster at work, and the collector of its traces.
type live struct {
	*demo.Cluster
	collector collector
}

func TestLive(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: starts a whole cluster and Prometheus")
	}
	t.Parallel()
	l := newLive(t)
	l.work(t)
	t.Run("Trace", l.testTrace)
	t.Run("Values", l.testValues)
	eventually(t, func() error { return l.applyPlan(t) })
	t.Run("Selectors", l.testSelectors)
	t.Run("Catalogue", l.testCatalogue)
	t.Run("CheckMetrics", func(t *testing.T) {
		for _, m := range l.Members() {
			promtool(t, scrape(t, m), "check", "metrics")
		}
	})
	t.Run("Prometheus", l.testPrometheus)
}

func newLive(t *testing.T) *live {
	l := new(live)
	traces := httptest.NewServer(&l.collector)
	t.Cleanup(traces.Close)
	backups := t.TempDir()
	key, err := age.GenerateX25519Identity()
	must(t, err)
	l.Cluster, err = demo.New(t.Context(), demo.Options{Cities: []string{"Madrid", "Warsaw"}, Dir: t.TempDir(), Configure: func(s *config.Settings) {
		s.OpenMetrics, s.Traces = true, config.Traces{Endpoint: traces.URL, Sample: 1}
		if filepath.Base(s.Dir) == "m1" {
			s.Backup.Target, s.Backup.Recipients = backups, []string{key.Recipient().String()}
		}
	}}, config.Env{Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	return l
}

// work does what some series wait for.
func (l *live) work(t *testing.T) {
	ctx, here, there := t.Context(), clientOf(t, l.Branches()[0]), clientOf(t, l.Branches()[1])
	made, err := here.Create(ctx, "account", api.Fields{"name": "Acme", "territory": demo.KeyAccounts}, 0)
	must(t, err)
	must(t, l.Settle(ctx))
	seen, _, err := there.Get(ctx, "account", made.Item.ID, client.Asked{})
	must(t, err)
	_, err = here.Patch(ctx, "account", seen.ID, made.Item.Token, api.Fields{"name": "Acme Lda"}, 0)
	must(t, err)
	must(t, l.Settle(ctx))
	_, err = there.Patch(ctx, "account", seen.ID, seen.Token, api.Fields{"name": "Acme SA"}, 0) // a conflict
	must(t, err)
	if _, _, err := here.Get(ctx, "nothing", seen.ID, client.Asked{}); err == nil {
		t.Fatal("a request for nothing is answered")
	}
}

// wish is the fleet as it stands.
const wish = `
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

// applyPlan measures lines and applies a plan, without which there are no metrics of either.
func (l *live) applyPlan(t *testing.T) error {
	ctx, branch := t.Context(), running(t, l.Branches()[0])
	if s, err := l.Rollout(ctx); err != nil || s.Plan != nil { // an earlier try may have lost only its answer
		return err
	}
	leader, err := l.Leader(ctx)
	must(t, err)
	cl := clientOf(t, leader)
	w, err := planfile.Read(strings.NewReader(wish))
	must(t, err)
	rtts, err1 := clientOf(t, l.Branches()[0]).Echo(ctx)
	fleet, err2 := cl.FleetToPlan(ctx)
	if err := errors.Join(err1, err2, branch.ProbeWAN(ctx), cl.RecordWan(ctx, "madrid", []wan.Train{wan.NewTrain(uint32(branch.Identity().Node), rtts)}), w.Adopt(fleet)); err != nil {
		return err
	}
	plan, err := planfile.Make(ctx, w, l.Network().Matrix(), time.Now())
	if err == nil {
		_, err = cl.ApplyPlan(ctx, plan, api.RolloutOptions{})
	}
	return err
}

func running(t *testing.T, m *demo.Member) *server.Node {
	n, err := m.Node()
	must(t, err)
	return n
}

func clientOf(t *testing.T, m *demo.Member) *client.Client {
	token, err := running(t, m).AdminToken()
	must(t, err)
	return &client.Client{BaseURL: "http://" + running(t, m).HTTPAddr(), Token: token}
}

func eventually(t *testing.T, fn func() error) {
	t.Helper()
	tick, limit := time.NewTicker(250*time.Millisecond), time.After(2*time.Minute)
	defer tick.Stop()
	for err := fn(); err != nil; err = fn() {
		select {
		case <-tick.C:
		case <-limit:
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
	body, err := get("http://" + running(t, m).HTTPAddr() + "/metrics")
	must(t, err)
	return body
}

// testValues: what was done at a branch shows in its metrics.
func (l *live) testValues(t *testing.T) {
	branch := l.Branches()[1]
	value := func(series string) float64 {
		m := regexp.MustCompile(`(?m)^tradepost_` + regexp.QuoteMeta(series) + ` (.*)`).FindSubmatch(scrape(t, branch))
		if m == nil {
			t.Fatalf("there is no %s", series)
		}
		v, err := strconv.ParseFloat(string(m[1]), 64)
		must(t, err)
		return v
	}
	growth := map[string]float64{`records{entity="lead"}`: 1, `records_read_total{actor_kind="token"}`: 1, `export_rows_total{actor_kind="token"}`: 1, `authz_denied_total{rule="unauthorized"}`: 1,
		`http_requests_total{code_class="2xx",kind="write"}`: 1, `http_requests_total{code_class="4xx",kind="read"}`: 1}
	for series := range growth {
		growth[series] += value(series)
	}
	cl := clientOf(t, branch)
	_, err := cl.Create(t.Context(), "lead", api.Fields{"last_name": "Reis"}, 0)
	must(t, err)
	must(t, cl.Export(t.Context(), "lead", client.Export{}, io.Discard))
	if _, err := get(cl.BaseURL + "/api/v1/lead"); err == nil {
		t.Error("a stranger is answered")
	}
	eventually(t, func() (all error) {
		for series, want := range growth {
			if got := value(series); got != want {
				all = errors.Join(all, fmt.Errorf("%s is %v, want %v", series, got, want))
			}
		}
		return all
	})
}

// described matches how a prometheus.Desc prints itself, which is all that it tells.
var described = regexp.MustCompile(`fqName: "(tradepost_\w+)", help: ("(?:[^"\\]|\\.)*").*variableLabels: \{(.*?)\}`)

// testCatalogue: the catalogue is what nodes register, whether it has a series yet or not.
func (l *live) testCatalogue(t *testing.T) {
	found := map[string]Metric{}
	union := func(a []string, b ...string) []string {
		return slices.Compact(slices.Sorted(slices.Values(append(a, b...))))
	}
	var scraped []byte
	for _, member := range l.Members() {
		scraped = append(scraped, scrape(t, member)...)
		descs := make(chan *prometheus.Desc, 1000)
		running(t, member).Registry().Describe(descs)
		close(descs)
		for d := range descs {
			if match := described.FindStringSubmatch(d.String()); match != nil {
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
	golden(t, "catalogue.yaml", append([]byte("# Written by TestLive from what nodes register.\n"), b...))
}

type query struct{ expr, legend string }

type object = map[string]any

var catalogue = sync.OnceValue(Catalogue)

// panelQueries returns what Grafana would ask for the dashboards, read from their JSON.
func panelQueries(t *testing.T) (out []query) {
	chosen := strings.NewReplacer("$job", DefaultJob, "$instance", ".*", "$__rate_interval", "1m", "$__range", "1h")
	for _, d := range grafana.Dashboards() {
		var page struct {
			Panels []struct {
				Targets []struct{ Expr, LegendFormat string }
			}
		}
		must(t, json.Unmarshal(d.JSON(), &page))
		for _, p := range page.Panels {
			for _, q := range p.Targets {
				out = append(out, query{chosen.Replace(q.Expr), q.LegendFormat})
			}
		}
	}
	return out
}

// An index holds the labels of each series, by the name of its metric.
type index map[string][]map[string]string

var labelPair = regexp.MustCompile(`(\w+)="([^"]*)"`)

func (x index) add(line string) {
	labels := map[string]string{"job": DefaultJob, "instance": "any"}
	for _, m := range labelPair.FindAllStringSubmatch(line, -1) {
		labels[m[1]] = m[2]
	}
	name := line[:strings.IndexAny(line, "{ ")]
	x[name] = append(x[name], labels)
}

var labelShown = regexp.MustCompile(`\{\{(?: \$labels\.)?(\w+)`)

// check returns the labels of what an expression selects. It is an error if a selector finds no
// series or is not in the catalogue, or if text shows a label that no series has.
func (x index) check(expr, text string) (map[string]string, error) {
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
		if i := slices.IndexFunc(x[name], func(s map[string]string) bool { return selects(filters, s) }); i >= 0 {
			maps.Copy(labels, x[name][i])
		} else {
			err = errors.Join(err, fmt.Errorf("no node has %s", m.AppendString(nil)))
		}
		if strings.HasPrefix(name, "tradepost_") && !*update && !slices.ContainsFunc(catalogue(), func(c Metric) bool {
			return c.Name == name || c.Type == "histogram" && c.Name == name[:strings.LastIndex(name, "_")]
		}) {
			err = errors.Join(err, fmt.Errorf("%s is not in the catalogue", name))
		}
	})
	for _, m := range labelShown.FindAllStringSubmatch(text, -1) {
		if labels[m[1]] == "" {
			err = errors.Join(err, fmt.Errorf("nothing in %s has the label %s", expr, m[1]))
		}
	}
	return labels, err
}

func selects(filters []metricsql.LabelFilter, series map[string]string) bool {
	return !slices.ContainsFunc(filters, func(f metricsql.LabelFilter) bool {
		value, there := series[f.Label]
		matches := value == f.Value || f.IsRegexp && regexp.MustCompile("^(?:"+f.Value+")$").MatchString(value)
		return !there || matches == f.IsNegative
	})
}

// testSelectors: whatever a rule or a panel asks for is in a scrape, with those labels and values.
func (l *live) testSelectors(t *testing.T) {
	t.Parallel()
	rules, panels := allRules(), panelQueries(t)
	eventually(t, func() (all error) {
		x := index{}
		x.add("up 1") // Prometheus makes these two
		x.add(`ALERTS{alertstate="firing"} 1`)
		for _, m := range l.Members() {
			for line := range strings.Lines(string(scrape(t, m))) {
				x.add(line)
			}
		}
		for _, r := range rules {
			labels, err := x.check(r.Expr, r.Annotations["summary"]+r.Annotations["description"])
			if all = errors.Join(all, err); r.Record != "" && err == nil {
				maps.Copy(labels, r.Labels)
				x[r.Record] = append(x[r.Record], labels)
			}
		}
		for _, q := range panels {
			_, err := x.check(q.expr, q.legend)
			all = errors.Join(all, err)
		}
		return all
	})
}
