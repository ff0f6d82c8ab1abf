package syncserver

import (
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/tradepost-crm/tradepost/crm"
)

// The sustained rate and the burst size of one node's handshakes. They are limited because each handshake
// costs the leader a round trip to the other masters, and sometimes a Raft log entry.
const (
	handshakeInterval = time.Second
	handshakeBurst    = 16
)

// A handshakeLimiter limits the handshake rate of each node. Its size is bounded by the
// certificates that the cluster has signed. The zero value is ready and safe for concurrent use.
type handshakeLimiter struct {
	mu     sync.Mutex // protects byNode
	byNode map[crm.NodeID]*rate.Limiter
}

// allow reports whether the node may start a handshake now. A refused attempt does not count.
func (h *handshakeLimiter) allow(n crm.NodeID, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byNode == nil {
		h.byNode = map[crm.NodeID]*rate.Limiter{}
	}
	if h.byNode[n] == nil {
		h.byNode[n] = rate.NewLimiter(rate.Every(handshakeInterval), handshakeBurst)
	}
	return h.byNode[n].AllowN(now, 1)
}
