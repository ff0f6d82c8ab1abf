package catalog

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A schema treats an entity without a scope as territory data, which every branch may change if it is shared.
func TestEntities_DeclareScope(t *testing.T) {
	for _, e := range Entities() {
		if !slices.Contains(crm.Scopes, e.Scope) {
			t.Errorf("%s declares no scope", e.Name)
		}
	}
}
