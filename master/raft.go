package master

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A timingPreset selects Raft timeouts for the network latency between voters; see presetTimings.
type timingPreset string

const (
	presetSingleRegion timingPreset = "single-region" // voters within about 30 ms of each other; the default
	presetMultiRegion  timingPreset = "multi-region"  // voters up to about 150 ms apart
)

// presetTimings holds the Raft timeouts of each preset. The leader lease must not exceed the heartbeat
// timeout.
var presetTimings = map[timingPreset]struct{ heartbeat, lease, commit time.Duration }{
	presetSingleRegion: {1500 * time.Millisecond, 750 * time.Millisecond, 50 * time.Millisecond},
	presetMultiRegion:  {3 * time.Second, 1500 * time.Millisecond, 100 * time.Millisecond},
}

const (
	// rpcTimeout is the flow.Conn timeout on the Raft port. It also limits a dial and an operation.
	rpcTimeout = 10 * time.Second
	// proposeTimeout limits how long a proposal waits for Raft to enqueue it.
	proposeTimeout = 10 * time.Second
)

// A raftNodeConfig configures a raftNode.
type raftNodeConfig struct {
	Business decide.MatchingBusiness

	Dir         string                                                   // holds master.db and raft/; created if absent
	ID          raft.ServerID                                            // "node-<number>", never changes; see serverID
	Site        string                                                   // name of the master's site
	Address     string                                                   // where other masters dial this one; opaque
	Listen      func() (net.Listener, error)                             // opens the listener for Address
	Dial        func(ctx context.Context, addr string) (net.Conn, error) // connects to another master's Address
	ServerTLS   *tls.Config                                              // TLS for Listen; nil means plaintext, for tests
	ClientTLS   *tls.Config                                              // TLS for Dial; nil means plaintext, for tests
	Preset      timingPreset                                             // default single-region
	Volatile    bool                                                     // keeps the log in memory and skips fsync, for tests
	Protocol    uint16                                                   // highest supported cluster version; default syncproto.MaxVersion
	MemoryStore *raft.InmemStore                                         // backs a Volatile log across restarts in tests; default: a new store
	Now         func() time.Time                                         // default time.Now; used only to measure durations
	Logger      *slog.Logger                                             // default: discard
	OpenLog     func(dir string) (raftlog.Store, error)                  // replaces the log, so that tests can inject disk faults; optional
	Tune        func(*raft.Config)                                       // overrides the preset's Raft settings; optional
	Fatal       func(error)                                              // must end the process; called at most once
	Observe     observer

	RunOperation func(context.Context, operation) (operationResult, error) // handles operations from other masters; optional
	ServeJobs    func(context.Context, net.Conn)                           // see Config.ServeJobs

	GrowBytes          int           // step by which the log and the database grow; 0: their defaults
	CheckpointBytes    int           // size of the database's write buffer; 0: its default
	CommitEvery        time.Duration // maximum delay before an evaluated entry is committed to the database, except during a backlog; default 20 ms
	DiskStallTimeout   time.Duration // a disk operation that takes longer is fatal; default 10 s
	CheckpointInterval time.Duration // time between state hash comparisons while entries are applied; default 10 s
	TrailingLogs       uint64        // entries kept after a snapshot for lagging followers; default 65,536
	SnapshotThreshold  uint64        // entries between snapshots, each of which commits and truncates the log; default 8,192
	SnapshotInterval   time.Duration // how often SnapshotThreshold is checked; default 2 min
}

// An observer receives events and measurements from a raftNode. Each func may be nil and must not block.
type observer struct {
	Commit   func(time.Duration)                          // duration of a database commit
	Append   func(time.Duration)                          // duration of an append to the Raft log
	Batch    func(entries, mutations int)                 // size of a batch from Raft
	Apply    func(time.Duration)                          // time to evaluate a batch
	Snapshot func(op string, took time.Duration)          // duration of a snapshot operation; op is "take", "receive" or "send"
	Decided  func(time.Duration)                          // time from proposing an entry to its outcome
	Leader   func(id raft.ServerID)                       // the leader changed; id is "" if there is none
	Outcome  func(o crm.Outcome, received time.Time)      // a mutation was applied; received is when the leader received it
	Frozen   func(node crm.NodeID, reason string)         // a node was frozen
	Panicked func(node crm.NodeID, seq crm.Seq, what any) // a decision panicked and the mutation was rejected
	Diverged func(raftIndex uint64, votes []StateVote)    // the masters' state hashes differ at a checkpoint

	AppendResponse func(raft.ServerID, time.Duration) // a follower responded to AppendEntries
	StoreCommit    func(store.CommitStats)

	Verified    func()             // a range of the Raft log matched the leader's checksum
	Quarantined func(reason error) // this master's files are corrupt or diverged
}

