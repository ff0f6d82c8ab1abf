package replica

import (
	"math"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A link holds the state of the connection to the masters. state.mu protects it.
type link struct {
	sessionState        *SessionState // nil while there is no session
	session             *session      // the connection and goroutines that serve sessionState; nil without Run
	addr                string        // address of the current or last master
	masters             []string      // master addresses from the last Welcome
	endedAt             time.Time     // when the last session ended; zero if there was none
	lastError           error         // why there is no session, or why the outbox is stalled
	rtt                 time.Duration
	clockOffset         time.Duration // how far the master's clock is ahead
	head                crm.Rev       // highest head (latest revision) that an upstream has reported
	asOf                time.Time     // when the base was last known to match the leader's head; zero if never
	upstreamIsNotLeader bool          // the upstream is not the leader, and reports the age of its head
	heads               []headSample  // reported heads that the cursor has not reached yet, ascending
	backupRev           crm.Rev       // last revision in the masters' backup
	lineage             crm.Lineage   // from the last Welcome
	protocolVersion     uint16        // negotiated in the last handshake; 0 before the first session
	transfer            transferLog
	repairs             repairTracker // of the last session that has ended
	verifiedRev         crm.Rev       // last revision at which the digests matched
}

// A headSample records that a master's latest revision was rev at the given time or later.
type headSample struct {
	rev crm.Rev
	at  time.Time
}

// maxHeadSamples is the maximum number of heads remembered while the cursor catches up.
const maxHeadSamples = 64

// recordHead records that the leader's head was rev at the local time at, which is zero if unknown. The
// upstream may be behind this node, so rev may be below the cursor.
func (l *link) recordHead(rev, cursor crm.Rev, at time.Time) {
	l.head = max(l.head, rev)
	if rev <= cursor && at.After(l.asOf) {
		l.asOf = at
	}
	switch n := len(l.heads); {
	case n > 0 && l.heads[n-1].rev > rev:
	case n > 0 && l.heads[n-1].rev == rev:
		if at.After(l.heads[n-1].at) {
			l.heads[n-1].at = at
		}
	case n == maxHeadSamples:
		l.heads = append(l.heads[1:], headSample{rev, at})
	default:
		l.heads = append(l.heads, headSample{rev, at})
	}
	l.advanceAsOf(cursor)
}

// advanceAsOf advances asOf to the time of the newest head that the cursor has reached.
func (l *link) advanceAsOf(cursor crm.Rev) {
	for len(l.heads) > 0 && l.heads[0].rev <= cursor {
		if at := l.heads[0].at; at.After(l.asOf) {
			l.asOf = at
		}
		l.heads = l.heads[1:]
	}
	l.head = max(l.head, cursor)
}

// requestPromptReports makes the upstream report every new revision promptly, because a read is waiting for one.
func (l *link) requestPromptReports() {
	if l.session != nil {
		notify(l.session.readWaiting)
	}
}

// ageUnknown is the age that an upstream reports when it does not know how old its head is.
const ageUnknown = math.MaxUint32

// headTime returns when a head was current at the leader, given the time of the request and the reported
// age. It returns zero if the age is unknown.
func headTime(sentAt time.Time, ageMillis uint32) time.Time {
	if ageMillis == ageUnknown {
		return time.Time{}
	}
	return sentAt.Add(-time.Duration(ageMillis) * time.Millisecond)
}
