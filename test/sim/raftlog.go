package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Timing of the simulated Raft log.
const (
	electionTimeout        = 1500 * time.Millisecond // time until a leader without a majority steps down and a new one is elected
	replicateRetryInterval = 250 * time.Millisecond  // interval between attempts to replicate to a master
)

// A raftLog simulates Raft for the masters. It guarantees only what Raft guarantees, a single durable
// order of entries:
//
//   - a proposal is appended once, twice or not at all, and the proposer may get an unknown outcome;
//   - when the leader changes, proposals in flight may or may not be appended;
//   - nothing is committed without a majority;
//   - each master receives entries when it is reachable and applies them at its own pace.
type raftLog struct {
	sim          *simulation
	entries      []logEntry
	term         uint64
	leader       *masterNode     // nil if there is no leader
	stuck        []*proposal     // proposals of a leader that has lost its majority
	faults       []proposalFault // faults for the next proposals; later ones succeed
	checkPending bool            // a leadership check is scheduled
}

// A logEntry is an entry that every master applies. Indexes start at 1.
type logEntry struct {
	term    uint64
	bytes   []byte
	results []PushResult // the model's results
	code    crm.Code
}

// A proposalFault is a fault injected into a proposal.
type proposalFault string

const (
	proposalLost       proposalFault = "lost"      // not appended; the proposer gets an unknown outcome
	proposalAmbiguous  proposalFault = "ambiguous" // appended; the proposer gets an unknown outcome
	proposalDuplicated proposalFault = "twice"     // appended twice
	proposalDelayed    proposalFault = "late"      // appended after a few seconds
	proposalOK         proposalFault = ""
)

// A proposal is an entry that has not been appended yet.
type proposal struct {
	proposer   *masterNode
	generation int
	term       uint64
	entry      fsm.Entry
	encoded    []byte
	done       func(fsm.ApplyResult, uint64, error)
}

func (p *proposal) unknownOutcomeError() error {
	return &crm.Error{Code: crm.CodeTimeout, Op: "propose entry", Message: "the outcome is unknown", Err: syncserver.ErrOutcomeUnknown}
}

// answer calls the proposer's callback if the process that made the proposal is still running.
func (p *proposal) answer(result fsm.ApplyResult, index uint64, err error) {
	p.proposer.runWhenReady(p.generation, func() { p.done(result, index, err) })
}

// Propose proposes an entry. It calls done with the result of applying the entry at the proposing master,
// or with an error.
func (l *raftLog) Propose(proposer *masterNode, e fsm.Entry, done func(fsm.ApplyResult, uint64, error)) {
	b, err := fsm.EncodeEntry(e)
	if err == nil && l.leader != proposer {
		err = syncserver.NoLeaderError("propose entry")
	}
	p := &proposal{proposer: proposer, generation: proposer.generation, term: l.term, entry: e, encoded: b, done: done}
	if err != nil {
		l.sim.scheduler.After(0, func() { p.answer(fsm.ApplyResult{}, 0, err) })
		return
	}
	f := l.nextFault()
	if f != proposalOK {
		proposer.tracef("proposes with fault %s", f)
		l.sim.count("fault proposal " + string(f))
	}
	rtt, ok := l.quorumRTT(proposer)
	if !ok {
		l.stuck = append(l.stuck, p)
		return
	}
	if f == proposalDelayed {
		rtt += randomBetween(l.sim.rngs.For("log"), time.Second, 4*time.Second)
	}
	l.sim.scheduler.After(rtt, func() { l.resolve(p, f) })
}

func (l *raftLog) nextFault() proposalFault {
	if len(l.faults) == 0 {
		return proposalOK
	}
	f := l.faults[0]
	l.faults = l.faults[1:]
	return f
}

// quorumRTT returns the round-trip time from m to its nearest quorum, and whether a quorum is reachable.
func (l *raftLog) quorumRTT(m *masterNode) (time.Duration, bool) {
	var rtts []time.Duration
	for _, o := range l.sim.masters {
		if o != m && o.up && l.sim.net.Reachable(m.name, o.name) && l.sim.net.Reachable(o.name, m.name) {
			outDelay, _ := l.sim.net.link(m.name, o.name).latency()
			backDelay, _ := l.sim.net.link(o.name, m.name).latency()
			rtts = append(rtts, outDelay+backDelay)
		}
	}
	need := len(l.sim.masters) / 2
	slices.Sort(rtts)
	switch {
	case !m.up || len(rtts) < need:
		return 0, false
	case need == 0:
		return time.Millisecond, true
	}
	return rtts[need-1], true
}

// resolve completes a proposal, applying the fault f.
func (l *raftLog) resolve(p *proposal, f proposalFault) {
	if l.leader != p.proposer || l.term != p.term || !p.proposer.up {
		l.resolveOrphan(p)
		return
	}
	switch f {
	case proposalLost:
		l.sim.scheduler.After(electionTimeout, func() { p.answer(fsm.ApplyResult{}, 0, p.unknownOutcomeError()) })
		return
	case proposalAmbiguous:
		l.add(p)
		l.sim.scheduler.After(electionTimeout, func() { p.answer(fsm.ApplyResult{}, 0, p.unknownOutcomeError()) })
		return
	}
	index := l.add(p)
	if f == proposalDuplicated {
		l.add(p)
	}
	p.proposer.awaitEntry(index, p)
}

