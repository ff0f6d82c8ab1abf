package store

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestList_ReadsOnlyItsPageFromColumns(t *testing.T) {
	const deals = 3000 // several blocks
	db, c := openBaseWithSchema(t), NewColumns(0)
	a := putDeals(t, db, deals)
	lists := []struct {
		filter, sort string
		offset       int
	}{{"", "-close_date,-name", 0}, {`name.contains("l 299")`, "", 0}, {"", "account,-amount", 700}, {"", "close_date,amount", 2990}}
	var loaded ColumnStats
	for round := range 3 {
		readBase(t, db, func(plain *Reader) error {
			rd := *plain
			rd.UseColumns(t.Context(), c)
			for _, l := range lists {
				q := parseList(t, plain, "deal", l.filter, l.sort)
				q.Offset = l.offset
				want, wantErr := plain.List(q)
				got, err := rd.List(q)
				same := slices.EqualFunc(got.Records, want.Records, func(a, b *crm.Record) bool { return a.ID == b.ID })
				if err != nil || wantErr != nil || !same || got.Next != want.Next || round > 0 && got.Scanned > deals/10 {
					t.Errorf("round %d, %v: right records: %v, read %d; %v, %v", round, l, same, got.Scanned, err, wantErr)
				}
			}
			return c.Preload(t.Context(), plain, c.Deferred())
		})
		if round == 0 {
			loaded = c.Stats()
		}
		put(t, db, deal(100+round, a, crm.Rev(3+round), "Zonal 299", deals))
	}
	if got := c.Stats(); got.Scans != loaded.Scans || got.RecordsReread != 2 {
		t.Errorf("after two edits: %+v, want two records reread and %d scans", got, loaded.Scans)
	}
}

func TestList_RarelyLoadsColumnsThatDoNotFit(t *testing.T) {
	db, c := openBaseWithSchema(t), NewColumns(1)
	putDeals(t, db, 300)
	readBase(t, db, func(rd *Reader) error {
		rd.UseColumns(t.Context(), c)
		for range scansAfterEviction {
			if _, err := rd.List(parseList(t, rd, "deal", "", "close_date,-name")); err != nil {
				return err
			}
		}
		return nil
	})
	if got := c.Stats(); got.Scans != 1 || got.Bytes != 0 {
		t.Errorf("got %+v, want one load and an empty cache", got)
	}
}
