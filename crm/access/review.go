package access

import (
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// checkResolution refuses an op that closes or reopens a review item, unless the actor may edit the records
// that the item is about. ops are all ops of the mutation.
func (s *Scope) checkResolution(item *crm.Record, op *crm.Op, ops []crm.Op) (*crm.Error, error) {
	if ok, err := s.mayResolve(item); ok || err != nil || appliesRemedy(s.view.Schema(), item, op, ops) {
		return nil, err
	}
	const message = "your role does not let you edit the records of this review item, so you cannot close it; " +
		"ask a user who can edit them"
	return &crm.Error{Code: crm.CodeForbidden, Item: "review", Message: message}, nil
}

// mayResolve reports whether the actor may close a review item with any resolution.
func (s *Scope) mayResolve(item *crm.Record) (bool, error) {
	source := referencingRow{Row: rowOf(item), author: item.Value(crm.ReviewActor).Str()}
	switch item.Value(crm.ReviewKind).Str() {
	case crm.KindNotice, crm.KindAlert: // closing these does not affect any record
		return s.canReadReferenced(source.Row)
	case "conflict":
		if IsLostClaim(item, s.actor, s.user) { // its author has no permission for the record
			return true, nil
		}
	case "rejected", "parked": // the edit was not applied, and its author may withdraw it
		if crm.FoldCase(source.author) == crm.FoldCase(s.actor) {
			return true, nil
		}
	}
	if json.Unmarshal([]byte(item.Value(crm.ReviewOps).Str()), &source.ops) != nil {
		source.ops = nil // the item has no ops
	}
	schema := s.view.Schema()
	e := schema.Entity(item.Value(crm.ReviewEntity).Str())
	id, parseErr := crm.ParseRecordID(item.Value(crm.ReviewRecord).Str())
	if e == nil || parseErr != nil {
		return false, nil
	}
	if f := e.Field(item.Value(crm.ReviewField).Str()); f != nil && slices.Contains(s.grants[e.ID].denied[Edit], f.ID) {
		return false, nil
	}
	// Resolving a collision requires permission to edit the colliding records. For example, if an order has two
	// invoices, billing staff resolve that, not the owner of the order and its lines.
	hasColliding := false
	if item.Value(crm.ReviewKind).Str() == crm.KindCollision {
		for _, ref := range item.Value(crm.ReviewRelated).Set() {
			related, relatedID, parseErr := schema.ParseSubject(ref)
			if parseErr != nil || related.Name == e.Name+"_line" {
				continue
			}
			if ok, err := s.mayEditReferenced(source, related, relatedID); !ok || err != nil {
				return false, err
			}
			hasColliding = true
		}
	}
	if hasColliding {
		return true, nil
	}
	return s.mayEditReferenced(source, e, id)
}

// mayEditReferenced reports whether the actor may edit a record that source refers to, or create it if it
// does not exist.
func (s *Scope) mayEditReferenced(source referencingRow, e *crm.Entity, id crm.RecordID) (bool, error) {
	r, err := s.targetRecord(&crm.Op{Entity: e.ID, Record: id})
	if err != nil {
		return false, err
	}
	if r != nil {
		return s.May(Edit, r)
	}
	if target, targetID, err := s.heldAttachmentTarget(source, e, id); err != nil {
		return false, err
	} else if target != nil {
		return s.mayEditReferenced(source, target, targetID)
	}
	row, err := s.proposedRow(source, e, id)
	if err != nil {
		return false, err
	}
	return s.may(Create, row)
}

// appliesRemedy reports whether the op closing resolves the item with one of its remedies, and ops also edit that
// remedy's record. That edit is authorized separately, and the item stays open if part of the collision remains.
func appliesRemedy(schema *crm.Schema, item *crm.Record, closing *crm.Op, ops []crm.Op) bool {
	var remedies []crm.Remedy
	result := closing.Draft()
	if result.Value(crm.ReviewStatus).Str() != "resolved" || json.Unmarshal([]byte(item.Value(crm.ReviewRemedies).Str()), &remedies) != nil {
		return false
	}
	return slices.ContainsFunc(remedies, func(remedy crm.Remedy) bool {
		e, id, err := schema.ParseSubject(remedy.Entity + ":" + remedy.Record)
		chosen := err == nil && remedy.Action == result.Value(crm.ReviewResolution).Str()
		return chosen && slices.ContainsFunc(ops, func(op crm.Op) bool { return op.Ref() == e.Ref(id) })
	})
}
