package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

const (
	opByName         = "accounts by name, indexed"
	opByRevenue      = "accounts by converted revenue"
	opByEmployees    = "accounts by employees"
	opByWebsite      = "accounts by website"
	opOneNumber      = "accounts with one number of employees, by name"
	opRareText       = "accounts whose name contains a rare text"
	opListCount      = "count of a filtered list"
	opBoardTotals    = "board totals by stage, converted"
	opListAfterEdit  = "accounts by employees, after each edit"
	opFirstList      = "first list after a start"
	opListsMedian    = "50 generated lists, median"
	opListsWorstScan = "50 generated lists, worst that no index serves"
	opListsWorst     = "50 generated lists, worst of all"
)

// userLists compares a salesperson's lists over HTTP with the same queries to PostgreSQL over TCP.
var userLists = section{
	name:  "lists",
	title: "Lists over HTTP",
	operations: []string{opFirstList, opByName, opByRevenue, opByEmployees, opByWebsite, opOneNumber, opRareText,
		opListCount, opBoardTotals, opListsMedian, opListsWorstScan, opListsWorst, opListAfterEdit},
	measure: (*bench).measureUserLists,
}

// pendingListEdits is the number of edits that are pending before the first list.
const pendingListEdits = 200

// A listComparison is a branch and a PostgreSQL server with the same records.
type listComparison struct {
	*bench
	node        *listNode
	db          *postgresServer
	editCounts  map[string]int // by engine
	differences []error        // they fail the section at its end, so that one run shows them all
}

func (b *bench) measureUserLists(ctx context.Context) (err error) {
	nodeDir, err1 := b.subdir("nodes")
	dbDir, err2 := b.subdir("postgres")
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	node := &listNode{cluster: cluster{dir: nodeDir, serveHTTP: true, noRateLimit: true}}
	c := &listComparison{bench: b, node: node, editCounts: map[string]int{}}
	if c.db, err = newPostgres(ctx, dbDir); err != nil {
		return b.skipIfMissing(err, "this section", postgresPackage)
	}
	defer func() { err = errors.Join(err, c.node.close(), c.db.close()) }()
	for _, step := range []func(context.Context) error{c.load, c.measureFirst, c.measureNamed, c.measureGenerated, c.measureAfterEdits} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return errors.Join(c.differences...)
}

func (c *listComparison) load(ctx context.Context) error {
	defer debug.FreeOSMemory()
	defer debug.SetGCPercent(debug.SetGCPercent(300)) // the load is not measured
	began := time.Now()
	c.node.data.data = makeListData(c.accounts)
	if err := errors.Join(c.node.start(ctx), c.db.start(ctx, loopback, 1)); err != nil {
		return err
	}
	copied := make(chan error)
	go func() { copied <- c.node.data.loadInto(ctx, c.db) }()
	if err := errors.Join(c.node.load(ctx), <-copied); err != nil {
		return err
	}
	for range pendingListEdits {
		if err := errors.Join(c.edit(ctx, postgres), c.edit(ctx, ours)); err != nil {
			return err
		}
	}
	c.note("%s accounts and %s opportunities in three currencies were loaded in %s. The branch is offline with %d pending edits.",
		formatThousands(float64(c.accounts)), formatThousands(float64(len(c.node.data.opportunities)-1)),
		formatDuration(time.Since(began)), c.node.branch.Replica().Status().Outbox.Entries)
	c.note("the user has the built-in sales role, which may read every account of the branch. The audit log is on, and the rate limit is off. " +
		"A list has 50 accounts with seven fields and the owner's name. The engines take turns with single requests, and must give the same answers.")
	c.note("PostgreSQL has the same indexes, fresh statistics and prepared statements. It checks no permissions, keeps no audit log, " +
		"stores text without case and accents, and has the exchange rates in its statements.")
	return errors.Join(c.restart(ctx, postgres), c.restart(ctx, ours)) // applies the settings in listSchemaSQL
}

