package access

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// attachmentEntity has no permissions of its own: read access to a record includes its files, and edit access
// includes adding and deleting them.
const attachmentEntity = "file"

// attachmentGrant returns the grant on attachments, given the role names and each role's
// permissions by entity. Customers can only add files; see mayAccessAttachment. The read level is
// limited to the level for action, so files cannot be exported.
func attachmentGrant(roles []string, permissions []map[string]permission, action Action) *grant {
	g := &grant{inherited: true}
	canReadAny := slices.ContainsFunc(permissions, func(byEntity map[string]permission) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(byEntity)), func(p permission) bool { return p.levels[Read] != None })
	})
	switch {
	case !canReadAny:
	case slices.Contains(roles, Customer):
		g.levels = [numActions]Level{Read: Own, Create: Own}
	default:
		g.levels = [numActions]Level{Read: All, Create: All, Edit: All, Delete: All}
	}
	g.levels[Read] = g.levels[action]
	return g
}

// mayAccessAttachment reports whether the actor may perform the action on a file. A generated file,
// such as the PDF of a quote on an email, also needs read access to the entity that it was generated from.
func (s *Scope) mayAccessAttachment(a Action, file Row) (bool, error) {
	schema := s.view.Schema()
	load := func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		return s.targetRecord(&crm.Op{Entity: e, Record: id})
	}
	source := schema.Entity(file.Value(schema.Entity("file").Field(field.Source).ID).Str())
	if source != nil && s.schema.EntityByID(source.ID) == nil {
		return false, nil
	}
	target, err := attachedTo(schema, file, load)
	if target == nil || err != nil {
		return false, err
	}
	if slices.Contains(s.names, Customer) { // other files are internal
		messages := schema.Entity("message")
		mayReply := schema.EntityByID(target.Entity).Name == "case" && messages != nil && s.level(Create, messages.ID) != None
		if !mayReply || file.Value(crm.FieldCreatedBy).Str() != s.actor {
			return false, nil
		}
	} else if a != Read {
		if allowed, err := s.May(Edit, target); !allowed || err != nil {
			return false, err
		}
	}
	return s.CanRead(rowOf(target))
}

// A loader returns a record, or nil if there is none.
type loader func(crm.EntityID, crm.RecordID) (*crm.Record, error)

// attachedTo returns the record that a file is attached to, or nil if load does not find it.
func attachedTo(schema *crm.Schema, r Row, load loader) (*crm.Record, error) {
	e := schema.EntityByID(r.Entity)
	targetEntity := schema.Entity(r.Value(e.Field(field.Entity).ID).Str())
	id, parseErr := crm.ParseRecordID(r.Value(e.Field(field.Record).ID).Str())
	if targetEntity == nil || parseErr != nil || targetEntity.Name == attachmentEntity {
		return nil, nil
	}
	return load(targetEntity.ID, id)
}

// heldAttachmentTarget returns the record to which the edit in a review item, or the one that it depends on, attaches a new
// record of e. That record may be held too. The entity is nil unless the new record is an uploaded file and the actor is staff.
func (s *Scope) heldAttachmentTarget(item referencingRow, e *crm.Entity, id crm.RecordID) (*crm.Entity, crm.RecordID, error) {
	if e.Name != attachmentEntity || item.Entity != crm.EntityReview || slices.Contains(s.names, Customer) {
		return nil, crm.RecordID{}, nil
	}
	ops := item.ops
	if causeID := item.Value(crm.ReviewDependsOn).Link(); !causeID.IsZero() {
		cause, err := s.view.Record(crm.EntityReview, causeID)
		if err != nil {
			return nil, crm.RecordID{}, err
		}
		var earlier []crm.OpJSON
		if cause != nil && json.Unmarshal([]byte(cause.Value(crm.ReviewOps).Str()), &earlier) == nil {
			ops = slices.Concat(ops, earlier)
		}
	}
	for _, op := range ops {
		if op.Op != crm.OpCreate.String() || op.Entity != e.Name || op.Record != id.String() || op.Fields[field.Source] != nil {
			continue
		}
		text := func(name string) string { return strings.Trim(string(op.Fields[name]), `"`) }
		target, record, err := s.view.Schema().ParseSubject(text(field.Entity) + ":" + text(field.Record))
		if err == nil && target.Name != attachmentEntity {
			return target, record, nil
		}
	}
	return nil, crm.RecordID{}, nil
}
