package analyze

import (
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A csvTable holds the main rows of a result.
type csvTable struct {
	header  string // comma-separated
	rows    [][]string
	omitted int // rows that the query left out
}

func (t *csvTable) add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		switch v := cell.(type) {
		case string:
			row[i] = importer.EscapeFormula(v, crm.Text)
		case float64:
			row[i] = strconv.FormatFloat(v, 'f', -1, 64)
		case *float64:
			if v != nil {
				row[i] = strconv.FormatFloat(*v, 'f', -1, 64)
			}
		default:
			row[i] = fmt.Sprint(v)
		}
	}
	t.rows = append(t.rows, row)
}

func (t *csvTable) write(w io.Writer) error {
	return csv.NewWriter(w).WriteAll(append([][]string{strings.Split(t.header, ",")}, t.rows...))
}

func forecastRows(r api.Forecast) csvTable {
	t := csvTable{header: r.Period + ",actual,forecast,low80,high80,low95,high95,currency"}
	for _, p := range r.History {
		t.add(p.From, p.Value, "", "", "", "", "", r.Currency)
	}
	for _, p := range r.Forecast {
		t.add(p.From, "", p.Value, p.Low80, p.High80, p.Low95, p.High95, r.Currency)
	}
	return t
}

func funnelRows(r api.Funnel) csvTable {
	t := csvTable{header: "stage,reached,conversion,open,lost,skipped,median_days"}
	for _, s := range r.Stages {
		t.add(s.Name, s.Reached.Count, s.Conversion, s.Open.Count, s.Lost.Count, s.Skipped.Count, s.MedianDays)
	}
	t.add("Won", r.WonWithHistory.Count, "", "", "", "", "")
	return t
}

func trendsRows(r api.Trends) csvTable {
	t := csvTable{header: "name,previous,current,change,growth,currency", omitted: r.Omitted}
	for _, g := range slices.Concat(r.Grew, r.Shrank) {
		t.add(g.Name, g.Previous.Value, g.Current.Value, g.Change, g.Growth, r.Currency)
	}
	return t
}

func segmentationRows(r api.Segmentation) csvTable {
	t := csvTable{header: "id,name,segment,rfm,days_since_order,orders,revenue,currency", omitted: r.Customers - len(r.Items)}
	for _, c := range r.Items {
		t.add(c.ID, c.Name, c.Segment, c.RFM, c.Recency, c.Orders, c.Revenue, r.Currency)
	}
	return t
}

func customerValueRows(r api.CustomerValue) csvTable {
	const header = "id,name,segment,days_since_order,orders,revenue,predicted_purchases,predicted_value,churn_risk,currency"
	t := csvTable{header: header, omitted: r.Customers - len(r.Items)}
	for _, c := range r.Items {
		t.add(c.ID, c.Name, c.Segment, c.Recency, c.Orders, c.Revenue, c.Prediction.Purchases, c.Prediction.Value, c.Prediction.Risk, r.Currency)
	}
	return t
}

func ruleRows(r api.AssociationRules) csvTable {
	t := csvTable{header: "if,then,orders,support,confidence,lift", omitted: r.Total - len(r.Items)}
	for _, rule := range r.Items {
		t.add(leftSide(rule), rule.Then.Title, rule.Orders, rule.Support, rule.Confidence, rule.Lift)
	}
	return t
}

func scoreRows(r api.Scores) csvTable {
	t := csvTable{header: "id,name,score,reasons", omitted: r.Total - len(r.Items)}
	for _, item := range r.Items {
		t.add(item.ID, item.Title, item.Score, formatScoreReasons(item.Reasons))
	}
	return t
}
