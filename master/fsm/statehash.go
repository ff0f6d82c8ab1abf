package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Masters compare state hashes to detect divergence, whether it comes from hashicorp/raft (issue 695) or
// from nondeterminism in our own code. The leader appends a checkpoint to the Raft log: a StateEntry at
// which each master hashes its state. Each voter sends its hash to the leader. Such a hash is called a
// vote here, and is unrelated to Raft elections. The leader appends all votes to the Raft log in a second
// StateEntry. A master whose hash differs from the majority's halts and keeps its files.

// KeptCheckpoints is the number of recent checkpoints that a master remembers.
const KeptCheckpoints = 16

// A StateHash is a hash of all state that the masters must agree on at a Raft index.
type StateHash [sha256.Size]byte

// A Checkpoint is this master's state hash at a Raft index.
type Checkpoint struct {
	RaftIndex uint64
	Rev       crm.Rev
	Sum       StateHash
}

// HashState returns the SHA-256 of the timeline, the revision, every territory's digest, every node's
// state, the lineage, the cluster version and the last backup.
func HashState(tx *store.Tx, rev crm.Rev) (sum StateHash, err error) {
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
	sum, err := HashState(f.tx, f.rev)
	if err != nil {
		return err
	}
	cp := Checkpoint{raftIndex, f.rev, sum}
	f.checkpoints = append(f.checkpoints, cp)
	if len(f.checkpoints) > KeptCheckpoints {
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
	i := slices.IndexFunc(f.checkpoints, func(cp Checkpoint) bool { return cp.RaftIndex == e.RaftIndex })
	if i < 0 || f.checkpoints[i].Sum == sum || 2*votes <= len(e.Votes) {
		return nil
	}
	return fmt.Errorf("%w: state at Raft index %d, revision %d differs from that of %d of %d masters", ErrDiverged, e.RaftIndex, e.Rev, votes, len(e.Votes))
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

// ErrDiverged reports that this master's state differs from the other masters'.
var ErrDiverged = fmt.Errorf("%w: diverged", raftlog.ErrUntrusted)

// Checkpoints returns the most recent checkpoints, oldest first.
func (f *FSM) Checkpoints() []Checkpoint {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.checkpoints)
}

// NewCheckpoints returns a channel that receives each checkpoint when it is evaluated. A slow receiver misses some.
func (f *FSM) NewCheckpoints() <-chan Checkpoint { return f.newCheckpoints }

// EntriesSinceCheckpoint returns the number of entries that were evaluated after the last checkpoint.
func (f *FSM) EntriesSinceCheckpoint() int64 { return f.entriesSinceCheckpoint.Load() }

// IsCheckpoint reports whether an encoded entry is a checkpoint, without decoding it.
func IsCheckpoint(entry []byte) bool { return len(entry) > 1 && entry[0] == kindState && entry[1] == 0 }
