package access

import "github.com/tradepost-crm/tradepost/crm"

// mayOptOutMerged reports whether op only opts out a merged record that the actor could edit before the
// merge. Such an opt-out must reach the survivor, whoever owns it.
func (s *Scope) mayOptOutMerged(e *crm.Entity, op *crm.Op, survivor *crm.Record) (bool, error) {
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
