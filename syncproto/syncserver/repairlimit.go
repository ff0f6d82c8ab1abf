package syncserver

import (
	"time"

	"github.com/tradepost-crm/tradepost/syncproto"
)

const (
	// repairBurst is how many Repairs of a session are answered without delay. A replica recovers or gives up
	// after fewer Repairs than this.
	repairBurst = 8
	// repairInterval is the time between answered Repairs once the burst is used up. The limit is needed
	// because an answer can be as large as all of the replica's data.
	repairInterval = 10 * time.Second
)

// A repairLimiter is a token bucket that limits a session's Repairs. It delays only that session's feed.
type repairLimiter struct {
	waiting    *syncproto.Repair // the newest unanswered Repair, or nil
	tokens     int               // tokens remaining as of refilledAt
	refilledAt time.Time
}

// due returns the Repair to answer now, if any, and consumes a token for it.
func (l *repairLimiter) due(now time.Time) *syncproto.Repair {
	if n := int(now.Sub(l.refilledAt) / repairInterval); n > 0 {
		l.tokens, l.refilledAt = min(l.tokens+n, repairBurst), l.refilledAt.Add(time.Duration(n)*repairInterval)
	}
	if l.waiting == nil || l.tokens == 0 {
		return nil
	}
	r := l.waiting
	l.waiting, l.tokens = nil, l.tokens-1
	return r
}

// next returns when the waiting Repair is due.
func (l *repairLimiter) next() (at time.Time, waiting bool) {
	if l.tokens > 0 {
		return l.refilledAt, l.waiting != nil
	}
	return l.refilledAt.Add(repairInterval), l.waiting != nil
}
