package raftnode

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
)

const (
	entriesPerCheckpoint = 256             // number of entries that makes a checkpoint due; at most one is proposed per pollTick
	pollTick             = time.Second     // how often the leader checks for votes and for a due checkpoint
	pollTimeout          = 3 * time.Second // how long the leader waits for votes
)

// A poll holds the votes that the leader has collected on its latest checkpoint. Votes may arrive before
// the leader has applied the checkpoint itself.
type poll struct {
	checkpoint fsm.Checkpoint // RaftIndex is 0 if no poll is open
	openedAt   time.Time
	votes      map[uint64]map[crm.NodeID]fsm.StateHash // by Raft index
}

func (p *poll) add(v voteMessage) {
	if p.votes == nil {
		p.votes = map[uint64]map[crm.NodeID]fsm.StateHash{}
	}
	if p.votes[v.raftIndex] == nil {
		p.votes[v.raftIndex] = map[crm.NodeID]fsm.StateHash{}
	}
	p.votes[v.raftIndex][v.Node] = v.StateHash
	if len(p.votes) > fsm.KeptCheckpoints {
		delete(p.votes, slices.Min(slices.Collect(maps.Keys(p.votes))))
	}
}

// collect returns the voters' votes on the open checkpoint, sorted by node.
func (p *poll) collect(voters []crm.NodeID) (votes []fsm.StateVote) {
	for n, sum := range p.votes[p.checkpoint.RaftIndex] {
		if slices.Contains(voters, n) {
			votes = append(votes, fsm.StateVote{Node: n, StateHash: sum})
		}
	}
	slices.SortFunc(votes, func(a, b fsm.StateVote) int { return cmp.Compare(a.Node, b.Node) })
	return votes
}

// recordVote records a state hash vote from another master.
func (rn *Node) recordVote(v voteMessage) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	rn.poll.add(v)
}

// compareLoop proposes checkpoints while this master is the leader, and votes on every checkpoint that it
// applies.
func (rn *Node) compareLoop(ctx context.Context) {
	tick := time.NewTicker(pollTick)
	defer tick.Stop()
	var activeSince time.Time // when the first entry after the last checkpoint was noticed
	for {
		select {
		case <-ctx.Done():
			return
		case cp := <-rn.fsm.NewCheckpoints():
			rn.castVote(ctx, cp)
		case now := <-tick.C:
			if rn.fsm.EntriesSinceCheckpoint() == 0 {
				activeSince = now
			}
			rn.closePollIfFinished(ctx, now)
			if n := rn.fsm.EntriesSinceCheckpoint(); n >= entriesPerCheckpoint || n > 0 && now.Sub(activeSince) >= rn.cfg.CheckpointInterval {
				rn.ProposeState(ctx, fsm.StateEntry{})
			}
		}
	}
}

// castVote opens the poll if this master is the leader. Otherwise it sends its vote to the leader.
func (rn *Node) castVote(ctx context.Context, cp fsm.Checkpoint) {
	v := voteMessage{fsm.StateVote{Node: NodeOf(rn.cfg.ID), StateHash: cp.Sum}, cp.RaftIndex}
	_, addr, self := rn.Leader()
	if self {
		rn.mu.Lock()
		rn.poll.checkpoint, rn.poll.openedAt = cp, time.Now()
		rn.poll.add(v)
		rn.mu.Unlock()
		return
	}
	if addr == "" || !slices.Contains(rn.voters(), v.Node) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	if err := rn.stream.sendVote(ctx, addr, v); err != nil {
		rn.cfg.Logger.Warn("failed to send state hash to the leader", "to", addr, "error", err)
	}
}

func (rn *Node) voters() (ids []crm.NodeID) {
	servers, _, err := rn.Servers()
	if err != nil {
		return nil
	}
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, NodeOf(s.ID))
		}
	}
	return ids
}

// closePollIfFinished appends the votes of the open poll to the Raft log once all have arrived or the poll
// has timed out.
func (rn *Node) closePollIfFinished(ctx context.Context, now time.Time) {
	voters := rn.voters()
	rn.mu.Lock()
	cp := rn.poll.checkpoint
	votes := rn.poll.collect(voters)
	finished := len(votes) == len(voters) || now.Sub(rn.poll.openedAt) >= pollTimeout
	if cp.RaftIndex != 0 && finished {
		rn.poll = poll{}
	}
	rn.mu.Unlock()
	if cp.RaftIndex != 0 && finished && len(votes) > 1 {
		rn.ProposeState(ctx, fsm.StateEntry{RaftIndex: cp.RaftIndex, Rev: cp.Rev, Votes: votes})
	}
}

// ProposeState appends e to the Raft log if this master is the leader. A failed proposal is harmless.
func (rn *Node) ProposeState(ctx context.Context, e fsm.StateEntry) {
	if _, _, self := rn.Leader(); !self {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	if _, _, err := rn.Propose(ctx, e); err != nil {
		rn.cfg.Logger.Debug("state hash comparison postponed", "error", err)
	}
}

// A voteMessage is a master's state hash at a checkpoint, as sent to the leader.
type voteMessage struct {
	fsm.StateVote
	raftIndex uint64
}

const voteSize = 8 + 4 + 32

// sendVote sends a vote and waits for the acknowledgment. The message is the Raft index (8 bytes), the
// node ID (4 bytes) and the state hash (32 bytes).
func (s *stream) sendVote(ctx context.Context, addr string, v voteMessage) error {
	c, err := s.open(ctx, addr, connVote)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	b := binary.BigEndian.AppendUint64(make([]byte, 0, voteSize), v.raftIndex)
	b = append(binary.BigEndian.AppendUint32(b, uint32(v.Node)), v.StateHash[:]...)
	if _, err := c.Write(b); err != nil {
		return err
	}
	var ok [1]byte
	_, err = io.ReadFull(c, ok[:])
	return err
}

// handleVote reads a vote from sendVote. A master may vote only for itself.
func (s *stream) handleVote(c *trackedConn) error {
	var b [voteSize]byte
	if _, err := io.ReadFull(c, b[:]); err != nil {
		return err
	}
	v := voteMessage{raftIndex: binary.BigEndian.Uint64(b[:])}
	v.Node = crm.NodeID(binary.BigEndian.Uint32(b[8:]))
	copy(v.StateHash[:], b[12:])
	if c.peer != 0 && c.peer != v.Node {
		return fmt.Errorf("vote for node %d was sent by node %d", v.Node, c.peer)
	}
	s.hooks.recordVote(v)
	_, err := c.Write([]byte{1})
	return err
}
