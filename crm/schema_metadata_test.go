package crm

import (
	"reflect"
	"testing"
)

// A custom entity is renamed if a system entity now has its name.
func TestSchemaOf_RenamesShadowedEntities(t *testing.T) {
	crane := &Entity{
		ID: 1025, Name: "crane", Label: "Crane", Home: HomeRoot, Parent: "at", Title: []string{"at"},
		Fields: []*Field{{ID: 16, Name: "at", Kind: Link, Target: "site"}},
	}
	if s := schemaOfRecords(t, crane); s.Entity("crane").Field("at").Target != "site" {
		t.Error("a link to the system entity was renamed")
	}
	buildingSite := &Entity{
		ID: 1024, Name: "site", Label: "Building site", Home: HomeRoot, Title: []string{"name"},
		Fields: []*Field{{ID: 16, Name: "name", Kind: Text}},
	}
	s := schemaOfRecords(t, crane, buildingSite)
	if s.Entity("site").ID != EntitySite || s.Entity("site_own").ID != 1024 || s.Entity("crane").Field("at").Target != "site_own" {
		t.Errorf("got site id %d and site_own %v, want the custom entity and its links renamed", s.Entity("site").ID, s.Entity("site_own"))
	}
}

func TestSchemaOf_SharesOnlyEqualDefinitions(t *testing.T) {
	crane := func(change func(*Entity)) *Entity {
		e := &Entity{ID: 1025, Name: "crane", Label: "Crane", Home: HomeRoot, Scope: ScopeTerritory, Fields: []*Field{{ID: 16, Name: "model", Kind: Text}}}
		change(e)
		return e
	}
	first, second := schemaOfRecords(t, crane(func(*Entity) {})), schemaOfRecords(t, crane(func(*Entity) {}))
	if first.Entity("crane").Field("model") != second.Entity("crane").Field("model") {
		t.Error("equal definitions do not share their fields")
	}
	for _, name := range []string{"crane", "site"} {
		if first.Entity(name).SortLanguage = "sv"; second.Entity(name).SortLanguage != "" {
			t.Errorf("two schemas share the sort language of %s", name)
		}
	}
	for name, change := range map[string]func(*Entity){
		"entity ID":    func(e *Entity) { e.ID++ },
		"entity name":  func(e *Entity) { e.Name = "hoist" },
		"entity label": func(e *Entity) { e.Label = "Hoist" },
		"field ID":     func(e *Entity) { e.Fields[0].ID++ },
		"field name":   func(e *Entity) { e.Fields[0].Name = "make" },
		"field label":  func(e *Entity) { e.Fields[0].Label = "Make" },
		"no fields":    func(e *Entity) { e.Fields = nil },
	} {
		want := crane(change)
		if got := schemaOfRecords(t, want).Entity(want.Name); got == nil || !reflect.DeepEqual(MetadataOps(got), MetadataOps(want)) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

// schemaOfRecords builds a schema from the metadata records of the entities.
func schemaOfRecords(t *testing.T, list ...*Entity) *Schema {
	t.Helper()
	records := map[EntityID][]*Record{}
	for _, e := range list {
		for _, op := range MetadataOps(e) {
			r := &Record{Entity: op.Entity, ID: op.Record}
			for _, c := range op.Cells {
				r.SetCell(Cell{Field: c.Field, Value: c.Value})
			}
			records[op.Entity] = append(records[op.Entity], r)
		}
	}
	s, err := SchemaOf(records[EntityEntity], records[EntityField])
	if err != nil {
		t.Fatal(err)
	}
	return s
}
