package cluster

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func nodeTop(c *cli.Env) *cobra.Command {
	view := liveView{orders: []string{"requests", "time", "errors", "route"}}
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show a live view of one node's load",
		Long: `Show the CPU usage, memory usage and requests per route of the node at --addr, based on
its metrics. Rates cover the time since the last refresh. For all nodes, use "tradepost
operator top".

Keys: ` + liveKeys,
		Example: "  tradepost node top --addr https://lisbon.example.com --sort time",
		Args:    cli.Want(),
	}
	view.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		var before *nodeCounters
		return showLive(cmd.Context(), c, view, func(ctx context.Context) (frame, error) {
			text, err := api.Scrape(ctx)
			if err != nil {
				return nil, err
			}
			now, err := readCounters(text, c.Now())
			if err != nil {
				return nil, cli.Failed("read the metrics of", api.BaseURL, err)
			}
			f := now.since(cmp.Or(before, now))
			before = now
			err = api.Status(ctx, &f.Status)
			return f, err
		})
	}
	return cmd
}

// nodeCounters are a node's metrics at one point in time.
type nodeCounters struct {
	at     time.Time
	values map[string]float64 // counters and gauges by name, summed over their labels
	routes map[string]routeCounters
}

type routeCounters struct {
	count, seconds float64
	classes        map[string]float64  // request count by HTTP status class
	within         map[float64]float64 // cumulative request count by latency bucket bound, in seconds
}

func readCounters(text []byte, at time.Time) (*nodeCounters, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	c := &nodeCounters{at, map[string]float64{}, map[string]routeCounters{}}
	for name, family := range families {
		for _, m := range family.Metric {
			c.values[name] += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	for _, m := range families["tradepost_http_request_duration_seconds"].GetMetric() {
		labels := map[string]string{}
		for _, l := range m.Label {
			labels[l.GetName()] = l.GetValue()
		}
		name, h := labels["method"]+" "+labels["route"], m.GetHistogram()
		r, ok := c.routes[name]
		if !ok {
			r.classes, r.within = map[string]float64{}, map[float64]float64{}
		}
		r.count, r.seconds = r.count+float64(h.GetSampleCount()), r.seconds+h.GetSampleSum()
		r.classes[labels["code_class"]] += float64(h.GetSampleCount())
		for _, b := range h.GetBucket() {
			r.within[b.GetUpperBound()] += float64(b.GetCumulativeCount())
		}
		c.routes[name] = r
	}
	return c, nil
}

// A nodeFrame is a node's activity between two polls.
type nodeFrame struct {
	At         time.Time   `json:"at"`
	Status     api.Status  `json:"status"`
	Cores      float64     `json:"cores"` // CPU seconds per second
	Memory     int64       `json:"memory_bytes"`
	Goroutines int         `json:"goroutines"`
	InFlight   int         `json:"in_flight"`
	Routes     []routeLoad `json:"routes"` // routes with at least one request since startup
}

// A routeLoad summarizes the requests to a route. Rates are per second.
type routeLoad struct {
	Route    string  `json:"route"`
	Requests float64 `json:"requests"`
	Refused  float64 `json:"refused"` // 4xx responses
	Failed   float64 `json:"failed"`  // 5xx responses
	Mean     float64 `json:"mean_ms,omitempty"`
	P95      float64 `json:"p95_at_most_ms,omitempty"` // upper bound of the bucket; omitted if there were no requests or p95 exceeds all buckets
	Total    int     `json:"total"`                    // since the node started
}

func (c *nodeCounters) since(before *nodeCounters) nodeFrame {
	seconds := max(c.at.Sub(before.at), time.Millisecond).Seconds()
	rate := func(now, then float64) float64 { return max(0, now-then) / seconds } // counters reset on restart
	const cpu = "process_cpu_seconds_total"
	f := nodeFrame{At: c.at, Cores: rate(c.values[cpu], before.values[cpu]), Memory: int64(c.values["process_resident_memory_bytes"]),
		Goroutines: int(c.values["go_goroutines"]), InFlight: int(c.values["tradepost_http_requests_in_flight"])}
	for _, name := range slices.Sorted(maps.Keys(c.routes)) {
		r, was := c.routes[name], before.routes[name]
		load := routeLoad{Route: name, Total: int(r.count), Requests: rate(r.count, was.count),
			Refused: rate(r.classes["4xx"], was.classes["4xx"]), Failed: rate(r.classes["5xx"], was.classes["5xx"])}
		if load.Requests > 0 {
			load.Mean, load.P95 = 1000*rate(r.seconds, was.seconds)/load.Requests, 1000*r.p95(was)
		}
		if r.count > 0 {
			f.Routes = append(f.Routes, load)
		}
	}
	return f
}

// p95 returns the smallest bucket bound, in seconds, that covers 95% of the requests since before. It
// returns 0 if there is none.
func (r routeCounters) p95(before routeCounters) float64 {
	for _, bound := range slices.Sorted(maps.Keys(r.within)) {
		if r.within[bound]-before.within[bound] >= 0.95*(r.count-before.count) && !math.IsInf(bound, 1) {
			return bound
		}
	}
	return 0
}

func (f nodeFrame) draw(order string) (head []string, table *cli.Grid, alarming []bool) {
	weight := func(r routeLoad) float64 {
		return map[string]float64{"requests": r.Requests, "time": r.Requests * r.Mean, "errors": r.Refused + r.Failed}[order]
	}
	table = cli.Columns("route", "req/s", "4xx/s", "5xx/s", "mean ms", "p95 ms", "total")
	table.Right = []int{1, 2, 3, 4, 5, 6}
	for _, r := range slices.SortedStableFunc(slices.Values(f.Routes), func(a, b routeLoad) int { return cmp.Compare(weight(b), weight(a)) }) {
		mean, p95 := "-", "-"
		if r.Requests > 0 {
			mean, p95 = millisText(r.Mean), ">max"
		}
		if r.P95 > 0 {
			p95 = fmt.Sprintf("≤%g", r.P95)
		}
		table.Add(r.Route, fmt.Sprintf("%.1f", r.Requests), fmt.Sprintf("%.1f", r.Refused), fmt.Sprintf("%.1f", r.Failed), mean, p95, r.Total)
		alarming = append(alarming, r.Failed > 0)
	}
	s := f.Status
	first := fmt.Sprintf("%s   node %d at %s, %s, %s   rev %d, lag %s", f.At.Format(time.TimeOnly), s.Node, s.Site, s.Role, cmp.Or(s.NotReady, "ready"), s.Head, ago(s.LagSeconds))
	if s.ReplicaStatus != nil {
		first += fmt.Sprintf("   %s pending", cli.Count(s.Outbox.Entries, "edit"))
	}
	return []string{first, fmt.Sprintf("cpu %.0f %%   memory %s   %s   %s in flight", 100*f.Cores, cli.Size(f.Memory), cli.Count(f.Goroutines, "goroutine"), cli.Count(f.InFlight, "request"))}, table, alarming
}
