package syncserver

import (
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// Callers are those whose [Link]s are served, one connection a node: what each may
// hold is bounded, and so must be their number. The newest one counts, because a
// node that comes back after its line went dead cannot wait until this end
// notices. The zero value is ready; any goroutine may use it.
type callers struct {
	mu     sync.Mutex // protects byNode
	byNode map[crm.NodeID]*caller
}

type caller struct{ end func() } // end does not wait

// enter makes c the node's caller and ends the one before, if there is one.
func (cs *callers) enter(n crm.NodeID, c *caller) (replaced bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byNode == nil {
		cs.byNode = map[crm.NodeID]*caller{}
	}
	old := cs.byNode[n]
	if old != nil {
		old.end()
	}
	cs.byNode[n] = c
	return old != nil
}

func (cs *callers) leave(n crm.NodeID, c *caller) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byNode[n] == c {
		delete(cs.byNode, n)
	}
}
