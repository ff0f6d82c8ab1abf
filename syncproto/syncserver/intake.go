package syncserver

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// An intake processes a replica's pushes one at a time. It is the inbound half of a session. It does no
// I/O itself: its methods return an Action with what to send and submit. It is not safe for concurrent
// use.
type intake struct {
	srv         *Server
	node        crm.NodeID
	incarnation crm.Incarnation
	pacer       *pacer

	acked          crm.Seq  // the highest sequence number acknowledged to the replica
	rejected       bool     // a push was rejected, so gaps and duplicates are expected in later ones
	firstUnacked   crm.Seq  // sequence number of unacked[0]
	unacked        [][]byte // unacknowledged mutations of the current push
	remaining      uint32   // see syncproto.Push
	backdateMillis int64    // see syncproto.Push
	inFlight       int      // number of mutations at the start of unacked that have been submitted
	maxInFlight    int      // limit of inFlight after an unknown outcome, until the end of the push; 0 means none
	reservedBytes  int      // bytes reserved in the backlog
}

// beginPush starts processing a push and takes over its backlog reservation. After an error, the caller
// must send the returned frames and end the session.
func (i *intake) beginPush(p queuedPush, offsetMillis int64) (Action, error) {
	if p.push == nil {
		i.rejected = true
		i.srv.cfg.Observe.Refused(crm.CodeUnavailable)
		return Action{Send: frames(i.srv.Busy(&crm.Error{Code: crm.CodeUnavailable, Message: "the cluster is catching up"}))}, nil
	}
	i.reservedBytes = p.size
	ops, err := i.checkPush(p.push)
	if err != nil {
		i.finishPush()
		return Action{Send: frames(Refusal(err))}, errors.Join(errRejected, err)
	}
	if p.push.First <= i.acked && !i.rejected { // duplicates are normal after a reconnect, but then acked is 0
		i.srv.cfg.Observe.Refused(syncproto.CodeFrame)
	}
	i.pacer.recordPush(p.push, ops)
	i.firstUnacked, i.unacked, i.remaining = p.push.First, p.push.Mutations, p.push.Remaining
	i.backdateMillis = int64(p.push.BackdateMillis)
	return Action{Submit: i.nextSubmission(i.pushOffset(offsetMillis))}, nil
}

// pushOffset returns the offset for the mutations of the current push, given that of the replica's clock.
func (i *intake) pushOffset(clockOffsetMillis int64) int64 {
	const lowest = -1 << 43 // about 270 years; both terms are untrusted, and the result must fit in a Forward
	return max(clockOffsetMillis-i.backdateMillis, lowest)
}

// checkPush verifies that a push holds only the node's own mutations, in order, and counts their ops.
func (i *intake) checkPush(p *syncproto.Push) (ops int, err error) {
	for n, raw := range p.Mutations {
		m, err := summarize(raw)
		if err != nil {
			return 0, &crm.Error{Code: syncproto.CodeFrame, Op: "read push", Message: err.Error()}
		}
		if seq := p.First + crm.Seq(n); m.node != i.node || m.seq != seq {
			return 0, &crm.Error{Code: crm.CodeForbidden, Op: "read push", Item: fmt.Sprintf("edit %d", seq),
				Message: fmt.Sprintf("it has node ID %d and sequence number %d; node %d may only send its own edits, in order", m.node, m.seq, i.node)}
		}
		ops += m.ops
	}
	return ops, nil
}

type mutationSummary struct {
	node crm.NodeID
	seq  crm.Seq
	ops  int
}

// summarize reads an encoded mutation, which may be redacted.
func summarize(raw []byte) (mutationSummary, error) {
	if crm.IsRedacted(raw) {
		redacted, err := crm.DecodeRedacted(raw)
		return mutationSummary{node: redacted.Node, seq: redacted.Seq}, err
	}
	m, err := crm.DecodeMutation(raw)
	if err != nil {
		return mutationSummary{}, err
	}
	return mutationSummary{node: m.Node, seq: m.Seq, ops: len(m.Ops)}, nil
}

// nextSubmission returns the next Submission of the current push, or nil when the push is done.
func (i *intake) nextSubmission(offsetMillis int64) *Submission {
	if len(i.unacked) == 0 {
		i.finishPush()
		return nil
	}
	if i.inFlight = countFitting(i.unacked); i.maxInFlight > 0 {
		i.inFlight = min(i.inFlight, i.maxInFlight)
	}
	return &Submission{Node: i.node, Incarnation: i.incarnation, OffsetMillis: offsetMillis, FirstSeq: i.firstUnacked,
		Mutations: i.unacked[:i.inFlight], OutboxEnd: outboxEnd(i.firstUnacked, i.unacked, i.remaining)}
}

