package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/replica"
)

const (
	opVisible   = "edit visible at another branch"
	opConfirmed = "edit confirmed as committed at the originating branch"
)

// wanLatency measures replication latency between two branches that are equally far from the masters and
// from each other. It runs over the simulated WAN in real time.
var wanLatency = section{name: "replication", title: "Replication latency", operations: []string{opVisible, opConfirmed}, measure: (*bench).measureWANLatency}

func (b *bench) measureWANLatency(ctx context.Context) error {
	for _, rtt := range b.rtts {
		if err := b.measureRTT(ctx, rtt); err != nil {
			return fmt.Errorf("round trip %v: %w", rtt, err)
		}
	}
	return nil
}

// latencyMatrix returns a latency matrix with three masters 1 ms apart, and two branches that are rtt away
// from every other node.
func latencyMatrix(rtt time.Duration) (*wan.Matrix, error) {
	text := "from,to,rtt_ms\nm1,m2,1\nm1,m3,1\nm2,m3,1\n"
	ms := float64(rtt) / 1e6
	for _, pair := range []string{"m1,a", "m2,a", "m3,a", "m1,b", "m2,b", "m3,b", "a,b"} {
		text += fmt.Sprintf("%s,%g\n", pair, ms)
	}
	return wan.ParseMatrix(strings.NewReader(text), "bench")
}

func (b *bench) measureRTT(ctx context.Context, rtt time.Duration) (err error) {
	m, err := latencyMatrix(rtt)
	if err != nil {
		return err
	}
	dir, err := b.subdir("distance-" + rtt.String())
	if err != nil {
		return err
	}
	c := &cluster{dir: dir, wan: simnet.New(simnet.Config{Matrix: m})}
	defer func() { err = errors.Join(err, c.close()) }()
	from, to, err := c.startTwoBranches(ctx)
	if err != nil {
		return err
	}
	var visible, confirmed []time.Duration
	for range b.edits {
		v, e, err := timeEdit(ctx, from, to)
		if err != nil {
			return err
		}
		visible, confirmed = append(visible, v), append(confirmed, e)
	}
	for _, r := range []struct {
		operation string
		times     []time.Duration
		budget    time.Duration
	}{{opVisible, visible, 2*rtt + 20*time.Millisecond}, {opConfirmed, confirmed, 0}} {
		slices.Sort(r.times)
		p50 := r.times[len(r.times)/2]
		out := row{operation: fmt.Sprintf("%s, round trip %v", r.operation, rtt), clients: 1,
			ours: fmt.Sprintf("p50 %s, worst of %d %s", formatDuration(p50), len(r.times), formatDuration(r.times[len(r.times)-1]))}
		if r.budget > 0 {
			out.budget, out.met = "p50 ≤ "+formatDuration(r.budget), p50 <= r.budget
		}
		b.add(out)
	}
	return nil
}

// startTwoBranches starts a cluster with a small data set and two distant branches.
func (c *cluster) startTwoBranches(ctx context.Context) (from, to *replica.Replica, err error) {
	if err := c.startMasters(ctx, 3, func(n int) *simnet.Host { name := fmt.Sprintf("m%d", n+1); return c.wan.Host(name, name) }); err != nil {
		return nil, nil, err
	}
	leader, err := c.leader(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := c.createTerritories(ctx); err != nil {
		return nil, nil, err
	}
	if _, err := fill(ctx, leader, smallData().linkTargets(false)); err != nil {
		return nil, nil, err
	}
	var replicas []*replica.Replica
	for _, name := range []string{"near", "opposite"} {
		if err := c.createSite(ctx, name); err != nil {
			return nil, nil, err
		}
		r, err := c.startBranch(ctx, name, c.wan.Host(map[string]string{"near": "a", "opposite": "b"}[name], name))
		if err != nil {
			return nil, nil, err
		}
		replicas = append(replicas, r)
	}
	return replicas[0], replicas[1], nil
}

// timeEdit makes an edit at from. It returns the time from the local acknowledgment until the edit is
// readable at to, and until from learns that the edit is committed.
func timeEdit(ctx context.Context, from, to *replica.Replica) (visible, confirmed time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	changes := to.Subscribe(ctx)
	req := newActivity(1, activityBody)
	receipt, err := from.Commit(ctx, req)
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	confirmErr := make(chan error, 1)
	go func() {
		_, err := from.Await(ctx, receipt.Seq)
		confirmed = time.Since(began)
		confirmErr <- err
	}()
	err = awaitChange(changes, req.Ops[0].Record)
	visible = time.Since(began)
	return visible, confirmed, errors.Join(err, <-confirmErr)
}

// awaitChange waits for a change to the record.
func awaitChange(changes <-chan crm.Change, id crm.RecordID) error {
	for c := range changes {
		if c.Record == id {
			return nil
		}
	}
	return errors.New("the change did not reach the other branch")
}
