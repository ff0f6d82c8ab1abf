package analytics

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics/forecast"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// forecastKind saves only the smoothing parameters and relative errors. The level, trend and season would reveal the
// company's revenue, so each node computes them from the orders that its caller may read.
func (s *Service) forecastKind() Kind {
	return Kind{Name: "forecast", Settings: []string{"measure", "period", "horizon", "filter", "currency", "source"},
		SetDefaults: s.setSource,
		Inputs: func(settings Settings) ([]Selection, error) {
			q, err := forecastQueryOf(settings)
			src, sourceErr := parseSource(q.Source)
			return []Selection{forecastSelection(src, q, time.Unix(0, 0))}, cmp.Or(err, sourceErr)
		},
		Fit: func(ctx context.Context, c *app.Call, settings Settings) (Fit, error) {
			q, err := forecastQueryOf(settings)
			if err != nil {
				return Fit{}, err
			}
			f, err := s.Forecast(ctx, c, q)
			return Fit{Parameters: forecast.Model(f.Method), Records: len(f.History), Backtest: f.Backtest, Note: f.Note}, err
		}}
}

func forecastQueryOf(s Settings) (q api.ForecastQuery, err error) {
	q = api.ForecastQuery{Measure: s["measure"], Period: s["period"], Filter: s["filter"], Currency: s["currency"], AsOf: s["as_of"],
		Source: s["source"]}
	if q.Horizon, err = strconv.Atoi(cmp.Or(s["horizon"], "0")); err != nil {
		return q, app.Invalid("horizon", "%q is not a whole number", app.Truncate(s["horizon"]))
	}
	return completeForecastQuery(q)
}

// completeForecastQuery validates q and fills in the defaults.
func completeForecastQuery(q api.ForecastQuery) (api.ForecastQuery, error) {
	q.Measure, q.Period = cmp.Or(q.Measure, "revenue"), cmp.Or(q.Period, "month")
	f, ok := frequencies[q.Period]
	q.Horizon = cmp.Or(q.Horizon, f.horizon)
	switch {
	case !ok:
		return q, app.Invalid("period", "%q is not a period; use day, week or month", app.Truncate(q.Period))
	case q.Measure != "revenue" && q.Measure != "orders":
		return q, app.Invalid("measure", "%q is not a measure; use revenue or orders", app.Truncate(q.Measure))
	case q.Horizon < 1 || q.Horizon > f.maxHorizon:
		return q, app.Invalid("horizon", "must be from 1 to %d %ss", f.maxHorizon, q.Period)
	}
	return q, nil
}

func forecastSelection(src source, q api.ForecastQuery, asOf time.Time) Selection {
	if q.Measure == "revenue" {
		return src.revenue(asOf, q.Filter, q.Currency)
	}
	return src.dates(asOf, q.Filter)
}

// A forecastInput is what a forecast reads.
type forecastInput struct {
	api.ForecastQuery
	timeline
	saved *Model // nil unless the query names one
	asOf  int64
	sales Frame
}

func (s *Service) readForecast(ctx context.Context, rd *app.Reader, q api.ForecastQuery) (in forecastInput, err error) {
	asOf, isToday, err := pastAsOf(rd, q.AsOf)
	switch {
	case err != nil:
	case q.Model == "":
		in.ForecastQuery, err = completeForecastQuery(q)
	case q != api.ForecastQuery{Model: q.Model, AsOf: q.AsOf}:
		err = app.Invalid("model", "a model has its own settings; combine it only with the as-of date")
	default:
		if in.saved, err = s.FittedByName(rd, "forecast", q.Model); err == nil {
			in.ForecastQuery, err = forecastQueryOf(in.saved.Settings)
		}
	}
	if err != nil {
		return in, err
	}
	in.frequency, in.asOf = frequencies[in.Period], crm.DateValue(asOf).Int()
	if in.openDay = in.asOf; !isToday {
		in.openDay++
	}
	if in.source, err = s.chooseSource(ctx, rd, in.Source, asOf); err != nil {
		return in, err
	}
	if in.calendar, err = rd.Calendar(); err == nil {
		in.sales, err = s.Select(ctx, rd, forecastSelection(in.source, in.ForecastQuery, asOf))
	}
	return in, err
}

// Forecast predicts the revenue or the number of the sales that the caller may read; see source.
// The errors are those of [Service.Select], [Service.FittedByName] and [forecast.Fit].
func (s *Service) Forecast(ctx context.Context, c *app.Call, q api.ForecastQuery) (out api.Forecast, err error) {
	in, err := app.Query(ctx, c, func(rd *app.Reader) (forecastInput, error) { return s.readForecast(ctx, rd, q) })
	if err != nil {
		return out, err
	}
	var amounts report.Vector
	if in.Measure == "revenue" {
		amounts = in.sales.Columns[1]
	}
	y, partial, err := in.series(in.sales.Columns[0].Days, amounts.Numbers)
	if err != nil {
		return out, err
	}
	out = api.Forecast{Measure: in.Measure, Period: in.Period, Currency: in.sales.Currency, MissingRates: in.sales.MissingRates}
	out.SalesBasis = in.source.basis(in.sales)
	for i, total := range y {
		out.History = append(out.History, in.source.period(in.period(i-len(y)), total, in.Filter))
	}
	if begun := (dayRange{in.period(0).first, in.asOf}); begun.first <= begun.last {
		out.Partial = new(in.source.period(begun, partial, in.Filter))
	}
	if err := in.fit(ctx, y, &out); err != nil {
		return out, err
	}
	predictions, err := forecast.Model(out.Method).Predict(y, in.Horizon)
	for i, p := range predictions {
		out.Forecast = append(out.Forecast, api.ForecastPeriod{From: in.period(i).from(), Value: round3(p.Value),
			Low80: round3(p.Low80), High80: round3(p.High80), Low95: round3(p.Low95), High95: round3(p.High95)})
	}
	return out, err
}

// fit sets the method and the back-test of out. The method is the baseline if smoothing does not beat it.
func (in forecastInput) fit(ctx context.Context, y []float64, out *api.Forecast) error {
	if in.saved != nil {
		m, err := Parameters[forecast.Model](in.saved)
		out.Method, out.Backtest, out.Note = api.Smoothing(*m), in.saved.Fit.Backtest, in.saved.Fit.Note
		return err
	}
	m, err := forecast.Fit(ctx, y, in.season)
	if err != nil {
		return err
	}
	out.Method = api.Smoothing(m)
	test, err := forecast.Backtest(ctx, y, in.season, in.Horizon)
	if err != nil {
		out.Note = app.ErrorOf(err).Message
		return ctx.Err()
	}
	m, used := test.Choose(m)
	cases := len(used.Forecasts)
	out.Method = api.Smoothing(m)
	out.Tested = &api.ForecastTest{Horizon: test.Horizon, Coverage: used.Coverage}
	for i := range cases {
		out.Tested.Model = append(out.Tested.Model, round3(test.Model.Forecasts[i]))
		out.Tested.Baseline = append(out.Tested.Baseline, round3(test.Baseline.Forecasts[i]))
	}
	out.Backtest = &api.Backtest{Metric: "wape", Model: test.Model.Error, Baseline: test.Baseline.Error,
		BaselineName: test.Fallback.Baseline, From: in.period(-cases).from(), To: in.period(-1).to(), Cases: cases}
	return nil
}
