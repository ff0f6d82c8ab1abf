package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

func (d *decider) applyOp(i int, op *crm.Op) error {
	e := d.Schema().EntityByID(op.Entity)
	if e == nil {
		name := cmp.Or(crm.DefinitionName(d.m.Definitions, op.Entity, 0), fmt.Sprint(op.Entity))
		return reject(crm.CodeUnknownEntity, name, "no such entity in the schema at this time")
	}
	if err := (&systemOpCheck{&d.workspace}).checkSystemRecordOp(e, op); err != nil {
		return err
	}
	r, err := d.record(op.Entity, op.Record)
	if err != nil {
		return err
	}
	if op.Kind == crm.OpCreate && r.ImportUndone() && d.working[r.Ref()] == nil {
		r = nil
	}
	if err := d.scopes.checkScope(e, r); err != nil {
		return err
	}
	if d.unseenMerges, err = d.findUnseenMerges(r, op); err != nil {
		return err
	}
	if d.isReencryption() {
		return d.reencrypt(e, r, op)
	}
	if r != nil && r.Erased() {
		return d.editErased(i, e, r, op)
	}
	if op.Kind == crm.OpCreate && r != nil && d.createdConcurrently(r, op) {
		converted := *op
		converted.Kind, op = crm.OpFill, &converted
		if d.checkWritable(e, r.Territory) != nil {
			d.parkCreateInUnheldTerritory(i, e, op)
			return nil
		}
	}
	if op.Kind == crm.OpCreate {
		return d.create(e, r, op)
	}
	if r == nil || r.Deleted {
		if done, err := d.merges.redirectOpToSurvivor(i, e, op); done || err != nil {
			return err
		}
	}
	switch {
	case r == nil && op.Kind == crm.OpFill:
		converted := *op
		converted.Kind = crm.OpCreate
		return d.create(e, r, &converted)
	case r == nil:
		return d.rejectExpiredOrMissing(e, op)
	}
	if err := d.checkWritable(e, r.Territory); err != nil {
		return err
	}
	switch op.Kind {
	case crm.OpDelete:
		return d.delete(i, e, r, op)
	case crm.OpRestore:
		d.checkConcurrentRestore(i, e, r, op)
		return d.restore(e, r)
	}
	if r.Deleted {
		return d.editDeleted(i, e, r, op)
	}
	if e.ID == crm.EntityNode {
		d.checkAuditHead(i, e, r, op)
	}
	return d.assignAll(i, e, r, op)
}

// createdConcurrently reports whether another node created r without op's author knowing. This happens
// when two nodes import the same row, because imported ids are derived from keys. The first import's
// values win, and the second fills in the empty fields.
func (d *decider) createdConcurrently(r *crm.Record, op *crm.Op) bool {
	if d.env.Rev == crm.Pending {
		return false
	}
	knownRev, created := d.env.Lineage.Clamp(op.BaseVersion, d.m.Timeline).Rev, r.Cell(crm.FieldCreatedAt)
	return knownRev > 0 && (created == nil || created.Stamp.Rev > knownRev && created.Stamp.Node != d.m.Node)
}

// parkCreateInUnheldTerritory parks an op whose record was concurrently created in a territory that the
// author's site does not hold, so that the rest of the mutation can apply.
func (d *decider) parkCreateInUnheldTerritory(i int, e *crm.Entity, op *crm.Op) {
	n := d.newReview("parked", i, nil)
	d.setSubject(n, op)
	message := fmt.Sprintf("%s was also created in a territory that your site does not hold; "+
		"your values need review by head office", e.TitleOf(op.Draft()))
	d.completeReview(n, crm.CodeTerritory, message, crm.Value{}, crm.Value{})
	parkedOp := *op
	parkedOp.BaseVersion = crm.Version{Timeline: uint32(d.m.Timeline)}
	d.setField(n, crm.ReviewOps, opsValue(d.Schema(), []crm.Op{parkedOp}))
}

func (d *decider) create(e *crm.Entity, old *crm.Record, op *crm.Op) error {
	if old != nil {
		return rejectExisting(e, op.Record)
	}
	if d.retirementApplies(e.Retired) {
		return reject(crm.CodeRetired, e.Name, "the entity is retired and accepts no new records")
	}
	r := d.edit(&crm.Record{Entity: e.ID, ID: op.Record, Entered: d.env.Rev})
	r.Cells = make([]crm.Cell, 0, len(op.Cells)+5) // room for the creation fields, defaults and derived values
	if len(d.created) == 0 {
		d.touched = slices.Grow(d.touched, len(d.m.Ops)*typicalTouchedFields)
	}
	d.originals[len(d.originals)-1] = nil
	d.created = append(d.created, r.Ref())
	d.reportRetiredEntity(0, e, r, op)
	d.put(r, crm.FieldCreatedAt, crm.InstantMillis(d.env.HLC.Millis()))
	d.put(r, crm.FieldCreatedBy, crm.TextValue(d.m.Actor))
	if err := d.assignAll(0, e, r, op); err != nil {
		return err
	}
	if err := d.numbering.assignSeriesNumbers(e, r); err != nil {
		return err
	}
	if err := applyDefaults(d, e, r); err != nil {
		return err
	}
	if err := d.numbering.assignNumber(e, r); err != nil {
		return err
	}
	for _, f := range e.Fields {
		d.touch(r, f)
	}
	if err := d.assignTerritory(e, r); err != nil {
		return err
	}
	if e.ID == crm.EntityNode {
		if err := checkLostNode(d, e, r); err != nil {
			return err
		}
	}
	if e.ID == crm.EntityReview {
		if err := d.placeNodeAlert(r); err != nil {
			return err
		}
	}
	return d.checkWritable(e, r.Territory)
}

func (d *decider) checkGuard(g crm.Guard) error {
	r, err := d.Record(g.Entity, g.Record)
	if err == nil && (r == nil || r.Deleted) && g.Kind != crm.GuardAbsent {
		var survivor *crm.Record
		if survivor, err = d.merges.survivor(g.Entity, g.Record); survivor != nil {
			r = survivor
		}
	}
	if err != nil {
		return err
	}
	if r != nil { // without this check, the outcome would disclose the values of another site's record
		if err := d.checkHeld(d.Schema().EntityByID(r.Entity), r.Territory); err != nil {
			return err
		}
	}
	live := r != nil && !r.Deleted
	holds := false
	switch g.Kind {
	case crm.GuardExists:
		holds = live
	case crm.GuardAbsent:
		holds = !live
	case crm.GuardEquals:
		holds = live && r.Value(g.Field).Equal(g.Value)
	case crm.GuardAtLeast:
		holds = live && crm.Comparable(r.Value(g.Field), g.Value) && crm.Compare(r.Value(g.Field), g.Value) >= 0
	case crm.GuardAtMost:
		holds = live && crm.Comparable(r.Value(g.Field), g.Value) && crm.Compare(r.Value(g.Field), g.Value) <= 0
	}
	if holds {
		return nil
	}
	const message = "a precondition of the edit no longer holds"
	rej := &rejection{reason: crm.Error{Code: crm.CodeGuard, Item: g.Record.String(), Message: message}}
	rej.guarded = crm.RecordRef{Entity: g.Entity, ID: g.Record}
	if r == nil {
		if rej.dependsOn, _, err = d.Refused(rej.guarded); err != nil {
			return err
		}
	}
	return rej
}
