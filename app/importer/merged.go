package importer

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// mergedSkipReason is the reason reported for a row that is skipped because its record was merged.
const mergedSkipReason = "merged into a record that another row describes"

// planMergedRows handles the rows whose record was merged into another. Such a row updates the survivor, but
// not the survivor's unique values. If the file also has the survivor's own row, that row wins, so that
// importing a file again does not reverse the choices made in a merge.
func (r *runner) planMergedRows(items []*item) {
	if !slices.ContainsFunc(items, func(it *item) bool { return it.draft.merged }) {
		return
	}
	described := map[crm.RecordID]bool{}
	for _, it := range items {
		if it.existing != nil && !it.draft.merged {
			described[it.existing.ID] = true
		}
	}
	for _, it := range slices.Backward(items) { // among rows of merged records, the last one wins
		if it.existing == nil || !it.draft.merged {
			continue
		}
		if r.mapping.key == nil || described[it.existing.ID] || r.importedEarlier(it.existing.Record) {
			it.skipReason = mergedSkipReason
			continue
		}
		described[it.existing.ID] = true
		maps.DeleteFunc(it.draft.values, func(f *crm.Field, _ crm.Value) bool { return f.Unique && !it.existing.Value(f.ID).IsNull() })
	}
}

// importedEarlier reports whether an earlier batch had a row with the record's own key.
func (r *runner) importedEarlier(rec *crm.Record) bool {
	id := rec.ID
	if key := r.mapping.key; key.ID != crm.FieldIDField {
		id = crm.KeyedID(r.mapping.entity, key, rec.Value(key.ID))
	}
	_, ok := r.lastRows[id]
	return ok
}

// linksWithinMerge reports whether a link leads from a record to itself only because two records were
// merged, as when a company was merged into its parent. The merge removed that link.
func linksWithinMerge(d *draft, l linkRef, existing *existingRecord, target crm.RecordID) bool {
	if existing == nil || existing.ID != target {
		return false
	}
	return d.merged || linkKeyOf(l.lookupField, lookupValue(l.mapping.entity, l.lookupField, existing.value)) != l.key()
}
