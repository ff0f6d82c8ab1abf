package access

import (
	"encoding/json"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A referenceSpec describes an entity whose records refer to other records or are private. A record that
// refers to another is visible only if the other one is.
//
// entity, record and field name the fields that identify the referenced record and its field. author and
// ops name the fields that hold the author and the ops of the edit that a review item describes.
//
// If private is set, a record is visible only to its owner, unless the Bool field named by shared is true.
// If inheritsPrivacy is also set, the parent record is checked instead.
type referenceSpec struct {
	entity, record, field, author, ops string
	private, inheritsPrivacy           bool
	shared                             string
}

var referenceSpecs = map[string]*referenceSpec{
	"review":              {entity: field.Entity, record: field.Record, field: field.Field, author: field.Actor, ops: field.Ops},
	"merge":               {entity: field.Of, record: field.Into},
	"favorite":            {entity: field.Entity, record: field.Record, private: true},
	"follow":              {entity: field.Entity, record: field.Record, private: true},
	"notification_state":  {private: true},
	"saved_view":          {entity: field.Entity, private: true, shared: field.Shared},
	"saved_report":        {entity: field.Entity, private: true, shared: field.Shared},
	"dashboard":           {private: true, shared: field.Shared},
	"dashboard_card":      {private: true, inheritsPrivacy: true},
	"report_schedule":     {private: true},
	"mass_update":         {entity: field.Entity, private: true},
	"mass_update_part":    {private: true},
	"share":               {entity: field.Entity, record: field.Record},
	"dismissed_duplicate": {entity: field.Entity, record: field.Record},
}

// A referencingRow is a parsed record that refers to other records.
type referencingRow struct {
	Row
	author string // for a review item: author of the edit that it describes
	ops    []crm.OpJSON
}

// canReadReferenced reports whether the actor can read everything that the record refers to.
func (s *Scope) canReadReferenced(r Row) (bool, error) {
	ref := s.grants[r.Entity].referenceSpec
	if ref == nil {
		return true, nil
	}
	e := s.view.Schema().EntityByID(r.Entity)
	text := func(name string) string {
		if f := e.Field(name); f != nil {
			return r.Value(f.ID).Str()
		}
		return ""
	}
	if ok, err := s.passesPrivacyCheck(r); !ok || err != nil || ref.entity == "" {
		return ok, err
	}
	if e.ID == crm.EntityReview {
		switch r.Value(crm.ReviewKind).Str() {
		case crm.KindNotice: // visible to one user only
			return crm.FoldCase(text(ref.author)) == crm.FoldCase(s.actor), nil
		case crm.KindAlert:
			code := crm.Code(r.Value(crm.ReviewCode).Str())
			adminsOnly := code == crm.CodeUserChangedAtSite || code == crm.CodeRevokedAgain
			return !adminsOnly && s.level(Read, crm.EntityBreakGlass) == All, nil
		}
	}
	source := referencingRow{Row: r, author: text(ref.author)}
	if json.Unmarshal([]byte(text(ref.ops)), &source.ops) != nil {
		source.ops = nil // the record has no ops
	}
	if !s.canReadField(text(ref.entity), text(ref.field)) {
		return false, nil
	}
	if ok, err := s.canReadRecord(source, text(ref.entity), text(ref.record)); !ok || err != nil {
		return false, err
	}
	for _, op := range source.ops {
		for name := range op.Fields {
			if !s.canReadField(op.Entity, name) {
				return false, nil
			}
		}
		if ok, err := s.canReadRecord(source, op.Entity, op.Record); !ok || err != nil {
			return false, err
		}
	}
	if e.ID == crm.EntityReview {
		return s.canReadCollision(source)
	}
	return true, nil
}

// passesPrivacyCheck returns false if the record is another user's private record, and true otherwise.
func (s *Scope) passesPrivacyCheck(r Row) (bool, error) {
	ref := s.grants[r.Entity].referenceSpec
	if ref == nil || !ref.private {
		return true, nil
	}
	e := s.view.Schema().EntityByID(r.Entity)
	if f := e.Field(ref.shared); f != nil && r.Value(f.ID).Bool() {
		return true, nil
	}
	if f := e.Field(e.Parent); ref.inheritsPrivacy && f != nil {
		parent, err := s.view.Record(s.view.Schema().Entity(f.Target).ID, r.Value(f.ID).Link())
		if parent == nil || err != nil {
			return false, err
		}
		return s.passesPrivacyCheck(rowOf(parent))
	}
	rel, err := s.relationOf(r, 0)
	return rel == self, err
}

func (s *Scope) canReadField(entity, name string) bool {
	e := s.schema.Entity(entity)
	return e != nil && (name == "" || e.Field(name) != nil)
}

// canReadRecord reports whether the actor can read a record that source refers to. If the record does not
// exist because its creation was rejected, the check uses the record that would have been created.
func (s *Scope) canReadRecord(source referencingRow, entity, id string) (bool, error) {
	e := s.view.Schema().Entity(entity)
	record, parseErr := crm.ParseRecordID(id)
	if e == nil || parseErr != nil {
		return e != nil, nil
	}
	found, err := s.view.Record(e.ID, record)
	if err != nil {
		return false, err
	}
	if found != nil {
		if ok, err := s.May(Read, found); !ok || err != nil {
			return false, err
		}
		return s.passesPrivacyCheck(rowOf(found))
	}
	if target, targetID, err := s.heldAttachmentTarget(source, e, record); err != nil {
		return false, err
	} else if target != nil {
		return s.canReadRecord(source, target.Name, targetID.String())
	}
	row, err := s.proposedRow(source, e, record)
	if err != nil {
		return false, err
	}
	if ok, err := s.may(Read, row); !ok || err != nil {
		return false, err
	}
	return s.passesPrivacyCheck(row)
}

// proposedRow returns the record that the rejected edit in source would have created.
func (s *Scope) proposedRow(source referencingRow, e *crm.Entity, record crm.RecordID) (Row, error) {
	proposed := &crm.Record{Entity: e.ID, ID: record}
	for _, op := range source.ops {
		if op.ETag = ""; op.Entity == e.Name && op.Record == record.String() {
			if ops, err := crm.ParseOps(s.view.Schema(), []crm.OpJSON{op}); err == nil {
				proposed = ops[0].Draft()
			}
		}
	}
	row := Row{Entity: e.ID, ID: record, Territory: source.Territory, Value: func(f crm.FieldID) crm.Value {
		if f == crm.FieldCreatedBy {
			return crm.TextValue(source.author)
		}
		return proposed.Value(f)
	}}
	if f := e.Field(e.Parent); f != nil && !proposed.Value(f.ID).IsNull() {
		parent, err := s.view.Record(s.view.Schema().Entity(f.Target).ID, proposed.Value(f.ID).Link())
		if err != nil {
			return row, err
		}
		if parent != nil {
			row.Territory = parent.Territory
		}
	}
	return row, nil
}
