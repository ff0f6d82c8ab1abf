package store

import (
	"errors"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/report"
)

func TestColumns_ASelectiveReportUsesAnIndex(t *testing.T) {
	db, j := openBase(t), openJournal(t)
	for _, e := range catalog.Entities() {
		put(t, db, metadataRecords(1, e)...)
	}
	const orders = 200
	orderOn := func(n, day int) *crm.Record {
		r := benchOrder(n)
		setCell(r, 22, crm.DateDays(19000+int64(day))) // from 2022-01-08
		return r
	}
	var all []*crm.Record
	for n := range orders {
		all = append(all, orderOn(n, n), benchLine(3*n, 2), benchLine(3*n+1, 2))
	}
	put(t, db, append(all, benchLine(3*orders, 2))...) // the last line has no order
	s := schemaOf(t, db)
	updateJournal(t, j, func(tx *JournalTx) error {
		deletedLine, deletedOrder := benchLine(3, 2), orderOn(2, 2)
		deletedLine.Deleted, deletedOrder.Deleted = true, true
		return errors.Join(
			tx.PutOverlay(s, orderOn(100, 5)),
			tx.PutOverlay(s, orderOn(6, 150)),
			tx.PutOverlay(s, benchLine(2, 2)),
			tx.PutOverlay(s, deletedLine),
			tx.PutOverlay(s, deletedOrder),
		)
	})
	const early = `order_date < date("2022-01-20")`
	for _, tc := range []struct {
		entity, groups, where string
		indexed               bool
	}{
		{"order", "region", early, true},
		{"order", "account.name", `status == "open" && ` + early, true},
		{"order_line", "order.region,product.name", "order." + early, true},
		{"order_line", "order.status", `quantity > 3 && order.status in ["shipped", "open"] && order.` + early, true},
		{"order_line", "order.region", "order." + early + " || quantity > 19", false},
		{"order_line", "order.region", "!(order.order_date >= date(\"2022-01-20\"))", false},
		{"order_line", "order.region", `order.order_date > date("2022-01-20")`, false},
	} {
		c := NewColumns(0)
		run := func() (scanned bool) {
			err := j.View(func(overlay *JournalTx) error {
				return db.View(func(tx *Tx) error {
					rd, err := NewReader(tx, overlay)
					if err != nil {
						return err
					}
					def, err := report.Parse(rd.Schema(), rd.Schema().Entity(tc.entity), tc.groups, "count", tc.where, "", 0)
					if err != nil {
						return err
					}
					want, scanErr := runReportByScan(rd, def)
					got, err := c.Run(t.Context(), rd, def)
					if err = errors.Join(scanErr, err); err != nil {
						return err
					}
					if got.Scanned = want.Scanned; len(want.Rows) == 0 || !sameResult(got, want) {
						t.Errorf("%s: got %v, want %v", tc.where, got.Rows, want.Rows)
					}
					return nil
				})
			})
			if err != nil {
				t.Fatalf("%s: %v", tc.where, err)
			}
			return c.Stats().Scans > 0
		}
		if run() == tc.indexed || (len(c.Deferred()) > 0) != tc.indexed {
			t.Errorf("%s: the first run made %d scans and deferred %v", tc.where, c.Stats().Scans, c.Deferred())
		}
		if !run() || len(c.Deferred()) > 0 {
			t.Errorf("%s: the second run did not load the columns", tc.where)
		}
	}
}
