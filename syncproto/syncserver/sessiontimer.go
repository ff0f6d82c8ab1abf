package syncserver

import "time"

const (
	// maxSessionAge is the maximum age of a session, with ±10% jitter. The replica then reconnects, which
	// rechecks its certificate and reports its progress to the leader.
	maxSessionAge = 12 * time.Hour
	// idleTimeout ends a session whose replica neither sends nor reads anything for this long.
	idleTimeout = 90 * time.Second
)

// A sessionTimer enforces a session's maximum age and idle timeout.
type sessionTimer struct {
	expiresAt  time.Time
	lastActive time.Time
	in         int64 // traffic counters at the last check
	out        int64
}

func (s *Server) newSessionTimer(now time.Time) sessionTimer {
	return sessionTimer{expiresAt: now.Add(maxSessionAge*9/10 + s.cfg.Jitter(maxSessionAge/5)), lastActive: now}
}

// check returns an error if the session has expired. in and out are cumulative traffic counters, in any
// unit. Outbound traffic counts as activity only if sending is true. At other times, it does not prove that
// the replica is reading.
func (t *sessionTimer) check(now time.Time, in, out int64, sending bool) error {
	if in != t.in || out != t.out && sending {
		t.lastActive = now
	}
	t.in, t.out = in, out
	switch {
	case !now.Before(t.expiresAt):
		return errMaxAge
	case now.Sub(t.lastActive) > idleTimeout:
		return errIdleTimeout
	}
	return nil
}

// next returns the earliest time at which check can fail.
func (t *sessionTimer) next() time.Time {
	if idleAt := t.lastActive.Add(idleTimeout + 1); idleAt.Before(t.expiresAt) {
		return idleAt
	}
	return t.expiresAt
}
