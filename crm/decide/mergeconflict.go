package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// reportMergeConflicts creates a conflict for each value that a merge drops although its author had not seen
// both records' values of the field. before is the survivor as it was before the merge filled it. Had the
// unseen edit arrived after the merge, it would have met the other value as an ordinary conflict.
func reportMergeConflicts(d *decider, e *crm.Entity, source, before, survivor *crm.Record) error {
	i := len(d.m.Ops) - 1 // a merge is the last op
	for _, f := range e.Fields {
		theirs, ours := source.Cell(f.ID), before.Cell(f.ID)
		if theirs == nil || ours == nil || theirs.Value.Equal(ours.Value) || f.ReadOnly || f.Immutable || f.Kind == crm.Choices || f.ConflictPolicy() == crm.Counter {
			continue
		}
		sawTheirs, err := nodeHadValue(d, source, theirs.Stamp)
		if err != nil {
			return err
		}
		sawTheirs = sawTheirs && !isNewerThanVersion(d, source, theirs.Stamp, &d.m.Ops[i])
		sawOurs, err := nodeHadValue(d, before, ours.Stamp)
		if err != nil {
			return err
		}
		kept, lost, sawLost := ours, theirs, sawTheirs
		if survivor.Value(f.ID).Equal(theirs.Value) {
			kept, lost, sawLost = theirs, ours, sawOurs
		}
		if to := lost.Value.Link(); sawTheirs && sawOurs || lost.Stamp.Derived() || lost.Value.IsNull() && sawLost || to == source.ID || to == survivor.ID {
			continue
		}
		item := d.newFieldReview("conflict", i, e, survivor, f, &crm.Op{Entity: e.ID, Record: survivor.ID})
		d.completeReview(item, crm.CodeConflict, fmt.Sprintf("A record was merged into %s by someone who had not seen a change to the %s field; check that the right value was kept", e.TitleOf(survivor), f.Label),
			conflictSide(kept.Value, kept.Stamp), conflictSide(lost.Value, lost.Stamp))
		d.setField(item, crm.ReviewActor, crm.TextValue(lost.Stamp.Actor))
		d.setField(item, crm.ReviewNode, crm.IntegerValue(int64(lost.Stamp.Node)))
		d.setField(item, crm.ReviewSeq, crm.IntegerValue(int64(lost.Stamp.Seq)))
		d.raiseOutcome(crm.Merged, "", "")
		if err := d.checkReviewBytes(); err != nil {
			return err
		}
	}
	return nil
}

// isNewerThanVersion reports whether the author merged an older version of r than the node had, one without
// the value stamped s. A merge op cannot say which of a replica's own edits its author saw, so those count
// as seen, and so do the values that they copied.
func isNewerThanVersion(d *decider, r *crm.Record, s crm.Stamp, op *crm.Op) bool {
	isLocal := !d.env.AtMaster && (s.Node == d.m.Node || s.Rev == crm.Pending || s.Rev > knownRev(d))
	return op.Ref() == r.Ref() && op.BaseVersion.Rev != 0 && !isLocal && !d.authorSaw(s, op)
}
