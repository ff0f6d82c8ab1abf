package monitoring

import (
	"fmt"
	"strings"
)

// An objective says what share of some events is to be good at each node, over 30 days.
type objective struct {
	name    string
	budget  float64  // the share that may be bad
	good    string   // selects a counter
	all     []string // select counters that add up to all events
	symptom string
	remedy  string
}

// Whole bounds are written 10 or 10.0, by the format of the scrape and the version of Prometheus.
var objectives = []objective{
	{"Availability", 0.001, `tradepost_http_requests_total{kind="read",code_class!="5xx"}`, []string{`tradepost_http_requests_total{kind="read"}`},
		"reads fail", "The dashboard of the site names the routes. `tradepost status` there says whether the node is ready, and its log has each fault with its request id. Reads that demand the leader fail while the line is down. If the node itself is ill, send its clients elsewhere with `tradepost node drain`."},
	{"Latency", 0.01, `tradepost_query_duration_seconds_bucket{kind=~"point|list|search",le="0.1"}`, []string{`tradepost_query_duration_seconds_count{kind=~"point|list|search"}`},
		"reads take over 100 ms", "See rows scanned, processor and memory on the dashboard of the site. Many rows: a list is filtered or sorted by a field without an index (docs/customize.md). Few rows: the machine is busy, as with an import (`tradepost job list`), or its files do not fit its memory."},
	{"Freshness", 0.01, `tradepost_read_staleness_seconds_bucket{consistency="bounded",le=~"15(.0)?"}`, []string{`tradepost_read_staleness_seconds_count{consistency="bounded"}`, `tradepost_read_bounded_rejected_total`},
		"bounded reads are refused or over 15 s old", "`tradepost status` there says how far behind the node is and who serves it; look at that line, and at the relay if it is one. If the node is well, a program allows its reads more than 15 s: have it ask for less, or for local reads."},
	{"Shipping", 0.01, `tradepost_outbox_ship_duration_seconds_bucket{line="up",le=~"10(.0)?"}`, []string{`tradepost_outbox_ship_duration_seconds_count{line="up"}`},
		"edits take over 10 s to the masters though the line is up", "At one site: an import fills the line (`tradepost job list`), or the line loses packets (dashboard WAN). At all sites: see commit time on the dashboard of the masters. An exemplar of the panel leads to the trace of such an edit."},
}

// An Objective is a service level objective, as a dashboard shows it.
type Objective struct {
	Name         string
	Budget       float64 // the share of events that may be bad, from 0 to 1
	HourlyErrors string  // PromQL selector of the recorded share of bad events in the last hour
}

// Objectives returns the service level objectives that [Rules] records.
func Objectives() (out []Objective) {
	for _, o := range objectives {
		out = append(out, Objective{o.name, o.budget, o.recorded(errorRatio, "1h")})
	}
	return out
}

// A burn is a rate at which the budget goes, as a multiple of that at which it lasts 30 days. The
// long window shows that it matters, the short one that it still goes on (Beyer et al., The Site
// Reliability Workbook, chapter 5).
type burn struct {
	factor      float64
	long, short string
}

// minEvents in the long window keep one failure at a quiet branch from calling anybody.
const minEvents = 100

const (
	errorRatio = "instance:tradepost_slo_errors:ratio_rate"
	eventCount = "instance:tradepost_slo_events:increase"
)

func objectiveRules() Group {
	g := Group{Name: "tradepost-objectives"}
	for _, o := range objectives {
		for _, window := range []string{"5m", "30m", "1h", "6h", "3d"} {
			g.Rules = append(g.Rules, o.record(window)...)
		}
		g.Rules = append(g.Rules,
			o.alert("BurnsFast", "page", "2m", "five days", burn{14.4, "1h", "5m"}, burn{6, "6h", "30m"}),
			o.alert("BurnsSlowly", "ticket", "1h", "the month", burn{1, "3d", "6h"}))
	}
	return g
}

func (o objective) label() string { return strings.ToLower(o.name) }

func (o objective) recorded(name, window string) string {
	return fmt.Sprintf("%s%s{slo=%q}", name, window, o.label())
}

func (o objective) record(window string) []Rule {
	count := func(selectors ...string) string {
		var terms []string
		for _, s := range selectors {
			terms = append(terms, fmt.Sprintf("sum by (job, instance) (increase(%s[%s]))", s, window))
		}
		return strings.Join(terms, " + ")
	}
	labels := map[string]string{"slo": o.label()}
	return []Rule{
		{Record: eventCount + window, Labels: labels, Expr: count(o.all...)},
		{Record: errorRatio + window, Labels: labels, Expr: fmt.Sprintf("1 - %s / on (job, instance) (%s > 0)", count(o.good), o.recorded(eventCount, window))},
	}
}

func (o objective) alert(suffix, severity, wait, lasts string, burns ...burn) Rule {
	var either []string
	for _, b := range burns {
		limit := fmt.Sprintf("%g * %g", b.factor, o.budget)
		either = append(either, fmt.Sprintf("(%s > %s and %s > %s and %s > %d)",
			o.recorded(errorRatio, b.long), limit, o.recorded(errorRatio, b.short), limit, o.recorded(eventCount, b.long), minEvents))
	}
	return Rule{Alert: o.name + suffix, Expr: strings.Join(either, "\nor "), For: wait, Labels: map[string]string{"severity": severity}, Annotations: map[string]string{
		"summary":     "at {{ $labels.instance }}, {{ $value | humanizePercentage }} of " + o.symptom,
		"impact":      fmt.Sprintf("The objective allows %g %%. At this rate a month's error budget is gone within %s.", 100*o.budget, lasts),
		"description": o.remedy,
	}}
}
