package master

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Masters compare state hashes to detect divergence, whether it comes from hashicorp/raft (issue 695) or
// from nondeterminism in our own code. The leader appends a checkpoint to the Raft log: a StateEntry at
// which each master hashes its state. Each voter sends its hash to the leader. Such a hash is called a
// vote here, and is unrelated to Raft elections. The leader appends all votes to the Raft log in a second
// StateEntry. A master whose hash differs from the majority's halts and keeps its files.

const (
	entriesPerCheckpoint = 256             // number of entries that makes a checkpoint due; at most one is proposed per pollTick
	pollTick             = time.Second     // how often the leader checks for votes and for a due checkpoint
	pollTimeout          = 3 * time.Second // how long the leader waits for votes
	keptCheckpoints      = 16
)

// A StateHash is a hash of all state that the masters must agree on at a Raft index.
type StateHash [sha256.Size]byte

// A checkpoint is this master's state hash at a Raft index.
type checkpoint struct {
	raftIndex uint64
	rev       crm.Rev
	sum       StateHash
}

// hashState returns the SHA-256 of the timeline, the revision, every territory's digest, every node's
// state, the lineage, the cluster version and the last backup.
func hashState(tx *store.Tx, rev crm.Rev) (sum StateHash, err error) {
	t, err := tx.Timeline()
	if err != nil {
		return sum, err
	}
	h := sha256.New()
	h.Write(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, t), uint64(rev)))
	for t := range tx.Territories() {
		d, err := tx.Digest(t)
		if err != nil {
			return sum, err
		}
		h.Write(append(binary.BigEndian.AppendUint32(nil, uint32(t)), d[:]...))
	}
	for n, err := range tx.Nodes() {
		if err != nil {
			return sum, err
		}
		fmt.Fprintf(h, "%d %d %d %x %d %d %d %d %q\n",
			n.Node, n.Incarnation, n.LastSeq, n.LastHash, n.LastHLC,
			n.Cursor, n.MinPendingSeenRev, n.LastContactMillis, n.FrozenReason)
	}
	if err := hashClusterMeta(h, tx); err != nil {
		return sum, err
	}
	h.Sum(sum[:0])
	return sum, nil
}

// hashClusterMeta writes the lineage, the cluster version and the last backup to h.
func hashClusterMeta(h io.Writer, tx *store.Tx) error {
	clusterVersion, err := syncserver.ReadClusterVersion(tx)
	if err != nil {
		return err
	}
	l, err := tx.Lineage()
	if err != nil {
		return err
	}
	backup, err := tx.Meta(syncserver.MetaBackup)
	if err != nil {
		return err
	}
	fmt.Fprintf(h, "%x %d %x\n", crm.AppendLineage(nil, l), clusterVersion, backup)
	return nil
}

// compareState records a checkpoint, or checks this master's hash against the votes on an earlier one.
func (f *FSM) compareState(raftIndex uint64, e StateEntry) error {
	if e.RaftIndex != 0 {
		return f.checkVotes(e)
	}
	sum, err := hashState(f.tx, f.rev)
	if err != nil {
		return err
	}
	cp := checkpoint{raftIndex, f.rev, sum}
	f.checkpoints = append(f.checkpoints, cp)
	if len(f.checkpoints) > keptCheckpoints {
		f.checkpoints = f.checkpoints[1:]
	}
	f.entriesSinceCheckpoint.Store(0)
	select {
	case f.newCheckpoints <- cp:
	default:
	}
	return nil
}

// checkVotes halts this master if its hash differs from that of a majority of the votes. If the votes
// disagree but there is no majority, it only reports the divergence.
func (f *FSM) checkVotes(e StateEntry) error {
	sum, votes := mostCommonHash(e.Votes)
	if votes < len(e.Votes) {
		f.cfg.Logger.Error("state hashes differ between masters", "raft_index", e.RaftIndex, "rev", e.Rev, "agree", votes, "votes", len(e.Votes))
		if f.cfg.Observe.Diverged != nil {
			f.cfg.Observe.Diverged(e.RaftIndex, e.Votes)
		}
	}
	i := slices.IndexFunc(f.checkpoints, func(cp checkpoint) bool { return cp.raftIndex == e.RaftIndex })
	if i < 0 || f.checkpoints[i].sum == sum || 2*votes <= len(e.Votes) {
		return nil
	}
	return fmt.Errorf("%w: state at Raft index %d, revision %d differs from that of %d of %d masters", errDiverged, e.RaftIndex, e.Rev, votes, len(e.Votes))
}

