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
	nodeMatcher string // label matcher on tradepost_node_info that selects the nodes to show; empty selects all
	rows        []row
}

// A row is a set of panels of one kind that share the dashboard's width. An empty title means no row
// header.
type row struct {
	title  string
	panels []panel
}

type panel struct {
	kind, title, unit string // kind and unit as Grafana names them
	queries           []query
	thresholds        []dashboard.Threshold // values at which a stat panel changes color; nil if it has none
}

type query struct{ expr, legend string }

func chart(title, unit string, queries ...query) panel {
	return panel{kind: "timeseries", title: title, unit: unit, queries: queries}
}

func stat(title, unit, expr string) panel {
	return panel{kind: "stat", title: title, unit: unit, queries: []query{{expr: expr}}}
}

// table returns a table panel that shows the labels of each series of expr.
func table(title, expr string) panel {
	return panel{kind: "table", title: title, queries: []query{{expr: expr}}}
}

func (p panel) badAtOrAbove(limit float64) panel { return p.withThreshold("green", limit, "red") }

func (p panel) goodAtOrAbove(limit float64) panel { return p.withThreshold("red", limit, "green") }

func (p panel) withThreshold(belowColor string, limit float64, aboveColor string) panel {
	p.thresholds = []dashboard.Threshold{{Color: belowColor}, {Color: aboveColor, Value: &limit}}
	return p
}

// Dimensions in Grafana grid units.
const (
	gridWidth               = 24
	statHeight, chartHeight = 4, 8
)

// schemaVersion is the dashboard schema version of Grafana 10.4. Later releases also read it.
const schemaVersion = 39

var datasource = common.DataSourceRef{Type: new("prometheus"), Uid: new("${datasource}")}

// render returns the JSON file of a dashboard, which the SDK has validated.
func render(d grafana.Dashboard) ([]byte, error) {
	p, tags := pages[d.Name], []string{"tradepost"}
	menu := dashboard.NewDashboardLinkBuilder("Tradepost").Type(dashboard.DashboardLinkTypeDashboards).
		Tags(tags).Icon("dashboard").AsDropdown(true).KeepTime(true)
	//nolint:staticcheck // SA1019: Grafana 10.4 cannot read the v2 schema that replaces this one
	b := dashboard.NewDashboardBuilder("Tradepost / "+d.Title).Uid("tradepost-"+d.Name).Description(d.Description).Tags(tags).
		Tooltip(dashboard.DashboardCursorSyncCrosshair).Refresh("1m").Time("now-3h", "now").Variables(p.variables()).
		Link(menu)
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
	model, err := b.Build()
	if err != nil {
		return nil, fmt.Errorf("build dashboard %s: %w", d.Name, err)
	}
	model.SchemaVersion = schemaVersion
	model.Links[0].Placement = nil // show the link above the panels; the SDK's default hides it in a menu
	text, err := json.MarshalIndent(model, "", " ")
	return append(text, '\n'), err
}

func (p page) variables() []cog.Builder[dashboard.VariableModel] {
	values := func(label, matchers string) *dashboard.QueryVariableBuilder {
		query := fmt.Sprintf("label_values(tradepost_node_info{%s}, %s)", strings.TrimSuffix(matchers, ","), label)
		return dashboard.NewQueryVariableBuilder(label).Datasource(datasource).Query(dashboard.StringOrMap{String: &query}).
			Refresh(dashboard.VariableRefreshOnTimeRangeChanged).Sort(dashboard.VariableSortAlphabeticalAsc)
	}
	source := dashboard.NewDatasourceVariableBuilder("datasource").Label("data source").Type("prometheus")
	list := []cog.Builder[dashboard.VariableModel]{source, values("job", "")}
	if strings.Contains(p.nodeMatcher, "$site") {
		list = append(list, values("site", `job="$job"`))
	}
	instance := values("instance", `job="$job",`+p.nodeMatcher).Multi(true).IncludeAll(true).Current(dashboard.VariableOption{
		Text: dashboard.StringOrArrayOfString{String: new("All")}, Value: dashboard.StringOrArrayOfString{String: new("$__all")}})
	if p.nodeMatcher == "" {
		instance.AllValue(".*") // include nodes that were never scraped successfully
	}
	return append(list, instance)
}

// A panelBuilder has the methods that are common to all of the SDK's panel builders.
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

func setCommonOptions[B panelBuilder[B]](b B, p panel, id, width uint32) B {
	return b.Id(id).Span(width).Title(p.title).Description(p.help()).Unit(p.unit).NoValue("none").Datasource(datasource).Targets(p.targets())
}

func (p panel) builder(id, width uint32) cog.Builder[dashboard.Panel] {
	switch p.kind {
	case "stat":
		b := setCommonOptions(statpanel.NewPanelBuilder(), p, id, width).Height(statHeight).
			ColorMode(common.BigValueColorModeNone).GraphMode(common.BigValueGraphModeNone).TextMode(common.BigValueTextModeValue).
			Orientation(common.VizOrientationAuto).ReduceOptions(common.NewReduceDataOptionsBuilder().Calcs([]string{"lastNotNull"}))
		if p.thresholds != nil {
			thresholds := dashboard.NewThresholdsConfigBuilder().Mode(dashboard.ThresholdsModeAbsolute).Steps(p.thresholds)
			b.ColorMode(common.BigValueColorModeValue).Thresholds(thresholds)
		}
		return b
	case "table":
		options := map[string]any{"excludeByName": map[string]bool{"Time": true, "Value": true}}
		return setCommonOptions(tablepanel.NewPanelBuilder(), p, id, width).Height(chartHeight).
			WithTransformation(dashboard.DataTransformerConfig{Id: "organize", Options: options})
	}
	legend := common.NewVizLegendOptionsBuilder().ShowLegend(true).
		DisplayMode(common.LegendDisplayModeList).Placement(common.LegendPlacementBottom).Calcs([]string{})
	return setCommonOptions(timeseries.NewPanelBuilder(), p, id, width).Height(chartHeight).FillOpacity(8).ShowPoints(common.VisibilityModeAuto).AxisSoftMin(0).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending)).
		Legend(legend)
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

// metricNamePattern matches the name of a node metric, and the opening brace or quote that follows it, if
// any.
var metricNamePattern = regexp.MustCompile(`\b((?:instance:)?(?:tradepost|process|go)_[\w:]+|up\b)(\{|")?`)

// scoped restricts each selector in expr to the job and instances selected on the dashboard.
func scoped(expr string) string {
	const scope = `job="$job",instance=~"$instance"`
	return metricNamePattern.ReplaceAllStringFunc(expr, func(s string) string {
		switch s[len(s)-1] {
		case '"': // a label value, not a metric name
			return s
		case '{':
			return s + scope + ","
		}
		return s + "{" + scope + "}"
	})
}

// help returns the catalog's help text for the panel's metrics.
func (p panel) help() string {
	used := map[string]bool{}
	for _, q := range p.queries {
		for _, m := range metricNamePattern.FindAllStringSubmatch(q.expr, -1) {
			used[m[1]] = m[1] != "tradepost_node_info"
		}
	}
	var lines []string
	for _, m := range catalog {
		if used[m.Name] || used[m.Name+"_bucket"] || used[m.Name+"_count"] {
			lines = append(lines, "`"+m.Name+"`: "+m.Help)
		}
	}
	return strings.Join(lines, "\n\n")
}

var catalog = monitoring.Catalog()
