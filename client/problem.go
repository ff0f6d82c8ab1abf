package client

import (
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// rejected carries the outcome of a rejected edit to its problem.
type rejected struct {
	cause   *crm.Error
	outcome api.OutcomeText
}

func (r *rejected) Error() string { return r.cause.Error() }

func (r *rejected) Unwrap() error { return r.cause }