func (o observer) verified() {
	if o.Verified != nil {
		o.Verified()
	}
}

// A raftNode is one master's Raft instance with its log, its database and the integrity checks on both.
type raftNode struct {
	cfg             raftNodeConfig
	data            *store.DB
	membershipCache syncserver.MembershipCache // caches the membership that is stored in data
	log             raftlog.Store
	rawLog          raftlog.Store // the same log, without the checksum and verifier wrappers
	fsm             *fsm
	stream          *stream
	transport       *transport
	seeds           *seedStore
	raft            *raft.Raft
	watch           *watchdog
	leaderObserver  *raft.Observer
	leaderEvents    chan raft.Observation
	committedEdits  chan uint64 // holds the index of the last entry with edits; see commitNoticeLoop

	closing     chan struct{}
	closeOnce   sync.Once
	closeErr    error
	opened      chan struct{} // closed once Raft is running
	stopped     atomic.Bool   // Fatal has been called or is about to be
	quarantined atomic.Bool   // the files are quarantined

	membershipSem *semaphore.Weighted // a leader verification takes one permit, a removal takes all; see withPermits

	committedTerm atomic.Uint64             // a term of which an entry is known to be committed; saves reading the log
	noopRange     atomic.Pointer[noopRange] // the last range that lastFSMIndex scanned

	truncatedToRev crm.Rev // revision up to which the log was truncated; used only by compactAndScrub

	mu              sync.Mutex     // protects the rest
	activeCalls     sync.WaitGroup // Raft calls in progress
	leaderChangedCh chan struct{}  // closed and replaced when the leader changes
	poll            poll           // collects the masters' state hashes on the leader
}

// serverID returns the Raft server ID of a node.
func serverID(n crm.NodeID) raft.ServerID { return raft.ServerID(fmt.Sprintf("node-%d", n)) }

// nodeOf returns the node ID in a Raft server ID, or 0 if it is malformed.
func nodeOf(id raft.ServerID) crm.NodeID {
	digits, ok := strings.CutPrefix(string(id), "node-")
	n, err := strconv.ParseUint(digits, 10, 32)
	if !ok || err != nil {
		return 0
	}
	return crm.NodeID(n)
}

func (cfg raftNodeConfig) withDefaults() raftNodeConfig {
	if cfg.Preset == "" {
		cfg.Preset = presetSingleRegion
	}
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

func defaultTo[T ~int64 | ~uint64](v *T, d T) {
	if *v == 0 {
		*v = d
	}
}

func (cfg raftNodeConfig) validate() error {
	invalid := func(item, message string) error {
		return &crm.Error{Code: crm.CodeInvalid, Op: "open Raft node", Item: item, Message: message}
	}
	if _, ok := presetTimings[cfg.Preset]; !ok {
		return invalid("raft_timing", fmt.Sprintf("must be single-region or multi-region, got %q", cfg.Preset))
	}
	if nodeOf(cfg.ID) == 0 {
		return invalid("id", fmt.Sprintf("must have the form node-<number>, got %q", cfg.ID))
	}
	if cfg.Address == "" {
		return invalid("address", "other masters need an address to dial")
	}
	return nil
}

func (cfg raftNodeConfig) raftConfig() *raft.Config {
	t := presetTimings[cfg.Preset]
	c := raft.DefaultConfig()
	c.LocalID = cfg.ID
	c.HeartbeatTimeout, c.ElectionTimeout = t.heartbeat, t.heartbeat
	c.LeaderLeaseTimeout, c.CommitTimeout = t.lease, t.commit
	c.MaxAppendEntries = 64
	c.BatchApplyCh = true
	c.NoSnapshotRestoreOnStart = true // the FSM's database is the snapshot
	c.NoLegacyTelemetry = true
	c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = cfg.TrailingLogs, cfg.SnapshotThreshold, cfg.SnapshotInterval
	c.Logger = newRaftLogger(cfg.Logger)
	if cfg.Tune != nil {
		cfg.Tune(c)
	}
	return c
}

// openRaftNode opens the files, starts Raft and listens. The caller must call run and then close.
func openRaftNode(cfg raftNodeConfig) (*raftNode, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	l := &raftNode{
		cfg:             cfg,
		closing:         make(chan struct{}),
		leaderChangedCh: make(chan struct{}),
		opened:          make(chan struct{}),
		leaderEvents:    make(chan raft.Observation, 16),
		committedEdits:  make(chan uint64, 1),
		membershipSem:   semaphore.NewWeighted(allPermits),
	}
	if err := l.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("open Raft node: %w", l.withAdvice(err)), l.close())
	}
	return l, nil
}

