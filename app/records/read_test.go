package records_test

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Only the long text that a list returns can end its page early.
func TestList_LongText(t *testing.T) {
	const count, size = 30, 100_000
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	e := &crm.Entity{ID: 16, Name: "note", Label: "Note", Home: crm.HomeRoot,
		Fields: []*crm.Field{{ID: 16, Name: "body", Kind: crm.Text, Max: crm.MaxLongText}}}
	db, err := store.Open(filepath.Join(t.TempDir(), "base.db"), store.Options{NoSync: true})
	must(err)
	defer db.Close()
	put := func(tx *store.Tx, entity crm.EntityID, id crm.RecordID, cells ...crm.Cell) {
		slices.SortFunc(cells, func(a, b crm.Cell) int { return int(a.Field) - int(b.Field) })
		must(tx.Put(&crm.Record{Entity: entity, ID: id, Territory: crm.Shared, Stamp: crm.Stamp{Rev: 1}, Cells: cells}))
	}
	must(db.Update(func(tx *store.Tx) error {
		for _, op := range crm.MetadataOps(e) {
			var cells []crm.Cell
			for _, c := range op.Cells {
				cells = append(cells, crm.Cell{Field: c.Field, Value: c.Value, Elems: make([]crm.Stamp, len(c.Value.Set()))})
			}
			put(tx, op.Entity, op.Record, cells...)
		}
		return nil
	}))
	must(db.Update(func(tx *store.Tx) error {
		for n := range byte(count) {
			put(tx, e.ID, crm.RecordID{1, n}, crm.Cell{Field: 16, Value: crm.TextValue(strings.Repeat(`"`, size))})
		}
		return nil
	}))
	must(db.View(func(tx *store.Tx) error {
		r, err := store.NewReader(tx, nil)
		must(err)
		for p, want := range map[records.Projection][]int{{}: {21, 9}, {Fields: "id"}: {count}, {Truncate: 100}: {count}} {
			var got []int
			for in := (records.ListInput{Entity: "note", Projection: p}); got == nil || in.Cursor != ""; {
				out, err := records.List(&app.Reader{Reader: r, Call: new(app.Call)}, in)
				must(err)
				var page struct {
					Items []struct{}
					Next  string
					Count int
				}
				if must(json.Unmarshal(out, &page)); page.Count != count {
					t.Errorf("%+v: got count %d, want %d", p, page.Count, count)
				}
				got, in.Cursor = append(got, len(page.Items)), page.Next
			}
			if !slices.Equal(got, want) {
				t.Errorf("%+v: got pages of %v records, want %v", p, got, want)
			}
		}
		return nil
	}))
}
