package store

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func TestList_SortsChoicesByPosition(t *testing.T) {
	options := []crm.Option{{Value: "Visit"}, {Value: "Agree"}, {Value: "Fit"}}
	for name, f := range map[string]*crm.Field{"settings": {Source: "step"}, "options": {Options: options, Indexed: true}} {
		f.ID, f.Name, f.Kind = 16, "step", crm.Choice
		t.Run(name, func(t *testing.T) { checkSortsByPosition(t, f) })
	}
}

func checkSortsByPosition(t *testing.T, step *crm.Field) {
	db := openBase(t)
	put(t, db, metadataRecords(1, &crm.Entity{ID: 200, Name: "step", Home: crm.HomeShared, OptionSource: true, Title: []string{"name"},
		Fields: []*crm.Field{{ID: 16, Name: "name", Kind: crm.Text}, {ID: 17, Name: "position", Kind: crm.Integer}}})...)
	put(t, db, metadataRecords(1, &crm.Entity{ID: 201, Name: "task", Home: crm.HomeShared, Fields: []*crm.Field{step}})...)
	steps, groups := []string{"Visit", "Agree", "Fit", ""}, make([][]crm.RecordID, 4)
	var records []*crm.Record
	for i, name := range steps[:3] {
		r := newRecord(200, recordID(i+1), crm.Shared, 2)
		setCell(r, 16, crm.TextValue(name))
		setCell(r, 17, crm.IntegerValue(int64(i)))
		records = append(records, r)
	}
	for n := range 20 {
		r := newRecord(201, recordID(n+10), crm.Shared, 2)
		setCell(r, 16, crm.ChoiceValue(steps[n%4]))
		records, groups[n%4] = append(records, r), append(groups[n%4], r.ID)
	}
	put(t, db, records...)
	descending := slices.Concat(groups[3], groups[0], groups[1], groups[2])
	slices.Reverse(descending)
	read(t, db, openJournal(t), func(rd *Reader) error {
		e := rd.Schema().Entity("task")
		for desc, want := range map[bool][]crm.RecordID{false: slices.Concat(groups...), true: descending} {
			cursor := ""
			for at := 0; at < len(want); at += 2 {
				for _, q := range []query.List{{Cursor: cursor}, {Offset: at}} {
					q.Entity, q.Sort, q.Limit = e, []query.Key{{Field: e.Field("step"), Desc: desc}}, 2
					page, err := rd.List(q)
					if err != nil {
						return err
					}
					same := slices.EqualFunc(page.Records, want[at:at+2], func(r *crm.Record, id crm.RecordID) bool { return r.ID == id })
					if cursor = page.Next; !same || at <= 12 && page.Scanned > 3 {
						t.Errorf("descending %v, at %d, offset %d: right records: %v, scanned %d", desc, at, q.Offset, same, page.Scanned)
					}
				}
			}
		}
		return nil
	})
}
