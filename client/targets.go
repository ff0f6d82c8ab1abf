package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Targets returns what each salesperson has won and has open, with their target.
func (a Analytics) Targets(ctx context.Context, q api.TargetsQuery) (api.TargetReport, crm.Freshness, error) {
	return analyze[api.TargetReport](ctx, a, url.Values{"month": {q.Month}, "months": countParam(q.Months), "site": {q.Site}}, "targets")
}

// SetTarget sets or removes a user's monthly target.
func (a Analytics) SetTarget(ctx context.Context, in api.TargetInput) (api.WriteResult, error) {
	return fetch[api.WriteResult](ctx, a.c, request{method: "PUT", path: path("analytics", "targets"), body: in})
}
