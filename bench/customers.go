package main

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/analytics/clv"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

const (
	opRFM           = "RFM segments from all orders at a branch, over HTTP"
	opBGNBD         = "BG/NBD and Gamma-Gamma fit from orders in memory"
	opAnalysisWrite = "durable write at the branch while analyses run continuously, over HTTP"
)

var customerAnalyses = section{
	name:       "customers",
	title:      "Segments and customer value",
	operations: []string{opRFM, opBGNBD, opAnalysisWrite},
	measure:    (*bench).measureCustomerAnalyses,
}

// rfmSQL returns the customers in each cell of the RFM grid. Quantiles are faster than window functions.
const rfmSQL = `WITH c AS MATERIALIZED (SELECT DATE '2100-01-01' - max(order_date) AS r, count(*) AS f, sum(total_cents)::BIGINT AS m
		FROM orders WHERE status NOT IN ('draft', 'cancelled') GROUP BY account_id),
	q AS (SELECT quantile_disc(r, [0.2, 0.4, 0.6, 0.8]) AS qr, quantile_disc(f, [0.2, 0.4, 0.6, 0.8]) AS qf, ` +
	`quantile_disc(m, [0.2, 0.4, 0.6, 0.8]) AS qm FROM c)
	SELECT 5 - (r > qr[1])::INT - (r > qr[2])::INT - (r > qr[3])::INT - (r > qr[4])::INT,
		(2 + (f > qf[1])::INT + (f > qf[2])::INT + (f > qf[3])::INT + (f > qf[4])::INT + ` +
	`(m > qm[1])::INT + (m > qm[2])::INT + (m > qm[3])::INT + (m > qm[4])::INT) // 2,
		count(*), sum(m), avg(r), avg(f) FROM c, q GROUP BY 1, 2`

func (b *bench) measureCustomerAnalyses(ctx context.Context) (err error) {
	if err := b.measureValueFit(ctx); err != nil || !b.selected(opRFM) && !b.selected(opAnalysisWrite) {
		return err
	}
	d := makeData(42, b.scale, 0)
	c := &cluster{dir: filepath.Join(b.dir, "customers"), serveHTTP: true}
	defer func() { err = errors.Join(err, c.close()) }()
	branch, err := c.startBranchWithOrders(ctx, d)
	if err != nil {
		return err
	}
	b.note("the branch has %s orders of %s accounts", formatThousands(float64(len(d.orders)-1)), formatThousands(float64(len(d.accounts)-1)))
	q := api.CustomerQuery{AsOf: formatDate(dataSpanSeconds)}
	if err := b.measureRFM(ctx, branch, q, d); err != nil || !b.selected(opAnalysisWrite) {
		return err
	}
	return b.measureWritesDuringAnalyses(ctx, branch, q)
}

func (c *cluster) startBranchWithOrders(ctx context.Context, d *data) (*client.Client, error) {
	leader, err := c.startMeteredMaster(ctx, &meter{})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(c.createTerritories(ctx), c.createSite(ctx, siteName)); err != nil {
		return nil, err
	}
	orders := *d
	orders.opportunities, orders.lines, orders.activities = d.opportunities[:1], d.lines[:1], d.activities[:1]
	if _, err := fill(ctx, leader, orders.items(builtinEntities())); err != nil {
		return nil, err
	}
	m, err := c.join(ctx, siteName, auth.RoleReplica, siteName, c.env(nil))
	if err == nil {
		err = m.awaitReady(ctx)
	}
	if err != nil {
		return nil, err
	}
	return m.client()
}

func (b *bench) measureRFM(ctx context.Context, branch *client.Client, q api.CustomerQuery, d *data) (err error) {
	var result api.Segmentation
	engines := []engine{{ours, func(ctx context.Context, _ int) (err error) {
		result, _, err = branch.Analytics().RFM(ctx, q)
		return err
	}}}
	if err := engines[0].run(ctx, 0); err != nil {
		return err
	}
	duck, err := startDuckDB(ctx, b.dir, d)
	if err := b.skipIfMissing(err, duckDB, "duckdb-cli from conda-forge"); err != nil {
		return err
	}
	if duck != nil {
		defer func() { err = errors.Join(err, duck.close()) }()
		champions := 0
		_, err := duck.run("ALTER TABLE orders ALTER order_date TYPE DATE; PREPARE rfm AS "+rfmSQL+"; EXECUTE rfm", func(row []any) {
			if row[0].(int64) >= 4 && row[1].(int64) >= 4 {
				champions += int(row[2].(int64))
			}
		})
		if got := result.Segments[0].Customers; err != nil || got != champions {
			return errors.Join(err, fmt.Errorf("RFM finds %d champions, and DuckDB %d", got, champions))
		}
		engines = append(engines, engine{duckDB, func(context.Context, int) error {
			_, err := duck.run("EXECUTE rfm", nil)
			return err
		}})
	}
	return b.compareAndReport(ctx, opRFM, 1, p50Budget(10*time.Millisecond), engines...)
}

