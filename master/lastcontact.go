package master

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// lastContacts records when this master was last in contact with each other master. A follower polls the
// leader every lagInterval. For replicas, the time comes from the reports in the log.
type lastContacts struct {
	mu sync.Mutex // protects at
	at map[crm.NodeID]time.Time
}

func (h *lastContacts) record(n crm.NodeID, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.at == nil {
		h.at = map[crm.NodeID]time.Time{}
	}
	h.at[n] = now
}

func (h *lastContacts) last(n crm.NodeID) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.at[n]
}

// A peerHandler serves requests from another master and records the contact.
type peerHandler struct {
	leaderHandler
	node crm.NodeID
}

func (c peerHandler) Ask(ctx context.Context, kind syncproto.AskKind) (*syncproto.Answer, error) {
	c.m.lastContacts.record(c.node, c.m.now())
	return c.leaderHandler.Ask(ctx, kind)
}
