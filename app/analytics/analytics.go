// Package analytics runs statistical analyses over the records that a caller may read.
//
// An analysis copies its input out of the column cache, ends the read, and then computes, so that it never
// delays a write. The algorithms are in the packages below crm/analytics.
package analytics

import (
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/store"
)

// A Service runs analyses. It is safe for concurrent use.
//
// Its methods are spread over the files of the analyses, which have no state of their own and build on each other.
// What they share is in the columns and in the model cache, which are separate types.
type Service struct {
	App     *app.App
	Columns *store.Columns // shared with reports

	models modelCache
}

// New returns a Service that reads through the given column cache.
func New(a *app.App, columns *store.Columns) *Service {
	return &Service{App: a, Columns: columns}
}

// AsOf parses the as_of parameter, the last day whose data an analysis uses, and returns midnight UTC of that
// date. "" means the caller's current date. The error has crm.CodeInvalid.
func AsOf(rd *app.Reader, text string) (time.Time, error) {
	if text == "" {
		now, err := rd.LocalNow()
		return time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, time.UTC), err
	}
	day, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return day, app.Invalid("as_of", "%q is not a date; use the format 2026-03-31", app.Truncate(text))
	}
	return day, nil
}
