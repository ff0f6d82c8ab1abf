package syncserver

import (
	"fmt"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// staleHelloWindow is how long after a node's newest Hello an older one is treated as delayed in transit.
// A node whose clock and disk were both rolled back has to wait this long to be admitted.
const staleHelloWindow = 5 * time.Minute

// minHelloRetryInterval is the minimum time between two Hellos for the second to count as a retry. Hellos
// that were queued on a stalled node arrive together, so they do not count as retries.
const minHelloRetryInterval = time.Second

// A helloCache holds the newest Hello evaluated here for each node, to detect delayed ones. The zero value
// is ready and safe for concurrent use.
type helloCache struct {
	mu     sync.Mutex // protects newest
	newest map[crm.NodeID]helloEntry
}

type helloEntry struct {
	sent       int64 // Hello.Sent: Unix milliseconds by the sending node's clock
	receivedAt time.Time
}

// isStale reports whether h may describe an earlier state of the node's disk, and records h if it is the
// newest. After a thaw, h may come from a different disk, whose clock cannot be compared with earlier
// Hellos.
func (c *helloCache) isStale(h *syncproto.Hello, s NodeStatus, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	previous := c.newest[h.Node]
	if !s.ThawPending() && h.Sent < previous.sent && now.Sub(previous.receivedAt) < staleHelloWindow {
		return true
	}
	if c.newest == nil {
		c.newest = map[crm.NodeID]helloEntry{}
	}
	c.newest[h.Node] = helloEntry{h.Sent, now}

	// A new leader may not have seen the node's newer Hello, but it knows the time of the node's last edit.
	// It therefore treats a Hello sent before that edit as stale. A node with a slow clock also sends such
	// Hellos, so a retried Hello is accepted.
	lastEdit := s.State.LastHLC.Time()
	retry := previous.receivedAt.After(lastEdit) && h.Sent > previous.sent && now.Sub(previous.receivedAt) >= minHelloRetryInterval
	return !s.ThawPending() && h.Sent < lastEdit.UnixMilli() && now.Sub(lastEdit).Abs() < staleHelloWindow && !retry
}

// Evaluate evaluates a Hello against this node's state, which must be the latest; see [NodeStatus.Evaluate].
// A delayed Hello that a later Hello or edit has superseded looks like a stale copy of the disk, and
// admitting it would fence the running node. For such a Hello, Evaluate returns an error with code stale
// instead of admitting the disk or freezing the node. This does not apply to a disk that was never admitted.
func (s *Server) Evaluate(h *syncproto.Hello) (NodeStatus, HelloResult, error) {
	st, err := s.NodeStatusFor(h)
	if err != nil {
		return st, HelloResult{}, err
	}
	result := st.Evaluate(h)
	stale := s.hellos.isStale(h, st, s.cfg.Now())
	if stale && h.Incarnation != 0 && (result.AdmitReason != "" || result.FreezeReason != "") {
		return st, HelloResult{}, &crm.Error{Code: crm.CodeStale, Op: "connect", Item: fmt.Sprintf("node %d", h.Node),
			Message: "the node has connected or made an edit since it sent this request; it retries automatically"}
	}
	return st, result, nil
}
