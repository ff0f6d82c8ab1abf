package replica

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// maxPendingHeartbeats is the maximum number of unanswered heartbeats that are tracked.
const maxPendingHeartbeats = 64

// requests tracks the unanswered heartbeats and Ask frames of one session.
type requests struct {
	lastHeartbeatID uint32               // ID of the last heartbeat
	sentAt          map[uint32]time.Time // send times of the unanswered heartbeats among the last maxPendingHeartbeats
	lastAskID       uint64               // ID of the last Ask
	answerCallbacks map[uint64]func(*syncproto.Answer)
}

func newRequests() requests {
	return requests{sentAt: map[uint32]time.Time{}, answerCallbacks: map[uint64]func(*syncproto.Answer){}}
}

// nextHeartbeat returns a new heartbeat. Its reply provides the head, the RTT and the clock offset.
func (q *requests) nextHeartbeat(now time.Time, cursor crm.Rev) *syncproto.Heartbeat {
	q.lastHeartbeatID++
	q.sentAt[q.lastHeartbeatID] = now
	delete(q.sentAt, q.lastHeartbeatID-maxPendingHeartbeats)
	return &syncproto.Heartbeat{ID: q.lastHeartbeatID, T1: now.UnixMilli(), Head: cursor}
}

// completeHeartbeat stops tracking an answered heartbeat and returns when it was sent. ok is false if it
// was not tracked.
func (q *requests) completeHeartbeat(id uint32) (sentAt time.Time, ok bool) {
	sentAt, ok = q.sentAt[id]
	delete(q.sentAt, id)
	return sentAt, ok
}

// nextAsk returns a new Ask frame. onAnswer runs in the goroutine that receives the answer.
func (q *requests) nextAsk(kind syncproto.AskKind, onAnswer func(*syncproto.Answer)) *syncproto.Ask {
	q.lastAskID++
	q.answerCallbacks[q.lastAskID] = onAnswer
	return &syncproto.Ask{ID: q.lastAskID, What: kind}
}

// handleAnswer runs the callback for the answer, if one is still registered.
func (q *requests) handleAnswer(a *syncproto.Answer) {
	if onAnswer := q.answerCallbacks[a.ID]; onAnswer != nil {
		delete(q.answerCallbacks, a.ID)
		onAnswer(a)
	}
}

func (q *requests) cancelAsk(id uint64) { delete(q.answerCallbacks, id) }