// edit makes an engine's next edit. Every tenth edit moves an account to the top of the list by employees.
func (c *listComparison) edit(ctx context.Context, engine string) error {
	c.editCounts[engine]++
	n := c.editCounts[engine]
	account, employees := 1+n*7919%c.accounts, n
	if n%10 == 0 {
		employees += 20_000
	}
	if engine == ours {
		return c.node.setEmployees(ctx, account, employees)
	}
	const update = "UPDATE account SET number_of_employees = $1 WHERE id = $2"
	_, err := c.db.conns[0].Exec(ctx, update, employees, [16]byte(recordID(catalog.Account, account)))
	return err
}

// restart restarts an engine. The branch stays stopped during PostgreSQL's turn, which its background work would slow.
func (c *listComparison) restart(ctx context.Context, engine string) error {
	if engine == ours {
		return c.node.restart(ctx)
	}
	return errors.Join(c.node.branch.stop(), c.db.close(), c.db.start(ctx, loopback, 1))
}

func (c *listComparison) measureFirst(ctx context.Context) error {
	if !c.selected(opFirstList) {
		return nil
	}
	t, err := c.time(ctx, accountList(listFilter{}, "-annual_revenue", 0), c.restart)
	if err != nil {
		return err
	}
	out := t.row(opFirstList)
	out.goal, out.goalMet = "≥ "+timesPeer(postgres)(1), t.ratio() >= 1
	c.add(out)
	c.note("the first list is by converted revenue. Both engines restart before each one; their files stay in the system's cache.")
	return nil
}

func (c *listComparison) measureNamed(ctx context.Context) error {
	sample := c.node.data.accounts[c.accounts/2]
	for _, l := range []struct {
		operation, label string
		request          listRequest
	}{
		{opByName, "by name, indexed", accountList(listFilter{}, "name", 0)},
		{opByRevenue, "by revenue", accountList(listFilter{}, "-annual_revenue", 0)},
		{opByEmployees, "by employees", accountList(listFilter{}, "-number_of_employees", 0)},
		{opByWebsite, "by website", accountList(listFilter{}, "website", 0)},
		{opOneNumber, "one number", accountList(numberIs("number_of_employees", sample.employees), "name", 0)},
		{opRareText, "name contains", accountList(textContains("name", fmt.Sprint(c.accounts/13)), "name", 0)},
		{opListCount, "count", accountCount(numberBetween("fleet_size", 100, 400))},
		{opBoardTotals, "board totals", boardTotals(eurosAbove("amount", 10_000))},
	} {
		if !c.selected(l.operation) {
			continue
		}
		t, err := c.time(ctx, l.request, nil)
		if err != nil {
			return err
		}
		if l.operation == opByName {
			c.add(t.row(l.operation))
		} else {
			c.add(t.rowWithTarget(l.operation))
		}
		c.plot(listChart, l.label, ours, t.ours.Seconds()*1e3)
		c.plot(listChart, l.label, postgres, t.peer.Seconds()*1e3)
	}
	return nil
}

// accountScan matches a plan of PostgreSQL that reads the whole table.
var accountScan = regexp.MustCompile(`"Node Type": "Seq Scan",[^{}]*"Relation Name": "account"`)

func (c *listComparison) measureGenerated(ctx context.Context) error {
	if !c.anySelected([]string{opListsMedian, opListsWorstScan, opListsWorst}) {
		return nil
	}
	var all, scans []listTiming
	for _, r := range generateLists(50) {
		var plan string
		t, err := c.time(ctx, r, nil)
		if err := errors.Join(err, c.db.conns[0].QueryRow(ctx, "EXPLAIN (FORMAT JSON) "+r.sql).Scan(&plan)); err != nil {
			return err
		}
		if all = append(all, t); accountScan.MatchString(plan) {
			scans = append(scans, t)
		}
		if c.profileDir == "" {
			fmt.Printf("%6s × %9s %9s  %s\n", formatNumber(t.ratio()), formatDuration(t.ours), formatDuration(t.peer), t.label)
		}
	}
	if len(scans) == 0 {
		return errors.New("no plan of PostgreSQL scans the accounts: check the format of EXPLAIN")
	}
	byRatio := func(a, b listTiming) int { return cmp.Compare(a.ratio(), b.ratio()) }
	slices.SortFunc(all, byRatio)
	worstScan := slices.MinFunc(scans, byRatio)
	c.add(all[(len(all)-1)/2].rowWithTarget(opListsMedian))
	c.add(worstScan.rowWithTarget(opListsWorstScan))
	c.add(all[0].row(opListsWorst))
	c.note("generated lists are ranked by their ratio. The worst is `%s`. PostgreSQL's plans use no index on accounts for %d lists, "+
		"and the worst of those is `%s`.", all[0].label, len(scans), worstScan.label)
	return nil
}

