package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// isSourceTime reports whether an op's input is a valid value for [crm.FieldSourceTime].
func isSourceTime(d *decider, e *crm.Entity, in crm.Input) bool {
	return in.Field == crm.FieldUpdatedAt && !e.System && e.FieldByID(in.Field).Check(in.Value) == nil &&
		(crm.IsMigrationIntent(d.m.Intent) || d.m.Intent == crm.IntentImportUndo)
}

// sourceTimeOf returns the source time that op gives, which may be Null.
func sourceTimeOf(op *crm.Op) crm.Value {
	i := slices.IndexFunc(op.Cells, func(in crm.Input) bool { return in.Field == crm.FieldUpdatedAt })
	if i < 0 {
		return crm.Value{}
	}
	return op.Cells[i].Value
}

// Migrates reports whether the mutation copies r from another system, or undoes that.
func (dr *Draft) Migrates(r *crm.Record) bool {
	_, hasTime := dr.d.sourceTimes[r.Ref()]
	return hasTime || crm.IsMigrationIntent(dr.d.m.Intent)
}

// assignSourceTime notes the source time for markImport. Only an undo lowers it. A fill leaves it, because the
// record keeps its values.
func assignSourceTime(d *decider, r *crm.Record, op *crm.Op, v crm.Value) {
	if op.Kind == crm.OpFill || d.m.Intent != crm.IntentImportUndo && crm.Compare(v, r.SourceTime()) < 0 {
		return
	}
	if d.sourceTimes == nil {
		d.sourceTimes = map[crm.RecordRef]crm.Value{}
	}
	d.sourceTimes[r.Ref()] = v
}

// markImport sets the system cells of the records that a migration writes or an undo deletes.
func markImport(d *decider) {
	if !crm.IsImportIntent(d.m.Intent) {
		return
	}
	draft := &Draft{d}
	for was, r := range draft.Changes() {
		switch {
		case r.Entity.IsSystem() || r.Erased():
		case !r.Deleted && draft.Migrates(r):
			at, ok := d.sourceTimes[r.Ref()]
			if !ok {
				at = r.SourceTime()
			}
			r.MarkMigrated(at, crm.IsApplyIntent(d.m.Intent))
		case d.m.Intent == crm.IntentImportUndo && isRestorable(r) && was != nil && !was.Deleted:
			d.put(r, crm.FieldImportUndone, crm.BoolValue(true))
		}
	}
}

// isLater reports whether op's value is later than the concurrent value cur. A migrated value has its source time
// instead of the time of the import, so that an old export loses to what its node had not seen.
func isLater(d *decider, r *crm.Record, cur *crm.Cell, op *crm.Op) bool {
	own, other := d.stamp, cur.Stamp
	if d.env.Received != 0 && other.HLC.Time().Sub(d.env.Received.Time()) > crm.MaxClockError {
		other.HLC = 0 // a leader's clock was ahead, so the time is unknown
	}
	if at := sourceTimeOf(op); at.Kind() == crm.Instant {
		own.HLC = min(own.HLC, crm.NewHLC(max(at.Int(), 0)))
	}
	if at := r.SourceTime(); !at.IsNull() && r.IsMigrated(other) {
		other.HLC = min(other.HLC, crm.NewHLC(max(at.Int(), 0)))
	}
	return concurrentOrder(own, other) > 0
}

// followsSource reports whether a migration may skip the transitions of a field, because the other system made any number
// of them between two exports. Anyone who may import can write such a file, so the field or its settings must allow it.
func followsSource(d *decider, r *crm.Record, f *crm.Field, cur *crm.Cell) bool {
	follows := d.builtins.Field(d.Schema().EntityByID(r.Entity), f).FollowsSource && r.IsMigrated(cur.Stamp)
	return (&Draft{d}).Migrates(r) && (follows || d.builtins.Setting(f.Source).AllReachable)
}
