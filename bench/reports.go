package main

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/report"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opRevenue        = "report revenue: 36 months × region over 300 k lines, one link away"
	opMonth          = "report one month: region × owner over 300 k lines"
	opPipeline       = "report pipeline: stage × owner over 50 k opportunities"
	opRevenueCold    = "report revenue, first run (loads the columns)"
	opMonthCold      = "report one month, first run"
	opPipelineCold   = "report pipeline, first run"
	opRevenueChanged = "report revenue after one line changed"
)

// reportTotals holds the totals of a report. All engines must agree on them.
type reportTotals struct {
	rows     int
	count    int64 // sum of the rows' counts
	cents    int64 // sum of the rows' amounts
	weighted int64 // pipeline report only: amount × probability
}

// A reportCase is one report, defined both for Tradepost and in SQL.
type reportCase struct {
	warmOperation, coldOperation    string // operation names for runs with a loaded and with an empty column cache
	budget                          time.Duration
	entity, groups, measures, where string
	sql                             string
	amountColumn                    int // zero-based index of the amount column in the result of sql
	want                            reportTotals
}

func reportCases(want expectedTotals) []reportCase {
	const isSold = `order.status in ["shipped", "invoiced"]`
	return []reportCase{
		{opRevenue, opRevenueCold, 2500 * time.Microsecond, "order_line", "order.order_date:month,order.region",
			"count,sum(amount)", isSold, revenueSQL, 3, want.revenue},
		{opMonth, opMonthCold, time.Millisecond, "order_line", "order.region,order.owner", "count,sum(amount)",
			isSold + ` && order.order_date >= date("2024-05-01") && order.order_date < date("2024-06-01")`, monthSQL, 3, want.month},
		{opPipeline, opPipelineCold, time.Millisecond, "opportunity", "stage,owner", "count,sum(amount),sum(amount*probability)",
			`!(stage in ["Closed Won", "Closed Lost"])`, pipelineSQL, 3, want.pipeline},
	}
}

// measureReports checks that all engines return the same totals, and then compares their speed.
func (k *fixture) measureReports(ctx context.Context, want expectedTotals) error {
	columns := store.NewColumns(0)
	for _, rc := range reportCases(want) {
		if !k.selected(rc.warmOperation) && !k.selected(rc.coldOperation) {
			continue
		}
		if err := k.checkTotals(ctx, rc, columns); err != nil {
			return fmt.Errorf("%s: %w", rc.warmOperation, err)
		}
		runTradepost := func(ctx context.Context, _ int) error {
			_, err := k.runReport(ctx, rc, columns)
			return err
		}
		engines := []engine{{ours, runTradepost}}
		for name, db := range k.reportDBs {
			engines = append(engines, engine{name, func(ctx context.Context, client int) error {
				n, err := db.query(ctx, client, rc.sql, nil)
				return checkRowCount(n, rc.want.rows, err)
			}})
		}
		limits := p50Budget(rc.budget)
		if rc.warmOperation == opMonth {
			limits = latencyBudget(scaled(rc.budget, k.scale), scaled(rc.budget/2, k.scale))
		}
		if err := k.compareAndReport(ctx, rc.warmOperation, 1, limits, engines...); err != nil {
			return err
		}
		if err := k.measureCold(ctx, rc); err != nil {
			return err
		}
	}
	if err := k.measureAfterWarmUp(ctx, reportCases(want), reportCases(want)[1]); err != nil {
		return err
	}
	k.note("report columns hold %d MiB", columns.Stats().Bytes>>20)
	if err := k.measureFormulas(ctx); err != nil {
		return err
	}
	return k.measureAfterEdit(ctx, reportCases(want)[0], columns)
}

func (k *fixture) runReport(ctx context.Context, rc reportCase, c *store.Columns) (res *report.Result, err error) {
	err = k.read(ctx, func(r *store.Reader) error {
		s := r.Schema()
		def, err := report.Parse(s, s.Entity(rc.entity), rc.groups, rc.measures, rc.where, "", 0)
		if err != nil {
			return err
		}
		res, err = c.Run(ctx, r, def)
		return err
	})
	return res, err
}

// checkTotals returns an error if any engine's totals differ from those computed from the data set.
func (k *fixture) checkTotals(ctx context.Context, rc reportCase, c *store.Columns) error {
	for _, columns := range []*store.Columns{store.NewColumns(0), c, c} { // a first run may use an index instead
		res, err := k.runReport(ctx, rc, columns)
		if err != nil {
			return err
		}
		if got := totalsOf(res); got != rc.want {
			return fmt.Errorf("our answer is %+v, want %+v", got, rc.want)
		}
	}
	for name, db := range k.reportDBs {
		var got reportTotals
		rows, err := db.query(ctx, 0, rc.sql, func(row []any) {
			got.count += row[2].(int64)
			got.cents += row[rc.amountColumn].(int64)
			if len(row) > rc.amountColumn+1 {
				got.weighted += row[rc.amountColumn+1].(int64)
			}
		})
		if got.rows = rows; err != nil || got != rc.want {
			return fmt.Errorf("%s returned %+v, want %+v: %w", name, got, rc.want, err)
		}
	}
	return nil
}

