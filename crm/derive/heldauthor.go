package derive

import (
	"encoding/json"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// keepHeldAuthors makes the author of a held edit the creator of its records, when a mutation applies the edit and
// closes its review item. The stamps still name the reviewer. It must follow assignOwners, which would otherwise give the
// records to the author without the reviewer's permission.
func keepHeldAuthors(d *decide.Draft) error {
	if !crm.IsApplyIntent(d.Mutation().Intent) {
		return nil
	}
	for was, now := range d.Changes() {
		if now.Entity != crm.EntityReview || was == nil || !isAppliedHeldEdit(was, now) {
			continue
		}
		if ok, err := hasCredibleAuthor(d, was); err != nil {
			return err
		} else if !ok {
			continue
		}
		created := createdByHeldEdit(was)
		for old, r := range d.Changes() {
			if old == nil && !r.Deleted && created[r.ID.String()] && !creatorControlsAccess(entityOf(d, r), r) {
				d.Enter(r, crm.FieldCreatedBy, was.Value(crm.ReviewActor))
			}
		}
	}
	return nil
}

// isAppliedHeldEdit is true only for the kinds of review item that a branch cannot create.
func isAppliedHeldEdit(was, now *crm.Record) bool {
	kind := was.Value(crm.ReviewKind).Str()
	return (kind == "rejected" || kind == "parked") && was.Value(crm.ReviewStatus).Str() == "open" &&
		now.Value(crm.ReviewResolution).Str() == "apply"
}

// hasCredibleAuthor reports whether the actor of a review item is a user who may sign in both where the edit was made
// and where it is applied. A branch can claim any actor in an edit that is rejected, and can change the values of one
// that it applies.
func hasCredibleAuthor(d *decide.Draft, item *crm.Record) (bool, error) {
	actor, user := item.Value(crm.ReviewActor).Str(), entity{d.Schema().Entity("user")}
	if user.Entity == nil || user.Field(field.Email) == nil || !user.Field(field.Email).Unique {
		return false, nil
	}
	if r, err := d.Lookup(user.Entity, user.Field(field.Email), crm.EmailValue(actor)); r == nil {
		return false, err
	}
	for _, node := range []crm.NodeID{crm.NodeID(item.Value(crm.ReviewNode).Int()), d.Mutation().Node} {
		if ok, err := (access.Author{Actor: actor, Node: node}).IsPlausible(d.Before()); !ok {
			return false, err
		}
	}
	return true, nil
}

// createdByHeldEdit returns the IDs of the records that the edit in a review item creates.
func createdByHeldEdit(item *crm.Record) map[string]bool {
	var ops []crm.OpJSON
	if json.Unmarshal([]byte(item.Value(crm.ReviewOps).Str()), &ops) != nil {
		return nil // the item has no ops
	}
	ids := map[string]bool{}
	for _, op := range ops {
		if op.Op == "create" || op.Op == "fill" {
			ids[op.Record] = true
		}
	}
	return ids
}

// creatorControlsAccess reports whether a permission can depend on who created r. Only its creator can send a message,
// and a record without an owner or a parent belongs to its creator.
func creatorControlsAccess(e entity, r *crm.Record) bool {
	if !e.IsBusinessData() || e.Home != crm.HomeRoot || e.name() == "activity" || e.name() == "message" {
		return true
	}
	owner := e.Field(field.Owner)
	hasOwner := owner != nil && owner.Target == "user" && !r.Value(owner.ID).IsNull()
	return !hasOwner && !e.Row(r).Has(e.Parent)
}
