package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opReopen       = "start of a branch that was offline for 72 hours, including the outbox rebase"
	opCatchUp      = "outbox of a branch that was offline for 72 hours committed by 3 masters, loopback"
	opCatchUpRead  = "point read and list of 50 at the branch during catch-up"
	opCatchUpWrite = "durable write at the branch during catch-up"
)

// catchUp measures a branch that reconnects with a large backlog of edits.
var catchUp = section{
	name:       "catchup",
	title:      "Catch-up after an outage",
	operations: []string{opReopen, opCatchUp, opCatchUpRead, opCatchUpWrite},
	measure:    (*bench).measureCatchUp,
}

// offlineDuration is how long the branch is disconnected.
const offlineDuration = 72 * time.Hour

// An outage is a scenario in which a branch is offline while the masters keep running.
type outage struct {
	*bench
	cluster  *cluster
	member   *member
	size     sizes
	clockLag atomic.Int64 // how far every node's clock is set back, in nanoseconds
}

// env returns the local environment with the scenario's clock.
func (o *outage) env() config.Env {
	env := o.cluster.env(nil)
	env.Now = func() time.Time { return time.Now().Add(-time.Duration(o.clockLag.Load())) }
	return env
}

func (b *bench) measureCatchUp(ctx context.Context) error {
	return b.afterOutage(ctx, "catch-up", (*outage).reconnect)
}

// afterOutage runs the outage in the named subdirectory, and calls measure with the branch stopped.
func (b *bench) afterOutage(ctx context.Context, name string, measure func(*outage, context.Context) error) (err error) {
	dir, err := b.subdir(name)
	if err != nil {
		return err
	}
	o := &outage{bench: b, cluster: &cluster{dir: dir}}
	defer func() { err = errors.Join(err, o.cluster.close()) }()
	for _, step := range []func(context.Context) error{o.setUp, o.queueEdits, o.editAtMasters} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return measure(o, ctx)
}

// setUp starts the masters and a branch and loads customer data.
func (o *outage) setUp(ctx context.Context) error {
	c := o.cluster
	o.clockLag.Store(int64(offlineDuration))
	for n := range 3 {
		m, err := c.join(ctx, fmt.Sprintf("m%d", n+1), auth.RoleMaster, headOffice, o.env())
		if err != nil {
			return err
		}
		if err := m.awaitReady(ctx); err != nil {
			return err
		}
	}
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	if err := c.createTerritories(ctx); err != nil {
		return err
	}
	if err := c.createManager(ctx); err != nil {
		return err
	}
	d := makeData(42, o.scale/5, 0)
	o.size = sizes{contacts: len(d.contacts) - 1, bigAccounts: min(bigAccounts, len(d.accounts)-1)}
	if _, err := fill(ctx, leader, d.linkTargets(false)); err != nil {
		return err
	}
	if o.member, err = c.join(ctx, siteName, auth.RoleReplica, siteName, o.env()); err != nil {
		return err
	}
	return o.member.awaitReady(ctx)
}

// queueEdits makes edits at the branch while it is offline.
func (o *outage) queueEdits(ctx context.Context) error {
	if err := o.member.stop(); err != nil {
		return err
	}
	env := o.env()
	env.Dial = func(context.Context, string) (net.Conn, error) { return nil, errors.New("the branch is offline") }
	if err := o.start(ctx, env); err != nil {
		return err
	}
	began := time.Now()
	if err := o.runConcurrently(ctx, o.backlog, func(ctx context.Context, _ int) error {
		return o.editAtBranch(ctx)
	}); err != nil {
		return err
	}
	outboxKiB := o.member.Replica().Status().Outbox.Bytes >> 10
	o.note("the offline branch queued %s edits of a user with the manager role, %d KiB, in %s with 64 clients",
		formatThousands(float64(o.backlog)), outboxKiB, formatDuration(time.Since(began)))
	o.clockLag.Store(0)
	return o.member.stop()
}

func (o *outage) start(ctx context.Context, env config.Env) error {
	if err := o.member.start(env); err != nil {
		return err
	}
	return o.member.awaitReady(ctx)
}

