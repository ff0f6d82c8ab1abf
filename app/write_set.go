package app

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// splitSetPatches returns ops in which the new value of a set is replaced by its removals and additions. The decision
// adds every element that a patch lists, so one that the author only left in place would undo a concurrent removal.
func splitSetPatches(rd *store.Reader, ops []crm.Op) ([]crm.Op, error) {
	setsElements := func(op crm.Op) bool {
		return op.Kind == crm.OpPatch && slices.ContainsFunc(op.Cells, func(in crm.Input) bool { return len(in.Value.Set()) > 0 })
	}
	merges := func(op crm.Op) bool { return !op.MergeSurvivorID().IsZero() } // its patch chooses the survivor's values
	if !slices.ContainsFunc(ops, setsElements) || slices.ContainsFunc(ops, merges) {
		return ops, nil
	}
	var out []crm.Op
	for _, op := range ops {
		if !setsElements(op) {
			out = append(out, op)
			continue
		}
		rest := op
		rest.Cells = nil
		var changes []crm.Op
		for _, in := range op.Cells {
			fieldOps, err := setChanges(rd, out, op, in)
			if err != nil {
				return nil, err
			}
			if changes = append(changes, fieldOps...); fieldOps == nil {
				rest.Cells = append(rest.Cells, in)
			}
		}
		if rest.Cells != nil {
			out = append(out, rest)
		}
		out = append(out, changes...)
	}
	return out, nil
}

// setChanges returns the ops that replace one cell of a patch, or nil if the cell stays as it is. earlier holds the
// ops that precede the patch in its edit.
func setChanges(rd *store.Reader, earlier []crm.Op, patch crm.Op, in crm.Input) ([]crm.Op, error) {
	e := rd.Schema().EntityByID(patch.Entity)
	if e == nil || e.System || len(in.Value.Set()) == 0 {
		return nil, nil
	}
	if f := e.FieldByID(in.Field); f == nil || f.Retired || f.Check(in.Value) != nil { // the decision reports it
		return nil, nil
	}
	rec, err := rd.Record(e.ID, patch.Record)
	if rec == nil || rec.Deleted || err != nil {
		return nil, err
	}
	seen, err := stateSeen(rd, rec, in.Field, patch.BaseVersion)
	if seen == nil || err != nil {
		return nil, err
	}
	valueIn := func(r *crm.Record) crm.Value { return r.WithMutation(&crm.Mutation{Ops: earlier}).Value(in.Field) }
	added := crm.SetDifference(in.Value, valueIn(seen))
	if added.Equal(in.Value) { // the author left no element in place
		return nil, nil
	}
	change := func(kind crm.OpKind, v crm.Value) crm.Op {
		op := patch
		op.Kind, op.Cells = kind, []crm.Input{{Field: in.Field, Value: v}}
		return op
	}
	var ops []crm.Op
	if removed := crm.SetDifference(valueIn(rec), in.Value); !removed.IsNull() { // the decision keeps the unseen ones
		ops = append(ops, change(crm.OpSetRemove, removed))
	}
	if !added.IsNull() || ops == nil { // an edit that changes nothing still needs an op
		ops = append(ops, change(crm.OpSetAdd, added))
	}
	return ops, nil
}

// stateSeen returns a state of rec in which field f has the value that a reader of version saw. It returns rec if the
// history lacks that state, and nil if the version comes from a node that is ahead of this one.
func stateSeen(rd *store.Reader, rec *crm.Record, f crm.FieldID, version crm.Version) (*crm.Record, error) {
	wasSeen := func(r *crm.Record) bool {
		c := r.Cell(f)
		return c == nil || c.Stamp.SeenBy(version.Node, version)
	}
	if version.Timeline != rd.Version(rec).Timeline {
		return rec, nil
	}
	if rev, err := rd.Rev(); version.Rev > rev || err != nil {
		return nil, err
	}
	if wasSeen(rec) {
		return rec, nil
	}
	history, err := rd.History(rec)
	if err != nil {
		return nil, err
	}
	state := rec
	for _, past := range history {
		if state = state.BeforeLastChange(past); wasSeen(state) {
			return state, nil
		}
	}
	return rec, nil
}
