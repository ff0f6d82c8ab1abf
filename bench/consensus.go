package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"github.com/tradepost-crm/tradepost/master"
)

const (
	opConsensus = "committed write of an activity of 250 B through 3 masters, loopback TCP with TLS, raft-wal"
	opFollower  = "committed write at a follower, back to back"
)

// consensus measures the time until the masters have committed an edit.
var consensus = section{name: "consensus", title: "Three masters", operations: []string{opConsensus, opFollower}, measure: (*bench).measureConsensus}

func (b *bench) measureConsensus(ctx context.Context) (err error) {
	dir, err := b.subdir("consensus")
	if err != nil {
		return err
	}
	c := &cluster{dir: dir}
	defer func() { err = errors.Join(err, c.close()) }()
	leader, err := c.startThreeMasters(ctx)
	if err != nil {
		return err
	}
	follower := c.members[slices.IndexFunc(c.members, func(m *member) bool { return m.Master() != leader })].Master()
	if err := b.compareAndReport(ctx, opFollower, 1, nil, activityWriter(follower, "bench")); err != nil {
		return err
	}
	engines := []engine{activityWriter(leader, "bench")}
	peer, err := startEtcd(ctx, dir)
	if err := b.skipIfMissing(err, etcd, etcdPackage); err != nil {
		return err
	}
	if peer != nil {
		defer func() { err = errors.Join(err, peer.checkKeys(ctx), peer.close()) }()
		engines = append(engines, engine{etcd, peer.put})
		b.note("etcd %s runs as three processes, and its Go client sends puts of 250 B to the leader over gRPC. "+
			"The masters run in the benchmark's process and are called directly.",
			peer.version)
	}
	b.lengthenRounds(4)
	for _, clients := range []int{1, 16, 64} {
		var want budget
		if clients == 64 {
			want = ratioBudget(etcd, 0.8, 1.2)
		}
		if err := b.compareAndReport(ctx, opConsensus, clients, want, engines...); err != nil {
			return err
		}
	}
	return nil
}

// startThreeMasters starts three masters with the records that activities link to, and returns the leader.
func (c *cluster) startThreeMasters(ctx context.Context) (*master.Master, error) {
	if err := c.startMasters(ctx, 3, localHost); err != nil {
		return nil, err
	}
	leader, err := c.leader(ctx)
	if err == nil {
		_, err = fill(ctx, leader, smallData().linkTargets(true))
	}
	return leader, err
}

// measureMastersRate measures opConsensus with 64 clients on new masters, without a peer. The edits are
// those of siteManager, like those of a backlog.
func (b *bench) measureMastersRate(ctx context.Context) (_ measurement, err error) {
	c := &cluster{dir: filepath.Join(b.dir, "masters")}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.startMasters(ctx, 3, localHost); err != nil {
		return measurement{}, err
	}
	leader, err := c.leader(ctx)
	if err := errors.Join(err, c.createTerritories(ctx), c.createManager(ctx)); err != nil {
		return measurement{}, err
	}
	if _, err := fill(ctx, leader, smallData().linkTargets(false)); err != nil {
		return measurement{}, err
	}
	b.lengthenRounds(4)
	r, err := b.compare(ctx, opConsensus, writeClients, activityWriter(leader, siteManager))
	return r.measurements[ours], err
}

func activityWriter(m *master.Master, actor string) engine {
	return engine{ours, func(ctx context.Context, _ int) error {
		req := newActivity(1+rand.IntN(bigAccounts), activityBody)
		req.Actor = actor
		_, err := commit(ctx, m, req)
		return err
	}}
}

// smallData returns a small data set with just enough records for activities to link to.
func smallData() *data { return makeData(42, 0.0045, 0) }
