package store

import (
	"slices"
	"testing"
)

func TestColumns_PreloadSparesReportsTheScan(t *testing.T) {
	db, before, after := openBaseWithSchema(t), NewColumns(0), NewColumns(0)
	a := putDeals(t, db, 50)
	runAll := func(c *Columns) {
		t.Helper()
		for n := range columnReports {
			readBase(t, db, func(rd *Reader) error { return compareReport(c, rd, n) })
		}
	}
	runAll(before)
	keys := before.Keys()
	unknown := []ColumnKey{{Report: 9999, Entity: 9999}, {Report: a.Entity, Entity: a.Entity, Field: 9999}}
	readBase(t, db, func(rd *Reader) error { return after.Preload(t.Context(), rd, append(unknown, keys...)) })
	if got := after.Keys(); !slices.Equal(got, keys) {
		t.Errorf("loaded %v, want %v", got, keys)
	}
	scans := after.Stats().Scans
	put(t, db, deal(100, a, 3, "Changed after the preload", 777))
	runAll(after)
	if got := after.Stats().Scans - scans; got != 0 {
		t.Errorf("the reports scanned %d entities, want 0", got)
	}
}
