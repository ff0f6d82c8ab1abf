package access

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// mfaCacheKey is the schema cache key for the roles that require MFA.
type mfaCacheKey struct{}

// MFARequiredSince returns the earliest time at which one of the roles began to require MFA, or zero if
// none does.
func MFARequiredSince(s *crm.Schema, roles []string) (since time.Time) {
	sinceByRole := s.Compiled(mfaCacheKey{}, func(s *crm.Schema) any {
		sinceByRole := map[string]time.Time{}
		for _, r := range s.Permissions {
			c := r.Cell(crm.PermissionRequireMFA) // use the cell's time, so that other edits of the permission do not restart the grace period
			if c == nil || c.Value.IsNull() || !c.Value.Bool() {
				continue
			}
			role, at := r.Value(crm.PermissionRole).Str(), c.Stamp.HLC.Time()
			if since, ok := sinceByRole[role]; !ok || at.Before(since) {
				sinceByRole[role] = at
			}
		}
		return sinceByRole
	}).(map[string]time.Time)
	for _, role := range roles {
		if at, ok := sinceByRole[role]; ok && (since.IsZero() || at.Before(since)) {
			since = at
		}
	}
	return since
}
