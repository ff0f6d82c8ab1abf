// Package records holds the use cases that apply to records of any entity: read, list, search,
// edit, undo, merge, review, attach, export and schema changes, and their validators.
package records

import "github.com/tradepost-crm/tradepost/app"

// Validators returns the validators of this package, for [app.Config].
func Validators() []app.Validator {
	return []app.Validator{validateFeedback, validateViews, renamePriorityLevels, normalizeTimeZones, app.NormalizePhones, app.ValidateBirthDates}
}
