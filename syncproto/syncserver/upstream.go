package syncserver

import (
	"context"
	"math"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// An Upstream handles the requests that a serving node cannot decide itself. It is the Raft node on the
// leader, and a [Link] to an upstream node elsewhere.
type Upstream interface {
	// Handshake evaluates a Hello against the latest committed state. An error means that no node was
	// reachable or able to decide.
	Handshake(ctx context.Context, h *syncproto.Hello) (syncproto.Frame, error)

	// Submit proposes mutations. If the error wraps ErrOutcomeUnknown, they may still be committed. Any other
	// error means that nothing was changed.
	Submit(ctx context.Context, s Submission) (Reply, error)

	// Ask queries the masters. An error means that no node was reachable; other failures are in the Answer's
	// Code.
	Ask(ctx context.Context, kind syncproto.AskKind) (*syncproto.Answer, error)
}

// A Submission is a batch of a node's consecutive mutations for the leader. Their total size is at most
// MaxSubmissionBytes.
type Submission struct {
	Node         crm.NodeID
	Incarnation  crm.Incarnation
	OffsetMillis int64   // offset to add to the node's clock to get the masters' time
	FirstSeq     crm.Seq // sequence number of Mutations[0]
	Mutations    [][]byte
	OutboxEnd    crm.Seq // sequence number of the node's newest mutation when it sent these; 0 for a master
	Imported     bool    // an admin imported them, so the node may have been removed; no frame can set this
}

// Remaining returns how far the node's outbox extends beyond the Submission, in sequence numbers.
func (s Submission) Remaining() uint32 {
	last := s.FirstSeq + crm.Seq(len(s.Mutations)) - 1
	return uint32(min(max(s.OutboxEnd, last)-last, math.MaxUint32))
}

func outboxEnd(first crm.Seq, mutations [][]byte, remaining uint32) crm.Seq {
	return first + crm.Seq(len(mutations)) - 1 + crm.Seq(remaining)
}

// A Reply is the leader's response to a Submission. At most one of ExpectedSeq, Frozen and Fenced is set.
type Reply struct {
	LastSeq     crm.Seq         // the node's mutations up to here are durable in the log
	RaftIndex   uint64          // Raft index of the entry that holds them
	Outcomes    []crm.Outcome   // on the leader only: one per logged mutation; Rev is 0 for a duplicate of an accepted one
	ExpectedSeq crm.Seq         // if not 0: the Submission left a gap, and the leader expects this sequence number
	Frozen      bool            // the node is frozen because its history has forked
	Fenced      crm.Incarnation // if not 0: the disk is fenced, and this is the node's current incarnation
}

// Logged reports whether the leader wrote the mutations up to LastSeq to its log. These may be only a prefix
// of the Submission. In that case, the leader rejects the first remaining mutation when it is resubmitted.
func (r Reply) Logged() bool { return r.ExpectedSeq == 0 && !r.Frozen && r.Fenced == 0 }

// MaxSubmissionBytes is the space for a Submission's mutations in one log entry. Each mutation takes at
// most MutationOverhead bytes in addition to its own size.
const (
	MaxSubmissionBytes = 256<<10 - 64
	MutationOverhead   = 3
)

// Any mutation fits in a Submission.
const _ uint = MaxSubmissionBytes - MutationOverhead - crm.MaxMutation

// countFitting returns how many of the mutations fit in one Submission, at least one.
func countFitting(mutations [][]byte) int {
	remaining := MaxSubmissionBytes
	for i, m := range mutations {
		if remaining -= len(m) + MutationOverhead; remaining < 0 && i > 0 {
			return i
		}
	}
	return len(mutations)
}
