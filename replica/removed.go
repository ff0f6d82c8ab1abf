package replica

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// markRemoved durably records that the cluster has removed this node. The node stops accepting edits,
// which could never be delivered, but still serves reads.
func (r *Replica) markRemoved() error {
	r.cfg.Logger.Error("this node was removed from the cluster and no longer accepts edits")
	return r.setRemoved([]byte{1})
}

// clearRemoved clears the removed state after a master has accepted the node again.
func (r *Replica) clearRemoved() error {
	if !r.isRemoved() {
		return nil
	}
	return r.setRemoved(nil)
}

func (r *Replica) setRemoved(marker []byte) error {
	err := r.journal.Update(func(j *store.JournalTx) error { return j.SetMeta(metaRemoved, marker) })
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.removed = marker != nil
	r.mu.Unlock()
	r.stateChanged.fire()
	return nil
}

func (r *Replica) isRemoved() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.removed
}

var errRemoved = &crm.Error{Code: crm.CodeRemoved, Op: "serve",
	Message: "this node was removed from the cluster and does not accept edits; unsent edits remain in its outbox; " +
		"rejoin it with a new join token and a new data directory"}
