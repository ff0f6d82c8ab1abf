package tunnel

import "time"

// The time for which a working tunnel is used without trying the sync port. It doubles while the port stays unusable.
const (
	minRetryDelay = time.Minute
	maxRetryDelay = 16 * time.Minute
)

// A way is one of the two ways to reach a master.
type way int

const (
	unknown way = iota
	direct
	tunneled
)

// A route is what a Dialer has learned about one master.
type route struct {
	working       way       // of the last successful handshake, until one fails that way
	retryDirectAt time.Time // until then, the tunnel is tried first
	retryDelay    time.Duration
}

func (r route) prefersTunnel(now time.Time) bool { return now.Before(r.retryDirectAt) }

func (r *route) preferTunnel(now time.Time) {
	if !r.prefersTunnel(now) {
		r.retryDelay = min(max(2*r.retryDelay, minRetryDelay), maxRetryDelay)
		r.retryDirectAt = now.Add(r.retryDelay)
	}
}

func (r *route) succeeded(w way, now time.Time) {
	if r.working = w; w == direct {
		*r = route{working: direct}
	} else {
		r.preferTunnel(now)
	}
}

// failed records the failure of an attempt that began when the route was as before. It reports whether to try the
// tunnel at once. One failure of a way that was working changes no preference, because bad links reset connections.
func (r *route) failed(w way, before route, now time.Time) (tryTunnel bool) {
	if r.working == w {
		r.working = unknown
	}
	switch {
	case before.working == w:
	case w == direct:
		r.preferTunnel(now)
		return true
	default:
		r.retryDirectAt, r.retryDelay = time.Time{}, 0
	}
	return false
}
