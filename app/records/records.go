// Package records holds the use cases and validators of ordinary records and saved views.
package records

import "github.com/tradepost-crm/tradepost/app"

// Validators returns the validators of this package, for [app.Config].
func Validators() []app.Validator {
	return []app.Validator{validateFeedback, validateViews, normalizeTimeZones}
}
