package replica

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica/internal/rebase"
	"github.com/tradepost-crm/tradepost/store"
)

// Metadata keys in the base file.
const (
	metaDecided         = "replica/decided"         // highest decided local Seq: 8 bytes
	metaStaged          = "replica/staged"          // the syncproto.Checkpoint of a catch-up
	metaFullTerritories = "replica/full"            // territories that the catch-up sends in full: 4 bytes each
	metaBuckets         = "replica/buckets"         // buckets that the catch-up sends in full: territory (4 bytes) and set (32 bytes) each
	metaPendingRepairs  = "replica/pending_repairs" // pending repairs: see pendingRepair
	metaPurge           = "replica/purge"           // JSON: purges that have no receipt yet
	metaCompact         = "replica/compact"         // present if purged data may still be in free pages
)

// Metadata keys in the journal file.
const (
	metaReceipts       = "replica/proven"  // JSON: revision of the last purge receipt for each purge.receiptKey
	metaRetentionMarks = "replica/settled" // when mutations were decided: see retentionMark
	metaRemoved        = "replica/removed" // present if the cluster has removed this node
)

// recover makes the journal consistent with the base after a crash, and reads the position.
func (r *Replica) recover() error {
	var p position
	err := r.files.journal.Update(func(j *store.JournalTx) error {
		return r.files.base.View(func(tx *store.Tx) (err error) {
			if p, err = readPosition(tx); err != nil {
				return err
			}
			id, err := r.loadIdentity(j, p)
			if err != nil {
				return err
			}
			p.lastSeq = id.NextSeq - 1
			removedMarker, err := j.Meta(metaRemoved)
			if err != nil {
				return err
			}
			r.state.removed = len(removedMarker) > 0
			r.clock.Restore(id.HLC)
			if p.rev == 0 {
				return r.repairer.scheduleTailScan(j)
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	r.state.pos = p
	rebased := false
	if !r.files.isOverlayCurrent(p) {
		rebased, err = r.files.rebase(nil)
	}
	if crm.CodeOf(err) == crm.CodeDiskFull {
		r.cfg.Logger.Error("no disk space to update the journal; reads still work, and edits resume once space is freed",
			"error", r.files.markJournalBehind(err))
		err = nil
	}
	if err := r.repairer.tolerateCorruption(err); err != nil {
		return err
	}
	if err := r.repairer.loadPendingRepairs(); err != nil {
		return err
	}
	if p.rev == 0 {
		r.cfg.Logger.Info("the base is empty; it will be bootstrapped once a master is reachable", "dir", r.cfg.Dir)
	}
	r.cfg.Logger.Info("replica opened", "site", r.cfg.ID.Site, "node", r.cfg.ID.Node, "cursor", p.rev, "rebased", rebased)
	notify(r.wake.maintain)
	return r.outbox.loadStats()
}

// isOverlayCurrent reports whether the journal was last updated for the base as it is now, at position p.
func (f *files) isOverlayCurrent(p position) (current bool) {
	err := f.viewBoth(func(j *store.JournalTx, tx *store.Tx) error {
		rb, err := f.newRebaser(j, tx)
		if err != nil {
			return err
		}
		for range j.Tail(p.decidedSeq) { // confirmed, but not decided according to the base
			return nil
		}
		decided, err := rebase.Pending(j, 0, p.decidedSeq)
		current = len(decided) == 0 && rb.IsCurrent() && j.OverlayIntact()
		return err
	})
	return current && err == nil // the rebase handles any error
}

// reconcile makes the journal consistent with the base after a failed or missing journal transaction, as
// recover does after a crash.
func (ob *outbox) reconcile() error {
	served := ob.state.position()
	var p position
	err := ob.files.base.View(func(tx *store.Tx) (err error) {
		p, err = readPosition(tx)
		return err
	})
	if err != nil {
		return err
	}
	samePosition := p.rev == served.rev && p.decidedSeq == served.decidedSeq && p.isSwitching() == served.isSwitching()
	if samePosition && !ob.files.isOverlayStale() && !ob.files.barrier.isJournalBehind() {
		return nil
	}
	_, err = ob.files.rebase(nil)
	if err := ob.repairer.tolerateCorruption(err); err != nil {
		return err
	}
	ob.state.updatePosition(func(current *position) {
		if p.lastSeq = current.lastSeq; p.timeline != current.timeline || p.rev > current.rev || p.isSwitching() != current.isSwitching() {
			*current = p
		}
	})
	return ob.repairer.tolerateCorruption(ob.refreshDepth())
}

func readPosition(tx *store.Tx) (p position, err error) {
	if p.timeline, err = tx.Timeline(); err != nil {
		return p, err
	}
	if p.rev, err = tx.Rev(); err != nil {
		return p, err
	}
	decided, err := getNumber(tx, metaDecided)
	if err != nil {
		return p, err
	}
	p.decidedSeq = crm.Seq(decided)
	staged, err := readCheckpoint(tx)
	if err != nil {
		return p, err
	}
	p.stagedRev, p.targetRev = staged.Upto.Rev, staged.AsOf
	next, switching, err := nextLineage(tx)
	if err != nil || !switching {
		return p, err
	}
	return p, p.setSwitching(tx, next)
}

// loadIdentity reads the journal's identity, or initializes it in a new journal. It rejects a journal of
// another node. A journal whose next Seq is already decided is an old copy: it continues after the decided
// Seq and must be readmitted by the masters.
func (r *Replica) loadIdentity(j *store.JournalTx, p position) (store.Identity, error) {
	stored, err := j.Identity()
	if err != nil {
		return stored, err
	}
	id := stored
	if id.NextSeq == 0 {
		id = store.Identity{Cluster: r.cfg.ID.Cluster, Site: r.cfg.ID.Site, Node: r.cfg.ID.Node, NextSeq: 1}
	}
	if id.Cluster != r.cfg.ID.Cluster || id.Node != r.cfg.ID.Node {
		message := fmt.Sprintf("the journal belongs to node %d of cluster %q, not to node %d of %q; "+
			"use this node's data directory",
			id.Node, id.Cluster, r.cfg.ID.Node, r.cfg.ID.Cluster)
		return id, &crm.Error{Code: crm.CodeFormat, Op: "read journal", Item: r.files.journal.Path(), Message: message}
	}
	id.Site = r.cfg.ID.Site
	if id.NextSeq <= p.decidedSeq {
		r.cfg.Logger.Error("the journal is older than the base: this disk was rolled back", "next_seq", id.NextSeq, "decided", p.decidedSeq)
		id.NextSeq, id.Incarnation, id.Chain = p.decidedSeq+1, 0, crm.ChainHash{}
	}
	r.state.rolledBack = id.NextSeq > 1 && id.Chain == crm.ChainHash{}
	if id == stored { // so that a node with a full disk can start
		return id, nil
	}
	return id, j.SetIdentity(id)
}

// rebase confirms the mutations that the base reports as decided, makes the others pending again, and
// rebuilds the overlay. It reports whether there was anything to do. If beforeCommit is not nil, it is
// called with both transactions before the journal commits.
func (f *files) rebase(beforeCommit func(*store.JournalTx, *store.Tx)) (bool, error) {
	var behindCause *error
	err := f.withStaleOverlayFlag(func(bool) error {
		return f.journal.Update(func(j *store.JournalTx) error {
			behindCause = f.barrier.journalBehindCause.Load()
			return f.base.View(func(tx *store.Tx) error {
				err := f.rebaseIn(j, tx)
				if beforeCommit != nil && (err == nil || errors.Is(err, errNothingToWrite)) {
					beforeCommit(j, tx)
				}
				return err
			})
		})
	})
	noChange := errors.Is(err, errNothingToWrite)
	if err == nil || noChange || isUnsynced(err) {
		f.barrier.journalBehindCause.CompareAndSwap(behindCause, nil) // another change may have failed in the meantime
	}
	if noChange {
		return false, nil
	}
	return err == nil, err
}

// rebaseIn does the work of rebase in the given transactions, and returns errNothingToWrite if there is
// none. It reads the position from tx, because another batch may have been applied since the caller last
// checked.
func (f *files) rebaseIn(j *store.JournalTx, tx *store.Tx) error {
	p, err := readPosition(tx)
	if err != nil {
		return err
	}
	if p.rev == 0 {
		return errNothingToWrite
	}
	reopened := false
	if !p.isSwitching() {
		if reopened, err = reopenUndecided(j, p.decidedSeq, p.rev); err != nil {
			return err
		}
	}
	d, err := j.Depth()
	if err != nil {
		return err
	}
	if !reopened && d.Entries == 0 && !j.HasOverlay() {
		return errNothingToWrite
	}
	rb, err := f.newRebaser(j, tx)
	if err != nil {
		return err
	}
	confirmed, err := confirm(j, tx, f.cfg.ID.Node, 0, p.decidedSeq, p.rev)
	if err != nil {
		return err
	}
	if err := f.redactConfirmedRejections(j, tx, confirmed.seqs); err != nil {
		return err
	}
	return rb.Rebuild()
}

// A metaTx is a transaction on either file.
type metaTx interface {
	Meta(string) ([]byte, error)
	SetMeta(string, []byte) error
}

// getNumber returns the number stored under name, or 0 if there is none.
func getNumber(b metaTx, name string) (uint64, error) {
	v, err := b.Meta(name)
	if err != nil || len(v) != 8 {
		return 0, err
	}
	return binary.BigEndian.Uint64(v), nil
}

func setNumber(b metaTx, name string, n uint64) error {
	return b.SetMeta(name, binary.BigEndian.AppendUint64(nil, n))
}