// mostCommonHash returns the most common state hash and its number of votes.
func mostCommonHash(votes []StateVote) (sum StateHash, n int) {
	count := map[StateHash]int{}
	for _, v := range votes {
		count[v.StateHash]++
	}
	for _, v := range votes {
		if count[v.StateHash] > n {
			sum, n = v.StateHash, count[v.StateHash]
		}
	}
	return sum, n
}

// A poll holds the votes that the leader has collected on its latest checkpoint. Votes may arrive before
// the leader has applied the checkpoint itself.
type poll struct {
	checkpoint checkpoint // raftIndex is 0 if no poll is open
	openedAt   time.Time
	votes      map[uint64]map[crm.NodeID]StateHash // by Raft index
}

func (p *poll) add(v voteMessage) {
	if p.votes == nil {
		p.votes = map[uint64]map[crm.NodeID]StateHash{}
	}
	if p.votes[v.raftIndex] == nil {
		p.votes[v.raftIndex] = map[crm.NodeID]StateHash{}
	}
	p.votes[v.raftIndex][v.Node] = v.StateHash
	if len(p.votes) > keptCheckpoints {
		delete(p.votes, slices.Min(slices.Collect(maps.Keys(p.votes))))
	}
}

// recordVote records a state hash vote from another master.
func (l *raftNode) recordVote(v voteMessage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.poll.add(v)
}

// compareLoop proposes checkpoints while this master is the leader, and votes on every checkpoint that it
// applies.
func (l *raftNode) compareLoop(ctx context.Context) {
	tick := time.NewTicker(pollTick)
	defer tick.Stop()
	var activeSince time.Time // when the first entry after the last checkpoint was noticed
	for {
		select {
		case <-ctx.Done():
			return
		case cp := <-l.fsm.newCheckpoints:
			l.castVote(ctx, cp)
		case now := <-tick.C:
			if l.fsm.entriesSinceCheckpoint.Load() == 0 {
				activeSince = now
			}
			l.closePollIfFinished(ctx, now)
			if n := l.fsm.entriesSinceCheckpoint.Load(); n >= entriesPerCheckpoint || n > 0 && now.Sub(activeSince) >= l.cfg.CheckpointInterval {
				l.proposeState(ctx, StateEntry{})
			}
		}
	}
}

// castVote opens the poll if this master is the leader. Otherwise it sends its vote to the leader.
func (l *raftNode) castVote(ctx context.Context, cp checkpoint) {
	v := voteMessage{StateVote{nodeOf(l.cfg.ID), cp.sum}, cp.raftIndex}
	_, addr, self := l.leader()
	if self {
		l.mu.Lock()
		l.poll.checkpoint, l.poll.openedAt = cp, time.Now()
		l.poll.add(v)
		l.mu.Unlock()
		return
	}
	if addr == "" || !slices.Contains(l.voters(), v.Node) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	if err := l.stream.sendVote(ctx, addr, v); err != nil {
		l.cfg.Logger.Warn("failed to send state hash to the leader", "to", addr, "error", err)
	}
}

func (l *raftNode) voters() (ids []crm.NodeID) {
	servers, _, err := l.servers()
	if err != nil {
		return nil
	}
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, nodeOf(s.ID))
		}
	}
	return ids
}

// closePollIfFinished appends the votes of the open poll to the Raft log once all have arrived or the poll
// has timed out.
func (l *raftNode) closePollIfFinished(ctx context.Context, now time.Time) {
	voters := l.voters()
	l.mu.Lock()
	cp := l.poll.checkpoint
	votes := l.poll.collect(voters)
	finished := len(votes) == len(voters) || now.Sub(l.poll.openedAt) >= pollTimeout
	if cp.raftIndex != 0 && finished {
		l.poll = poll{}
	}
	l.mu.Unlock()
	if cp.raftIndex != 0 && finished && len(votes) > 1 {
		l.proposeState(ctx, StateEntry{RaftIndex: cp.raftIndex, Rev: cp.rev, Votes: votes})
	}
}

// collect returns the voters' votes on the open checkpoint, sorted by node.
func (p *poll) collect(voters []crm.NodeID) (votes []StateVote) {
	for n, sum := range p.votes[p.checkpoint.raftIndex] {
		if slices.Contains(voters, n) {
			votes = append(votes, StateVote{n, sum})
		}
	}
	slices.SortFunc(votes, func(a, b StateVote) int { return cmp.Compare(a.Node, b.Node) })
	return votes
}

// proposeState appends e to the Raft log if this master is the leader. A failed proposal is harmless.
func (l *raftNode) proposeState(ctx context.Context, e StateEntry) {
	if _, _, self := l.leader(); !self {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	if _, _, err := l.propose(ctx, e); err != nil {
		l.cfg.Logger.Debug("state hash comparison postponed", "error", err)
	}
}
