package client

import (
	"context"
	"io"
	"maps"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Analytics runs analyses over the records that the caller may read. Any node serves them, offline too.
type Analytics struct{ c *Client }

// Rules finds products that are bought together.
func (a Analytics) Rules(ctx context.Context, q api.AssociationQuery) (api.AssociationRules, crm.Freshness, error) {
	return analyze[api.AssociationRules](ctx, a, url.Values{"as_of": {q.AsOf}, "filter": {q.Filter}, "support": {q.Support}, "confidence": {q.Confidence},
		"lift": {q.Lift}, "max_items": countParam(q.MaxItems), "sort": {q.Sort}, "limit": countParam(q.Limit), "source": {q.Source}}, "rules")
}

// Suggestions returns the products that a saved model suggests. The result is empty if there is no such model.
func (a Analytics) Suggestions(ctx context.Context, q api.SuggestionQuery) (api.Suggestions, crm.Freshness, error) {
	params := url.Values{"account": {q.Account}, "products": {q.Products}, "limit": countParam(q.Limit), "model": {q.Model}}
	return analyze[api.Suggestions](ctx, a, params, "suggestions")
}

// SuggestionsOnDemand is like Suggestions, but first learns from the orders that the caller may read.
func (a Analytics) SuggestionsOnDemand(ctx context.Context, q api.OnDemandSuggestionQuery) (api.Suggestions, crm.Freshness, error) {
	return analyze[api.Suggestions](ctx, a, url.Values{"account": {q.Account}, "products": {q.Products}, "limit": countParam(q.Limit),
		"as_of": {q.AsOf}, "filter": {q.Filter}, "test_days": countParam(q.TestDays), "source": {q.Source}}, "suggestions", "on-demand")
}

// RFM groups customers by recency, frequency and monetary value.
func (a Analytics) RFM(ctx context.Context, q api.CustomerQuery) (api.Segmentation, crm.Freshness, error) {
	return analyze[api.Segmentation](ctx, a, customerParams(q), "rfm")
}

// Clusters groups customers by k-means.
func (a Analytics) Clusters(ctx context.Context, q api.ClusterQuery) (api.Segmentation, crm.Freshness, error) {
	params := customerParams(q.CustomerQuery)
	params["clusters"], params["fields"] = countParam(q.Clusters), []string{q.Fields}
	return analyze[api.Segmentation](ctx, a, params, "clusters")
}

// CustomerValue predicts the purchases, revenue and churn risk of customers.
func (a Analytics) CustomerValue(ctx context.Context, q api.CustomerValueQuery) (api.CustomerValue, crm.Freshness, error) {
	params := customerParams(q.CustomerQuery)
	params["horizon"] = countParam(q.Horizon)
	return analyze[api.CustomerValue](ctx, a, params, "customer-value")
}

// Segments lists the segments that the caller can use in filters.
func (a Analytics) Segments(ctx context.Context) ([]api.Segment, crm.Freshness, error) {
	out, f, err := analyze[api.Items[api.Segment]](ctx, a, nil, "segments")
	return out.Items, f, err
}

// CustomerScores returns an account's segments, value and churn risk under the saved models.
func (a Analytics) CustomerScores(ctx context.Context, account string) ([]api.CustomerScore, crm.Freshness, error) {
	out, f, err := analyze[api.Items[api.CustomerScore]](ctx, a, nil, "customers", account, "scores")
	return out.Items, f, err
}

// Forecast predicts revenue or the number of orders.
func (a Analytics) Forecast(ctx context.Context, q api.ForecastQuery) (api.Forecast, crm.Freshness, error) {
	return analyze[api.Forecast](ctx, a, url.Values{"measure": {q.Measure}, "period": {q.Period}, "horizon": {strconv.Itoa(q.Horizon)},
		"filter": {q.Filter}, "currency": {q.Currency}, "as_of": {q.AsOf}, "model": {q.Model}, "source": {q.Source}}, "forecast")
}

// Funnel returns the conversion and the time in each stage of a pipeline.
func (a Analytics) Funnel(ctx context.Context, q api.FunnelQuery) (api.Funnel, crm.Freshness, error) {
	return analyze[api.Funnel](ctx, a, url.Values{"pipeline": {q.Pipeline}, "from": {q.From}, "as_of": {q.AsOf}, "filter": {q.Filter}}, "funnel")
}

// Trends returns the groups whose revenue grew and shrank most.
func (a Analytics) Trends(ctx context.Context, q api.TrendsQuery) (api.Trends, crm.Freshness, error) {
	return analyze[api.Trends](ctx, a, url.Values{"by": {q.By}, "days": {strconv.Itoa(q.Days)}, "compare": {q.Compare}, "limit": {strconv.Itoa(q.Limit)},
		"filter": {q.Filter}, "currency": {q.Currency}, "as_of": {q.AsOf}, "model": {q.Model}, "source": {q.Source}}, "trends")
}

// ReferenceTables returns the reference tables with their match rates.
func (a Analytics) ReferenceTables(ctx context.Context) ([]api.ReferenceTable, crm.Freshness, error) {
	out, freshness, err := analyze[api.Items[api.ReferenceTable]](ctx, a, nil, "reference-tables")
	return out.Items, freshness, err
}

// ImportReferenceTable creates a reference table from a CSV or XLSX file, or replaces its rows. Call it on a master.
// It is safe to repeat.
func (a Analytics) ImportReferenceTable(ctx context.Context, name string, file io.Reader, opts api.ReferenceOptions) (api.ReferenceImport, error) {
	q := url.Values{}
	setParam(q, "key", opts.Key)
	setParam(q, "join", opts.Join)
	setParam(q, "encoding", opts.Encoding)
	setParam(q, "decimals", opts.Decimals)
	if opts.KeepFirst {
		q.Set("keep_first", "true")
	}
	upload := request{method: "PUT", path: path("analytics", "reference-tables", name), query: q, body: file}
	return fetch[api.ReferenceImport](ctx, a.c.withoutTimeout(), upload)
}

// Scores ranks open records by the probability of an outcome.
func (a Analytics) Scores(ctx context.Context, q api.ScoreQuery) (api.Scores, crm.Freshness, error) {
	params := url.Values{"model": {q.Model}, "entity": {q.Entity}, "outcome": {q.Outcome}, "closed": {q.Closed}, "fields": {q.Fields},
		"filter": {q.Filter}, "date": {q.Date}, "currency": {q.Currency}, "as_of": {q.AsOf}}
	if q.Limit != 0 {
		params.Set("limit", strconv.Itoa(q.Limit))
	}
	return analyze[api.Scores](ctx, a, params, "scores")
}

// RecordScores returns the score of a record by each saved model that applies to it.
func (a Analytics) RecordScores(ctx context.Context, entity, id string) ([]api.ModelScore, crm.Freshness, error) {
	out, f, err := analyze[api.Items[api.ModelScore]](ctx, a, url.Values{"entity": {entity}, "id": {id}}, "record-scores")
	return out.Items, f, err
}

// analyze gets a path below /api/v1/analytics. It omits empty parameters.
func analyze[T any](ctx context.Context, a Analytics, query url.Values, segments ...string) (out T, _ crm.Freshness, _ error) {
	maps.DeleteFunc(query, func(name string, _ []string) bool { return query.Get(name) == "" })
	q := request{method: "GET", anyNode: true, path: path(append([]string{"analytics"}, segments...)...), query: query}
	h, err := a.c.do(ctx, q, &out)
	return out, parseFreshness(h), err
}

func customerParams(q api.CustomerQuery) url.Values {
	return url.Values{"model": {q.Model}, "as_of": {q.AsOf}, "filter": {q.Filter}, "currency": {q.Currency}, "segment": {q.Segment},
		"backtest": {strconv.FormatBool(q.Backtest)}, "holdout": countParam(q.Holdout), "limit": countParam(q.Limit), "source": {q.Source}}
}

// countParam omits 0, which stands for the default.
func countParam(n int) []string {
	if n == 0 {
		return nil
	}
	return []string{strconv.Itoa(n)}
}
