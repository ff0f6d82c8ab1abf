package access

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// strictKey is what a schema keeps the roles under that demand two proofs.
type strictKey struct{}

// TwoProofs returns since when one of a user's roles demands that he signs in with more than a password,
// zero if none does.
func TwoProofs(s *crm.Schema, roles []string) (since time.Time) {
	if len(roles) == 0 {
		roles = []string{Unassigned}
	}
	strict := s.Compiled(strictKey{}, func(s *crm.Schema) any {
		strict := map[string]time.Time{}
		for _, r := range s.Rights {
			c := r.Cell(crm.RightTwoProofs) // another change of the right must not let in who still owes his second proof
			if c == nil || c.Value.IsNull() || !c.Value.Bool() {
				continue
			}
			role, at := r.Value(crm.RightRole).Str(), c.Stamp.HLC.Time()
			if since, ok := strict[role]; !ok || at.Before(since) {
				strict[role] = at
			}
		}
		return strict
	}).(map[string]time.Time)
	for _, role := range roles {
		if at, ok := strict[role]; ok && (since.IsZero() || at.Before(since)) {
			since = at
		}
	}
	return since
}
