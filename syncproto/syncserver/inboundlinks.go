package syncserver

import (
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// inboundLinks tracks the inbound [Link] connections and allows one per node, which bounds their total
// resource use. The newest connection wins, so that a node that reconnects after an outage need not wait
// for the old one to time out. The zero value is ready and safe for concurrent use.
type inboundLinks struct {
	mu     sync.Mutex // protects byNode
	byNode map[crm.NodeID]*inboundLink
}

type inboundLink struct{ end func() } // end does not block

// register makes c the node's connection and ends the previous one, if any.
func (cs *inboundLinks) register(n crm.NodeID, c *inboundLink) (replaced bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byNode == nil {
		cs.byNode = map[crm.NodeID]*inboundLink{}
	}
	old := cs.byNode[n]
	if old != nil {
		old.end()
	}
	cs.byNode[n] = c
	return old != nil
}

func (cs *inboundLinks) unregister(n crm.NodeID, c *inboundLink) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byNode[n] == c {
		delete(cs.byNode, n)
	}
}