func (l *raftNode) open() error {
	if err := l.checkQuarantine(); err != nil {
		return err
	}
	dir := filepath.Join(l.cfg.Dir, "raft")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	l.watch = &watchdog{timeout: l.cfg.DiskStallTimeout, fatal: l.fatal}
	var err error
	l.data, err = store.Open(filepath.Join(l.cfg.Dir, "master.db"), store.Options{
		Site:            l.cfg.Site,
		Logger:          l.cfg.Logger,
		WriteAheadLog:   true,
		GrowBytes:       l.cfg.GrowBytes,
		CheckpointBytes: l.cfg.CheckpointBytes,
		NoSync:          l.cfg.Volatile,
		OnCommit:        l.cfg.Observe.StoreCommit,
	})
	if err != nil {
		return err
	}
	if l.fsm, err = newFSM(l.cfg, l.data, l.watch, l.fatal); err != nil {
		return err
	}
	l.seeds = newSeedStore(l.cfg.Dir, l.fsm.FSM)
	if l.rawLog, err = l.cfg.openLog(dir); err != nil {
		return err
	}
	l.log = &raftlog.Checksummed{Store: l.rawLog}
	at := l.fsm.published().at
	if err := finishInstall(l.cfg.Dir, l.log, at); err != nil {
		return err
	}
	if err := checkLog(l.log, at); err != nil {
		return err
	}
	return l.startRaft()
}

// isCheckpoint reports whether the log verifier should treat an entry as a checkpoint. Only the leader may
// add the checksum, so a follower ignores a checkpoint that has no checksum. Such a checkpoint was written by
// a release without the verifier.
func (l *raftNode) isCheckpoint(log *raft.Log) (bool, error) {
	isState := log.Type == raft.LogCommand && len(log.Data) > 1 && log.Data[0] == kindState && log.Data[1] == 0
	return isState && (len(log.Extensions) > 0 || l.transport.isLeader()), nil
}

// openLog opens the Raft log in dir.
func (c raftNodeConfig) openLog(dir string) (raftlog.Store, error) {
	switch {
	case c.OpenLog != nil:
		return c.OpenLog(dir)
	case c.Volatile:
		return raftlog.MemoryStore{InmemStore: cmp.Or(c.MemoryStore, raft.NewInmemStore())}, nil
	}
	return raftlog.Open(dir, c.GrowBytes, newRaftLogger(c.Logger))
}

