package access

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// isAttachment lists the attachment entities. They have no permissions of their own: read access to a record
// includes its files, and edit access includes adding and deleting them.
var isAttachment = map[string]bool{"file": true, "file_part": true}

// attachmentGrant returns the grant on an attachment entity, given the role names and each role's
// permissions by entity. Customers get no access, because attachments are internal. The read level is
// limited to the level for action, so files cannot be exported.
func attachmentGrant(roles []string, permissions []map[string]permission, action Action) *grant {
	g := &grant{inherited: true}
	canReadAny := slices.ContainsFunc(permissions, func(byEntity map[string]permission) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(byEntity)), func(p permission) bool { return p.levels[Read] != None })
	})
	if canReadAny && !slices.Contains(roles, Customer) {
		g.levels = [numActions]Level{Read: All, Create: All, Edit: All, Delete: All}
		g.levels[Read] = g.levels[action]
	}
	return g
}

// mayAccessAttachment reports whether the actor may perform the action on a file or file part. A generated file,
// such as the PDF of a quote on an email, also needs read access to the entity that it was generated from.
func (s *Scope) mayAccessAttachment(a Action, r Row) (bool, error) {
	schema := s.view.Schema()
	load := func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		return s.targetRecord(&crm.Op{Entity: e, Record: id})
	}
	file, ok, err := fileOf(schema, r, load)
	if !ok {
		return false, err
	}
	if source := schema.Entity(file.Value(schema.Entity("file").Field("source").ID).Str()); source != nil && s.schema.EntityByID(source.ID) == nil {
		return false, nil
	}
	target, err := attachedTo(schema, file, load)
	if target == nil || err != nil {
		return false, err
	}
	if a != Read {
		if allowed, err := s.May(Edit, target); !allowed || err != nil {
			return false, err
		}
	}
	return s.CanRead(rowOf(target))
}

// A loader returns a record, or nil if there is none.
type loader func(crm.EntityID, crm.RecordID) (*crm.Record, error)

// fileOf returns r if it is a file, and its file if it is a part.
func fileOf(schema *crm.Schema, r Row, load loader) (_ Row, ok bool, _ error) {
	e := schema.EntityByID(r.Entity)
	if e.Name != "file_part" {
		return r, true, nil
	}
	file, err := load(schema.Entity("file").ID, r.Value(e.Field(e.Parent).ID).Link())
	if file == nil || err != nil {
		return Row{}, false, err
	}
	return rowOf(file), true, nil
}

// attachedTo returns the record that a file or file part is attached to, or nil if load does not find it.
func attachedTo(schema *crm.Schema, r Row, load loader) (*crm.Record, error) {
	r, ok, err := fileOf(schema, r, load)
	if !ok {
		return nil, err
	}
	e := schema.EntityByID(r.Entity)
	targetEntity := schema.Entity(r.Value(e.Field("entity").ID).Str())
	id, parseErr := crm.ParseRecordID(r.Value(e.Field("record").ID).Str())
	if targetEntity == nil || parseErr != nil || isAttachment[targetEntity.Name] {
		return nil, nil
	}
	return load(targetEntity.ID, id)
}
