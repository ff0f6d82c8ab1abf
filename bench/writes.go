package main

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
)

const (
	opSaveInProcess = "sustained saves at a branch, in process"
	opSaveHTTP      = "sustained saves at a branch over HTTP"
	opCommitHTTP    = "sustained commits through 3 masters over HTTP"
)

// sustainedWrites compares writes with a peer that is called in the same way, in rounds that include checkpoints.
var sustainedWrites = section{
	name:       "writes",
	title:      "Sustained writes",
	operations: []string{opSaveInProcess, opSaveHTTP, opCommitHTTP},
	measure:    (*bench).measureSustainedWrites,
}

const (
	// writeClients is the number of concurrent writers.
	writeClients = 64
	// sustainedRounds is the length of a round of sustained writes, in normal rounds. A node starts a checkpoint after
	// 8 MiB of a journal's log, or 16 MiB of a master's.
	sustainedRounds = 15
)

func (b *bench) measureSustainedWrites(ctx context.Context) error {
	b.lengthenRounds(sustainedRounds)
	b.note("each write creates an activity of 250 B and is durable when it returns. Each row starts with new nodes, and the branch is offline. " +
		"Over HTTP, Tradepost also authenticates an administrator, validates the record and writes the audit log; the rate limit is off.")
	b.note("PostgreSQL and etcd are called over TCP. PostgreSQL keeps its default of a checkpoint every five minutes, which favors it.")
	for _, w := range []struct {
		operation, dir string
		compare        func(context.Context, *cluster, string) error
	}{
		{opSaveInProcess, "sqlite", b.compareSavesInProcess},
		{opSaveHTTP, "postgres", b.compareSavesOverHTTP},
		{opCommitHTTP, "etcd", b.compareCommitsOverHTTP},
	} {
		if !b.selected(w.operation) {
			continue
		}
		peerDir, err := b.subdir(w.dir)
		if err != nil {
			return err
		}
		c := &cluster{dir: peerDir + "-nodes", serveHTTP: w.operation != opSaveInProcess, noRateLimit: true}
		if err := errors.Join(w.compare(ctx, c, peerDir), c.close()); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) compareSavesInProcess(ctx context.Context, c *cluster, peerDir string) error {
	branch, err := c.startOfflineBranch(ctx, smallData())
	if err != nil {
		return err
	}
	peer, err := openSQLite(ctx, filepath.Join(peerDir, "sqlite.db"), smallData())
	if err != nil {
		return err
	}
	err = b.compareAndReport(ctx, opSaveInProcess, writeClients, nil, activitySaver(branch.Replica()), activityInserter(sqliteDB, peer))
	return errors.Join(err, peer.close())
}

func (b *bench) compareSavesOverHTTP(ctx context.Context, c *cluster, peerDir string) error {
	branch, err := c.startOfflineBranch(ctx, smallData())
	if err != nil {
		return err
	}
	peer, err := startPostgres(ctx, peerDir, loopback, smallData())
	if err := b.skipIfMissing(err, postgres, postgresPackage); err != nil {
		return err
	}
	if peer == nil {
		return b.compareCreates(ctx, opSaveHTTP, branch, "local")
	}
	return errors.Join(b.compareCreates(ctx, opSaveHTTP, branch, "local", activityInserter(postgres, peer)), peer.close())
}

func (b *bench) compareCommitsOverHTTP(ctx context.Context, c *cluster, peerDir string) error {
	leader, err := c.startThreeMasters(ctx)
	if err != nil {
		return err
	}
	node := c.members[slices.IndexFunc(c.members, func(m *member) bool { return m.Master() == leader })]
	peer, err := startEtcd(ctx, peerDir)
	if err := b.skipIfMissing(err, etcd, etcdPackage); err != nil {
		return err
	}
	if peer == nil {
		return b.compareCreates(ctx, opCommitHTTP, node, "committed")
	}
	return errors.Join(b.compareCreates(ctx, opCommitHTTP, node, "committed", engine{etcd, peer.put}), peer.checkKeys(ctx), peer.close())
}

// compareCreates creates activities over a node's HTTP API. Each must be reported as saved at the given stage.
func (b *bench) compareCreates(ctx context.Context, operation string, m *member, saved string, peers ...engine) error {
	admin, err := m.client()
	if err != nil {
		return err
	}
	admin.HTTP = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: writeClients}}
	defer admin.HTTP.CloseIdleConnections()
	post := func(ctx context.Context, _ int) error { return create(ctx, admin, "activity", activityFields(), saved) }
	return b.compareAndReport(ctx, operation, writeClients, nil, append([]engine{{ours, post}}, peers...)...)
}
