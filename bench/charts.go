package main

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/go-analyze/charts"
)

// A chart is a horizontal bar chart on the results page.
type chart struct{ file, title string }

var (
	userChart      = chart{"user.svg", "What a branch user waits for, p50 in milliseconds (lower is better)"}
	listChart      = chart{"lists.svg", "Lists over the network, p50 in milliseconds (lower is better)"}
	readChart      = chart{"reads.svg", "Reads, p50 in microseconds (lower is better)"}
	reportChart    = chart{"reports.svg", "Reports, p50 in milliseconds (lower is better)"}
	writeChart     = chart{"writes.svg", "Durable local writes per second (higher is better)"}
	sustainedChart = chart{"sustained.svg", "Sustained writes per second, 64 clients (higher is better)"}
	growthChart    = chart{"growth.svg", "Cost relative to the smallest size (lower is better)"}
	fleetChart     = chart{"replicas.svg", "Milliseconds until every replica has an edit, p50"}
	consensusChart = chart{"consensus.svg", "Writes per second through three nodes (higher is better)"}
)

// plotComparison adds an engine's measurement to the chart that shows the operation, if there is one.
func (b *bench) plotComparison(operation string, clients int, engine string, m measurement) {
	labels := map[string]string{
		opPoint:         "point read",
		opListIndexed:   "list, indexed",
		opListUnindexed: "list, not indexed",
		opList:          "list of contacts",
		opPage:          "record page",
		opRevenue:       "revenue",
		opMonth:         "one month",
		opPipeline:      "pipeline",
		opSaveInProcess: "branch, in process",
		opSaveHTTP:      "branch, over TCP",
		opCommitHTTP:    "three nodes, over TCP",
	}
	switch operation {
	case opPoint, opListIndexed, opListUnindexed, opList, opPage:
		b.plot(readChart, labels[operation], engine, m.p50.Seconds()*1e6)
	case opRevenue, opMonth, opPipeline:
		b.plot(reportChart, labels[operation], engine, m.p50.Seconds()*1e3)
	case opSaveInProcess, opSaveHTTP, opCommitHTTP:
		b.plot(sustainedChart, labels[operation], engine, m.rate)
	case opCommit:
		b.plot(writeChart, fmt.Sprint("clients: ", clients), engine, m.rate)
	case opConsensus:
		b.plot(consensusChart, fmt.Sprint("clients: ", clients), engine, m.rate)
	}
}

// A plot is a chart with its bars. Each category has one bar per series.
type plot struct {
	chart
	categories, series []string
	values             map[[2]string]float64 // by category and series
}

// plot adds a bar to a chart.
func (b *bench) plot(c chart, category, series string, value float64) {
	i := slices.IndexFunc(b.plots, func(p plot) bool { return p.chart == c })
	if i < 0 {
		i, b.plots = len(b.plots), append(b.plots, plot{chart: c, values: map[[2]string]float64{}})
	}
	p := &b.plots[i]
	if !slices.Contains(p.categories, category) {
		p.categories = append(p.categories, category)
	}
	if !slices.Contains(p.series, series) {
		p.series = append(p.series, series)
	}
	p.values[[2]string{category, series}] = value
}

func (p plot) svg() ([]byte, error) {
	categories := slices.Clone(p.categories)
	slices.Reverse(categories) // the library draws the first category at the bottom
	var longest float64
	values := mapSlice(p.series, func(series string) []float64 {
		return mapSlice(categories, func(category string) float64 {
			v, ok := p.values[[2]string{category, series}]
			if !ok {
				return charts.GetNullValue()
			}
			longest = math.Max(longest, v)
			return v
		})
	})
	opt := charts.NewBarChartOptionWithData(values)
	opt.Horizontal = true
	opt.Title.Text = p.title
	opt.Legend = charts.LegendOption{SeriesNames: mapSlice(p.series, padLabel), Offset: charts.OffsetStr{Top: charts.PositionBottom}}
	opt.CategoryAxis.Labels = mapSlice(categories, padLabel)
	opt.ValueAxis[0] = charts.ValueAxisOption{Show: new(false), Min: new(0.0), Max: new(longest * 1.1)} // every bar has a label instead
	for i := range opt.SeriesList {
		opt.SeriesList[i].Label = charts.SeriesLabel{Show: new(true), ValueFormatter: formatBar}
	}
	painter := charts.NewPainter(charts.PainterOptions{OutputFormat: charts.ChartOutputSVG, Width: 760, Height: 110 + len(categories)*(20+20*len(p.series))})
	if err := painter.BarChart(opt); err != nil {
		return nil, err
	}
	return painter.Bytes()
}

// padLabel leaves room for a viewer's font that is wider than the one that the library measures text with.
func padLabel(label string) string { return label + strings.Repeat(" ", 1+len(label)/3) }

func formatBar(v float64) string {
	if v < 1000 {
		return formatNumber(v)
	}
	return formatThousands(v)
}
