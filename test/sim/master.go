package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// clusterName is the name of every simulated cluster.
const clusterName = "sim"

// Maximum delays, timeouts and intervals of a master.
const (
	maxApplyDelay    = 2 * time.Millisecond
	maxFlushDelay    = 20 * time.Millisecond
	handshakeTimeout = 10 * time.Second // for a handshake
	requestTimeout   = 10 * time.Second // for a request to another master
	reportInterval   = 30 * time.Second // between log entries with replica reports
)

// A masterNode is a simulated master: the real FSM and package syncserver, with raftLog in place of Raft.
type masterNode struct {
	server
	fsm     *fsm.FSM
	reports map[crm.NodeID]fsm.NodeReport

	receivedIndex uint64 // last log index received
	appliedIndex  uint64 // last log index applied, flushed or not
	applyLag      time.Duration
	replicating   bool // entries are in flight to this master
	applying      bool
	flushing      bool
	waiters       map[uint64]*proposal // proposals waiting to be applied, by index
	author        author
}

// start opens the master's file and resumes from its applied index.
func (m *masterNode) start() error {
	m.generation++
	m.reports, m.waiters = map[crm.NodeID]fsm.NodeReport{}, map[uint64]*proposal{}
	m.applying, m.flushing, m.author = false, false, author{m: m}
	var err error
	m.fsm, err = fsm.Open(fsm.Config{Business: rule.Business{},
		Path: filepath.Join(m.dir, "master.db"), Store: m.storeOptions(), Now: m.now, Logger: m.sim.logger(m.name),
		Fatal: m.halt})
	if err != nil {
		return fmt.Errorf("start %s: %w", m.name, err)
	}
	m.up, m.appliedIndex = true, m.fsm.Applied()
	m.receivedIndex = max(m.appliedIndex, m.receivedIndex)
	srv := syncserver.New(syncserver.Config{
		Cluster:       clusterName,
		PartSize:      m.sim.partLimits.size,
		DB:            m.fsm.DB(),
		Upstream:      noUpstream{},
		Head:          m.fsm.Head,
		Changed:       m.fsm.Changed,
		Leader:        m.leader,
		LeaderChanged: func() <-chan struct{} { return nil },
		OnProgress:    m.bufferReport,
		Now:           m.now,
		Jitter:        m.jitter,
		Logger:        m.sim.logger(m.name),
	})
	m.reset(srv, m, m.fsm.Head, handshakeTimeout)
	m.tracef("starts at entry %d, rev %d", m.appliedIndex, m.fsm.Head())
	m.sim.raftLog.ScheduleLeaderCheck()
	m.sim.raftLog.replicate(m)
	m.catchUp()
	m.after(reportInterval, m.proposeReports)
	m.recordHead()
	return nil
}

// halt ends the process on a fatal FSM error, as production does. The run fails unless an injected disk
// fault caused the error.
func (m *masterNode) halt(err error) {
	// A transaction that could not start the log fails at its commit, even if the disk has room again by then.
	if !m.disk.full && !m.disk.syncFailed && !(m.disk.wasFull && crm.CodeOf(err) == crm.CodeDiskFull) {
		m.sim.fail("%s has halted: %w", m.name, err)
	}
	m.sim.startLater(m.node)
	panic(powerCut{"a disk failure", true})
}

// noUpstream is a placeholder for a Server that never runs its own goroutines.
type noUpstream struct{}

var errNoUpstream = errors.New("the simulator handles upstream requests itself")

func (noUpstream) Handshake(context.Context, *syncproto.Hello) (syncproto.Frame, error) {
	return nil, errNoUpstream
}
func (noUpstream) Submit(context.Context, syncserver.Submission) (syncserver.Reply, error) {
	return syncserver.Reply{}, errNoUpstream
}
func (noUpstream) Ask(context.Context, syncproto.AskKind) (*syncproto.Answer, error) {
	return nil, errNoUpstream
}

// stop closes the file, either cleanly or as in a crash.
func (m *masterNode) stop(orderly bool) error {
	if m.fsm == nil {
		return nil
	}
	defer func() { m.fsm = nil }()
	if orderly {
		return m.fsm.Close()
	}
	wasDead := m.disk.dead
	m.disk.dead = true // a crashed process cannot move the write-ahead log into the file
	defer func() { m.disk.dead = wasDead }()
	return m.fsm.Abandon()
}

func (m *masterNode) leader() (crm.NodeID, bool) {
	l := m.sim.raftLog.leader
	if l == nil {
		return 0, false
	}
	return l.id, l == m
}

// receiveUpTo records that this master has received the entries up to index.
func (m *masterNode) receiveUpTo(index uint64) {
	m.receivedIndex = max(m.receivedIndex, index)
	m.catchUp()
}

// catchUp applies the received entries after a short delay.
func (m *masterNode) catchUp() {
	if m.applying || m.appliedIndex >= m.receivedIndex || !m.up {
		return
	}
	m.applying = true
	m.after(m.applyLag+randomUpTo(m.sim.rngs.For("apply "+m.name), maxApplyDelay), func() {
		m.applying = false
		for m.appliedIndex < m.receivedIndex && m.sim.failure == nil {
			m.apply(m.appliedIndex + 1)
		}
		m.scheduleFlush()
	})
}

func (m *masterNode) apply(index uint64) {
	e := &m.sim.raftLog.entries[index-1]
	result := m.fsm.Apply(index, e.term, e.bytes)
	m.appliedIndex = index
	if m.sim.model != nil {
		m.recordApplyResult(index, e, result)
	}
	if p := m.waiters[index]; p != nil {
		delete(m.waiters, index)
		p.answer(result, index, result.Err)
	}
}

