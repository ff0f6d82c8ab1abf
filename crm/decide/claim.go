package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// AlreadyAssigned is the message for a claim of a record that has an owner.
const AlreadyAssigned = "this record is already assigned to someone else; ask its owner or a manager to reassign it"

// isClaim reports whether v makes the mutation's author the owner of a record that is work.
func isClaim(d *decider, e *crm.Entity, f *crm.Field, v crm.Value) (bool, error) {
	if f.Name != field.Owner || v.IsNull() || !d.env.Business.IsClaimable(e) || crm.IsImportIntent(d.m.Intent) {
		return false, nil
	}
	users := d.Schema().Entity(f.Target)
	if users == nil {
		return false, nil
	}
	user, err := d.record(users.ID, v.Link())
	return user != nil && crm.FoldCase(users.Row(user).Text(field.Email)) == crm.FoldCase(d.m.Actor), err
}

// loseClaim keeps an owner that the author of a claim had not seen. If the author's node knows that owner, it refuses
// the edit. Otherwise the edit is already acknowledged, so its other values apply.
func loseClaim(d *decider, i int, e *crm.Entity, r *crm.Record, f *crm.Field, v crm.Value, op *crm.Op) error {
	cur := r.Cell(f.ID)
	if d.env.AtMaster || d.env.Rev == crm.Pending && d.nodeSaw(cur.Stamp) {
		return reject(crm.CodeConflict, e.Name, AlreadyAssigned)
	}
	item := d.newFieldReview("conflict", i, e, r, f, op)
	message := fmt.Sprintf("%s was assigned to someone else before this claim arrived; the first owner was kept", e.TitleOf(r))
	d.completeReview(item, crm.CodeConflict, message, conflictSide(f, cur.Value, cur.Stamp), conflictSide(f, v, d.stamp))
	d.raiseOutcome(crm.Merged, "", "")
	return nil
}