func (c *listComparison) measureAfterEdits(ctx context.Context) error {
	if !c.selected(opListAfterEdit) {
		return nil
	}
	t, err := c.time(ctx, accountList(listFilter{}, "-number_of_employees", 0), c.edit)
	if err == nil {
		c.add(t.rowWithTarget(opListAfterEdit))
	}
	return err
}

// time sends a request to the engines in turn, for the duration of one round but at least once for each round, and
// then compares their answers. prepare, if not nil, is called with an engine's name before its turn, and is not timed.
func (c *listComparison) time(ctx context.Context, r listRequest, prepare func(context.Context, string) error) (t listTiming, err error) {
	stop, err := c.profile(r.label)
	if err != nil {
		return t, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	engines := []engine{
		{postgres, func(ctx context.Context, n int) error { _, err := c.db.query(ctx, n, r.sql, nil); return err }},
		{ours, func(ctx context.Context, _ int) error { return c.node.fetch(ctx, r.path) }},
	}
	times := map[string][]time.Duration{}
	warmUp := 1 // turns that are left out of the median
	if prepare != nil {
		warmUp = 0
	}
	var began time.Time
	for turn := 0; turn < warmUp+c.rounds || time.Since(began) < c.roundDuration; turn++ {
		if turn == warmUp {
			began = time.Now()
		}
		for _, eng := range engines {
			if prepare != nil {
				if err := prepare(ctx, eng.name); err != nil {
					return t, err
				}
			}
			start := time.Now()
			if err := eng.run(ctx, 0); err != nil {
				return t, fmt.Errorf("%s: %s: %w", r.label, eng.name, err)
			}
			times[eng.name] = append(times[eng.name], time.Since(start))
		}
		if turn < warmUp {
			if err := c.node.warmUp(ctx, r.path); err != nil {
				return t, err
			}
		}
	}
	t = listTiming{r.label, median(times[ours][warmUp:]), median(times[postgres][warmUp:]), times[ours][0], times[postgres][0]}
	return t, c.compareAnswers(ctx, r)
}

func (c *listComparison) compareAnswers(ctx context.Context, r listRequest) error {
	var ids, totals []string
	got, err1 := c.node.answer(ctx, r.path)
	_, err2 := c.db.query(ctx, 0, r.sql, func(values []any) {
		if id, ok := values[0].([16]byte); ok {
			ids = append(ids, crm.RecordID(id).String())
		} else {
			totals = append(totals, fmt.Sprint(values[0]))
		}
	})
	slices.Sort(totals)
	if want := slices.Concat(totals, ids); !slices.Equal(got, want) {
		c.differences = append(c.differences, fmt.Errorf("%s: Tradepost returned %d rows %.80s, and PostgreSQL %d rows %.80s",
			r.label, len(got), fmt.Sprint(got), len(want), fmt.Sprint(want)))
	}
	return errors.Join(err1, err2)
}

// A listTiming holds the times of one request.
type listTiming struct {
	label                string
	ours, peer           time.Duration // medians
	oursFirst, peerFirst time.Duration
}

func (t listTiming) ratio() float64 { return float64(t.peer) / float64(t.ours) }

func (t listTiming) row(operation string) row {
	format := func(p50, first time.Duration) string {
		return fmt.Sprintf("p50 %s, first %s", formatDuration(p50), formatDuration(first))
	}
	return row{operation: operation, clients: 1, ours: format(t.ours, t.oursFirst),
		peers: []string{postgres + ": " + format(t.peer, t.peerFirst)}, ratio: formatNumber(t.ratio())}
}

// rowWithTarget returns the row of a request that no index serves.
func (t listTiming) rowWithTarget(operation string) row {
	return atLeast(t.row(operation), t.ratio(), 2, 10, timesPeer(postgres))
}
