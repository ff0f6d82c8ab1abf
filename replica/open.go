package replica

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// open opens and recovers the files. On failure, including a panic in a store.Disk hook, it closes them,
// because the caller cannot.
func (r *Replica) open() (err error) {
	done := false
	defer func() {
		if !done {
			err = errors.Join(err, r.Close())
		}
	}()
	if err := r.openFiles(); err != nil {
		return err
	}
	if err := r.recover(); err != nil {
		return err
	}
	done = true
	return nil
}

// checkJournalExists rejects a base without a journal. The journal may have held acknowledged but unsent
// edits, and starting without it would hide their loss.
func (r *Replica) checkJournalExists() error {
	journal := filepath.Join(r.cfg.Dir, "journal.db")
	_, journalErr := os.Stat(journal)
	if _, err := os.Stat(filepath.Join(r.cfg.Dir, "base.db")); err != nil || !errors.Is(journalErr, os.ErrNotExist) {
		return nil
	}
	return &crm.Error{Code: crm.CodeCorrupt, Op: "open", Item: journal,
		Message: "base.db exists but the journal is missing; restore the journal, which may hold unsent edits; " +
			"if it is permanently lost, move base.db away and restart"}
}

func (r *Replica) openFiles() (err error) {
	if err := r.checkJournalExists(); err != nil {
		return err
	}
	if r.files.journal, err = store.OpenJournal(filepath.Join(r.cfg.Dir, "journal.db"), r.repairer.storeOptions("journal")); err != nil {
		return err
	}
	o := r.repairer.storeOptions("base")
	o.WriteAheadLog = true
	path := filepath.Join(r.cfg.Dir, "base.db")
	r.files.base, err = store.Open(path, o)
	if crm.CodeOf(err) != crm.CodeCorrupt {
		return err
	}
	r.cfg.Logger.Error("base.db is corrupt; it will be rebuilt from the masters, and local edits are safe in the journal", "file", path, "error", err)
	r.cfg.Metrics.resync.WithLabelValues("corrupt").Inc()
	if err := os.Remove(path); err != nil {
		return err
	}
	r.files.base, err = store.Open(path, o)
	return err
}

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
	r.cfg.Logger.Info("replica opened", "cursor", p.rev, "rebased", rebased)
	notify(r.wake.maintain)
	return r.outbox.loadStats()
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
