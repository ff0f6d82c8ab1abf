package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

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
