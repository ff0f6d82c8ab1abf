package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// hasOutdatedSchema reports whether the author worked under a different schema version, for example because the
// schema changed while the branch was offline.
func (d *decider) hasOutdatedSchema() bool {
	return d.m.Schema != 0 && d.m.Schema != d.Schema().Version
}

// retirementApplies reports whether this mutation must treat an entity or field as retired, given its
// Retired flag. The flag is ignored if the author had an outdated schema.
func (d *decider) retirementApplies(retired bool) bool {
	return retired && !d.hasOutdatedSchema()
}

// mayStayEmpty reports whether a required field may stay empty, because it is retired or the author had an
// outdated schema. System entities are the same in every schema, so that is no excuse for them.
func (d *decider) mayStayEmpty(e crm.EntityID, f *crm.Field) bool {
	return f.Retired || d.hasOutdatedSchema() && !e.IsSystem()
}

// allowsTransition is like Field.AllowsTransition, but also lets a record leave a stage that is no longer
// an option.
func (d *decider) allowsTransition(f *crm.Field, from, to string) bool {
	return f.AllowsTransition(from, to) || f.CheckOption(from) != nil
}

// handleInvalidValue handles a value that failed validation; cause is the validation error. If the author
// had an outdated schema, the value is parked in the review queue and the rest of the edit proceeds.
func (d *decider) handleInvalidValue(i int, r *crm.Record, f *crm.Field, op *crm.Op, in crm.Input, cause error) error {
	rej, ok := asRejection(cause)
	if !ok || f == nil || f.ID < crm.FirstField || r.Entity.IsSystem() || !d.hasOutdatedSchema() && !mayHaveOutdatedSetting(d, f, in.Value) {
		return cause
	}
	if f.AllowDeleted && in.Value.Kind() == crm.Choice && in.Value.Len() <= crm.MaxName && (op.Kind.MayCreate() || op.Kind == crm.OpPatch) {
		if cur := r.Cell(f.ID); cur == nil || d.sawValue(cur, op) {
			d.put(r, f.ID, in.Value)
			return nil
		}
	}
	e := d.Schema().EntityByID(r.Entity)
	retryOp := crm.Op{Kind: op.Kind, Entity: op.Entity, Record: op.Record, BaseVersion: op.BaseVersion, Cells: []crm.Input{in}}
	switch {
	case op.Kind == crm.OpTransition:
		retryOp.Cells = op.Cells
	case op.Kind == crm.OpCreate:
		retryOp.Kind = crm.OpPatch
	}
	if valid, invalid := splitByOptions(f, in.Value); !invalid.IsNull() && op.Kind != crm.OpSetRemove {
		retryOp.Kind, retryOp.Cells = crm.OpSetAdd, []crm.Input{{Field: f.ID, Value: invalid}}
		if !valid.IsNull() {
			if err := d.assign(i, e, r, op, crm.Input{Field: f.ID, Value: valid}); err != nil {
				return err
			}
		}
	}
	n := d.newFieldReview("parked", i, e, r, f, op)
	message := fmt.Sprintf("The definition of %s changed before this edit synced, so the value needs review: %s", f.Label, rej.reason.Message)
	if f.Within != "" && op.Kind == crm.OpCreate {
		message = fmt.Sprintf("The stage %q was deleted before this record synced; it is in the first open stage until you choose another", f.Display(in.Value))
	} else if f.Within != "" && !in.Value.IsNull() && f.Setting(in.Value) == nil {
		message = fmt.Sprintf("The stage %q was deleted before this edit synced, so the record was not moved to it; choose another", f.Display(in.Value))
	}
	d.completeReview(n, rej.reason.Code, message, crm.Value{}, crm.Value{})
	d.setField(n, crm.ReviewOps, d.reviewOpsValue([]crm.Op{retryOp}))
	if e.IsBusinessData() && f.Kind != crm.Link && f.Name != territoryField { // see namesOnlyHeldRecords
		d.joinBlocked(n, r, "field "+f.Name)
	}
	return nil
}

// splitByOptions splits a set into the elements that are options of the field and the rest. Both results
// are Null if v is not a set.
func splitByOptions(f *crm.Field, v crm.Value) (valid, invalid crm.Value) {
	var good, bad []string
	for _, s := range v.Set() {
		if f.CheckOption(s) == nil {
			good = append(good, s)
		} else {
			bad = append(bad, s)
		}
	}
	if good != nil {
		valid = crm.ChoicesValue(good...)
	}
	if bad != nil {
		invalid = crm.ChoicesValue(bad...)
	}
	return valid, invalid
}

// reportRetiredField creates a review item for a value set in a field that the author did not know was
// retired.
func (d *decider) reportRetiredField(i int, e *crm.Entity, r *crm.Record, f *crm.Field, op *crm.Op, v crm.Value) {
	if f.Retired && d.hasOutdatedSchema() && !v.IsNull() && !r.Value(f.ID).Equal(v) {
		d.reportRetired(d.newFieldReview("conflict", i, e, r, f, op), f.Label, conflictSide(f, v, d.stamp))
	}
}

// reportRetiredEntity creates a review item for a new record of an entity that the author did not know was
// retired.
func (d *decider) reportRetiredEntity(i int, e *crm.Entity, r *crm.Record, op *crm.Op) {
	if e.Retired && d.hasOutdatedSchema() {
		n := d.newReview("conflict", i, r)
		d.setSubject(n, op)
		d.reportRetired(n, e.Label, crm.Value{})
	}
}

// reportRetired completes a review item about data that was saved but is hidden. No action is needed, so
// the item is created as resolved.
func (d *decider) reportRetired(n *crm.Record, label string, kept crm.Value) {
	msg := label + " was retired before this edit synced; the data was saved, but is hidden until an administrator reactivates it"
	d.completeReview(n, crm.CodeRetired, msg, kept, crm.Value{})
	d.setField(n, crm.ReviewStatus, crm.ChoiceValue("resolved"))
	d.setField(n, crm.ReviewResolution, crm.TextValue("keep_current"))
	d.raiseOutcome(crm.Merged, crm.CodeRetired, msg)
}
