package main

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
)

// localOperations compares the local operations of one replica with SQLite and PostgreSQL.
var localOperations = section{
	name:  "local",
	title: "Reads, reports and writes at a replica",
	operations: []string{
		opPoint, opPointView, opPointHTTP, opAuditPoint, opAuditList, opAuditBytes,
		opListIndexed, opListUnindexed, opList, opPage,
		opSearchName, opSearchShort, opSearchTypo, opSearchPhone, opOverview, opSegment,
		opRevenue, opMonth, opPipeline, opMedian, opCohorts,
		opRevenueCold, opMonthCold, opMonthAfterWarmUp, opPipelineCold, opRevenueChanged, opCommit,
	},
	measure: (*bench).measureLocalOperations,
}

// A fixture is one replica and the baseline databases, loaded with the same data.
type fixture struct {
	*bench
	branch    *replica.Replica
	baselines map[string]baselineDB
	duckDB    *duckDBShell // nil if it is not installed
	size      sizes
}

// sizes holds the row counts that bound the random IDs in requests.
type sizes struct{ contacts, orders, bigAccounts int }

func (b *bench) measureLocalOperations(ctx context.Context) (err error) {
	d := makeData(42, b.scale, b.accounts)
	b.note("the data set has %s accounts and %s order lines", formatThousands(float64(len(d.accounts)-1)), formatThousands(float64(len(d.lines)-1)))
	k := &fixture{bench: b, size: sizes{contacts: len(d.contacts) - 1, orders: len(d.orders) - 1, bigAccounts: bigAccounts}}
	if k.branch, err = b.makeBranch(d); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, k.branch.Close()) }()
	baselines, closeBaselines, err := b.startBaselines(ctx, d)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeBaselines()) }()
	k.baselines = baselines
	k.duckDB, err = startDuckDB(ctx, b.dir, d)
	if err := b.skipIfMissing(err, duckDB, "duckdb-cli from conda-forge"); err != nil {
		return err
	}
	if k.duckDB != nil {
		defer func() { err = errors.Join(err, k.duckDB.close()) }()
	}
	want := d.expectedTotals()
	measureReports := func(ctx context.Context) error { return k.measureReports(ctx, want) }
	for _, measure := range []func(context.Context) error{
		k.checkLists, k.measurePointReads, k.measureHTTPPointReads, k.measureAuditing, k.measureLists,
		k.measureAccountPage, k.measureSearches, measureReports, k.measureCommits,
	} {
		if err := measure(ctx); err != nil {
			return err
		}
	}
	return nil
}

// read runs fn on the replica's current local state.
func (k *fixture) read(ctx context.Context, fn func(*store.Reader) error) error {
	_, err := k.branch.Read(ctx, crm.Consistency{Level: crm.Local}, fn)
	return err
}

// engines returns an engine for Tradepost and one for each available baseline database.
func (k *fixture) engines(runTradepost func(context.Context, int) error, runBaseline func(ctx context.Context, p baselineDB, client int) error) []engine {
	all := []engine{{ours, runTradepost}}
	for _, name := range []string{sqliteDB, postgres} {
		if p := k.baselines[name]; p != nil {
			all = append(all, engine{name, func(ctx context.Context, client int) error { return runBaseline(ctx, p, client) }})
		}
	}
	return all
}

// reportDBs yields the available databases that run the reports, with their names.
func (k *fixture) reportDBs(yield func(string, reportDB) bool) {
	for _, name := range []string{sqliteDB, postgres} {
		if db := k.baselines[name]; db != nil && !yield(name, db) {
			return
		}
	}
	if k.duckDB != nil {
		yield(duckDB, k.duckDB)
	}
}

// bigAccount picks one of the accounts with the most records at random.
func (k *fixture) bigAccount() int { return 1 + rand.IntN(k.size.bigAccounts) }
