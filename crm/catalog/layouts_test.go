package catalog_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// crm.LayoutOf drops an unknown field silently, so a typo would only make a column disappear.
func TestDefaultLayout_NamesEachFieldOnce(t *testing.T) {
	for _, e := range catalog.Entities() {
		l := catalog.DefaultLayout(e.ID)
		page := slices.Clone(l.Hidden)
		for _, s := range l.Page {
			page = append(page, s.Fields...)
		}
		for _, names := range [][]string{l.List, l.Card, l.Header, l.Create, page} {
			unused := map[string]bool{"created_at": true, "created_by": true} // every entity has these
			for _, f := range e.Fields {
				unused[f.Name] = true
			}
			for _, name := range names {
				if !unused[name] {
					t.Errorf("%s: %s is unknown or repeated in %v", e.Name, name, names)
				}
				unused[name] = false
			}
		}
	}
}
