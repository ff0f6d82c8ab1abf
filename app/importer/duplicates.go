package importer

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/store"
)

// duplicateSkipReason is the reason reported for a row that is skipped as a duplicate.
const duplicateSkipReason = "exists under another key"

// flagDuplicates flags the new rows that may duplicate an existing record with another key.
func (r *runner) flagDuplicates(rd *store.Reader, items []*item) error {
	if !slices.Contains(dedupe.Entities, r.mapping.entity.Name) {
		return nil
	}
	rec := &crm.Record{Entity: r.mapping.entity.ID}
	for _, it := range items {
		if it.existing != nil || !it.viable() {
			continue
		}
		rec.ID, rec.Cells = it.draft.id, rec.Cells[:0]
		for f, v := range it.draft.values {
			if !v.IsNull() {
				rec.Cells = append(rec.Cells, crm.Cell{Field: f.ID, Value: v})
			}
		}
		slices.SortFunc(rec.Cells, func(a, b crm.Cell) int { return int(a.Field) - int(b.Field) })
		duplicates, err := dedupe.Find(rd, rec)
		if err != nil {
			return err
		}
		if it.possibleDuplicate = len(duplicates) > 0; r.spec.SkipDuplicates && slices.ContainsFunc(duplicates, isKnown) {
			it.skipReason = duplicateSkipReason
		}
	}
	return nil
}

// isKnown reports whether a match is certain enough to skip a row. Skipping changes nothing, so it needs less certainty
// than a merge.
func isKnown(c dedupe.Candidate) bool {
	return c.Certain || slices.Contains(c.Reasons, "same name") && slices.Contains(c.Reasons, "same email")
}
