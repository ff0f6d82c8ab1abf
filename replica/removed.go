package replica

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Removed reports whether the node knows that it was removed from the cluster.
func (r *Replica) Removed() bool { return r.state.isRemoved() }

// MarkRemoved records a removal that a master has reported outside a sync session. See [Replica.Ready].
func (r *Replica) MarkRemoved() error { return r.handshaker.markRemoved() }

// markRemoved durably records that the cluster has removed this node. The node stops accepting edits,
// which could never be delivered, but still serves reads.
func (hs *handshaker) markRemoved() error {
	if hs.state.isRemoved() {
		return nil
	}
	hs.cfg.Logger.Error("this node was removed from the cluster and no longer accepts edits")
	return hs.setRemoved([]byte{1})
}

// clearRemoved clears the removed state after a master has accepted the node again.
func (hs *handshaker) clearRemoved() error {
	if !hs.state.isRemoved() {
		return nil
	}
	return hs.setRemoved(nil)
}

func (hs *handshaker) setRemoved(marker []byte) error {
	err := hs.files.journal.Update(func(j *store.JournalTx) error { return j.SetMeta(metaRemoved, marker) })
	if err != nil {
		return err
	}
	hs.state.recordRemoved(marker != nil)
	return nil
}

var errRemoved = &crm.Error{Code: crm.CodeRemoved, Op: "serve",
	Message: "this node was removed from the cluster and does not accept edits; " + crm.ReplaceNodeAdvice}
