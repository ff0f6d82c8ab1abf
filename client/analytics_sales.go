package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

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
