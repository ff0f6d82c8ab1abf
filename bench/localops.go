package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
)

// localOperations compares the local operations of one replica with SQLite in process.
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
	branch   *replica.Replica
	sqlite   *sqlite
	postgres *postgresServer // only for writes; nil if it is not installed
	duckDB   *duckDBShell    // nil if it is not installed
	size     sizes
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
	if k.sqlite, err = openSQLite(ctx, filepath.Join(b.dir, "sqlite.db"), d); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, k.sqlite.close()) }()
	dir, err := b.subdir("postgres")
	if err != nil {
		return err
	}
	k.postgres, err = startPostgres(ctx, dir, dir, d)
	if err := b.skipIfMissing(err, postgres, postgresPackage); err != nil {
		return err
	}
	if k.postgres != nil {
		defer func() { err = errors.Join(err, k.postgres.close()) }()
	}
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

// engines returns an engine for Tradepost and one for SQLite.
func (k *fixture) engines(runTradepost func(context.Context, int) error, runBaseline func(ctx context.Context, p baselineDB, client int) error) []engine {
	return []engine{{ours, runTradepost}, {sqliteDB, func(ctx context.Context, client int) error { return runBaseline(ctx, k.sqlite, client) }}}
}

// reportDBs yields the available databases that run the reports, with their names.
func (k *fixture) reportDBs(yield func(string, reportDB) bool) {
	if yield(sqliteDB, k.sqlite) && k.duckDB != nil {
		yield(duckDB, k.duckDB)
	}
}

// bigAccount picks one of the accounts with the most records at random.
func (k *fixture) bigAccount() int { return 1 + rand.IntN(k.size.bigAccounts) }
