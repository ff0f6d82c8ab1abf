// Package report renders a plan for a list of offices as one HTML page with a map and a chart. The page
// has no scripts and loads nothing.
package report

import (
	"bytes"
	_ "embed"
	"fmt"
	"html/template"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/officeplan"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
)

//go:generate go run gen.go ../../../../web/node_modules/world-atlas/land-50m.json

//go:embed report.html
var page string

// Render returns the page for a plan that was made at the given time from the named file.
func Render(p *officeplan.Plan, file string, at time.Time) ([]byte, error) {
	t, err := template.New("report").Funcs(template.FuncMap{
		"amount": officeplan.FormatAmount,
		"millis": officeplan.FormatMillis,
		"px":     func(v float64) string { return fmt.Sprintf("%.1f", v) },
	}).Parse(page)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = t.Execute(&b, map[string]any{
		"Plan": p, "File": file, "Date": at.Format(time.DateOnly),
		"Map": drawMap(p), "Chart": drawChart(p), "Offices": officeRows(p), "Legend": planfile.OutcomeLegend,
	})
	return b.Bytes(), err
}

type officeRow struct {
	officeplan.Office
	Roles string
	Cost  float64
}

func officeRows(p *officeplan.Plan) (rows []officeRow) {
	for _, o := range p.Offices {
		roles, cost := p.NodesIn(o.Name)
		rows = append(rows, officeRow{o, roles, cost})
	}
	return rows
}
