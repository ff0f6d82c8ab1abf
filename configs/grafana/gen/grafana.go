//lint:file-ignore SA1019 Version 1 of the dashboard schema is the one that all supported Grafana releases read.

//go:build grafana

package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/cog/variants"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	statpanel "github.com/grafana/grafana-foundation-sdk/go/stat"
	tablepanel "github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"

	"github.com/tradepost-crm/tradepost/configs/grafana"
	"github.com/tradepost-crm/tradepost/configs/monitoring"
)

// A page is the content of a dashboard.
type page struct {
	nodes string // matcher of tradepost_node_info: which nodes it shows; "": all
	rows  []row
}

// A row is panels of one kind that share the width, under a title unless that is empty.
type row struct {
	title  string
	panels []panel
}

type panel struct {
	kind, title, unit string // kind and unit as Grafana names them
	queries           []query
	steps             []dashboard.Threshold // nil: the value is neither good nor bad
}

type query struct{ expr, legend string }

func chart(title, unit string, queries ...query) panel {
	return panel{kind: "timeseries", title: title, unit: unit, queries: queries}
}

func stat(title, unit, expr string) panel {
	return panel{kind: "stat", title: title, unit: unit, queries: []query{{expr: expr}}}
}

// table shows the labels of each series.
func table(title, expr string) panel {
	return panel{kind: "table", title: title, queries: []query{{expr: expr}}}
}

func (p panel) badFrom(limit float64) panel { return p.coloured("green", limit, "red") }

func (p panel) goodFrom(limit float64) panel { return p.coloured("red", limit, "green") }

func (p panel) coloured(below string, limit float64, above string) panel {
	p.steps = []dashboard.Threshold{{Color: below}, {Color: above, Value: &limit}}
	return p
}

// Of Grafana's grid.
const (
	gridWidth               = 24
	statHeight, chartHeight = 4, 8
)

// schemaVersion is that of Grafana 10.4, which later releases read too.
const schemaVersion = 39

var datasource = common.DataSourceRef{Type: new("prometheus"), Uid: new("${datasource}")}

// render returns the JSON file of a dashboard, which the SDK has validated.
func render(d grafana.Dashboard) ([]byte, error) {
	p, tags := pages[d.Name], []string{"tradepost"}
	b := dashboard.NewDashboardBuilder("Tradepost / "+d.Title).Uid("tradepost-"+d.Name).Description(d.About).Tags(tags).
		Tooltip(dashboard.DashboardCursorSyncCrosshair).Refresh("1m").Time("now-3h", "now").Variables(p.variables()).
		Link(dashboard.NewDashboardLinkBuilder("Tradepost").Type(dashboard.DashboardLinkTypeDashboards).Tags(tags).Icon("dashboard").AsDropdown(true).KeepTime(true))
	var id uint32
	for _, r := range p.rows {
		if r.title != "" {
			id++
			b.WithRow(dashboard.NewRowBuilder(r.title).Id(id))
		}
		for _, panel := range r.panels {
			id++
			b.WithPanel(panel.builder(id, uint32(gridWidth/len(r.panels))))
		}
	}
	built, err := b.Build()
	if err != nil {
		return nil, fmt.Errorf("build dashboard %s: %w", d.Name, err)
	}
	built.SchemaVersion = schemaVersion
	built.Links[0].Placement = nil // above the panels; the SDK's default hides it in a menu
	text, err := json.MarshalIndent(built, "", " ")
	return append(text, '\n'), err
}

func (p page) variables() []cog.Builder[dashboard.VariableModel] {
	values := func(label, matchers string) *dashboard.QueryVariableBuilder {
		query := fmt.Sprintf("label_values(tradepost_node_info{%s}, %s)", strings.TrimSuffix(matchers, ","), label)
		return dashboard.NewQueryVariableBuilder(label).Datasource(datasource).Query(dashboard.StringOrMap{String: &query}).
			Refresh(dashboard.VariableRefreshOnTimeRangeChanged).Sort(dashboard.VariableSortAlphabeticalAsc)
	}
	list := []cog.Builder[dashboard.VariableModel]{dashboard.NewDatasourceVariableBuilder("datasource").Label("data source").Type("prometheus"), values("job", "")}
	if strings.Contains(p.nodes, "$site") {
		list = append(list, values("site", `job="$job"`))
	}
	instance := values("instance", `job="$job",`+p.nodes).Multi(true).IncludeAll(true).Current(dashboard.VariableOption{
		Text: dashboard.StringOrArrayOfString{String: new("All")}, Value: dashboard.StringOrArrayOfString{String: new("$__all")}})
	if p.nodes == "" {
		instance.AllValue(".*") // also nodes that have never answered
	}
	return append(list, instance)
}

