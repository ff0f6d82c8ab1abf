package importer

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/store"
)

// doubleSkip is why a row is left out that stands for a record that is there.
const doubleSkip = "is there under another key"

// doubles looks whether what the rows would create is there already, under another key.
func (r *runner) doubles(rd *store.Reader, items []*item) error {
	if !slices.Contains(dedupe.Entities, r.m.entity.Name) {
		return nil
	}
	for _, it := range items {
		if it.have != nil || it.bad != nil {
			continue
		}
		rec := &crm.Record{Entity: r.m.entity.ID, ID: it.d.id}
		for f, v := range it.d.values {
			if !v.IsNull() {
				rec.Cells = append(rec.Cells, crm.Cell{Field: f.ID, Value: v})
			}
		}
		slices.SortFunc(rec.Cells, func(a, b crm.Cell) int { return int(a.Field) - int(b.Field) })
		found, err := dedupe.Find(rd, rec)
		if err != nil {
			return err
		}
		if it.like = len(found) > 0; it.like && found[0].Sure && r.spec.SkipDoubles {
			it.skip = doubleSkip
		}
	}
	return nil
}
