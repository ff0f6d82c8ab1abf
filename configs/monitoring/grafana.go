package monitoring

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"sync"
)

// A Dashboard is one page for Grafana.
type Dashboard struct {
	Name  string // in the command line, the file's name and the uid
	Title string
	About string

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
	steps             []object // thresholds; nil: the value is neither good nor bad
}

type query struct{ expr, legend string }

type object = map[string]any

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
	p.steps = []object{{"color": below, "value": nil}, {"color": above, "value": limit}}
	return p
}

// Of Grafana's grid.
const (
	gridWidth               = 24
	statHeight, chartHeight = 4, 8
)

var datasource = object{"type": "prometheus", "uid": "${datasource}"}

// JSON returns the dashboard for import or provisioning, in the schema of Grafana 10.4, which
// later ones read. Data source and job are chosen on the page.
func (d Dashboard) JSON() []byte {
	b, err := json.MarshalIndent(object{
		"uid": "tradepost-" + d.Name, "title": "Tradepost / " + d.Title, "description": d.About, "tags": []string{"tradepost"},
		"schemaVersion": 39, "editable": true, "graphTooltip": 1, "refresh": "1m", "time": object{"from": "now-3h", "to": "now"},
		"links": []object{{"type": "dashboards", "title": "Tradepost", "tags": []string{"tradepost"}, "asDropdown": true, "keepTime": true,
			"icon": "dashboard", "tooltip": "", "includeVars": false, "targetBlank": false}},
		"annotations": object{}, "templating": object{"list": d.variables()}, "panels": d.layOut(),
	}, "", " ")
	if err != nil {
		panic("monitor: a dashboard does not encode: " + err.Error())
	}
	return append(b, '\n')
}

func (d Dashboard) variables() []object {
	values := func(label, matchers string) object {
		return object{"name": label, "type": "query", "datasource": datasource, "refresh": 2, "sort": 1,
			"query": fmt.Sprintf("label_values(tradepost_node_info{%s}, %s)", strings.TrimSuffix(matchers, ","), label)}
	}
	list := []object{{"name": "datasource", "label": "data source", "type": "datasource", "query": "prometheus"}, values("job", "")}
	if strings.Contains(d.nodes, "$site") {
		list = append(list, values("site", `job="$job"`))
	}
	instance := values("instance", `job="$job",`+d.nodes)
	instance["multi"], instance["includeAll"], instance["current"] = true, true, object{"text": "All", "value": "$__all"}
	if d.nodes == "" {
		instance["allValue"] = ".*" // also nodes that have never answered
	}
	return append(list, instance)
}

func (d Dashboard) layOut() (out []object) {
	y := 0
	place := func(o object, x, w, h int) {
		o["id"], o["gridPos"] = len(out)+1, object{"x": x, "y": y, "w": w, "h": h}
		out = append(out, o)
	}
	for _, r := range d.rows {
		if r.title != "" {
			place(object{"type": "row", "title": r.title, "collapsed": false, "panels": []object{}}, 0, gridWidth, 1)
			y++
		}
		w, h := gridWidth/len(r.panels), chartHeight
		if r.panels[0].kind == "stat" {
			h = statHeight
		}
		for i, p := range r.panels {
			place(p.encode(), i*w, w, h)
		}
		y += h
	}
	return out
}

func (p panel) encode() object {
	defaults := object{"unit": p.unit, "noValue": "none"}
	o := object{"type": p.kind, "title": p.title, "description": p.help(), "datasource": datasource, "targets": p.targets(), "fieldConfig": object{"defaults": defaults, "overrides": []object{}}}
	switch p.kind {
	case "timeseries":
		defaults["custom"] = object{"fillOpacity": 8, "showPoints": "auto", "axisSoftMin": 0}
		o["options"] = object{"tooltip": object{"mode": "multi", "sort": "desc"}, "legend": object{"showLegend": true, "displayMode": "list", "placement": "bottom", "calcs": []string{}}}
	case "stat":
		colour := "none"
		if p.steps != nil {
			colour, defaults["thresholds"] = "value", object{"mode": "absolute", "steps": p.steps}
		}
		o["options"] = object{"colorMode": colour, "graphMode": "none", "orientation": "auto", "justifyMode": "auto", "textMode": "value", "wideLayout": true,
			"showPercentChange": false, "percentChangeColorMode": "standard", "reduceOptions": object{"calcs": []string{"lastNotNull"}}}
	case "table":
		o["transformations"] = []object{{"id": "organize", "options": object{"excludeByName": object{"Time": true, "Value": true}}}}
	}
	return o
}

func (p panel) targets() (out []object) {
	for i, q := range p.queries {
		t := object{"refId": string(rune('A' + i)), "datasource": datasource, "expr": scoped(q.expr)}
		if p.kind == "timeseries" {
			t["legendFormat"], t["exemplar"] = q.legend, strings.Contains(q.expr, "_bucket")
		} else {
			t["instant"] = true
		}
		if p.kind == "table" {
			t["format"] = "table"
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
	for _, m := range catalogue() {
		if used[m.Name] || used[m.Name+"_bucket"] || used[m.Name+"_count"] {
			lines = append(lines, "`"+m.Name+"`: "+m.Help)
		}
	}
	return strings.Join(lines, "\n\n")
}

var catalogue = sync.OnceValue(Catalogue)
