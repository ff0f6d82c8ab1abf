package client

import (
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// rejectedError is an error that carries the outcome of a rejected edit.
type rejectedError struct {
	cause   *crm.Error
	outcome api.Outcome
}

func (r *rejectedError) Error() string { return r.cause.Error() }

func (r *rejectedError) Unwrap() error { return r.cause }
