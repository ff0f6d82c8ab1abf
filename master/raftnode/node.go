package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// rpcTimeout is the flow.Conn timeout on the Raft port. It also limits a dial.
	rpcTimeout = 10 * time.Second
	// proposeTimeout limits how long a proposal waits for Raft to enqueue it.
	proposeTimeout = 10 * time.Second
)

// A Node is one master's Raft instance with its log, its database and the integrity checks on both.
type Node struct {
	cfg             Config
	data            *store.DB
	membershipCache syncserver.MembershipCache // caches the membership that is stored in data
	log             raftlog.Store
	rawLog          raftlog.Store // the same log, without the checksum and verifier wrappers
	fsm             *raftFSM
	stream          *stream
	transport       *transport
	seeds           *seedStore
	raft            *raft.Raft
	watch           *watchdog
	leaderObserver  *raft.Observer
	leaderEvents    chan raft.Observation
	committedEdits  chan uint64  // holds the log's last index as of the last commit of edits; see commitNoticeLoop
	pushesInFlight  atomic.Int64 // proposals of edits in progress

	closing     chan struct{}
	closeOnce   sync.Once
	closeErr    error
	opened      chan struct{} // closed once Raft is running
	stopped     atomic.Bool   // Fatal has been called or is about to be
	quarantined atomic.Bool   // the files are quarantined

	membershipSem *semaphore.Weighted // a leader verification takes one permit, a removal takes all; see withPermits

	committedTerm atomic.Uint64             // a term of which an entry is known to be committed; saves reading the log
	noopRange     atomic.Pointer[noopRange] // the last range that lastFSMIndex scanned

	truncatedToRev crm.Rev // revision up to which the log was truncated; used only by CompactAndScrub

	mu              sync.Mutex     // protects the rest
	activeCalls     sync.WaitGroup // Raft calls in progress
	leaderChangedCh chan struct{}  // closed and replaced when the leader changes
	poll            poll           // collects the masters' state hashes on the leader
}

// Open opens the files, starts Raft and listens. The caller must call Run and then Close.
func Open(cfg Config) (*Node, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	rn := &Node{
		cfg:             cfg,
		closing:         make(chan struct{}),
		leaderChangedCh: make(chan struct{}),
		opened:          make(chan struct{}),
		leaderEvents:    make(chan raft.Observation, 16),
		committedEdits:  make(chan uint64, 1),
		membershipSem:   semaphore.NewWeighted(allPermits),
	}
	if err := rn.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("open Raft node: %w", rn.withAdvice(err)), rn.Close())
	}
	return rn, nil
}

func (rn *Node) open() error {
	if err := rn.checkQuarantine(); err != nil {
		return err
	}
	dir := filepath.Join(rn.cfg.Dir, "raft")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	rn.watch = &watchdog{timeout: rn.cfg.DiskStallTimeout, fatal: rn.Fail}
	var err error
	if rn.fsm, err = openRaftFSM(rn.cfg, rn.watch, rn.Fail); err != nil {
		return err
	}
	rn.data = rn.fsm.DB()
	rn.seeds = newSeedStore(rn.cfg.Dir, rn.fsm.FSM)
	if rn.rawLog, err = rn.cfg.openLog(dir); err != nil {
		return err
	}
	rn.log = &raftlog.Checksummed{Store: rn.rawLog}
	at := rn.fsm.Committed().Applied
	if err := finishInstall(rn.cfg.Dir, rn.log, at); err != nil {
		return err
	}
	if err := checkLog(rn.log, at); err != nil {
		return err
	}
	return rn.startRaft()
}

// isCheckpoint reports whether the log verifier should treat an entry as a checkpoint. Only the leader may
// add the checksum, so a follower ignores a checkpoint that has no checksum. Such a checkpoint was written by
// a release without the verifier.
func (rn *Node) isCheckpoint(log *raft.Log) (bool, error) {
	isState := log.Type == raft.LogCommand && fsm.IsCheckpoint(log.Data)
	return isState && (len(log.Extensions) > 0 || rn.transport.isLeader()), nil
}

