package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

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
