package catalog_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// A schema treats an entity without a scope as territory data, which every branch may change if it is shared.
func TestEntities_DeclareScope(t *testing.T) {
	for _, e := range catalog.Entities() {
		if !slices.Contains(crm.Scopes, e.Scope) {
			t.Errorf("%s declares no scope", e.Name)
		}
	}
}