// runConcurrently calls do once for each index from 0 to n-1, with up to 64 calls at a time.
func (o *outage) runConcurrently(ctx context.Context, n int, do func(context.Context, int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var wg sync.WaitGroup
	for range 64 {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if err := do(ctx, i); err != nil {
					cancel(err)
				}
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}

// editAtBranch commits a random edit. Like a user, it first reads the record that it changes: an update without a
// record version conflicts with the current value and creates a review item.
func (o *outage) editAtBranch(ctx context.Context) error {
	branch, edit := o.member.Replica(), o.randomEdit()
	edit.Actor = siteManager
	_, err := branch.Read(ctx, crm.Consistency{}, func(r *store.Reader) error {
		rec, err := r.Record(edit.Ops[0].Entity, edit.Ops[0].Record)
		if rec != nil {
			for i := range edit.Ops {
				edit.Ops[i].BaseVersion = r.Version(rec)
			}
		}
		return err
	})
	if err == nil {
		_, err = branch.Commit(ctx, edit)
	}
	return err
}

// randomEdit returns a typical branch edit: 30% create an activity, and the rest update a contact.
func (o *outage) randomEdit() crm.Request {
	if rand.IntN(10) < 3 {
		return newActivity(1+rand.IntN(o.size.bigAccounts), activityBody)
	}
	return o.contactEdit("title", titles[rand.IntN(len(titles))])
}

// contactEdit returns a request that sets a field of a random contact and increments its points.
func (o *outage) contactEdit(field, value string) crm.Request {
	fields := map[string]crm.FieldID{"title": 24, "department": 25}
	id := recordID(catalog.Contact, 1+rand.IntN(o.size.contacts))
	return crm.Request{Actor: "bench", Intent: "contact.patch", Ops: []crm.Op{
		{Kind: crm.OpPatch, Entity: catalog.Contact, Record: id, Cells: []crm.Input{{Field: fields[field], Value: crm.TextValue(value)}}},
		{Kind: crm.OpCounterAdd, Entity: catalog.Contact, Record: id, Cells: []crm.Input{{Field: 38, Value: crm.IntegerValue(1)}}}}}
}

// editAtMasters edits random contacts on the masters while the branch is offline. It changes the
// department, whereas the branch changes the title.
func (o *outage) editAtMasters(ctx context.Context) error {
	leader, err := o.cluster.leader(ctx)
	if err != nil {
		return err
	}
	return o.runConcurrently(ctx, o.backlog/10, func(ctx context.Context, _ int) error {
		_, err := commit(ctx, leader, o.contactEdit("department", "key accounts"))
		return err
	})
}

// reconnect restarts the branch online and measures how it catches up.
func (o *outage) reconnect(ctx context.Context) error {
	stop, err := o.profile("reopen")
	if err != nil {
		return err
	}
	began := time.Now()
	err = o.start(ctx, o.env())
	openTime := time.Since(began)
	if err := errors.Join(err, stop()); err != nil {
		return err
	}
	if stop, err = o.profile("catch-up"); err != nil {
		return err
	}
	d, err := o.runUntilCaughtUp(ctx)
	if err := errors.Join(err, stop()); err != nil {
		return err
	}
	if err := o.cluster.close(); err != nil { // leaves the machine to the next measurement
		return err
	}
	masters, err := o.measureMastersRate(ctx)
	if err != nil {
		return err
	}
	edits := float64(o.backlog)
	ratio := edits / d.took.Seconds() / masters.rate
	share := edits / float64(fullOptions().backlog)
	within := func(p99, worst time.Duration) (string, bool) {
		return fmt.Sprintf("p99 ≤ %s, worst ≤ %s", formatDuration(p99), formatDuration(worst)), d.writes.p99 <= p99 && d.writes.worst <= worst
	}
	writes := row{operation: opCatchUpWrite, clients: 1, ours: d.writes.String()}
	writes.budget, writes.met = within(50*time.Millisecond, 250*time.Millisecond)
	writes.goal, writes.goalMet = within(10*time.Millisecond, 50*time.Millisecond)
	throughput := fmt.Sprintf("%s edits in %s: %s/s; %s total CPU time",
		formatThousands(edits), formatDuration(d.took), formatThousands(edits/d.took.Seconds()), formatDuration(d.cpuUsed))
	for _, r := range []row{
		atMost(row{operation: opReopen, ours: fmt.Sprintf("%s edits in %s", formatThousands(edits), formatDuration(openTime))},
			openTime, scaled(3*time.Second, share), scaled(time.Second, share), formatDuration),
		atLeast(row{operation: opCatchUp, ours: throughput, peers: []string{busyMasters + ": " + masters.String()}, ratio: formatNumber(ratio)},
			ratio, 0.7, 1, timesPeer(busyMasters)),
		{operation: opCatchUpRead, clients: 1, ours: d.reads.String()},
		writes,
	} {
		if o.selected(r.operation) {
			o.add(r)
		}
	}
	return nil
}

// A catchUpResult holds the measurements taken while the masters committed the branch's backlog.
type catchUpResult struct {
	took, cpuUsed time.Duration // wall-clock time and CPU time
	reads, writes clientStats
}

// A clientStats is the throughput and latency that one client at the branch observed.
type clientStats struct {
	measurement
	worst time.Duration
}

func (s clientStats) String() string {
	return fmt.Sprintf("%s/s, p50 %s, p99 %s, worst %s", formatThousands(s.rate), formatDuration(s.p50), formatDuration(s.p99), formatDuration(s.worst))
}

// Read and write intervals that simulate a busy branch.
const (
	readEvery  = 5 * time.Millisecond
	writeEvery = 20 * time.Millisecond
)

// runUntilCaughtUp reads and writes at the branch until the branch reports that its backlog is committed.
// It fails if any request fails, or if the branch does not converge with the masters.
func (o *outage) runUntilCaughtUp(ctx context.Context) (d catchUpResult, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := make(chan struct{})
	var wg sync.WaitGroup
	startClient := func(got *clientStats, interval time.Duration, do func(context.Context) error) {
		wg.Go(func() {
			var err error
			if *got, err = runPeriodically(ctx, stop, interval, do); err != nil {
				cancel(err)
			}
		})
	}
	r := o.member.Replica()
	began, cpuUsed := time.Now(), cpuTime()
	startClient(&d.reads, readEvery, o.read)
	startClient(&d.writes, writeEvery, o.editAtBranch)
	err = awaitStatus(ctx, r, func(s replica.Status) bool { return int(s.CommittedSeq) >= o.backlog })
	d.took, d.cpuUsed = time.Since(began), cpuTime()-cpuUsed
	close(stop)
	wg.Wait()
	if err != nil {
		return d, err
	}
	if err := awaitStatus(ctx, r, func(s replica.Status) bool { return s.Outbox.Entries == 0 && s.Cursor >= s.Revision }); err != nil {
		return d, err
	}
	return d, o.checkConverged(r)
}

// awaitStatus polls the replica's status until reached returns true.
func awaitStatus(ctx context.Context, r *replica.Replica, reached func(replica.Status) bool) error {
	tick := time.NewTicker(readEvery)
	defer tick.Stop()
	for !reached(r.Status()) {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
	}
	return nil
}

// runPeriodically calls do at the given interval until stop is closed, and measures the calls.
func runPeriodically(ctx context.Context, stop <-chan struct{}, interval time.Duration, do func(context.Context) error) (clientStats, error) {
	var times []time.Duration
	began := time.Now()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		start := time.Now()
		if err := do(ctx); err != nil {
			return clientStats{}, fmt.Errorf("at the branch: %w", err)
		}
		times = append(times, time.Since(start))
		select {
		case <-stop:
			f := measurementOf(times, float64(len(times))/time.Since(began).Seconds())
			return clientStats{f, times[len(times)-1]}, nil
		case <-tick.C:
		}
	}
}

// read reads a contact, and the contacts of an account.
func (o *outage) read(ctx context.Context) error {
	k := fixture{branch: o.member.Replica(), size: o.size}
	return k.read(ctx, func(r *store.Reader) error {
		_, err := list(r, "contact", fmt.Sprintf("account == %q", recordID(catalog.Account, 1+rand.IntN(o.size.bigAccounts))), "last_name,first_name", 50)
		return errors.Join(err, k.readRandomContact(r))
	})
}

// checkConverged returns an error unless the backlog is committed and the branch's digests match the
// masters'.
func (o *outage) checkConverged(r *replica.Replica) error {
	if s := r.Status(); int(s.CommittedSeq) < o.backlog || len(s.Diverged) > 0 || s.VerifiedRev != s.Cursor {
		return fmt.Errorf("the branch has not converged with the masters: %+v", s)
	}
	return nil
}
