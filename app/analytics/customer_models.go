package analytics

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics/clv"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
	"github.com/tradepost-crm/tradepost/crm/analytics/segment"
	"github.com/tradepost-crm/tradepost/crm/report"
)

const (
	kindRFM           = "rfm"
	kindClusters      = "clusters"
	kindCustomerValue = "customer-value"

	defaultClusters  = 4
	maxClusterFields = 10
	defaultValueDays = 365
)

var customerKindNames = []string{kindRFM, kindClusters, kindCustomerValue}

// A customerSpec defines an analysis of customers. Zero values stand for the defaults.
type customerSpec struct {
	api.CustomerQuery
	kind     string
	clusters int
	fields   []string
	horizon  int

	params   *customerParams   // those of the saved model; nil if they are to be fitted
	savedFit *api.ModelFit     // set together with params
	previous *segment.Clusters // whose names a fit keeps; may be nil
}

// customerParams are fitted parameters. The kind determines which pointer is set.
type customerParams struct {
	customerCurrencies
	RFM      *segment.RFM      `json:"rfm,omitempty"`
	Clusters *segment.Clusters `json:"clusters,omitempty"`
	Value    *clv.Model        `json:"value,omitempty"`
}

func (spec customerSpec) horizonDays() int { return cmp.Or(spec.horizon, defaultValueDays) }

func (s *Service) customerKinds() []Kind {
	return []Kind{s.customerKind(kindRFM), s.customerKind(kindClusters, "clusters", "fields"), s.customerKind(kindCustomerValue, "horizon")}
}

func (s *Service) customerKind(name string, settings ...string) Kind {
	return Kind{Name: name, Settings: append(settings, "filter", "currency", "holdout", "source"),
		SetDefaults: s.setSource,
		Inputs: func(settings Settings) ([]Selection, error) {
			spec, err := parseCustomerSettings(name, settings)
			src, sourceErr := parseSource(spec.Source)
			return spec.selections(src, time.Unix(0, 0)), cmp.Or(err, sourceErr)
		},
		Fit: func(ctx context.Context, c *app.Call, settings Settings) (Fit, error) {
			return s.fitCustomerModel(ctx, c, name, settings, nil)
		},
		Refit: func(ctx context.Context, c *app.Call, m *Model) (Fit, error) {
			old, err := Parameters[customerParams](m)
			if err != nil {
				return Fit{}, err
			}
			return s.fitCustomerModel(ctx, c, name, m.Settings, old.Clusters)
		}}
}

func (s *Service) fitCustomerModel(ctx context.Context, c *app.Call, kind string, settings Settings, previous *segment.Clusters) (Fit, error) {
	spec, err := parseCustomerSettings(kind, settings)
	if err != nil {
		return Fit{}, err
	}
	spec.Backtest, spec.previous = true, previous
	r, err := s.analyzeCustomers(ctx, c, spec)
	if err != nil {
		return Fit{}, err
	}
	r.params.roundRevenueLimits(r.customers)
	for _, b := range r.otherBacktests {
		if !b.BeatsBaseline() {
			r.Note = strings.TrimSpace(r.Note + " The " + otherPredictions[b.Metric] + " was no more accurate than the baseline.")
		}
	}
	return Fit{Parameters: r.params, Records: r.Customers, Backtest: r.Backtest, Note: r.Note}, nil
}

// otherPredictions names, by metric, what the back-tests that a saved model does not keep are about.
var otherPredictions = map[string]string{"revenue_error": "predicted value", "brier_score": "churn risk"}

// roundRevenueLimits rounds the quintiles, because each is the exact revenue of one customer. No score changes.
func (p *customerParams) roundRevenueLimits(customers []purchase.Customer) {
	if p.RFM != nil {
		for i, limit := range p.RFM.Monetary {
			p.RFM.Monetary[i] = roundLimit(limit, 1, customers)
		}
	}
	if p.Value != nil {
		p.Value.Valuable = roundLimit(p.Value.Valuable, -1, customers)
	}
}

