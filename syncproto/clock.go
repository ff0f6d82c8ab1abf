package syncproto

import (
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// MaxDrift is how far an observed timestamp may be ahead of the local clock and still be adopted. It
// matches the expected error of a measured clock offset. A larger difference means that the local clock is
// slow, which the master already corrects by adding the offset. Adopting the timestamp too would apply the
// correction twice and give an offline edit a time in the future.
const MaxDrift = 500 * time.Millisecond

// A Clock is a node's hybrid logical clock. Its timestamps strictly increase, even if the wall clock goes
// back by up to [crm.MaxClockError]. After a larger correction it follows the wall clock, because timestamps in
// the future would misdate documents and win conflicts. It is safe for concurrent use.
type Clock struct {
	Now func() time.Time // the wall clock

	mu   sync.Mutex // protects last
	last crm.HLC    // the greatest timestamp issued, restored or adopted
}

// Tick returns a timestamp for the current time.
func (c *Clock) Tick() crm.HLC {
	now := c.wallMillis()
	c.mu.Lock()
	defer c.mu.Unlock()
	if now > 0 && c.last.Millis()-now > crm.MaxClockError.Milliseconds() {
		c.last = 0
	}
	c.last = c.last.Next(now)
	return c.last
}

// wallMillis returns the wall clock in Unix milliseconds, clamped to 0: a machine without a clock battery
// may report a date before 1970.
func (c *Clock) wallMillis() int64 { return max(0, c.Now().UnixMilli()) }

// Observe makes later timestamps greater than h, the timestamp of a committed mutation, unless h is more
// than MaxDrift ahead of the local clock.
func (c *Clock) Observe(h crm.HLC) {
	if h > crm.NewHLC(c.wallMillis()+MaxDrift.Milliseconds()) {
		return
	}
	c.Restore(h)
}

// Restore makes later timestamps greater than last, the greatest one that this node has stored. This
// protects against a clock that was set back during a restart.
func (c *Clock) Restore(last crm.HLC) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = max(c.last, last)
}

// Offset returns how far the responder's clock is ahead of the requester's, and the round-trip time
// without the responder's processing time (RFC 5905 §8). The arguments are Unix milliseconds: the request
// was sent at t1 and received at t2, and the reply was sent at t3 and received at t4. t1 and t4 use the
// requester's clock, t2 and t3 the responder's. The offset's error is at most half the round trip. rtt is
// never negative.
func Offset(t1, t2, t3, t4 int64) (offset, rtt time.Duration) {
	return millisToDuration(((t2 - t1) + (t3 - t4)) / 2), max(0, millisToDuration((t4-t1)-(t3-t2)))
}

// millisToDuration converts ms to a Duration, clamped to about 270 years because a peer's timestamps are
// untrusted.
func millisToDuration(ms int64) time.Duration {
	const limit = 1 << 43
	return time.Duration(max(-limit, min(limit, ms))) * time.Millisecond
}
