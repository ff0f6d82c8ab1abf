package sim

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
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

// An InterruptedCatchUp is the progress of a catch-up when its session ended.
type InterruptedCatchUp struct {
	Disk                   DiskID
	ReceivedRev, StagedRev crm.Rev
	Exemption              *Exemption // why the branch may have stored less than it received, or nil
}

// recordCatchUp records the catch-up that the end of a session has interrupted, if there is one.
func (b *branchNode) recordCatchUp() {
	part := b.catchUp.last
	if part == nil || part.Final {
		return
	}
	cannotStore := b.disk.full || b.disk.syncFailed || len(b.unrepairedCorruptions()) > 0
	b.sim.history.CatchUps = append(b.sim.history.CatchUps, InterruptedCatchUp{
		Disk:        b.diskID,
		ReceivedRev: part.Upto.Rev,
		StagedRev:   b.rep.Status().StagedRev,
		Exemption:   exemptDiscardedCatchUp.when(cannotStore || b.catchUp.mayDiscard),
	})
}
