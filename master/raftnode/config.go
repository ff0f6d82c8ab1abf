package raftnode

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/store"
)

// A Config configures a Node.
type Config struct {
	Business decide.MatchingBusiness

	Dir         string                                                   // holds master.db and raft/; created if absent
	ID          raft.ServerID                                            // "node-<number>", never changes; see ServerID
	Site        string                                                   // name of the master's site
	Address     string                                                   // where other masters dial this one; opaque
	Listen      func() (net.Listener, error)                             // opens the listener for Address
	Dial        func(ctx context.Context, addr string) (net.Conn, error) // connects to another master's Address
	ServerTLS   *tls.Config                                              // TLS for Listen; nil means plaintext, for tests
	ClientTLS   *tls.Config                                              // TLS for Dial; nil means plaintext, for tests
	Volatile    bool                                                     // keeps the log in memory and skips fsync, for tests
	Protocol    uint16                                                   // highest supported cluster version; default syncproto.MaxVersion
	MemoryStore *raft.InmemStore                                         // backs a Volatile log across restarts in tests; default: a new store
	Now         func() time.Time                                         // default time.Now; used only to measure durations
	Logger      *slog.Logger                                             // default: discard
	OpenLog     func(dir string) (raftlog.Store, error)                  // replaces the log, so that tests can inject disk faults; optional
	Fatal       func(error)                                              // must end the process; called at most once
	Observe     Observer

	ServeCall func(context.Context, []byte) ([]byte, error) // handles another master's Call; optional
	ServeJobs func(context.Context, net.Conn)               // handles another master's DialJobs; optional

	GrowBytes          int           // step by which the log and the database grow; 0: their defaults
	CheckpointBytes    int           // size of the database's write buffer; 0: its default
	CommitEvery        time.Duration // maximum delay before an evaluated entry is committed to the database, except during a backlog; default 20 ms
	DiskStallTimeout   time.Duration // a disk operation that takes longer is fatal; default 10 s
	CheckpointInterval time.Duration // time between state hash comparisons while entries are applied; default 10 s
	TrailingLogs       uint64        // entries kept after a snapshot for lagging followers; default 65,536
	SnapshotThreshold  uint64        // entries between snapshots, each of which commits and truncates the log; default 8,192
	SnapshotInterval   time.Duration // how often SnapshotThreshold is checked; default 2 min
}

// An Observer receives events and measurements from a Node. Each func may be nil and must not block.
type Observer struct {
	Commit   func(time.Duration)                           // duration of a database commit
	Append   func(time.Duration)                           // duration of an append to the Raft log
	Batch    func(entries, mutations int)                  // size of a batch from Raft
	Apply    func(time.Duration)                           // time to evaluate a batch
	Snapshot func(op string, took time.Duration)           // duration of a snapshot operation; op is "take", "receive" or "send"
	Decided  func(time.Duration)                           // time from proposing an entry to its outcome
	Leader   func(id raft.ServerID)                        // the leader changed; id is "" if there is none
	Outcome  func(o crm.Outcome, received time.Time)       // a mutation was applied; received is when the leader received it
	Frozen   func(node crm.NodeID, reason string)          // a node was frozen
	Panicked func(node crm.NodeID, seq crm.Seq, what any)  // a decision panicked and the mutation was rejected
	Diverged func(raftIndex uint64, votes []fsm.StateVote) // the masters' state hashes differ at a checkpoint

	AppendResponse func(raft.ServerID, time.Duration) // a follower responded to AppendEntries
	StoreCommit    func(store.CommitStats)

	Verified    func()             // a range of the Raft log matched the leader's checksum
	Quarantined func(reason error) // this master's files are corrupt or diverged
}

func (o Observer) verified() {
	if o.Verified != nil {
		o.Verified()
	}
}

func (cfg Config) withDefaults() Config {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	defaultTo(&cfg.CommitEvery, 20*time.Millisecond)
	defaultTo(&cfg.DiskStallTimeout, 10*time.Second)
	defaultTo(&cfg.CheckpointInterval, 10*time.Second)
	defaultTo(&cfg.SnapshotInterval, 2*time.Minute)
	defaultTo(&cfg.TrailingLogs, 64<<10)
	defaultTo(&cfg.SnapshotThreshold, 8<<10)
	return cfg
}

func (cfg Config) validate() error {
	invalid := func(item, message string) error {
		return &crm.Error{Code: crm.CodeInvalid, Op: "open Raft node", Item: item, Message: message}
	}
	if NodeOf(cfg.ID) == 0 {
		return invalid("id", fmt.Sprintf("must have the form node-<number>, got %q", cfg.ID))
	}
	if cfg.Address == "" {
		return invalid("address", "other masters need an address to dial")
	}
	return nil
}

func (cfg Config) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = cfg.ID
	c.HeartbeatTimeout, c.ElectionTimeout = minElectionTimeout, minElectionTimeout // see timingLoop
	c.LeaderLeaseTimeout, c.CommitTimeout = minElectionTimeout, 50*time.Millisecond
	c.MaxAppendEntries = 64
	c.BatchApplyCh = true
	c.NoSnapshotRestoreOnStart = true // the FSM's database is the snapshot
	c.NoLegacyTelemetry = true
	c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = cfg.TrailingLogs, cfg.SnapshotThreshold, cfg.SnapshotInterval
	c.Logger = newRaftLogger(cfg.Logger)
	return c
}

// openLog opens the Raft log in dir.
func (cfg Config) openLog(dir string) (raftlog.Store, error) {
	switch {
	case cfg.OpenLog != nil:
		return cfg.OpenLog(dir)
	case cfg.Volatile:
		return raftlog.MemoryStore{InmemStore: cmp.Or(cfg.MemoryStore, raft.NewInmemStore())}, nil
	}
	return raftlog.Open(dir, cfg.GrowBytes, newRaftLogger(cfg.Logger))
}

func defaultTo[T ~int64 | ~uint64](v *T, d T) {
	if *v == 0 {
		*v = d
	}
}
