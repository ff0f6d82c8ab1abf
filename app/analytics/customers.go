package analytics

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/clv"
	"github.com/tradepost-crm/tradepost/crm/analytics/segment"
)

// RFM groups the caller's customers by recency, frequency and monetary value; see [segment.RFM].
func (s *Service) RFM(ctx context.Context, c *app.Call, in api.CustomerQuery) (api.Segmentation, error) {
	r, err := s.analyzeCustomers(ctx, c, customerSpec{kind: kindRFM, CustomerQuery: in})
	return api.Segmentation{CustomerAnalysis: r.CustomerAnalysis, Segments: r.summaries()}, err
}

// Clusters groups the caller's customers by k-means; see [segment.FitClusters].
func (s *Service) Clusters(ctx context.Context, c *app.Call, in api.ClusterQuery) (api.Segmentation, error) {
	fields, err := parseClusterFields(in.Fields)
	if err != nil {
		return api.Segmentation{}, err
	}
	r, err := s.analyzeCustomers(ctx, c, customerSpec{kind: kindClusters, CustomerQuery: in.CustomerQuery, clusters: in.Clusters, fields: fields})
	return api.Segmentation{CustomerAnalysis: r.CustomerAnalysis, Segments: r.summaries()}, err
}

// CustomerValue predicts the purchases, revenue and churn risk of the caller's customers; see package clv.
func (s *Service) CustomerValue(ctx context.Context, c *app.Call, in api.CustomerValueQuery) (api.CustomerValue, error) {
	r, err := s.analyzeCustomers(ctx, c, customerSpec{kind: kindCustomerValue, CustomerQuery: in.CustomerQuery, horizon: in.Horizon})
	if err != nil {
		return api.CustomerValue{}, err
	}
	out := api.CustomerValue{CustomerAnalysis: r.CustomerAnalysis, Horizon: r.spec.horizonDays(), AtRisk: r.summaries()[0], OtherBacktests: r.otherBacktests,
		BGNBD: api.BGNBDParameters(r.params.Value.Purchases), GammaGamma: api.GammaGammaParameters(r.params.Value.Spend)}
	for _, p := range r.predictions {
		out.Purchases, out.Value = out.Purchases+p.Purchases, out.Value+p.Value
	}
	return out, nil
}

type customerResult struct {
	api.CustomerAnalysis
	customerScores
	spec           customerSpec
	otherBacktests []api.Backtest
}

func (s *Service) analyzeCustomers(ctx context.Context, c *app.Call, request customerSpec) (r customerResult, _ error) {
	err := c.WhileAuthorized(ctx, func(ctx context.Context) error {
		d, err := app.Query(ctx, c, func(rd *app.Reader) (d customerData, err error) {
			if r.spec, err = s.resolveCustomerModel(rd, request); err != nil {
				return d, err
			}
			return s.loadCustomers(ctx, rd, r.spec)
		})
		if err != nil {
			return err
		}
		return r.compute(ctx, d)
	})
	if err != nil {
		return customerResult{}, err
	}
	if !request.matchesNamedSegments() {
		for i := range r.segments {
			r.segments[i].Filter = ""
		}
	}
	top, err := r.top(request.Segment, request.Limit)
	if len(top) > 0 {
		freshness := *c.Freshness // the figures are as old as the first read
		r.Items, err = app.Query(ctx, c, func(rd *app.Reader) ([]api.Customer, error) { return r.disclose(rd, top) })
		c.Freshness = &freshness
	}
	return r, err
}

// matchesNamedSegments reports whether a request has the same segments as the predicate in filters.
func (spec customerSpec) matchesNamedSegments() bool {
	return (spec.Model != "" || spec.kind == kindRFM) && spec.Filter == "" && spec.Currency == "" && spec.Source == "" && spec.horizon == 0
}

func (r *customerResult) compute(ctx context.Context, d customerData) (err error) {
	if r.customerScores, err = r.spec.score(ctx, d); err != nil {
		return err
	}
	r.CustomerAnalysis = api.CustomerAnalysis{
		AsOf:      crm.DateDays(int64(d.asOf)).String(),
		Currency:  d.Currency,
		Customers: len(r.customers),
		Items:     []api.Customer{},
	}
	r.SalesBasis, r.MissingRates = d.basis, d.missingRates
	if fit := r.spec.savedFit; fit != nil {
		r.Backtest, r.Note = fit.Backtest, fit.Note
		return nil
	}
	r.Note = d.staleNote()
	if m := r.params.Clusters; m != nil && len(m.Ignored) > 0 {
		r.Note += " Ignored because they do not tell customers apart: " + strings.Join(m.Ignored, ", ") + "."
	}
	if r.spec.Backtest {
		err = r.runBacktest(ctx)
	}
	if code := crm.CodeOf(err); code == analytics.CodeInsufficientData || code == analytics.CodeNotConverged {
		r.Note, err = r.Note+" No back-test: "+strings.TrimPrefix(app.ErrorOf(err).Message, "not enough data: ")+".", nil
	}
	r.Note = strings.TrimSpace(r.Note)
	return err
}

func (r *customerResult) runBacktest(ctx context.Context) error {
	d := r.data
	days := cmp.Or(int32(r.spec.Holdout), d.log.Holdout(d.asOf))
	period := api.Backtest{From: crm.DateDays(int64(d.asOf - days + 1)).String(), To: r.AsOf}
	if r.spec.kind == kindCustomerValue {
		return r.backtestValue(ctx, period, days)
	}
	return r.backtestSegments(ctx, period, days)
}

func (r *customerResult) backtestSegments(ctx context.Context, out api.Backtest, days int32) error {
	d, spec := r.data, r.spec
	spec.previous = nil // it was fitted to the test period
	b, err := segment.RunBacktest(d.log, d.fields, d.asOf-days, days, func(p segment.Population) (segment.Model, error) {
		params, err := spec.fitSegments(ctx, d, p)
		return params.segmentModel(), err
	})
	if err != nil {
		return err
	}
	out.Metric, out.Model, out.Baseline, out.BaselineName, out.Cases = "brier_score", b.Brier, b.Baseline, "average_rate", b.Customers
	r.Backtest = &out
	for _, o := range b.Groups {
		group := api.BacktestGroup{Name: o.Name, Traits: apiTraits(o.Group), Customers: o.Customers, Predicted: o.Predicted, Actual: o.Buyers}
		r.Outcomes = append(r.Outcomes, group)
	}
	return nil
}

func (r *customerResult) backtestValue(ctx context.Context, out api.Backtest, days int32) error {
	b, err := clv.RunBacktest(ctx, r.data.log, r.data.asOf-days, days)
	if err != nil {
		return err
	}
	test := func(metric string, model, baseline float64) api.Backtest {
		out.Metric, out.Model, out.Baseline, out.BaselineName, out.Cases = metric, model, baseline, "past_rate", b.Customers
		return out
	}
	r.Backtest = new(test("purchase_error", b.Model.Purchases, b.Baseline.Purchases))
	r.otherBacktests = []api.Backtest{test("revenue_error", b.Model.Value, b.Baseline.Value), test("brier_score", b.Model.Risk, b.Baseline.Risk)}
	for repeats, o := range b.ByRepeats {
		r.Outcomes = append(r.Outcomes, api.BacktestGroup{Name: strconv.Itoa(repeats), Customers: o.Customers, Predicted: o.Predicted, Actual: o.Actual})
	}
	r.Outcomes[len(r.Outcomes)-1].Name += "+"
	return nil
}
