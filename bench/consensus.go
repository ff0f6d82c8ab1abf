package main

import (
	"context"
	"errors"
	"math/rand/v2"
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
	if err := c.startMasters(ctx, 3, localHost); err != nil {
		return err
	}
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	if _, err := fill(ctx, leader, smallData().linkTargets(true)); err != nil {
		return err
	}
	follower := c.members[slices.IndexFunc(c.members, func(m *member) bool { return m.Master() != leader })].Master()
	if err := b.compareAndReport(ctx, opFollower, 1, nil, activityWriter(follower)); err != nil {
		return err
	}
	engines := []engine{activityWriter(leader)}
	peer, err := startEtcd(ctx, dir)
	if err := b.skipIfMissing(err, etcd, "etcd from conda-forge or etcd-server from Debian"); err != nil {
		return err
	}
	if peer != nil {
		defer func() { err = errors.Join(err, peer.checkKeys(ctx), peer.close()) }()
		engines = append(engines, engine{etcd, peer.put})
		b.note("etcd %s runs as three processes, and its Go client sends puts of 250 B to the leader over gRPC. "+
			"The masters run in the benchmark's process and are called directly.",
			peer.version)
	}
	b.lengthenRounds()
	for _, clients := range []int{1, 16, 64} {
		var want budget
		if clients == 64 {
			want = ratioBudget(etcd, 0.6, 1.2)
		}
		if err := b.compareAndReport(ctx, opConsensus, clients, want, engines...); err != nil {
			return err
		}
	}
	return nil
}

func activityWriter(m *master.Master) engine {
	return engine{ours, func(ctx context.Context, _ int) error {
		_, err := commit(ctx, m, newActivity(1+rand.IntN(bigAccounts), activityBody))
		return err
	}}
}

// smallData returns a small data set with just enough records for activities to link to.
func smallData() *data { return makeData(42, 0.0045, 0) }