// recordApplyResult records this master's result for an entry next to the model's.
func (m *masterNode) recordApplyResult(index uint64, e *logEntry, result fsm.ApplyResult) {
	m.sim.history.ApplyResults = append(m.sim.history.ApplyResults, ApplyResult{
		At:       m.sim.scheduler.now,
		Master:   m.id,
		Index:    index,
		Got:      pushResultsOf(result),
		Want:     e.results,
		GotCode:  crm.CodeOf(result.Err),
		WantCode: e.code,
	})
	if index%stateHashInterval == 0 {
		m.recordStateHash(index)
	}
	m.sim.check(onApply)
}

// stateHashInterval is the number of entries between comparisons of the masters' state hashes.
const stateHashInterval = 16

func (m *masterNode) recordStateHash(index uint64) {
	sum, err := m.fsm.StateHash()
	if err != nil {
		m.sim.fail("%s failed to compute its state hash: %v", m.name, err)
		return
	}
	m.sim.history.StateHashes = append(m.sim.history.StateHashes, StateHash{m.id, m.sim.model.ID, index, sum})
}

func pushResultsOf(result fsm.ApplyResult) (out []PushResult) {
	for _, d := range result.Results {
		if d.Admitted != 0 {
			continue
		}
		out = append(out, PushResult{Outcome: d.Outcome, Duplicate: d.Duplicate, Gap: d.Gap, Fork: d.Fork, Fenced: d.Fenced})
	}
	return out
}

// awaitEntry answers the proposal once this master has applied the entry.
func (m *masterNode) awaitEntry(index uint64, p *proposal) {
	if m.up && m.generation == p.generation {
		m.waiters[index] = p
	}
}

// scheduleFlush schedules a flush of all entries applied by then.
func (m *masterNode) scheduleFlush() {
	if m.flushing {
		return
	}
	m.flushing = true
	m.after(randomUpTo(m.sim.rngs.For("flush "+m.name), maxFlushDelay), func() {
		m.flushing = false
		if err := m.fsm.Flush(); err != nil {
			m.sim.fail("%s failed to flush but did not halt: %w", m.name, err)
			return
		}
		m.recordHead()
	})
}

// recordHead adds the master's latest revision to the history and notifies everything that waits for a
// commit.
func (m *masterNode) recordHead() {
	head := m.fsm.Head()
	m.sim.history.Heads = append(m.sim.history.Heads, Head{m.sim.scheduler.now, m.id, m.timeline(), head})
	m.tracef("shows rev %d, entry %d", head, m.fsm.Applied())
	m.notifyCommit()
}

func (m *masterNode) timeline() (id uint64) {
	if err := m.fsm.DB().View(func(tx *store.Tx) (err error) { id, err = tx.Timeline(); return err }); err != nil {
		m.sim.fail("%s: %v", m.name, err)
	}
	return id
}

// verifyLeader calls callback with nil if this master is the leader and has applied everything committed
// earlier. A read of its file is then linearizable.
func (m *masterNode) verifyLeader(callback func(error)) {
	l := m.sim.raftLog
	at, term := uint64(len(l.entries)), l.term
	rtt, ok := l.quorumRTT(m)
	if l.leader != m || !ok {
		m.after(0, func() { callback(syncserver.NoLeaderError("verify leader")) })
		return
	}
	m.after(rtt, func() {
		if l.leader != m || l.term != term {
			callback(syncserver.NoLeaderError("verify leader"))
			return
		}
		m.waitFor(requestTimeout, func() bool { return m.fsm.Applied() >= at }, func(ok bool) {
			if !ok {
				callback(&crm.Error{Code: crm.CodeStale, Op: "verify leader", Message: "this master is behind"})
				return
			}
			callback(nil)
		})
	})
}

// bufferReport buffers a replica's progress report until it is proposed to the Raft log.
func (m *masterNode) bufferReport(n crm.NodeID, cursor, minPendingSeenRev crm.Rev, seenMillis int64) {
	m.reports[n] = fsm.NodeReport{Node: n, Cursor: cursor, MinPendingSeenRev: minPendingSeenRev, SeenMillis: seenMillis}
}

// proposeReports proposes the buffered reports to the Raft log if this master is the leader. Otherwise it
// drops them, as production does; a replica reports again in its next Hello.
func (m *masterNode) proposeReports() {
	m.after(reportInterval, m.proposeReports)
	var list []fsm.NodeReport
	for _, id := range slices.Sorted(maps.Keys(m.reports)) {
		list = append(list, m.reports[id])
	}
	clear(m.reports)
	if m.sim.raftLog.leader == m && len(list) > 0 {
		m.sim.raftLog.Propose(m, fsm.ReportsEntry{Reports: list}, func(fsm.ApplyResult, uint64, error) {})
	}
}

// trim proposes to drop the tombstones and move-out markers that no replica needs.
func (m *masterNode) trim() {
	var watermark crm.Rev
	err := m.fsm.DB().View(func(tx *store.Tx) error {
		membership, err := m.srv.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		watermark, err = master.Watermark(tx, membership, m.now())
		return err
	})
	if err != nil {
		m.sim.fail("%s failed to compute the watermark: %v", m.name, err)
		return
	}
	if watermark == 0 {
		return
	}
	m.sim.history.Trims = append(m.sim.history.Trims, m.sim.trimAt(watermark, m.fsm.Applied()))
	m.sim.check(onTrim)
	m.sim.raftLog.Propose(m, fsm.TrimEntry{Rev: watermark}, func(fsm.ApplyResult, uint64, error) {})
}
