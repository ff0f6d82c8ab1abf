package replica

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A master is trusted because it has a cluster certificate, but its frames are still validated. A master
// with a bug or a stolen certificate must not be able to remove an edit from the outbox or roll back a
// record. An invalid frame changes nothing and ends the session.

// validateWelcome checks that a Welcome is consistent with itself and with the Hello that it answers.
func validateWelcome(h *syncproto.Hello, w *syncproto.Welcome) error {
	switch {
	case w.BackupRev > w.Head:
		return badWelcome("the masters' backup revision %d is ahead of their head %d", w.BackupRev, w.Head)
	case w.Timeline == h.Timeline && w.Head < h.Cursor:
		return badWelcome("the master is at revision %d, behind this node's cursor %d", w.Head, h.Cursor)
	case len(w.ChainHistory) > int(min(w.LastSeq, h.NextSeq-1, syncproto.MaxChainHistory)):
		return badWelcome("the Welcome has too many chain hashes: %d, for %d edits at the masters and %d at this node",
			len(w.ChainHistory), w.LastSeq, h.NextSeq-1)
	case w.Incarnation == 0:
		return badWelcome("the Welcome has no incarnation for this node")
	}
	return nil
}

func badWelcome(format string, args ...any) error {
	return &crm.Error{Code: syncproto.CodeFrame, Op: "connect", Message: fmt.Sprintf(format, args...)}
}

// validateBatch checks what a batch claims about this node's mutations. It must not decide a mutation
// twice, decide one that was never made, or decide one from a copy of this disk in place of this disk's
// own.
func (a *applier) validateBatch(b *syncproto.Batch, p position) error {
	decided := max(b.DecidedSeq, p.decidedSeq)
	for _, o := range b.Outcomes {
		if o.Node == a.cfg.ID.Node {
			decided = max(decided, o.Seq)
		}
		if o.Rev > b.To {
			return badBatch("the batch ends at revision %d but has an outcome at revision %d", b.To, o.Rev)
		}
	}
	if b.Final && b.DecidedSeq < p.decidedSeq {
		return badBatch("the batch reports this node's edits as decided up to %d, but they were already decided up to %d", b.DecidedSeq, p.decidedSeq)
	}
	if decided > p.lastSeq {
		lastSeq, err := a.files.lastSeq()
		if err != nil {
			return err
		}
		if decided > lastSeq {
			return badBatch("the batch decides edit %d, but this node's last edit is %d", decided, lastSeq)
		}
	}
	if own, present := findNodeState(b, a.cfg.ID.Node); present {
		return a.validateChain(own)
	}
	return nil
}

// validateChain returns an error if the masters' last edit from this node differs from the local edit with
// the same Seq. A chain hash covers all earlier edits too. The next handshake reports the fork to the
// masters.
func (a *applier) validateChain(own syncproto.NodeState) error {
	return a.files.journal.View(func(j *store.JournalTx) error {
		id, err := j.Identity()
		if err != nil {
			return err
		}
		hash, known, err := chainAt(j, &id, own.LastSeq)
		if err != nil || !known || hash == own.LastHash {
			return a.repairer.tolerateCorruption(err) // if the local edit is corrupt, the masters verify its hash with the next edit
		}
		return badBatch("edit %d on this disk differs from the one that was decided: another disk is using this node's ID", own.LastSeq)
	})
}

// validateRecord checks a record in a batch. The record must not be newer than batchEndRev, nor older than
// the local copy.
func validateRecord(old, updated *crm.Record, batchEndRev crm.Rev) error {
	newest := max(updated.Stamp.Rev, updated.Entered)
	for i := range updated.Cells {
		newest = max(newest, updated.Cells[i].Stamp.Rev)
	}
	if newest > batchEndRev {
		return badBatch("the batch ends at revision %d but record %s is at revision %d", batchEndRev, updated.ID, newest)
	}
	if old != nil && updated.Stamp.Rev < old.Stamp.Rev {
		return badBatch("record %s is at revision %d locally, but the batch has the older revision %d", updated.ID, old.Stamp.Rev, updated.Stamp.Rev)
	}
	return nil
}
