package crm_test

import (
	"reflect"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A custom entity is renamed if a system entity now has its name.
func TestSchemaOf_RenamesShadowedEntities(t *testing.T) {
	crane := &crm.Entity{
		ID: 1025, Name: "crane", Label: "Crane", Home: crm.HomeRoot, Parent: "at", Title: []string{"at"},
		Fields: []*crm.Field{{ID: 16, Name: "at", Kind: crm.Link, Target: "site"}},
	}
	if s := schemaOfRecords(t, crane); s.Entity("crane").Field("at").Target != "site" {
		t.Error("a link to the system entity was renamed")
	}
	buildingSite := &crm.Entity{
		ID: 1024, Name: "site", Label: "Building site", Home: crm.HomeRoot, Title: []string{"name"},
		Fields: []*crm.Field{{ID: 16, Name: "name", Kind: crm.Text}},
	}
	s := schemaOfRecords(t, crane, buildingSite)
	if s.Entity("site").ID != crm.EntitySite || s.Entity("site_own").ID != 1024 || s.Entity("crane").Field("at").Target != "site_own" {
		t.Errorf("got site id %d and site_own %v, want the custom entity and its links renamed", s.Entity("site").ID, s.Entity("site_own"))
	}
}

func TestSchemaOf_SharesOnlyEqualDefinitions(t *testing.T) {
	crane := func(change func(*crm.Entity)) *crm.Entity {
		e := &crm.Entity{ID: 1025, Name: "crane", Label: "Crane", Home: crm.HomeRoot, Scope: crm.ScopeTerritory,
			Fields: []*crm.Field{{ID: 16, Name: "model", Kind: crm.Text}}}
		change(e)
		return e
	}
	first, second := schemaOfRecords(t, crane(func(*crm.Entity) {})), schemaOfRecords(t, crane(func(*crm.Entity) {}))
	if first.Entity("crane").Field("model") != second.Entity("crane").Field("model") {
		t.Error("equal definitions do not share their fields")
	}
	for _, name := range []string{"crane", "site"} {
		if first.Entity(name).SortLanguage = "sv"; second.Entity(name).SortLanguage != "" {
			t.Errorf("two schemas share the sort language of %s", name)
		}
	}
	for name, change := range map[string]func(*crm.Entity){
		"entity ID":    func(e *crm.Entity) { e.ID++ },
		"entity name":  func(e *crm.Entity) { e.Name = "hoist" },
		"entity label": func(e *crm.Entity) { e.Label = "Hoist" },
		"field ID":     func(e *crm.Entity) { e.Fields[0].ID++ },
		"field name":   func(e *crm.Entity) { e.Fields[0].Name = "make" },
		"field label":  func(e *crm.Entity) { e.Fields[0].Label = "Make" },
		"no fields":    func(e *crm.Entity) { e.Fields = nil },
	} {
		want := crane(change)
		if got := schemaOfRecords(t, want).Entity(want.Name); got == nil || !reflect.DeepEqual(crm.MetadataOps(got), crm.MetadataOps(want)) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

// schemaOfRecords builds a schema from the metadata records of the entities.
func schemaOfRecords(t *testing.T, list ...*crm.Entity) *crm.Schema {
	t.Helper()
	records := map[crm.EntityID][]*crm.Record{}
	for _, e := range list {
		for _, op := range crm.MetadataOps(e) {
			r := &crm.Record{Entity: op.Entity, ID: op.Record}
			for _, c := range op.Cells {
				r.SetCell(crm.Cell{Field: c.Field, Value: c.Value})
			}
			records[op.Entity] = append(records[op.Entity], r)
		}
	}
	s, err := crm.SchemaOf(records[crm.EntityEntity], records[crm.EntityField])
	if err != nil {
		t.Fatal(err)
	}
	return s
}