// retry returns the Submission to send after the outcome of the last one, s, remained unknown. It is half as large,
// because the link to the leader may not stay up for long enough to carry s.
func (i *intake) retry(s Submission) *Submission {
	i.maxInFlight = (i.inFlight + 1) / 2
	return i.nextSubmission(s.OffsetMillis)
}

// handleReply processes the result of the last Submission. If the leader accepted only some of it, the
// rest is submitted next. err must not be ErrOutcomeUnknown: the caller resubmits until the outcome is
// known.
func (i *intake) handleReply(r Reply, err error, offsetMillis int64) (Action, error) {
	if err != nil || !r.Logged() {
		i.finishPush()
		return i.handleRejection(r, err)
	}
	acked := i.inFlight
	if last := i.firstUnacked + crm.Seq(i.inFlight) - 1; i.firstUnacked <= r.LastSeq && r.LastSeq < last {
		acked -= int(last - r.LastSeq)
	}
	i.firstUnacked, i.unacked = i.firstUnacked+crm.Seq(acked), i.unacked[acked:]
	i.acked = max(i.acked, r.LastSeq)
	i.maxInFlight = min(2*i.maxInFlight, len(i.unacked))
	return Action{Send: frames(&syncproto.Pushed{Seq: r.LastSeq}), Submit: i.nextSubmission(i.pushOffset(offsetMillis))}, nil
}

// handleRejection returns the frame that explains why mutations were not accepted, and an error if the
// session must end.
func (i *intake) handleRejection(r Reply, err error) (Action, error) {
	switch {
	case err != nil && IsTransient(err):
		i.rejected = true
		return Action{Send: frames(i.srv.Busy(err))}, nil
	case err != nil:
		return Action{Send: frames(Refusal(err))}, errors.Join(errRejected, err)
	case r.ExpectedSeq != 0:
		if !i.rejected {
			i.srv.cfg.Observe.Refused(syncproto.CodeFrame)
		}
		return Action{Send: frames(&syncproto.Gap{Expected: r.ExpectedSeq})}, nil
	case r.Frozen:
		advice := FrozenAdvice(i.node)
		return Action{Send: frames(&syncproto.Frozen{Reason: advice})}, errors.Join(errRejected, &crm.Error{Code: crm.CodeFrozen, Op: "push", Message: advice})
	}
	advice := fencedAdvice(i.node)
	fencedErr := errors.Join(errRejected, &crm.Error{Code: crm.CodeFenced, Op: "push", Message: advice})
	return Action{Send: frames(&syncproto.Fenced{Incarnation: r.Fenced, Reason: advice})}, fencedErr
}

// finishPush drops what remains of the current push and releases its backlog reservation.
func (i *intake) finishPush() {
	i.srv.backlog.free(i.reservedBytes)
	i.unacked, i.reservedBytes, i.maxInFlight = nil, 0, 0
}

func frames(f ...syncproto.Frame) []syncproto.Frame { return f }

// A backlog limits the total size of received mutations that are not yet in the log.
type backlog struct{ bytes atomic.Int64 }

const maxBacklog = 16 << 20

// A queuedPush is a push that is waiting to be processed.
type queuedPush struct {
	push *syncproto.Push // nil if the backlog was full
	size int             // bytes reserved in the backlog
}

// takePushes removes the first push from a queue, and joins it with those that continue it and fit in the same
// Submission. Otherwise each would wait for its own round trip to the leader.
func takePushes(queue []queuedPush) (p queuedPush, rest []queuedPush) {
	for p, rest = queue[0], queue[1:]; p.push != nil && len(rest) > 0; rest = rest[1:] {
		next := rest[0]
		if next.push == nil || next.push.First != p.push.First+crm.Seq(len(p.push.Mutations)) {
			break
		}
		joined := slices.Concat(p.push.Mutations, next.push.Mutations)
		if countFitting(joined) < len(joined) || next.push.BackdateMillis != p.push.BackdateMillis {
			break
		}
		push := *next.push
		push.First, push.Mutations = p.push.First, joined
		p = queuedPush{&push, p.size + next.size}
	}
	return p, rest
}

// reservePush reserves backlog space for a push. If there is not enough, it drops the push and returns the
// zero queuedPush.
func (b *backlog) reservePush(p *syncproto.Push) queuedPush {
	size := 0
	for _, raw := range p.Mutations {
		size += len(raw)
	}
	if !b.reserve(size) {
		return queuedPush{}
	}
	return queuedPush{p, size}
}

// reserve reserves n bytes, which the caller must release with free.
func (b *backlog) reserve(n int) bool {
	if b.bytes.Add(int64(n)) <= maxBacklog {
		return true
	}
	b.free(n)
	return false
}

func (b *backlog) free(n int) { b.bytes.Add(-int64(n)) }