// resolveOrphan randomly appends or drops a proposal from a deposed leader, because the new leader may
// have received the entry.
func (l *raftLog) resolveOrphan(p *proposal) {
	if l.leader != nil && l.sim.rngs.For("log").IntN(2) == 0 {
		l.add(p)
	}
	p.answer(fsm.ApplyResult{}, 0, p.unknownOutcomeError())
}

// add puts the entry into the log and returns its index.
func (l *raftLog) add(p *proposal) uint64 {
	index := uint64(len(l.entries)) + 1
	e := logEntry{term: l.term, bytes: p.encoded}
	if l.sim.model != nil {
		e.results, e.code = l.sim.model.apply(l.sim.scheduler.now, index, p.entry)
	}
	l.entries = append(l.entries, e)
	l.sim.trace.Addf(l.sim.scheduler.now, "log", "%d of term %d: %s %s", index, l.term, describeEntry(p.entry), shortHash(p.encoded))
	l.sim.check(onDecision)
	l.leader.receiveUpTo(index)
	for _, m := range l.sim.masters {
		l.replicate(m)
	}
	return index
}

// replicate sends a master the entries that it lacks.
func (l *raftLog) replicate(m *masterNode) {
	last := uint64(len(l.entries))
	if m.replicating || m.receivedIndex >= last || !m.up {
		return
	}
	m.replicating = true
	if l.leader == nil || !l.sim.net.Reachable(l.leader.name, m.name) {
		l.sim.scheduler.After(replicateRetryInterval, func() { m.replicating = false; l.replicate(m) })
		return
	}
	d, _ := l.sim.net.link(l.leader.name, m.name).latency()
	generation := m.generation
	l.sim.scheduler.After(d, func() {
		m.replicating = false
		if m.up && m.generation == generation {
			m.receiveUpTo(last)
		}
		l.replicate(m)
	})
}

// ScheduleLeaderCheck schedules a check that starts an election unless the leader can reach a quorum. Call
// it when a master or a link between masters has changed.
func (l *raftLog) ScheduleLeaderCheck() {
	if l.checkPending {
		return
	}
	l.checkPending = true
	l.sim.scheduler.After(electionTimeout+randomUpTo(l.sim.rngs.For("log"), electionTimeout), func() {
		l.checkPending = false
		if l.leader != nil {
			if _, ok := l.quorumRTT(l.leader); ok {
				l.retryStuck()
				return
			}
		}
		l.Elect(nil)
	})
}

func (l *raftLog) retryStuck() {
	stuck := l.stuck
	l.stuck = nil
	for _, p := range stuck {
		l.sim.scheduler.After(replicateRetryInterval, func() { l.resolve(p, proposalOK) })
	}
}

// Elect elects a master that can reach a majority. It tries preferred, if not nil, and then any master
// other than the current leader. If no master qualifies, there is no leader until something changes.
func (l *raftLog) Elect(preferred *masterNode) {
	var candidates []*masterNode
	for _, m := range l.sim.masters {
		if _, ok := l.quorumRTT(m); ok && (m != l.leader || len(l.sim.masters) == 1) {
			candidates = append(candidates, m)
		}
	}
	previous := l.leader
	switch {
	case preferred != nil && slices.Contains(candidates, preferred):
		l.leader = preferred
	case len(candidates) > 0:
		l.leader = pick(l.sim.rngs.For("log"), candidates)
	default:
		if previous != nil {
			if _, ok := l.quorumRTT(previous); ok {
				return
			}
		}
		l.leader = nil
	}
	if l.leader == previous && previous != nil {
		return
	}
	l.term++
	stuck := l.stuck
	l.stuck = nil
	for _, p := range stuck {
		l.resolveOrphan(p)
	}
	if l.leader == nil {
		l.sim.trace.Addf(l.sim.scheduler.now, "log", "term %d: no leader", l.term)
		l.ScheduleLeaderCheck()
		return
	}
	l.sim.trace.Addf(l.sim.scheduler.now, "log", "term %d: %s leads", l.term, l.leader.name)
	for _, m := range l.sim.masters {
		l.replicate(m)
	}
}

// describeEntry summarizes an entry for the trace.
func describeEntry(e fsm.Entry) string {
	switch e := e.(type) {
	case fsm.PushEntry:
		return fmt.Sprintf("push of node %d inc %d, %d mutations, offset %d", e.Node, e.Incarnation, len(e.Mutations), e.OffsetMillis)
	case fsm.AdmitEntry:
		return fmt.Sprintf("admit node %d: %s", e.Node, e.Reason)
	case fsm.ThawEntry:
		return fmt.Sprintf("thaw node %d", e.Node)
	case fsm.FreezeEntry:
		return fmt.Sprintf("freeze node %d: %s", e.Node, e.Reason)
	case fsm.TrimEntry:
		return fmt.Sprintf("trim %d", e.Rev)
	case fsm.ActivateEntry:
		return fmt.Sprintf("activate %d", e.Version)
	case fsm.ReportsEntry:
		return fmt.Sprintf("%d reports", len(e.Reports))
	}
	return fmt.Sprintf("%T", e)
}
