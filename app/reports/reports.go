// Package reports runs reports for a caller, and validates saved reports and their schedules.
package reports

import "github.com/tradepost-crm/tradepost/app"

// Validators returns the validators of this package, for [app.Config].
func Validators() []app.Validator { return []app.Validator{validateSaved, validateSchedules} }