// roundLimit rounds limit up (sign 1) or down (sign -1) to the fewest significant digits, at least two, at which it
// does not reach the revenue of another customer.
func roundLimit(limit, sign float64, customers []purchase.Customer) float64 {
	from, next := sign*limit, math.Inf(1)
	for _, c := range customers {
		if v := sign * c.Revenue; v > from {
			next = min(next, v)
		}
	}
	for step := math.Pow(10, math.Floor(math.Log10(math.Abs(limit)))-1); step >= 1; step /= 10 {
		if rounded := math.Ceil(from/step) * step; rounded < next {
			return sign * rounded
		}
	}
	return limit
}

func parseCustomerSettings(kind string, settings Settings) (spec customerSpec, err error) {
	spec = customerSpec{kind: kind, CustomerQuery: api.CustomerQuery{AsOf: settings["as_of"], Filter: settings["filter"], Currency: settings["currency"]}}
	spec.Source = settings["source"]
	spec.fields, err = parseClusterFields(settings["fields"])
	number := func(name string, least, most int) int {
		n, _ := strconv.Atoi(settings[name]) // invalid text gives a number outside the range
		if settings[name] != "" && (n < least || n > most) {
			err = app.Invalid(name, "use a whole number from %d to %d", least, most)
		}
		return n
	}
	spec.clusters, spec.horizon, spec.Holdout = number("clusters", 2, 10), number("horizon", 1, 1825), number("holdout", 1, 1825)
	return spec, err
}

func parseClusterFields(text string) ([]string, error) {
	fields := slices.Compact(slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(text, ",", " "))))
	if len(fields) > maxClusterFields {
		return nil, app.Invalid("fields", "use at most %d fields", maxClusterFields)
	}
	return fields, nil
}

// withModel returns the spec that scores with m. The request's as-of date and horizon replace the model's, and its
// filter narrows the model's.
func (spec customerSpec) withModel(m *Model) (customerSpec, error) {
	if spec.Source != "" || spec.Currency != "" || spec.Holdout != 0 || spec.clusters != 0 || len(spec.fields) > 0 {
		return spec, app.Invalid("model", "a model has its own source, currency, holdout, clusters and fields; omit them, or omit the model")
	}
	saved, err := parseCustomerSettings(m.Kind, m.Settings)
	if err != nil {
		return spec, err
	}
	if strings.TrimSpace(saved.Filter) != "" {
		spec.Filter = report.AndFilters(spec.Filter, "("+saved.Filter+")")
	}
	spec.AsOf, spec.horizon = cmp.Or(spec.AsOf, saved.AsOf), cmp.Or(spec.horizon, saved.horizon)
	spec.Model, spec.kind, spec.Source, spec.fields, spec.savedFit = m.Name, m.Kind, saved.Source, saved.fields, m.Fit
	spec.params, err = Parameters[customerParams](m)
	return spec, err
}

// resolveCustomerModel applies the model that spec names, if any. If spec has no kind, any that groups customers
// is accepted.
func (s *Service) resolveCustomerModel(rd *app.Reader, spec customerSpec) (customerSpec, error) {
	if spec.Model == "" {
		spec.kind = cmp.Or(spec.kind, kindRFM)
		return spec, nil
	}
	if m, err := s.models.named(rd.Reader, spec.Model); err == nil && slices.Contains(customerKindNames, m.Kind) {
		spec.kind = cmp.Or(spec.kind, m.Kind)
	}
	m, err := s.FittedByName(rd, cmp.Or(spec.kind, kindRFM), spec.Model)
	if err != nil {
		return spec, err
	}
	return spec.withModel(m)
}

// customerModels returns a spec for each fitted model that the caller may use, for one account or, if it is zero, all.
func (s *Service) customerModels(rd *app.Reader, account crm.RecordID) (specs []customerSpec, _ error) {
	var request customerSpec
	if !account.IsZero() {
		request.Filter = "account == " + strconv.Quote(account.String())
	}
	for _, kind := range customerKindNames {
		models, err := s.Fitted(rd, kind)
		if err != nil {
			return nil, err
		}
		for _, m := range models {
			spec, err := request.withModel(m)
			if err != nil {
				return nil, err
			}
			specs = append(specs, spec)
		}
	}
	return specs, nil
}
