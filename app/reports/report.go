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

// MaxRows bounds the rows of an answer.
const MaxRows = 10_000

// computed is the result of a report.
type computed struct {
	*report.Result
	Def    *report.Report
	Filter string      // with the period
	Before []crm.Value // totals of the period before, if there is one and nothing is grouped
}

// reportTexts are the parameters whose texts package report reads, by what it says it did.
var reportTexts = map[string]string{"parse groups": "group", "parse measures": "measure", "parse sort": "sort", "parse period": "period", "parse path": "rate_date"}

// parse compiles a report against what the actor may see. before is the filter of the
// previous period, or "" if there is nothing to compare. Periods are relative to now, in the
// actor's time zone.
func parse(rd *store.Reader, actor string, q api.Summary, now time.Time) (out computed, before string, err error) {
	if q.Entity == "" {
		return out, "", app.Invalid("entity", "name the entity whose records are counted")
	}
	if q.RateDate != "" && q.Currency == "" {
		return out, "", app.Invalid("rate_date", "name the currency that amounts are to be shown in")
	}
	e, err := app.EntityOf(rd.Schema(), q.Entity)
	if err != nil {
		return out, "", err
	}
	if _, err := query.Parse(rd.Schema(), e, q.Filter); err != nil {
		return out, "", app.InParam("filter", err) // at the column that its author counts
	}
	zone, err := userZone(rd, actor)
	if err != nil {
		return out, "", err
	}
	period, err := report.ParsePeriod(rd.Schema(), e, q.Period, now.In(zone))
	if err != nil {
		return out, "", atParam(err)
	}
	out.Filter = report.Both(q.Filter, period.Now)
	if out.Def, err = report.Parse(rd.Schema(), e, q.Group, q.Measure, out.Filter, q.Sort, cmp.Or(q.Limit, MaxRows)); err != nil {
		return out, "", atParam(err)
	}
	if q.Currency != "" {
		if err := out.Def.Convert(rd.Schema(), q.Currency, q.RateDate); err != nil {
			return out, "", atParam(err)
		}
	}
	if period.Before == "" || len(out.Def.Groups) > 0 {
		return out, "", nil
	}
	return out, report.Both(q.Filter, period.Before), nil
}

// atParam puts the parameter before the place that an error of package report names.
func atParam(err error) error {
	if param := reportTexts[app.ErrorOf(err).Op]; param != "" {
		return app.InParam(param, err)
	}
	return err
}

// userZone returns the time zone of a user, UTC if it is not known.
func userZone(rd *store.Reader, actor string) (*time.Location, error) {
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

// run computes a report from what the caller sees.
func (s *Service) run(ctx context.Context, rd *app.Reader, q api.Summary) (computed, error) {
	out, before, err := parse(rd.Reader, rd.Actor, q, s.app.Now())
	if err != nil {
		return out, err
	}
	if out.Result, err = s.columns.Run(ctx, rd.Reader, out.Def); err != nil {
		return out, err
	}
	rd.Scanned += out.Scanned
	if q.Limit > 0 {
		out.Omitted = 0 // who asks for the first ten misses nothing
	}
	if before == "" {
		return out, nil
	}
	past := *out.Def
	if past.Where, err = query.Parse(rd.Schema(), past.Entity, before); err != nil {
		return out, err
	}
	result, err := s.columns.Run(ctx, rd.Reader, &past)
	if err != nil {
		return out, err
	}
	out.Before = result.Totals
	return out, nil
}