func (l *raftNode) startRaft() error {
	lis, err := l.cfg.Listen()
	if err != nil {
		return fmt.Errorf("listen for masters at %s: %w", l.cfg.Address, err)
	}
	l.stream = newStream(l.cfg, lis, &streamHooks{
		recordVote:    l.recordVote,
		serveSeed:     l.serveSeed,
		logForwarded:  l.logForwarded,
		timeline:      l.timeline,
		isAbandoned:   l.isAbandoned,
		authorizePeer: l.authorizePeer,
		verifyPeer:    l.verifyPeer,
		runOperation:  l.cfg.RunOperation,
		serveJobs:     l.cfg.ServeJobs,
	})
	config := l.cfg.raftConfig()
	config.Logger = newRaftLoggerQuietOnClose(l.cfg.Logger, l.closing)
	l.transport = newTransport(&raft.NetworkTransportConfig{
		Stream: l.stream, MaxPool: 3, MaxRPCsInFlight: 1, Logger: config.Logger,
	}, l.stream.resumable.DropSuspended)
	l.transport.onResponse = l.cfg.Observe.AppendResponse
	l.log = raftlog.NewVerified(l.log, l.isCheckpoint, l.cfg.Observe.verified, l.fatal)
	log := &guardedLog{
		Store:    l.log,
		cfg:      l.cfg,
		watch:    l.watch,
		applied:  func() position { return l.fsm.published().at },
		isLeader: l.transport.isLeader,
		fatal:    l.fatal,
	}
	cache, err := raft.NewLogCache(64, log) // few, because an entry of an import has hundreds of KiB
	if err != nil {
		return err
	}
	snaps := &snapshots{fsm: l.fsm, dir: l.cfg.Dir, observe: l.cfg.Observe}
	l.raft, err = raft.NewRaft(config, &installer{l.fsm, snaps, log}, cache, &raftlog.VoteStore{StableStore: l.log, Watch: l.watch.watch}, snaps, l.transport)
	if err != nil {
		return errors.Join(err, l.transport.Close())
	}
	l.transport.raft.Store(l.raft)
	l.leaderObserver = raft.NewObserver(l.leaderEvents, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	l.raft.RegisterObserver(l.leaderObserver)
	close(l.opened)
	return l.electIfAlone()
}

// electIfAlone starts the election of a cluster's only master without waiting for the heartbeat timeout. Raft has no
// call for that, but a follower checks for a leader at once when the timeout is lowered.
func (l *raftNode) electIfAlone() error {
	if servers, _, err := l.servers(); len(servers) != 1 {
		return err
	}
	config := l.raft.ReloadableConfig()
	raised := config
	raised.HeartbeatTimeout++
	raised.ElectionTimeout++
	return errors.Join(l.raft.ReloadConfig(raised), l.raft.ReloadConfig(config))
}

// run commits evaluated entries, compares state hashes, publishes leader changes and disconnects removed
// masters until ctx ends.
func (l *raftNode) run(ctx context.Context) error {
	var wg sync.WaitGroup
	for _, loop := range []func(context.Context){l.fsm.commitLoop, l.watchLeader, l.compareLoop, l.commitNoticeLoop, l.watchRemovals} {
		wg.Go(func() {
			defer concurrency.Recover(l.cfg.Logger, l.fatal)
			loop(ctx)
		})
	}
	wg.Wait()
	return nil
}

// close disconnects from the other masters, stops Raft, commits and closes the files. It waits for all of
// the Raft node's goroutines.
func (l *raftNode) close() error {
	l.closeOnce.Do(func() { l.closeErr = l.shutDown() })
	return l.closeErr
}

// shutDown closes the connections first, so that Raft's RPCs return immediately and a leader steps down,
// which completes every pending proposal. Raft's Shutdown alone would leave some of them waiting.
func (l *raftNode) shutDown() error {
	l.mu.Lock()
	close(l.closing)
	l.mu.Unlock()
	if l.stream != nil {
		l.stream.closeAll()
	}
	l.activeCalls.Wait()
	var errs []error
	if l.raft != nil {
		l.raft.DeregisterObserver(l.leaderObserver)
		errs = append(errs, l.raft.Shutdown().Error())
	}
	if l.fsm != nil {
		errs = append(errs, l.fsm.close())
	}
	if l.log != nil {
		errs = append(errs, l.log.Close())
	}
	if l.seeds != nil {
		l.seeds.drop()
	}
	if l.data != nil {
		errs = append(errs, l.data.Close())
	}
	return errors.Join(errs...)
}

// watchLeader publishes leader changes.
func (l *raftNode) watchLeader(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-l.leaderEvents:
			id := o.Data.(raft.LeaderObservation).LeaderID
			l.mu.Lock()
			close(l.leaderChangedCh)
			l.leaderChangedCh = make(chan struct{})
			l.mu.Unlock()
			if l.cfg.Observe.Leader != nil {
				l.cfg.Observe.Leader(id)
			}
		}
	}
}

// leader returns the leader's ID and address, which are empty if no leader is known, and whether this
// master is the leader.
func (l *raftNode) leader() (id raft.ServerID, addr string, self bool) {
	a, id := l.raft.LeaderWithID()
	return id, string(a), id == l.cfg.ID && l.raft.State() == raft.Leader
}

// leaderChanged returns a channel that is closed when the leader changes. Call it before leader to avoid
// missing a change.
func (l *raftNode) leaderChanged() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.leaderChangedCh
}

// db returns the database. Readers see it as of the last database commit. A snapshot from the leader may
// replace its contents at any time.
func (l *raftNode) db() *store.DB { return l.data }

// timeline returns the current timeline, or 0 if the cluster was never restored. empty is true if this
// master has no data yet.
func (l *raftNode) timeline() (restored uint64, empty bool) {
	p := l.fsm.published()
	return p.restoredTimeline, p.rev == 0
}

// isAbandoned reports whether the given timeline is one that this cluster had before a restore. As in the
// timeline method, 0 stands for the original timeline.
func (l *raftNode) isAbandoned(restored uint64) bool {
	var lineage crm.Lineage
	err := l.data.View(func(tx *store.Tx) (err error) {
		lineage, err = tx.Lineage()
		return err
	})
	return err == nil && len(lineage.Forks) > 0 &&
		(restored == 0 || slices.ContainsFunc(lineage.Forks, func(f crm.Fork) bool { return f.Timeline == restored }))
}