func (b *bench) measureValueFit(ctx context.Context) error {
	if !b.selected(opBGNBD) {
		return nil
	}
	const days = 1095
	log, rng := purchase.Log{Accounts: b.accounts}, rand.New(rand.NewPCG(42, 3))
	for account := range uint32(b.accounts) {
		interval, churn, spend := 60/rng.ExpFloat64(), rng.Float64()/3, 20+100*rng.ExpFloat64()
		for day, active := days*rng.Float64(), true; day < days && active; day, active = day+interval*rng.ExpFloat64(), rng.Float64() > churn {
			log.Account, log.Day, log.Total = append(log.Account, account), append(log.Day, int32(day)), append(log.Total, spend*rng.ExpFloat64())
		}
	}
	var times []time.Duration
	for range b.rounds {
		start := time.Now()
		if _, err := clv.Fit(ctx, clv.Histories(log, days)); err != nil {
			return err
		}
		times = append(times, time.Since(start))
	}
	took := median(times)
	text := fmt.Sprintf("%s customers with %s orders in %s", formatThousands(float64(b.accounts)), formatThousands(float64(len(log.Day))), formatDuration(took))
	b.add(atMost(row{operation: opBGNBD, clients: 1, ours: text}, took, 2*time.Second, 500*time.Millisecond, formatDuration))
	return nil
}

// measureWritesDuringAnalyses creates orders, so that each analysis must also refresh the column cache.
func (b *bench) measureWritesDuringAnalyses(ctx context.Context, branch *client.Client, q api.CustomerQuery) error {
	q.Backtest = true
	write := engine{ours, func(ctx context.Context, _ int) error {
		accountID := recordID(catalog.Account, 1+rand.IntN(100)).String()
		_, err := branch.Records().Create(ctx, "order", api.Fields{"account": accountID, "order_date": q.AsOf, "total": "10 EUR"}, 0)
		return err
	}}
	analyze := engine{ours, func(ctx context.Context, _ int) error {
		_, _, rfmErr := branch.Analytics().RFM(ctx, q)
		_, _, clustersErr := branch.Analytics().Clusters(ctx, api.ClusterQuery{CustomerQuery: q})
		_, _, valueErr := branch.Analytics().CustomerValue(ctx, api.CustomerValueQuery{CustomerQuery: q})
		return errors.Join(rfmErr, clustersErr, valueErr)
	}}
	duration := time.Duration(b.rounds) * b.roundDuration
	idle, err := runClosedLoop(ctx, write, 1, duration)
	if err != nil {
		return err
	}
	beside := func(other engine) (measurement, error) {
		var wg sync.WaitGroup
		var otherErr error
		wg.Go(func() { _, otherErr = runClosedLoop(ctx, other, 1, duration) })
		result, err := runClosedLoop(ctx, write, 1, duration)
		wg.Wait()
		return result, errors.Join(err, otherErr)
	}
	// Hashing takes no lock, so it shows how much of a delay comes from sharing the cores.
	data := make([]byte, 16<<20)
	control, controlErr := beside(engine{ours, func(context.Context, int) error {
		_, err := fnv.New64().Write(data)
		return err
	}})
	busy, err := beside(analyze)
	if err := errors.Join(err, controlErr); err != nil {
		return err
	}
	peers := []string{"no analysis: " + idle.String(), "one core busy with hashing: " + control.String()}
	r := row{operation: opAnalysisWrite, clients: 1, ours: busy.String(), peers: peers}
	b.add(atMost(r, busy.p99, 50*time.Millisecond, 10*time.Millisecond, func(d time.Duration) string { return formatDuration(d) + " at p99" }))
	return nil
}
