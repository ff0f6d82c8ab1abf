package access

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// attached are the entities of what belongs to a record of any other: there are no rights for them,
// because who sees a record sees its files, and who edits it adds and deletes some.
var attached = map[string]bool{"file": true, "file_part": true}

// attachments returns the grant for an entity of attached, of roles with their rights by entity.
// Customers have none: what people here attach is not meant for them. Lists of files are not exported.
func attachments(roles []string, rights []map[string]part, to Action) *grant {
	g := &grant{hangs: true}
	sees := slices.ContainsFunc(rights, func(of map[string]part) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(of)), func(p part) bool { return p.reach[Read] != None })
	})
	if sees && !slices.Contains(roles, Customer) {
		g.reach = [actions]Level{Read: All, Create: All, Edit: All, Delete: All}
		g.reach[Read] = g.reach[to]
	}
	return g
}

// mayAttached reports whether the actor may do the action with a file, or a part of one.
func (s *Sight) mayAttached(a Action, r Row) (bool, error) {
	schema := s.view.Schema()
	e := schema.EntityByID(r.Entity)
	if e.Name == "file_part" {
		of := schema.Entity("file")
		file, err := s.view.Record(of.ID, r.Value(e.Field(e.Parent).ID).Link())
		if file == nil || err != nil {
			return false, err
		}
		e, r = of, rowOf(file)
	}
	of := schema.Entity(r.Value(e.Field("entity").ID).Str())
	id, wrong := crm.ParseRecordID(r.Value(e.Field("record").ID).Str())
	if of == nil || wrong != nil || attached[of.Name] {
		return false, nil
	}
	beside, err := s.subject(&crm.Op{Entity: of.ID, Record: id})
	if beside == nil || err != nil {
		return false, err
	}
	if a != Read {
		if may, err := s.May(Edit, beside); !may || err != nil {
			return false, err
		}
	}
	return s.Sees(rowOf(beside))
}