// head returns the last revision committed to the database.
func (l *raftNode) head() crm.Rev { return l.fsm.published().rev }

// evaluated returns the last revision evaluated, whether or not it is committed to the database.
func (l *raftNode) evaluated() crm.Rev { return crm.Rev(l.fsm.evaluated.Load()) }

// changed returns a channel that is closed at the next database commit. Call it before head to avoid missing
// a commit.
func (l *raftNode) changed() <-chan struct{} { return l.fsm.published().changed }

// waitRev blocks until revision rev is committed to the database.
func (l *raftNode) waitRev(ctx context.Context, rev crm.Rev) error {
	return l.fsm.wait(ctx, fmt.Sprintf("rev %d", rev), func(p published) bool { return p.rev >= rev })
}

// waitIndex is like waitRev for a Raft index. Not every entry creates a revision.
func (l *raftNode) waitIndex(ctx context.Context, index uint64) error {
	return l.fsm.wait(ctx, fmt.Sprintf("raft index %d", index), func(p published) bool { return p.at.index >= index })
}

// bootstrap writes the initial Raft configuration. The error has code already_exists if there is already a
// log.
func (l *raftNode) bootstrap(servers []raft.Server) error {
	err := l.raft.BootstrapCluster(raft.Configuration{Servers: servers}).Error()
	if errors.Is(err, raft.ErrCantBootstrap) {
		return &crm.Error{Code: crm.CodeExists, Op: "bootstrap cluster", Item: l.cfg.Dir, Message: "the directory already contains a Raft log", Err: err}
	}
	if err == nil {
		err = l.electIfAlone()
	}
	return l.wrapError("bootstrap cluster", err)
}

// servers returns this master's view of the Raft configuration. It works without a leader, in which case
// stale is true.
func (l *raftNode) servers() (servers []raft.Server, stale bool, err error) {
	f := l.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return nil, true, l.wrapError("read servers", err)
	}
	id, _, _ := l.leader()
	return f.Configuration().Servers, id == "", nil
}

// addVoter adds a master as a voter, or changes its address.
func (l *raftNode) addVoter(ctx context.Context, id raft.ServerID, addr string) error {
	return l.awaitRaftCall(ctx, "add voter", func() raft.Future { return l.raft.AddVoter(id, raft.ServerAddress(addr), 0, proposeTimeout) })
}

// addNonvoter adds a master that receives the log but does not vote.
func (l *raftNode) addNonvoter(ctx context.Context, id raft.ServerID, addr string) error {
	return l.awaitRaftCall(ctx, "add non-voting master", func() raft.Future { return l.raft.AddNonvoter(id, raft.ServerAddress(addr), 0, proposeTimeout) })
}

// removeServer removes a master from the Raft configuration. Its ID is never reused.
func (l *raftNode) removeServer(ctx context.Context, id raft.ServerID) error {
	return l.awaitRaftCall(ctx, "remove master", l.withPermits(ctx, allPermits, func() raft.Future { return l.raft.RemoveServer(id, 0, proposeTimeout) }))
}

// transferLeadership transfers leadership to the voter with the given ID, or to the most up-to-date voter
// if id is "".
func (l *raftNode) transferLeadership(ctx context.Context, id raft.ServerID) error {
	if id == "" {
		return l.awaitRaftCall(ctx, "transfer leadership", func() raft.Future { return l.raft.LeadershipTransfer() })
	}
	// Wait until the target's promotion is committed. Until then, other masters may not know that it is a
	// voter and would refuse to vote for it.
	if err := l.awaitRaftCall(ctx, "transfer leadership", func() raft.Future { return l.raft.Barrier(proposeTimeout) }); err != nil {
		return err
	}
	servers, _, err := l.servers()
	if err != nil {
		return err
	}
	for _, s := range servers {
		if s.ID == id {
			return l.awaitRaftCall(ctx, "transfer leadership", func() raft.Future { return l.raft.LeadershipTransferToServer(s.ID, s.Address) })
		}
	}
	return &crm.Error{Code: crm.CodeNotFound, Op: "transfer leadership", Item: string(id), Message: "no such master"}
}

func (l *raftNode) awaitRaftCall(ctx context.Context, op string, start func() raft.Future) error {
	_, err := await(ctx, l, start)
	return l.wrapError(op, err)
}

// stats returns Raft's statistics for status pages; see raft.Raft.Stats.
func (l *raftNode) stats() map[string]string { return l.raft.Stats() }