// A panelBuilder has the methods that the SDK's builders of all kinds of panel share.
type panelBuilder[B any] interface {
	Id(uint32) B
	Span(uint32) B
	Title(string) B
	Description(string) B
	Unit(string) B
	NoValue(string) B
	Datasource(common.DataSourceRef) B
	Targets([]cog.Builder[variants.Dataquery]) B
}

func describe[B panelBuilder[B]](b B, p panel, id, width uint32) B {
	return b.Id(id).Span(width).Title(p.title).Description(p.help()).Unit(p.unit).NoValue("none").Datasource(datasource).Targets(p.targets())
}

func (p panel) builder(id, width uint32) cog.Builder[dashboard.Panel] {
	switch p.kind {
	case "stat":
		b := describe(statpanel.NewPanelBuilder(), p, id, width).Height(statHeight).
			ColorMode(common.BigValueColorModeNone).GraphMode(common.BigValueGraphModeNone).TextMode(common.BigValueTextModeValue).
			Orientation(common.VizOrientationAuto).ReduceOptions(common.NewReduceDataOptionsBuilder().Calcs([]string{"lastNotNull"}))
		if p.steps != nil {
			b.ColorMode(common.BigValueColorModeValue).Thresholds(dashboard.NewThresholdsConfigBuilder().Mode(dashboard.ThresholdsModeAbsolute).Steps(p.steps))
		}
		return b
	case "table":
		return describe(tablepanel.NewPanelBuilder(), p, id, width).Height(chartHeight).
			WithTransformation(dashboard.DataTransformerConfig{Id: "organize", Options: map[string]any{"excludeByName": map[string]bool{"Time": true, "Value": true}}})
	}
	return describe(timeseries.NewPanelBuilder(), p, id, width).Height(chartHeight).FillOpacity(8).ShowPoints(common.VisibilityModeAuto).AxisSoftMin(0).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending)).
		Legend(common.NewVizLegendOptionsBuilder().ShowLegend(true).DisplayMode(common.LegendDisplayModeList).Placement(common.LegendPlacementBottom).Calcs([]string{}))
}

func (p panel) targets() (out []cog.Builder[variants.Dataquery]) {
	for i, q := range p.queries {
		t := prometheus.NewDataqueryBuilder().RefId(string(rune('A' + i))).Datasource(datasource).Expr(scoped(q.expr))
		switch p.kind {
		case "stat":
			t.Instant()
		case "table":
			t.Instant().Format(prometheus.PromQueryFormatTable)
		default:
			t.LegendFormat(q.legend).Exemplar(strings.Contains(q.expr, "_bucket"))
		}
		out = append(out, t)
	}
	return out
}

// selector matches the name of a metric of the nodes, and the brace behind it.
var selector = regexp.MustCompile(`\b((?:instance:)?(?:tradepost|process|go)_[\w:]+|up\b)(\{|")?`)

// scoped narrows each selector to the nodes that are chosen on the page.
func scoped(expr string) string {
	const scope = `job="$job",instance=~"$instance"`
	return selector.ReplaceAllStringFunc(expr, func(s string) string {
		switch s[len(s)-1] {
		case '"': // the value of a label
			return s
		case '{':
			return s + scope + ","
		}
		return s + "{" + scope + "}"
	})
}

// help says what the catalogue does of the panel's metrics.
func (p panel) help() string {
	used := map[string]bool{}
	for _, q := range p.queries {
		for _, m := range selector.FindAllStringSubmatch(q.expr, -1) {
			used[m[1]] = m[1] != "tradepost_node_info"
		}
	}
	var lines []string
	for _, m := range catalogue {
		if used[m.Name] || used[m.Name+"_bucket"] || used[m.Name+"_count"] {
			lines = append(lines, "`"+m.Name+"`: "+m.Help)
		}
	}
	return strings.Join(lines, "\n\n")
}

var catalogue = monitoring.Catalogue()
