// Package reports runs reports for a caller, and validates saved reports and their schedules.
package reports

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/pdf"
)

// Validators returns the validators of this package, for [app.Config].
func Validators() []app.Validator { return []app.Validator{validateSavedReports, validateSchedules} }

// A Service runs reports and dashboards, and sends those that are scheduled. It is safe for
// concurrent use.
type Service struct {
	Fonts pdf.Fonts // fallback fonts for PDF files; set before first use

	app *app.App
}

// New returns a Service.
func New(a *app.App) *Service { return &Service{app: a} }

// queryWhileAuthorized is app.Query for slow work that must stop if the caller loses access.
func queryWhileAuthorized[T any](ctx context.Context, c *app.Call, fn func(context.Context, *app.Reader) (T, error)) (out T, err error) {
	err = c.WhileAuthorized(ctx, func(ctx context.Context) error {
		out, err = app.Query(ctx, c, func(rd *app.Reader) (T, error) { return fn(ctx, rd) })
		return err
	})
	return out, err
}