func (rn *Node) startRaft() error {
	lis, err := rn.cfg.Listen()
	if err != nil {
		return fmt.Errorf("listen for masters at %s: %w", rn.cfg.Address, err)
	}
	rn.stream = newStream(rn.cfg, lis, &streamHooks{
		recordVote:    rn.recordVote,
		serveSeed:     rn.serveSeed,
		logForwarded:  rn.logForwarded,
		timeline:      rn.timeline,
		isAbandoned:   rn.isAbandoned,
		authorizePeer: rn.authorizePeer,
		verifyPeer:    rn.verifyPeer,
		serveCall:     rn.cfg.ServeCall,
		serveJobs:     rn.cfg.ServeJobs,
	})
	config := rn.cfg.raftConfig()
	config.Logger = newRaftLoggerQuietOnClose(rn.cfg.Logger, rn.closing)
	rn.transport = newTransport(&raft.NetworkTransportConfig{
		Stream: rn.stream, MaxPool: 3, MaxRPCsInFlight: 1, Logger: config.Logger,
	}, rn.stream.resumable.DropSuspended)
	rn.transport.onResponse = rn.cfg.Observe.AppendResponse
	rn.log = raftlog.NewVerified(rn.log, rn.isCheckpoint, rn.cfg.Observe.verified, rn.Fail)
	log := &guardedLog{
		Store:    rn.log,
		cfg:      rn.cfg,
		watch:    rn.watch,
		applied:  func() fsm.Position { return rn.fsm.Committed().Applied },
		isLeader: rn.transport.isLeader,
		fatal:    rn.Fail,
	}
	cache, err := raft.NewLogCache(64, log) // few, because an entry of an import has hundreds of KiB
	if err != nil {
		return err
	}
	snaps := &snapshots{fsm: rn.fsm, dir: rn.cfg.Dir, observe: rn.cfg.Observe}
	votes := &raftlog.VoteStore{StableStore: rn.log, Watch: rn.watch.watch}
	rn.raft, err = raft.NewRaft(config, &installer{rn.fsm, snaps, log}, cache, votes, snaps, rn.transport)
	if err != nil {
		return errors.Join(err, rn.transport.Close())
	}
	rn.transport.raft.Store(rn.raft)
	rn.leaderObserver = raft.NewObserver(rn.leaderEvents, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	rn.raft.RegisterObserver(rn.leaderObserver)
	close(rn.opened)
	return rn.electIfAlone()
}

// electIfAlone starts the election of a cluster's only master without waiting for the heartbeat timeout. Raft has no
// call for that, but a follower checks for a leader at once when the timeout is lowered.
func (rn *Node) electIfAlone() error {
	if servers, _, err := rn.Servers(); len(servers) != 1 {
		return err
	}
	config := rn.raft.ReloadableConfig()
	raised := config
	raised.HeartbeatTimeout++
	raised.ElectionTimeout++
	return errors.Join(rn.raft.ReloadConfig(raised), rn.raft.ReloadConfig(config))
}

// Run commits evaluated entries, compares state hashes, publishes leader changes, adjusts timeouts and disconnects
// removed masters until ctx ends.
func (rn *Node) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	for _, loop := range []func(context.Context){
		rn.fsm.commitLoop, rn.watchLeader, rn.compareLoop, rn.commitNoticeLoop, rn.watchRemovals, rn.timingLoop,
	} {
		wg.Go(func() {
			defer concurrency.Recover(rn.cfg.Logger, rn.Fail)
			loop(ctx)
		})
	}
	wg.Wait()
	return nil
}

// Close disconnects from the other masters, stops Raft, commits and closes the files. It waits for all of
// the Raft node's goroutines.
func (rn *Node) Close() error {
	rn.closeOnce.Do(func() { rn.closeErr = rn.shutDown() })
	return rn.closeErr
}

// shutDown closes the connections first, so that Raft's RPCs return immediately and a leader steps down,
// which completes every pending proposal. Raft's Shutdown alone would leave some of them waiting.
func (rn *Node) shutDown() error {
	rn.mu.Lock()
	close(rn.closing)
	rn.mu.Unlock()
	if rn.stream != nil {
		rn.stream.closeAll()
	}
	rn.activeCalls.Wait()
	var errs []error
	if rn.raft != nil {
		rn.raft.DeregisterObserver(rn.leaderObserver)
		errs = append(errs, rn.raft.Shutdown().Error())
	}
	if rn.fsm != nil {
		errs = append(errs, rn.fsm.Drain())
	}
	if rn.log != nil {
		errs = append(errs, rn.log.Close())
	}
	if rn.seeds != nil {
		rn.seeds.drop()
	}
	if rn.data != nil {
		errs = append(errs, rn.data.Close())
	}
	return errors.Join(errs...)
}

// watchLeader publishes leader changes.
func (rn *Node) watchLeader(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-rn.leaderEvents:
			id := o.Data.(raft.LeaderObservation).LeaderID
			rn.mu.Lock()
			close(rn.leaderChangedCh)
			rn.leaderChangedCh = make(chan struct{})
			rn.mu.Unlock()
			if rn.cfg.Observe.Leader != nil {
				rn.cfg.Observe.Leader(id)
			}
		}
	}
}

// Leader returns the leader's ID and address, which are empty if no leader is known, and whether this
// master is the leader.
func (rn *Node) Leader() (id raft.ServerID, addr string, self bool) {
	a, id := rn.raft.LeaderWithID()
	return id, string(a), id == rn.cfg.ID && rn.raft.State() == raft.Leader
}

// LeaderChanged returns a channel that is closed when the leader changes. Call it before Leader to avoid
// missing a change.
func (rn *Node) LeaderChanged() <-chan struct{} {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	return rn.leaderChangedCh
}

func (rn *Node) awaitRaftCall(ctx context.Context, op string, start func() raft.Future) error {
	_, err := await(ctx, rn, start)
	return rn.wrapError(op, err)
}

// Stats returns Raft's statistics for status pages; see raft.Raft.Stats.
func (rn *Node) Stats() map[string]string { return rn.raft.Stats() }

// Term returns Raft's current term.
func (rn *Node) Term() uint64 { return rn.raft.CurrentTerm() }

// LastIndex returns the index of the last entry in the log, which may not be committed yet.
func (rn *Node) LastIndex() uint64 { return rn.raft.LastIndex() }
