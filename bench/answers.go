package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// comparedKeys is how many sort keys of each list the engines must agree on. Later keys can differ, because
// the SQL databases sort accented letters by their bytes.
const comparedKeys = 3

// checkLists returns an error unless each list has the same length and first sort keys in SQLite.
func (k *fixture) checkLists(ctx context.Context) error {
	account := fmt.Sprintf("account == %q", recordID(catalog.Account, 1))
	indexed := fmt.Sprintf("industry == %q && territory == %q", industries[0], territoryCode(0))
	unindexed := fmt.Sprintf("territory == %q && number_of_employees > 10000", territoryCode(0))
	for _, l := range []struct {
		entity, filter, sort string
		limit                int
		key                  string // the field to compare
		sql                  string
		column               int // the index of that field in the result of sql
		args                 []any
	}{
		{"account", indexed, "name", 50, "name", indexedListSQL, 1, []any{industries[0], regions[0]}},
		{"account", unindexed, "name", 50, "name", unindexedListSQL, 1, []any{regions[0], 10000}},
		{"contact", account, "last_name,first_name", 50, "last_name", listSQL, 2, []any{1}},
		{"activity", account, "-at", 20, "subject", timelineSQL, 5, []any{1}},
		{"order", account + ` && status in ["open", "confirmed"]`, "-order_date", 50, "order_date", openOrdersSQL, 3, []any{1}},
	} {
		var want []string
		err := k.read(ctx, func(r *store.Reader) error {
			records, err := list(r, l.entity, l.filter, l.sort, l.limit)
			for _, rec := range records {
				want = append(want, rec.Value(r.Schema().Entity(l.entity).Field(l.key).ID).String())
			}
			return err
		})
		if err != nil {
			return err
		}
		var got []string
		if _, err := k.sqlite.query(ctx, 0, l.sql, func(row []any) { got = append(got, fmt.Sprint(row[l.column])) }, l.args...); err != nil {
			return err
		}
		if n := min(comparedKeys, len(want)); n == 0 || len(got) != len(want) || !slices.Equal(got[:n], want[:n]) {
			return fmt.Errorf("list of %s where %s: SQLite returned %q, and Tradepost %q", l.entity, l.filter, got, want)
		}
	}
	return nil
}
