package decide

import "github.com/tradepost-crm/tradepost/crm"

// mergeOptOuts gives survivor the strictest value of each field with the policy [crm.Strictest], whichever
// value the author of the merge chose. Call it after fillSurvivor.
func (mg *merger) mergeOptOuts(e *crm.Entity, source, survivor *crm.Record) {
	original := mg.original(survivor)
	if original == nil {
		original = survivor.Clone()
	}
	for _, f := range e.Fields {
		if f.Stricter(original.Value(f.ID), survivor.Value(f.ID)) {
			mg.put(survivor, f.ID, original.Value(f.ID))
		}
		v := source.Value(f.ID)
		switch {
		case !f.IsOptOut(v) || f.Stricter(survivor.Value(f.ID), v):
		case f.IsOptOut(original.Value(f.ID)):
			// Both records opted out. With the stamp of the merge, an edit that saw only one of them cannot
			// clear the field.
			mg.put(survivor, f.ID, v)
		default:
			c := *source.Cell(f.ID)
			c.Stamp.Rev = mg.env.Rev
			survivor.SetCell(c)
		}
	}
}

// unmergeOptOuts copies to restored the opt-outs that survivor received after the merge, because they may
// have come from either person.
func (mg *merger) unmergeOptOuts(e *crm.Entity, merge, survivor, restored *crm.Record) {
	mergedAt := merge.Cell(crm.FieldCreatedAt).Stamp.Rev
	for _, f := range e.Fields {
		if c := survivor.Cell(f.ID); c != nil && c.Stamp.Rev > mergedAt && f.Stricter(c.Value, restored.Value(f.ID)) {
			mg.put(restored, f.ID, c.Value)
		}
	}
}

// checkRedirectable returns a rejection unless the author's site may apply op, an edit of a merged record, to the
// survivor. An opt-out must always take effect, so it is also allowed if the site holds the merged record's
// former territory.
func (mg *merger) checkRedirectable(e *crm.Entity, op *crm.Op, merge, survivor *crm.Record) error {
	if op.OnlyOptsOut(e, survivor) && mg.checkWritable(e, crm.TerritoryID(merge.Value(crm.MergeTerritory).Int())) == nil {
		return nil
	}
	return mg.checkWritable(e, survivor.Territory)
}
