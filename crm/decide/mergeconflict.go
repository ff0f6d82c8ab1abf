package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// reportMergeConflicts creates a conflict for each value that a merge discards, unless the merge's author had
// seen that field's value in both records. This matches the ordinary conflict that the unseen edit would have
// caused if it had arrived after the merge. before is the survivor as it was before the merge.
func (mg *merger) reportMergeConflicts(e *crm.Entity, source, before, survivor *crm.Record) error {
	i := len(mg.m.Ops) - 1 // a merge is the last op
	for _, f := range e.Fields {
		theirs, ours := source.Cell(f.ID), before.Cell(f.ID)
		differs := theirs != nil && ours != nil && !theirs.Value.Equal(ours.Value)
		if !differs || !canConflict(f) {
			continue
		}
		sawTheirs, err := mg.nodeHadValue(source, theirs.Stamp)
		if err != nil {
			return err
		}
		sawTheirs = sawTheirs && !mg.isNewerThanVersion(source, theirs.Stamp, &mg.m.Ops[i])
		sawOurs, err := mg.nodeHadValue(before, ours.Stamp)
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
		item := mg.newFieldReview("conflict", i, e, survivor, f, &crm.Op{Entity: e.ID, Record: survivor.ID})
		message := fmt.Sprintf("A record was merged into %s by someone who had not seen a change to the %s field; "+
			"check that the right value was kept", e.TitleOf(survivor), f.Label)
		mg.completeReview(item, crm.CodeConflict, message,
			conflictSide(f, kept.Value, kept.Stamp), conflictSide(f, lost.Value, lost.Stamp))
		mg.setLoser(item, lost.Stamp)
		mg.raiseOutcome(crm.Merged, "", "")
		if err := mg.checkReviewBytes(); err != nil {
			return err
		}
	}
	return nil
}

// canConflict reports whether two edits of f can conflict. Sets and counters combine their edits.
func canConflict(f *crm.Field) bool {
	return !f.ReadOnly && !f.Immutable && f.Kind != crm.Choices && f.ConflictPolicy() != crm.Counter
}

// keepUnseenStamps handles the values that both records have. If the author had seen only the survivor's, the value
// takes the stamp of source, so that the author's next edit conflicts with the edit that they had not seen.
func (mg *merger) keepUnseenStamps(e *crm.Entity, source, survivor *crm.Record) {
	for _, f := range e.Fields {
		theirs, ours := source.Cell(f.ID), survivor.Cell(f.ID)
		isEqual := theirs != nil && ours != nil && theirs.Value.Equal(ours.Value)
		if !isEqual || !canConflict(f) || mg.setsExplicitly(survivor, f) {
			continue
		}
		if mg.nodeHad(ours.Stamp) && !mg.nodeHad(theirs.Stamp) {
			c := *theirs
			c.Stamp.Rev = mg.env.Rev
			survivor.SetCell(c)
		}
	}
}

// isNewerThanVersion reports whether the value stamped s is newer than the version of r that the author merged,
// even if the author's node had received it. A merge op does not record which of a replica's own edits the author
// saw, so those edits and the values that they copied count as seen.
func (mg *merger) isNewerThanVersion(r *crm.Record, s crm.Stamp, op *crm.Op) bool {
	isLocal := !mg.env.AtMaster && (s.Node == mg.m.Node || s.Rev == crm.Pending || s.Rev > mg.knownRev())
	return op.Ref() == r.Ref() && op.BaseVersion.Rev != 0 && !isLocal && !mg.authorSaw(s, op)
}
