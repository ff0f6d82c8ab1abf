package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
)

// maxReportRows bounds the rows of an answer.
const maxReportRows = 10_000

// A ReportText is a report's result as the API writes it. Values are written as
// in records, dates of a bucket by its first day.
type ReportText struct {
	Columns []ColumnText        `json:"columns"`
	Rows    [][]json.RawMessage `json:"rows"`
	Totals  []json.RawMessage   `json:"totals"`            // by column; null for groups
	Scanned int                 `json:"scanned"`           // records looked at
	Mixed   int                 `json:"mixed"`             // records left out because their amounts are of different currencies
	Omitted int                 `json:"omitted,omitempty"` // rows beyond the most that an answer has, if no limit was asked for; totals count them
	Filter  string              `json:"filter,omitempty"`  // of the records that count, with the period
	Before  []json.RawMessage   `json:"before,omitempty"`  // totals of the period before, if there is one and nothing is grouped

	RateDate string        `json:"rate_date,omitempty"` // of amounts in one currency: the path to the day whose rate counts
	Unrated  []UnratedText `json:"unrated,omitempty"`   // records left out because there is no exchange rate for their amounts
}

// An UnratedText tells of records of one currency that a report left out.
type UnratedText struct {
	Currency string `json:"currency"` // empty: their amounts state none
	Records  int    `json:"records"`
	First    string `json:"first,omitempty"` // of their days; empty: they have none
	Last     string `json:"last,omitempty"`
}

// A ColumnText is a column of a report.
type ColumnText struct {
	Name   string `json:"name"`
	Kind   string `json:"kind"`
	Bucket string `json:"bucket,omitempty"` // day, week, month, quarter or year
}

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
			done, err := s.summarise(ctx, rd, caller.Actor, asked)
			if err != nil {
				return 0, err
			}
			v := &view{rd: rd, every: asked.Titles}
			p.body = done.append(p.body, v)
			return done.Scanned, v.err
		})
	})
}

func summaryOf(q params) (Summary, error) {
	out := Summary{Entity: q.text("entity"), Group: q.text("group"), Measure: q.text("measure"), Filter: q.text("filter"), Period: q.text("period"), Sort: q.text("sort"),
		Titles: q.text("expand") == "*", Currency: q.text("currency"), RateDate: q.text("rate_date")}
	var err error
	if out.Limit, err = q.limit("limit", maxReportRows); err != nil {
		return out, err
	}
	if expand := q.text("expand"); expand != "" && expand != "*" {
		return out, invalid("expand", "%q is not *: a report shows all its links with a title, or none", short(expand))
	}
	return out, nil
}

// A summary is a report that was computed.
type summary struct {
	*report.Result
	def    *report.Report
	filter string      // with the period
	before []crm.Value // totals of the period before, if there is one and nothing is grouped
}

// reportTexts are the parameters whose texts package report reads, by what it says it did.
var reportTexts = map[string]string{"parse groups": "group", "parse measures": "measure", "parse sort": "sort", "parse period": "period", "parse path": "rate_date"}

// parse reads a report as the actor may have it, and the filter of the period before.
func (s *Server) parse(rd *store.Reader, actor string, q Summary) (out summary, before string, err error) {
	if q.Entity == "" {
		return out, "", invalid("entity", "name the entity whose records are counted")
	}
	if q.RateDate != "" && q.Currency == "" {
		return out, "", invalid("rate_date", "name the currency that amounts are to be shown in")
	}
	e, err := entityOf(rd.Schema(), q.Entity)
	if err != nil {
		return out, "", err
	}
	if _, err := query.Parse(rd.Schema(), e, q.Filter); err != nil {
		return out, "", under("filter", err) // at the column that its author counts
	}
	zone, err := zoneOf(rd, actor)
	if err != nil {
		return out, "", err
	}
	period, err := report.ParsePeriod(rd.Schema(), e, q.Period, s.now().In(zone))
	if err != nil {
		return out, "", atParam(err)
	}
	out.filter = report.Both(q.Filter, period.Now)
	if out.def, err = report.Parse(rd.Schema(), e, q.Group, q.Measure, out.filter, q.Sort, cmp.Or(q.Limit, maxReportRows)); err != nil {
		return out, "", atParam(err)
	}
	if q.Currency != "" {
		if err := out.def.Convert(rd.Schema(), q.Currency, q.RateDate); err != nil {
			return out, "", atParam(err)
		}
	}
	if period.Before == "" || len(out.def.Groups) > 0 {
		return out, "", nil
	}
	return out, report.Both(q.Filter, period.Before), nil
}

// atParam puts the parameter before the place that an error of package report names.
func atParam(err error) error {
	if param := reportTexts[personal(err).Op]; param != "" {
		return under(param, err)
	}
	return err
}

// zoneOf returns the time zone of a user, UTC if it is not known.
func zoneOf(rd *store.Reader, actor string) (*time.Location, error) {
	e := rd.Schema().Entity("user")
	if e == nil || e.Field("email") == nil || e.Field("time_zone") == nil {
		return time.UTC, nil
	}
	id, ok, err := rd.Lookup(e, e.Field("email"), crm.TextValue(actor))
	if !ok || err != nil {
		return time.UTC, err
	}
	rec, err := rd.Record(e.ID, id)
	if rec == nil || err != nil {
		return time.UTC, err
	}
	zone, err := time.LoadLocation(rec.Value(e.Field("time_zone").ID).Str())
	if err != nil {
		return time.UTC, nil
	}
	return zone, nil
}

// summarise computes a report from what the actor sees.
func (s *Server) summarise(ctx context.Context, rd *store.Reader, actor string, q Summary) (summary, error) {
	out, before, err := s.parse(rd, actor, q)
	if err != nil {
		return out, err
	}
	if out.Result, err = s.columns.Run(ctx, rd, out.def); err != nil {
		return out, err
	}
	if q.Limit > 0 {
		out.Omitted = 0 // who asks for the first ten misses nothing
	}
	if before == "" {
		return out, nil
	}
	past := *out.def
	if past.Where, err = query.Parse(rd.Schema(), past.Entity, before); err != nil {
		return out, err
	}
	result, err := s.columns.Run(ctx, rd, &past)
	if err != nil {
		return out, err
	}
	out.before = result.Totals
	return out, nil
}

// append writes a ReportText, with its links as v shows them.
func (result summary) append(dst []byte, v *view) []byte {
	groups := result.def.Groups
	columns := make([]ColumnText, 0, len(result.Columns))
	for _, c := range result.Columns {
		text := ColumnText{Name: c.Name, Kind: c.Kind.String()}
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
	if result.filter != "" {
		dst = appendString(append(dst, `,"filter":`...), result.filter)
	}
	if result.before != nil {
		dst = appendRow(append(dst, `,"before":`...), result.before, groups, v)
	}
	if in := result.def.In; in != nil {
		dst = appendString(append(dst, `,"rate_date":`...), in.Date.String())
		dst = appendUnrated(dst, result.Unrated)
	}
	return append(dst, '}')
}

func appendUnrated(dst []byte, left []report.Unrated) []byte {
	if len(left) == 0 {
		return dst
	}
	var out []UnratedText
	for _, u := range left {
		out = append(out, UnratedText{u.Currency, u.Records, u.First.String(), u.Last.String()})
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
