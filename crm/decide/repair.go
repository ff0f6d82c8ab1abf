package decide

import (
	"iter"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Saw reports whether the edit with stamp s had reached the author's node when the mutation was made. Unlike
// a record version check, it also works for records outside the mutation. A master has seen every edit.
func (dr *Draft) Saw(s crm.Stamp) bool { return dr.d.nodeSaw(s) }

// maxMissedAge exceeds the longest extended lease by a month.
const maxMissedAge = 120 * 24 * time.Hour

// RecentlyMissed is the opposite of [Draft.Saw], but false for an edit that was 120 days old when the masters received
// the mutation. A branch states what it has seen, and must not be able to ignore a change forever.
func (dr *Draft) RecentlyMissed(s crm.Stamp) bool {
	return !dr.Saw(s) && dr.d.env.Received.Millis()-s.HLC.Millis() < maxMissedAge.Milliseconds()
}

// FixesOwner reports whether [Business.FixesOwner] holds for an op on r.
func (dr *Draft) FixesOwner(r *crm.Record) bool {
	return slices.ContainsFunc(dr.d.m.Ops, func(op crm.Op) bool {
		return op.Ref() == r.Ref() && dr.d.env.Business.FixesOwner(dr.Schema().EntityByID(r.Entity), r, &op)
	})
}

// IsOwn reports whether the stamp is that of the mutation.
func (dr *Draft) IsOwn(s crm.Stamp) bool { return s == dr.d.stamp }

// Deleted yields the tombstones of c.Entity whose link field c.Field points to parent.
func (dr *Draft) Deleted(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return dr.d.withWrites(dr.d.View.Deleted(c, parent), func(r *crm.Record) bool {
		return r.Entity == c.Entity.ID && r.Deleted && r.Value(c.Field.ID).Link() == parent
	})
}

// OpenCollision returns the review item for the invariant and subject that was open before the mutation, or
// nil if there is none.
func (dr *Draft) OpenCollision(invariant string, subject crm.RecordRef) (*crm.Record, error) {
	for item, err := range crm.RepairableReviews(dr.d.View, subject) {
		if err != nil {
			return nil, err
		}
		if item.Value(crm.ReviewInvariant).Str() == invariant && item.Value(crm.ReviewStatus).Str() == "open" {
			return item, nil
		}
	}
	return nil, nil
}

// CloseCollision resolves a review item from OpenCollision, because the mutation repairs its records. If
// the mutation closes the item itself, that resolution is kept.
func (dr *Draft) CloseCollision(item *crm.Record) {
	if item = dr.d.edit(item); item.Value(crm.ReviewStatus).Str() == "open" {
		dr.d.put(item, crm.ReviewStatus, crm.ChoiceValue("resolved"))
		dr.d.put(item, crm.ReviewResolution, crm.TextValue(crm.ResolutionRepaired))
	}
}

// UpdateCollision updates a review item from OpenCollision after a partial repair; c is the remaining
// collision, which may break another invariant. The item stays open even if the mutation applies one of its remedies.
func (dr *Draft) UpdateCollision(item *crm.Record, c Collision) {
	item = dr.d.edit(item)
	if item.Value(crm.ReviewStatus).Str() == "resolved" {
		dr.d.put(item, crm.ReviewStatus, crm.ChoiceValue("open"))
		dr.d.put(item, crm.ReviewResolution, crm.Value{})
	}
	dr.d.put(item, crm.ReviewInvariant, crm.TextValue(c.Invariant))
	dr.d.describeCollision(item, c)
}