// totalsOf sums the rows of a result. Its columns are the groups, the currency, a count and one or two
// amounts.
func totalsOf(res *report.Result) reportTotals {
	totals := reportTotals{rows: len(res.Rows)}
	for _, row := range res.Rows {
		for i, c := range res.Columns {
			switch c.Name {
			case "count":
				totals.count += row[i].Int()
			case "sum(amount)":
				totals.cents += cents(row[i])
			case "sum(amount*probability)":
				totals.weighted += cents(row[i])
			}
		}
	}
	return totals
}

func cents(v crm.Value) int64 {
	n := v.Int()
	for s := v.Scale(); s > 2; s-- {
		n /= 10
	}
	for s := v.Scale(); s < 2; s++ {
		n *= 10
	}
	return n
}

// measureCold measures a report with an empty column cache, so that it reads the records.
func (k *fixture) measureCold(ctx context.Context, rc reportCase) error {
	if !k.selected(rc.coldOperation) {
		return nil
	}
	var times []time.Duration
	for range k.rounds {
		began := time.Now()
		if _, err := k.runReport(ctx, rc, store.NewColumns(0)); err != nil {
			return err
		}
		times = append(times, time.Since(began))
	}
	out := row{operation: rc.coldOperation, clients: 1, ours: "p50 " + formatDuration(median(times))}
	if rc.coldOperation == opMonthCold {
		out = atMost(out, median(times), scaled(50*time.Millisecond, k.scale), scaled(10*time.Millisecond, k.scale), formatDuration)
	}
	k.add(out)
	return nil
}

// measureAfterEdit measures a report after one order line is edited, which updates the column cache.
func (k *fixture) measureAfterEdit(ctx context.Context, rc reportCase, c *store.Columns) error {
	if !k.selected(opRevenueChanged) {
		return nil
	}
	var price crm.FieldID
	if err := k.read(ctx, func(r *store.Reader) error {
		price = r.Schema().Entity("order_line").Field("unit_price").ID
		return nil
	}); err != nil {
		return err
	}
	var times []time.Duration
	for n := range 10 * k.rounds {
		op := crm.Op{Kind: crm.OpPatch, Entity: catalog.OrderLine, Record: recordID(catalog.OrderLine, 1+n),
			Cells: []crm.Input{{Field: price, Value: crm.DecimalValue(int64(100_000+n), 2, "EUR")}}}
		if _, err := k.branch.Commit(ctx, crm.Request{Actor: "bench", Intent: "line.update", Ops: []crm.Op{op}}); err != nil {
			return err
		}
		began := time.Now()
		if _, err := k.runReport(ctx, rc, c); err != nil {
			return err
		}
		times = append(times, time.Since(began))
	}
	k.add(row{
		operation: opRevenueChanged,
		clients:   1,
		ours:      "p50 " + formatDuration(median(times)),
		budget:    "p50 ≤ " + formatDuration(rc.budget),
		met:       median(times) <= rc.budget,
	})
	return nil
}

// expectedTotals holds the totals of each report, computed directly from the data set.
type expectedTotals struct{ revenue, month, pipeline reportTotals }

func (d *data) expectedTotals() expectedTotals {
	return expectedTotals{d.revenue(), d.month("2024-05"), d.pipeline()}
}

func (d *data) revenue() reportTotals {
	return d.salesTotals(func(o order) (string, bool) { return formatDate(o.at)[:7] + regions[o.region], true })
}

func (d *data) month(yearMonth string) reportTotals {
	return d.salesTotals(func(o order) (string, bool) { return fmt.Sprint(o.region, o.owner), formatDate(o.at)[:7] == yearMonth })
}

// salesTotals returns the totals of the order lines whose orders count as revenue. group returns an
// order's group key, and whether to include the order.
func (d *data) salesTotals(group func(order) (string, bool)) (totals reportTotals) {
	groups := map[string]bool{}
	for _, l := range d.lines[1:] {
		o := d.orders[l.order]
		if !isRevenue(o.status) {
			continue
		}
		if g, included := group(o); included {
			groups[g] = true
			totals.count++
			totals.cents += l.cents
		}
	}
	totals.rows = len(groups)
	return totals
}

func (d *data) pipeline() (totals reportTotals) {
	groups := map[[2]int]bool{}
	for _, o := range d.opportunities[1:] {
		if stages[o.stage] == "won" || stages[o.stage] == "lost" {
			continue
		}
		groups[[2]int{o.stage, o.owner}] = true
		totals.count++
		totals.cents += int64(o.cents)
		totals.weighted += int64(o.cents) * int64(stageProbability[o.stage])
	}
	totals.rows = len(groups)
	return totals
}
