package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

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
