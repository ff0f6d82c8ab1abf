package peer

import "time"

const (
	// minProgress is the number of bytes that count as progress. An exchange that has moved fewer is not resumed: it
	// costs no more to repeat, and a Raft heartbeat or vote must fail at once.
	minProgress = 1 << 10
	// minResumeWait and maxResumeWait bound the time after its last progress in which an exchange can resume.
	minResumeWait, maxResumeWait = 2 * time.Minute, 30 * time.Minute
)

// A progress decides how long the current exchange, a request and its response, is worth resuming. The longer it has
// taken, the more a failure would lose.
type progress struct {
	inRequest bool
	startedAt time.Time
	bytes     int       // delivered since resumeBy was set
	resumeBy  time.Time // zero before the first progress
}

// turn records whether data is moving from the client to the server, and reports whether that starts an exchange.
func (p *progress) turn(isRequest bool, now time.Time) (started bool) {
	if started = isRequest && !p.inRequest; started {
		*p = progress{startedAt: now}
	}
	p.inRequest = isRequest
	return started
}

// add records that n bytes were delivered in either direction, and reports whether that completes minProgress.
func (p *progress) add(n int, now time.Time) bool {
	if p.bytes += n; p.bytes < minProgress {
		return false
	}
	p.bytes, p.resumeBy = 0, now.Add(minResumeWait+min(now.Sub(p.startedAt), maxResumeWait-minResumeWait))
	return true
}
