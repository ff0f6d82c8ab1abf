package store

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Pages that end early omit no record, and do not keep large records in memory.
func TestListFunc_LargeRecords(t *testing.T) {
	const records, perPage, size = 60, 30, 200_000
	db := openBaseWithSchema(t)
	var want []crm.RecordID
	for n := range records {
		a := account(n, 16, 2, "Acme")
		setCell(a, accountCity, crm.TextValue(strings.Repeat("x", size)))
		put(t, db, a)
		want = append(want, a.ID)
	}
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	read(t, db, openJournal(t), func(r *Reader) error {
		e := r.Schema().EntityByID(entityAccount)
		where, err := query.ParseWith(r.Schema(), e, "city != null", query.Options{})
		if err != nil {
			return err
		}
		for _, sort := range []string{"name", "phone"} { // with and without an index
			l := query.List{Entity: e, Where: where, Sort: []query.Key{{Field: e.Field(sort)}}, Limit: query.MaxLimit}
			var got []crm.RecordID
			before := heap()
			for range records / perPage {
				page, err := r.ListFunc(l, func(rec *crm.Record) error {
					if got = append(got, rec.ID); len(got)%perPage != 0 {
						return nil
					}
					if held := heap() - before; held > perPage*size/2 {
						t.Errorf("by %s: the list holds %d bytes", sort, held)
					}
					return ErrPageFull
				})
				if err != nil {
					return err
				}
				l.Cursor = page.Next
			}
			if !slices.Equal(got, want) || l.Cursor != "" {
				t.Errorf("by %s: got %d records and cursor %q, want all in order and no cursor", sort, len(got), l.Cursor)
			}
		}
		return nil
	})
}
