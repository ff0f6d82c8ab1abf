package access

import "github.com/tradepost-crm/tradepost/crm"

// mayOptOutMerged reports whether the actor may apply op to a record that was merged into survivor. That is
// allowed if op is only an opt-out and the actor could edit the record before the merge, because an opt-out
// must take effect no matter who owns the survivor.
func mayOptOutMerged(s *Scope, e *crm.Entity, op *crm.Op, survivor *crm.Record) (bool, error) {
	if !op.OnlyOptsOut(e, survivor) {
		return false, nil
	}
	merge, err := s.view.Record(crm.EntityMerge, crm.MergeID(e.ID, op.Record))
	if merge == nil || err != nil || merge.Value(crm.MergeStatus).Str() != crm.StatusMerged {
		return false, err
	}
	return s.may(Edit, Row{e.ID, op.Record, crm.TerritoryID(merge.Value(crm.MergeTerritory).Int()),
		func(f crm.FieldID) crm.Value { return merge.Value(f + crm.MergedCellsOffset) }})
}
