package fsm

import (
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// PushOf returns the entry for a submission that the leader received at receivedMillis, in Unix
// milliseconds.
func PushOf(s syncserver.Submission, receivedMillis int64) PushEntry {
	e := PushEntry{Node: s.Node, Incarnation: s.Incarnation, ReceivedMillis: receivedMillis, OffsetMillis: s.OffsetMillis, Mutations: s.Mutations}
	e.Imported = s.Imported
	if s.Remaining() > 0 {
		e.OutboxEnd = s.OutboxEnd
	}
	return e
}

// ReplyOf returns the leader's reply to a submission, given the index and results of its entry.
func ReplyOf(s syncserver.Submission, index uint64, results []MutationResult) syncserver.Reply {
	r := syncserver.Reply{LastSeq: s.FirstSeq - 1, RaftIndex: index}
	for _, d := range results {
		if d.Gap != 0 || d.Fork || d.Fenced != 0 {
			r.ExpectedSeq, r.Frozen, r.Fenced = d.Gap, d.Fork, d.Fenced
			return r
		}
		r.Outcomes = append(r.Outcomes, d.Outcome)
		r.LastSeq++
	}
	return r
}
