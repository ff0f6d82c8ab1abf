// Package reports runs reports for a caller, and validates saved reports and their schedules.
package reports

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/store"
)

// Validators returns the validators of this package, for [app.Config].
func Validators() []app.Validator { return []app.Validator{validateSaved, validateSchedules} }

// A Service runs reports and dashboards, and sends those that are scheduled. It is safe for
// concurrent use.
type Service struct {
	app     *app.App
	columns *store.Columns
}

// New returns a Service. memory bounds the bytes of the columns that it caches between reports;
// 0 means store.DefaultColumnBytes.
func New(a *app.App, memory int64) *Service { return &Service{a, store.NewColumns(memory)} }

// slowQuery is app.Query for work that must stop if the caller loses access.
func slowQuery[T any](ctx context.Context, c *app.Call, fn func(context.Context, *app.Reader) (T, error)) (out T, err error) {
	err = c.While(ctx, func(ctx context.Context) error {
		out, err = app.Query(ctx, c, func(rd *app.Reader) (T, error) { return fn(ctx, rd) })
		return err
	})
	return out, err
}
