package reports

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// Input is the input of Report.
type Input struct {
	Entity   string `query:"entity" required:"true" doc:"Whose records are counted"`
	Group    string `query:"group" doc:"Paths to group by, as account.name,order_date:month"`
	Measure  string `query:"measure" doc:"Aggregates, as count,sum(amount) as total"`
	Filter   string `query:"filter" doc:"Condition on the records"`
	Period   string `query:"period" doc:"A date field and a period, as close_date:this_month"`
	Sort     string `query:"sort" doc:"Columns to sort by"`
	Limit    int    `query:"limit" minimum:"1" maximum:"10000" doc:"Maximum number of rows"`
	Expand   string `query:"expand" enum:"*" doc:"Return links with the title of their target"`
	Currency string `query:"currency" doc:"Convert all amounts to this currency, such as EUR; own for the organization's"`
	RateDate string `query:"rate_date" doc:"Path to the date whose exchange rate applies"`
}

func (in Input) summary() api.Summary {
	return api.Summary{Entity: in.Entity, Group: in.Group, Measure: in.Measure, Filter: in.Filter, Period: in.Period, Sort: in.Sort, Limit: in.Limit,
		Titles: in.Expand == "*", Currency: in.Currency, RateDate: in.RateDate}
}

// Report groups, counts and sums the records that the caller may see.
func (s *Service) Report(ctx context.Context, c *app.Call, in Input) (app.JSON[api.ReportText], error) {
	if in.Entity == "attention" { // the web app counts the open review items all the time
		c.Routine()
	}
	return slowQuery(ctx, c, func(ctx context.Context, rd *app.Reader) (app.JSON[api.ReportText], error) {
		done, err := s.run(ctx, rd, in.summary())
		if err != nil {
			return nil, err
		}
		v := &app.Encoder{Reader: rd, ExpandAll: in.summary().Titles}
		out := appendReport(rd.Buffer, done, v)
		return out, v.Err
	})
}

// appendReport writes a ReportText, with its links as v shows them.
func appendReport(dst []byte, result computed, v *app.Encoder) []byte {
	groups := result.Def.Groups
	columns := make([]api.ColumnText, 0, len(result.Columns))
	for _, c := range result.Columns {
		text := api.ColumnText{Name: c.Name, Kind: c.Kind.String()}
		if c.Bucket != report.Exact {
			text.Bucket = c.Bucket.String()
		}
		columns = append(columns, text)
	}
	head, err := json.Marshal(columns)
	if err != nil {
		panic("reports: columns do not encode: " + err.Error())
	}
	dst = append(append(dst, `{"columns":`...), head...)
	dst = append(dst, `,"rows":[`...)
	for i, row := range result.Rows {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendRow(dst, row, groups, v)
	}
	dst = appendRow(append(dst, `],"totals":`...), result.Totals, groups, v)
	dst = strconv.AppendInt(append(dst, `,"scanned":`...), int64(result.Scanned), 10)
	dst = strconv.AppendInt(append(dst, `,"mixed":`...), int64(result.Mixed), 10)
	if result.Omitted > 0 {
		dst = strconv.AppendInt(append(dst, `,"omitted":`...), int64(result.Omitted), 10)
	}
	if result.Filter != "" {
		dst = app.AppendString(append(dst, `,"filter":`...), result.Filter)
	}
	if result.Before != nil {
		dst = appendRow(append(dst, `,"before":`...), result.Before, groups, v)
	}
	if in := result.Def.In; in != nil {
		dst = app.AppendString(append(dst, `,"rate_date":`...), in.Date.String())
		dst = appendUnrated(dst, result.Unrated)
	}
	return append(dst, '}')
}

func appendUnrated(dst []byte, left []report.Unrated) []byte {
	if len(left) == 0 {
		return dst
	}
	var out []api.UnratedText
	for _, u := range left {
		out = append(out, api.UnratedText{Currency: u.Currency, Records: u.Records, First: u.First.String(), Last: u.Last.String()})
	}
	list, err := json.Marshal(out)
	if err != nil {
		panic("reports: texts and numbers do not encode: " + err.Error())
	}
	return append(append(dst, `,"unrated":`...), list...)
}

func appendRow(dst []byte, row []crm.Value, groups []report.Group, v *app.Encoder) []byte {
	dst = append(dst, '[')
	for i, value := range row {
		if i > 0 {
			dst = append(dst, ',')
		}
		if i < len(groups) {
			if f := groups[i].Path.Field; f.Kind == crm.Link || f.ID == crm.FieldIDField {
				v.Reader.DiscloseText(value.String())
			}
			dst = v.Value(dst, groups[i].Path.Field, value)
		} else {
			dst = app.AppendValue(dst, value)
		}
	}
	return append(dst, ']')
}
