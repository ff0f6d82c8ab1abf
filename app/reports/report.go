package reports

import (
	"cmp"
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
)

// MaxRows is the maximum number of rows in a report.
const MaxRows = 10_000

// A computedReport is a report's definition together with its result.
type computedReport struct {
	*report.Result
	Def            *report.Report
	Filter         string      // includes the period's condition
	PreviousTotals []crm.Value // totals of the previous period, if there is one and the report is not grouped
}

// paramByOp maps the Op of a parse error from package report to the query parameter that caused it.
var paramByOp = map[string]string{"parse groups": "group", "parse measures": "measure", "parse sort": "sort", "parse period": "period", "parse path": "rate_date"}

// parse compiles a report query against the schema that the actor can see. previousFilter is the filter
// for the previous period, or "" if the report is not compared with one. Periods are relative to now.
func parse(rd *store.Reader, q api.ReportQuery, calendar report.Calendar, now time.Time) (out computedReport, previousFilter string, err error) {
	if q.Entity == "" {
		return out, "", app.Invalid("entity", "specify the entity to report on")
	}
	if q.RateDate != "" && q.Currency == "" {
		return out, "", app.Invalid("rate_date", "rate_date requires a currency to convert amounts to")
	}
	e, err := app.EntityOf(rd.Schema(), q.Entity)
	if err != nil {
		return out, "", err
	}
	if err := app.CheckFilter(rd.Schema(), e, q.Filter); err != nil {
		return out, "", app.WithParam("filter", err) // parse it separately, so that the error position refers to the caller's filter
	}
	period, err := report.ParsePeriod(rd.Schema(), e, q.Period, calendar, now)
	if err != nil {
		return out, "", withParam(err)
	}
	out.Filter = report.AndFilters(q.Filter, period.Current)
	if out.Def, err = report.Parse(rd.Schema(), e, q.Group, q.Measure, "", q.Sort, cmp.Or(q.Limit, MaxRows)); err != nil {
		return out, "", withParam(err)
	}
	out.Def.Calendar = calendar
	if out.Def.Where, err = query.ParseWith(rd.Schema(), e, out.Filter, app.FilterOptions(rd, calendar.Zone)); err != nil {
		return out, "", err
	}
	if q.Currency != "" {
		if err := out.Def.Convert(rd.Schema(), q.Currency, q.RateDate); err != nil {
			return out, "", withParam(err)
		}
	}
	if period.Previous == "" || len(out.Def.Groups) > 0 {
		return out, "", nil
	}
	return out, report.AndFilters(q.Filter, period.Previous), nil
}

// withParam prefixes the position in an error from package report with the name of the query parameter.
func withParam(err error) error {
	if param := paramByOp[app.ErrorOf(err).Op]; param != "" {
		return app.WithParam(param, err)
	}
	return err
}

// run computes a report from the records that the caller can see.
func (s *Service) run(ctx context.Context, rd *app.Reader, q api.ReportQuery) (computedReport, error) {
	calendar, err := rd.Calendar()
	if err != nil {
		return computedReport{}, err
	}
	out, previousFilter, err := parse(rd.Reader, q, calendar, s.app.Now())
	if err != nil {
		return out, err
	}
	if out.Result, err = s.columnCache.Run(ctx, rd.Reader, out.Def); err != nil {
		return out, err
	}
	rd.RecordsScanned += out.Scanned
	rd.DiscloseRefs(out.Identified...)
	if q.Limit > 0 {
		out.Omitted = 0 // rows beyond an explicit limit are not reported as omitted
	}
	if previousFilter == "" {
		return out, nil
	}
	previous := *out.Def
	if previous.Where, err = query.ParseWith(rd.Schema(), previous.Entity, previousFilter, app.FilterOptions(rd.Reader, calendar.Zone)); err != nil {
		return out, err
	}
	result, err := s.columnCache.Run(ctx, rd.Reader, &previous)
	if err != nil {
		return out, err
	}
	out.PreviousTotals = result.Totals
	return out, nil
}
