package crm

import "testing"

// A custom entity is renamed if a system entity now has its name.
func TestSchemaOf_RenamesShadowedEntities(t *testing.T) {
	var entities, fields []*Record
	for _, e := range []*Entity{
		{ID: 1024, Name: "site", Label: "Building site", Home: HomeRoot, Title: []string{"name"}, Fields: []*Field{{ID: 16, Name: "name", Kind: Text}}},
		{ID: 1025, Name: "crane", Label: "Crane", Home: HomeRoot, Parent: "at", Title: []string{"at"}, Fields: []*Field{{ID: 16, Name: "at", Kind: Link, Target: "site"}}},
	} {
		for _, op := range MetadataOps(e) {
			r := &Record{Entity: op.Entity, ID: op.Record}
			for _, c := range op.Cells {
				r.SetCell(Cell{Field: c.Field, Value: c.Value})
			}
			if op.Entity == EntityEntity {
				entities = append(entities, r)
			} else {
				fields = append(fields, r)
			}
		}
	}
	s, err := SchemaOf(entities, fields)
	if err != nil {
		t.Fatal(err)
	}
	if s.Entity("site").ID != EntitySite || s.Entity("site_own").ID != 1024 || s.Entity("crane").Field("at").Target != "site_own" {
		t.Errorf("got site id %d and site_own %v, want the custom entity and its links renamed", s.Entity("site").ID, s.Entity("site_own"))
	}
}
