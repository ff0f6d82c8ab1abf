package sim

import (
	"slices"

	"github.com/tradepost-crm/tradepost/syncproto"
)

// checkDurable fails the run if the node pushes edits while its journal has writes that a power loss can undo. The
// masters could then hold an edit whose sequence number the node uses again.
func (b *branchNode) checkDurable(outgoing []syncproto.Frame) {
	isPush := func(f syncproto.Frame) bool { return f.Kind() == syncproto.KindPush }
	if b.disk.unsyncedFile == "journal.db" && slices.ContainsFunc(outgoing, isPush) {
		b.sim.fail("%s pushes edits although the last sync of its journal failed", b.name)
	}
}

// A catchUp is what a branch has received in one session.
type catchUp struct {
	last       *syncproto.Batch
	parts      int  // batches that were not final
	mayDiscard bool // the branch has refused a frame or requested a repair
}

// checkStaged fails the run if a session has ended and the node has not stored the parts of a catch-up that it
// received. On a link that keeps breaking, the catch-up would never finish.
func (b *branchNode) checkStaged() {
	part := b.catchUp.last
	cannotStore := b.disk.full || b.disk.syncFailed || len(b.unrepairedCorruptions()) > 0
	if part == nil || part.Final || b.catchUp.mayDiscard || cannotStore {
		return
	}
	if staged := b.rep.Status().StagedRev; staged < part.Upto.Rev {
		b.sim.fail("%s received a catch-up as far as rev %d, but stored it only up to rev %d", b.name, part.Upto.Rev, staged)
	}
}
