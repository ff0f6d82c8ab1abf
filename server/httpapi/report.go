package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
)

// reportParams are those of a report; each but expand is a field of a [Summary].
var reportParams = []string{"entity", "group", "measure", "filter", "period", "sort", "limit", "expand", "currency", "rate_date"}

// report answers GET /api/v1/reports?entity=&group=&measure=&filter=&period=&sort=&limit=&expand=&currency=&rate_date=.
// With expand=* the links it groups by are shown with a title, as in records.
func (s *Server) report(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, reportParams...)
	if err != nil {
		return err
	}
	asked, err := summaryOf(q)
	if err != nil {
		return err
	}
	return caller.while(r.Context(), func(ctx context.Context) error {
		return s.answer(w, r, caller.Actor, "report", func(rd *store.Reader, p *page) (int, error) {
			done, err := reports.Run(ctx, s.columns, rd, caller.Actor, asked, s.now())
			if err != nil {
				return 0, err
			}
			v := &view{rd: rd, every: asked.Titles}
			p.body = appendReport(p.body, done, v)
			return done.Scanned, v.err
		})
	})
}

func summaryOf(q params) (api.Summary, error) {
	out := api.Summary{Entity: q.text("entity"), Group: q.text("group"), Measure: q.text("measure"), Filter: q.text("filter"), Period: q.text("period"), Sort: q.text("sort"),
		Titles: q.text("expand") == "*", Currency: q.text("currency"), RateDate: q.text("rate_date")}
	var err error
	if out.Limit, err = q.limit("limit", reports.MaxRows); err != nil {
		return out, err
	}
	if expand := q.text("expand"); expand != "" && expand != "*" {
		return out, app.Invalid("expand", "%q is not *: a report shows all its links with a title, or none", app.Truncate(expand))
	}
	return out, nil
}

// appendReport writes a ReportText, with its links as v shows them.
func appendReport(dst []byte, result reports.Result, v *view) []byte {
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
		panic("httpapi: columns do not encode: " + err.Error())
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
		dst = appendString(append(dst, `,"filter":`...), result.Filter)
	}
	if result.Before != nil {
		dst = appendRow(append(dst, `,"before":`...), result.Before, groups, v)
	}
	if in := result.Def.In; in != nil {
		dst = appendString(append(dst, `,"rate_date":`...), in.Date.String())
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
		panic("httpapi: texts and numbers do not encode: " + err.Error())
	}
	return append(append(dst, `,"unrated":`...), list...)
}

func appendRow(dst []byte, row []crm.Value, groups []report.Group, v *view) []byte {
	dst = append(dst, '[')
	for i, value := range row {
		if i > 0 {
			dst = append(dst, ',')
		}
		if i < len(groups) {
			dst = v.appendValue(dst, groups[i].Path.Field, value)
		} else {
			dst = appendValue(dst, value)
		}
	}
	return append(dst, ']')
}
