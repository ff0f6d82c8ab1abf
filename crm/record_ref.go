package crm

import "iter"

// A RecordRef identifies a record. Callers choose IDs, so records of different entities may have the same
// ID. Compare and index records by their RecordRef, unless they are known to be of one entity.
type RecordRef struct {
	Entity EntityID
	ID     RecordID
}

// Ref returns the identity of r.
func (r *Record) Ref() RecordRef { return RecordRef{r.Entity, r.ID} }

// Ref returns the identity of the record that op changes.
func (op *Op) Ref() RecordRef { return RecordRef{op.Entity, op.Record} }

// Ref returns the identity of the record of e with the ID.
func (e *Entity) Ref(id RecordID) RecordRef { return RecordRef{e.ID, id} }

// Referring yields the live records of e that refer to target by two text fields. entityField holds the name
// of target's entity, and idField, which must be indexed, holds its ID.
func Referring(v View, e *Entity, entityField, idField FieldID, target RecordRef) iter.Seq2[*Record, error] {
	return func(yield func(*Record, error) bool) {
		targetEntity := v.Schema().EntityByID(target.Entity)
		if targetEntity == nil {
			return
		}
		for r, err := range v.Having(e, e.FieldByID(idField), TextValue(target.ID.String())) {
			if (err != nil || r.Value(entityField).Str() == targetEntity.Name) && !yield(r, err) {
				return
			}
		}
	}
}

// ReviewsAbout yields the review items whose subject is the record.
func ReviewsAbout(v View, subject RecordRef) iter.Seq2[*Record, error] {
	return Referring(v, v.Schema().EntityByID(EntityReview), ReviewEntity, ReviewRecord, subject)
}

// RepairableReviews is like [ReviewsAbout], but yields only the items that an edit can repair, such as collisions.
func RepairableReviews(v View, subject RecordRef) iter.Seq2[*Record, error] {
	return Referring(v, v.Schema().EntityByID(EntityReview), ReviewEntity, ReviewRepairable, subject)
}

// MergesInto yields the merge records whose survivor is the record, including those of undone merges.
func MergesInto(v View, survivor RecordRef) iter.Seq2[*Record, error] {
	return Referring(v, v.Schema().EntityByID(EntityMerge), MergeEntity, MergeInto, survivor)
}
