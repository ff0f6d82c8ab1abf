package main

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/store"
)

const (
	opMedian  = "report median and distinct count: order lines by region"
	opCohorts = "report cohorts: customers by first month × months since"
)

var formulaCases = []reportCase{
	{
		warmOperation: opMedian,
		budget:        30 * time.Millisecond,
		entity:        "order_line",
		groups:        "order.region",
		measures:      "median(amount), count_distinct(order.account)",
		sql: `SELECT o.region, median(l.amount_cents), count(DISTINCT o.account_id) ` +
			`FROM orders o JOIN order_lines l ON l.order_id = o.id GROUP BY 1 ORDER BY 1`,
	},
	{
		warmOperation: opCohorts,
		budget:        30 * time.Millisecond,
		entity:        "order",
		groups:        "first(order_date, account):month, since_first(order_date, account):month",
		measures:      "count_distinct(account)",
		sql: `SELECT c, m, count(DISTINCT account_id) ` +
			`FROM (SELECT account_id, substr(order_date,1,7) AS m FROM orders) ` +
			`JOIN (SELECT account_id, substr(min(order_date),1,7) AS c FROM orders GROUP BY 1) USING (account_id) ` +
			`GROUP BY 1, 2 ORDER BY 1, 2`,
	},
}

// measureFormulas compares reports that cannot be added up from partial results with DuckDB.
func (k *fixture) measureFormulas(ctx context.Context) error {
	columns := store.NewColumns(0)
	for _, rc := range formulaCases {
		if !k.selected(rc.warmOperation) {
			continue
		}
		first, err := k.runReport(ctx, rc, columns)
		if err != nil {
			return err
		}
		engines := []engine{{ours, func(ctx context.Context, _ int) error {
			_, err := k.runReport(ctx, rc, columns)
			return err
		}}}
		for name, db := range k.reportDBs {
			if name != duckDB {
				continue
			}
			engines = append(engines, engine{duckDB, func(ctx context.Context, client int) error {
				n, err := db.query(ctx, client, rc.sql, nil)
				return checkRowCount(n, len(first.Rows), err)
			}})
		}
		if err := k.compareAndReport(ctx, rc.warmOperation, 1, p50Budget(rc.budget), engines...); err != nil {
			return err
		}
	}
	return nil
}
