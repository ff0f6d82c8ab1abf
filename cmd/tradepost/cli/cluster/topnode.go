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
	view := liveView{sortOrders: []string{"requests", "time", "errors", "route"}}
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show a live view of one node's load",
		Long: `Show the CPU usage, memory usage and requests per route of the node at --addr, based on
its metrics. Rates cover the time since the last refresh. For all nodes, use "tradepost
operator top".

Keys: ` + liveKeyHelp,
		Example: "  tradepost node top --addr https://lisbon.example.com --sort time",
		Args:    cli.WantArgs(),
	}
	view.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		var previous *nodeCounters
		return showLive(cmd.Context(), c, view, func(ctx context.Context) (frame, error) {
			text, err := api.Diagnostics().Metrics(ctx)
			if err != nil {
				return nil, err
			}
			current, err := parseCounters(text, c.Now())
			if err != nil {
				return nil, cli.LocalError("read the metrics of", api.BaseURL, err)
			}
			f := current.frameSince(cmp.Or(previous, current))
			previous = current
			err = api.Diagnostics().Status(ctx, &f.Status)
			return f, err
		})
	}
	return cmd
}

// nodeCounters are a node's metrics at one point in time.
type nodeCounters struct {
	at     time.Time
	values map[string]float64 // counters and gauges by metric name, summed over their labels
	routes map[string]routeCounters
}

type routeCounters struct {
	count, totalSeconds float64
	countByStatusClass  map[string]float64  // keyed by HTTP status class, such as "5xx"
	buckets             map[float64]float64 // cumulative request count by latency bucket bound, in seconds
}

func parseCounters(text []byte, at time.Time) (*nodeCounters, error) {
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
			r.countByStatusClass, r.buckets = map[string]float64{}, map[float64]float64{}
		}
		r.count, r.totalSeconds = r.count+float64(h.GetSampleCount()), r.totalSeconds+h.GetSampleSum()
		r.countByStatusClass[labels["code_class"]] += float64(h.GetSampleCount())
		for _, b := range h.GetBucket() {
			r.buckets[b.GetUpperBound()] += float64(b.GetCumulativeCount())
		}
		c.routes[name] = r
	}
	return c, nil
}

// A nodeFrame is a node's activity between two polls.
type nodeFrame struct {
	At          time.Time   `json:"at"`
	Status      api.Status  `json:"status"`
	CPUCores    float64     `json:"cores"` // CPU seconds per second
	MemoryBytes int64       `json:"memory_bytes"`
	Goroutines  int         `json:"goroutines"`
	InFlight    int         `json:"in_flight"`
	Routes      []routeLoad `json:"routes"` // routes with at least one request since startup
}

// A routeLoad summarizes the requests to a route. Rates are per second.
type routeLoad struct {
	Route             string  `json:"route"`
	RequestsPerSecond float64 `json:"requests"`
	ClientErrors      float64 `json:"refused"` // 4xx responses
	ServerErrors      float64 `json:"failed"`  // 5xx responses
	MeanMillis        float64 `json:"mean_ms,omitempty"`
	// The upper bound of the histogram bucket that contains the 95th percentile; omitted if there were no requests
	// or it exceeds all buckets.
	P95Millis float64 `json:"p95_at_most_ms,omitempty"`
	Total     int     `json:"total"` // number of requests since the node started
}

func (c *nodeCounters) frameSince(previous *nodeCounters) nodeFrame {
	seconds := max(c.at.Sub(previous.at), time.Millisecond).Seconds()
	rate := func(current, earlier float64) float64 { return max(0, current-earlier) / seconds } // clamped to 0, because counters reset on restart
	const cpu = "process_cpu_seconds_total"
	f := nodeFrame{At: c.at, CPUCores: rate(c.values[cpu], previous.values[cpu]), MemoryBytes: int64(c.values["process_resident_memory_bytes"]),
		Goroutines: int(c.values["go_goroutines"]), InFlight: int(c.values["tradepost_http_requests_in_flight"])}
	for _, name := range slices.Sorted(maps.Keys(c.routes)) {
		r, previousRoute := c.routes[name], previous.routes[name]
		load := routeLoad{
			Route:             name,
			Total:             int(r.count),
			RequestsPerSecond: rate(r.count, previousRoute.count),
			ClientErrors:      rate(r.countByStatusClass["4xx"], previousRoute.countByStatusClass["4xx"]),
			ServerErrors:      rate(r.countByStatusClass["5xx"], previousRoute.countByStatusClass["5xx"]),
		}
		if load.RequestsPerSecond > 0 {
			load.MeanMillis, load.P95Millis = 1000*rate(r.totalSeconds, previousRoute.totalSeconds)/load.RequestsPerSecond, 1000*r.p95(previousRoute)
		}
		if r.count > 0 {
			f.Routes = append(f.Routes, load)
		}
	}
	return f
}

// p95 returns the smallest bucket bound, in seconds, that covers 95% of the requests since the previous
// sample. It returns 0 if there is none.
func (r routeCounters) p95(previous routeCounters) float64 {
	for _, bound := range slices.Sorted(maps.Keys(r.buckets)) {
		if r.buckets[bound]-previous.buckets[bound] >= 0.95*(r.count-previous.count) && !math.IsInf(bound, 1) {
			return bound
		}
	}
	return 0
}

func (f nodeFrame) draw(order string) (header []string, table *cli.Grid, highlight []bool) {
	sortValue := func(r routeLoad) float64 {
		return map[string]float64{"requests": r.RequestsPerSecond, "time": r.RequestsPerSecond * r.MeanMillis, "errors": r.ClientErrors + r.ServerErrors}[order]
	}
	table = cli.NewGrid("route", "req/s", "4xx/s", "5xx/s", "mean ms", "p95 ms", "total")
	table.RightAligned = []int{1, 2, 3, 4, 5, 6}
	for _, r := range slices.SortedStableFunc(slices.Values(f.Routes), func(a, b routeLoad) int { return cmp.Compare(sortValue(b), sortValue(a)) }) {
		mean, p95 := "-", "-"
		if r.RequestsPerSecond > 0 {
			mean, p95 = formatMillis(r.MeanMillis), ">max"
		}
		if r.P95Millis > 0 {
			p95 = fmt.Sprintf("≤%g", r.P95Millis)
		}
		refused, failed := fmt.Sprintf("%.1f", r.ClientErrors), fmt.Sprintf("%.1f", r.ServerErrors)
		table.Add(r.Route, fmt.Sprintf("%.1f", r.RequestsPerSecond), refused, failed, mean, p95, r.Total)
		highlight = append(highlight, r.ServerErrors > 0)
	}
	s := f.Status
	readiness := cmp.Or(s.NotReady, "ready")
	summary := fmt.Sprintf("%s   node %d at %s, %s, %s   rev %d, lag %s",
		f.At.Format(time.TimeOnly), s.Node, s.Site, s.Role, readiness, s.Revision, formatSeconds(s.LagSeconds))
	if s.ReplicaStatus != nil {
		summary += fmt.Sprintf("   %s pending", cli.FormatCount(s.Outbox.Entries, "edit"))
	}
	goroutines, inFlight := cli.FormatCount(f.Goroutines, "goroutine"), cli.FormatCount(f.InFlight, "request")
	resources := fmt.Sprintf("cpu %.0f %%   memory %s   %s   %s in flight",
		100*f.CPUCores, cli.FormatBytes(f.MemoryBytes), goroutines, inFlight)
	return []string{summary, resources}, table, highlight
}
