package replica

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// CodeDiverged is the error code for a territory that still differs from the master's after repairs.
const CodeDiverged crm.Code = "diverged"

// A divergence is an error that reports where the base differs from the master's state.
type divergence struct {
	buckets  buckets
	cause    string
	byDigest bool // detected by a digest mismatch
}

func (d *divergence) Error() string {
	return fmt.Sprintf("this node's data differs from the masters' in territories %v: %s", d.territories(), d.cause)
}

func (d *divergence) territories() []crm.TerritoryID { return slices.Sorted(maps.Keys(d.buckets)) }

func isDivergence(err error) bool {
	_, ok := errors.AsType[*divergence](err)
	return ok
}

// handleDivergence schedules a repair of the differing buckets. It logs an error only for territories that
// had no pending repair yet.
func (r *Replica) handleDivergence(d *divergence) error {
	newTerritories, err := r.scheduleRepair(d.buckets)
	if err != nil || len(newTerritories) == 0 {
		return err
	}
	reason := "missing"
	if d.byDigest {
		reason = "digest"
		r.cfg.Metrics.digestMismatches.Add(float64(len(newTerritories)))
	}
	r.cfg.Metrics.resync.WithLabelValues(reason).Inc()
	r.disconnectDownstream("this relay's base differs from the masters'")
	r.cfg.Logger.Error("ALARM: the base differs from the masters; fetching the differing records again",
		"territories", newTerritories, "cause", d.cause, "cursor", r.position().rev)
	return nil
}

// handleFailedRepair marks the repairs of territories that still differ as stuck, and logs an error the
// first time. It returns an error that ends the session, because another master may have the correct data.
func (r *Replica) handleFailedRepair(d *divergence) error {
	alreadyReported, addr := true, ""
	r.updateLink(func(l *link) {
		addr = l.addr
		r.selector.Avoid(addr)
	})
	err := r.updatePendingRepairs(func(list []pendingRepair) []pendingRepair {
		for i := range list {
			if _, ok := d.buckets[list[i].territory]; ok {
				alreadyReported = alreadyReported && list[i].stuck
				list[i].stuck = true
			}
		}
		return list
	})
	item := fmt.Sprintf("territories %v", d.territories())
	message := fmt.Sprintf("the refetched records still do not match the digests of master %s, "+
		"so they were discarded and this node stays at revision %d; "+
		"run `tradepost node check` at that master, whose data may be wrong; "+
		"if it finds nothing, stop this node, move its base.db away and restart it",
		addr, r.position().rev)
	e := &crm.Error{Code: CodeDiverged, Op: "repair", Item: item, Message: message, Err: d}
	if !alreadyReported {
		r.cfg.Metrics.repairFailures.Inc()
		r.cfg.Logger.Error("ALARM: repair failed", "territories", d.territories(), "master", addr, "cause", d.cause, "advice", e.Message)
	}
	return errors.Join(e, err)
}

// handleCorruption inspects an error from reading the files and schedules the repair of any corruption. It
// returns the error to show to the caller.
func (r *Replica) handleCorruption(err error) error {
	e, ok := errors.AsType[*crm.Error](err)
	if !ok || e.Code != crm.CodeCorrupt {
		return err
	}
	d, ok := errors.AsType[*store.CorruptRecordError](err)
	switch {
	case ok:
		r.cfg.Metrics.corruption.WithLabelValues("base").Inc()
		if err := r.handleCorruptRecord(d); err != nil {
			r.cfg.Logger.Error("failed to schedule the repair of a damaged record", "record", d.Record, "error", err)
		}
		return &crm.Error{Code: crm.CodeCorrupt, Op: "read", Item: d.Record.String(),
			Message: "the record is damaged on this node and will be fetched again once a master is reachable; other records are still readable", Err: err}
	case errors.Is(err, store.ErrStagingCorrupt):
		return errors.Join(err, r.discardCorruptStaged(err))
	case e.Item == r.journal.Path():
		r.markJournalCorrupt(err.Error())
	case e.Item == r.base.Path():
		r.markBaseCorrupt(err.Error())
	}
	return err
}

// handleCorruptRecord schedules a repair of the record's bucket. A record that is in no bucket is a
// tombstone and is dropped; a branch that was bootstrapped later would not have it either.
func (r *Replica) handleCorruptRecord(d *store.CorruptRecordError) error {
	if r.hasPendingRepair(d.Record) {
		return nil
	}
	var found buckets
	var ok bool
	err := r.base.View(func(tx *store.Tx) (err error) {
		found, ok, err = locateBucket(tx, d.Record)
		return err
	})
	switch {
	case err != nil:
		return err
	case ok:
		return r.handleDivergence(&divergence{buckets: found, cause: fmt.Sprintf("%s: %v", d.Record, d)})
	}
	return r.dropCorruptRecord(d.Record, d.Error())
}

// dropCorruptRecord drops a corrupt record that is in no digest bucket: an unreadable tombstone, or
// leftover rows of a record.
func (r *Replica) dropCorruptRecord(k store.RecordKey, cause string) error {
	err := r.base.Update(func(tx *store.Tx) error {
		if _, err := tx.Record(k.Entity, k.ID); crm.CodeOf(err) != crm.CodeCorrupt {
			return errors.Join(err, errNothingToWrite)
		}
		_, err := tx.Drop(k.Entity, k.ID)
		return err
	})
	if errors.Is(err, errNothingToWrite) {
		return nil // repaired in the meantime
	}
	if err != nil {
		return fmt.Errorf("drop damaged %s (%s): %w", k, cause, err)
	}
	r.markOverlayStale()
	return nil // reportDiscardedCorruptRecords has logged it
}

// reportDiscardedCorruptRecords logs an error and updates the metrics for corrupt records that were
// already replaced or dropped. Nothing needs repair, but a disk that corrupts one record may corrupt
// others.
func (r *Replica) reportDiscardedCorruptRecords(db string, list []store.RecordKey, cause string) {
	if len(list) == 0 {
		return
	}
	r.cfg.Metrics.corruption.WithLabelValues(db).Add(float64(len(list)))
	r.updateLink(func(l *link) { l.discardedCorruptRecords += len(list) })
	r.cfg.Logger.Error("ALARM: damaged records were replaced or dropped",
		"file", db, "records", len(list), "first", list[0], "cause", cause, "advice", "check the disk")
}

// markBaseCorrupt marks the base as corrupt when the corruption is not confined to one territory. Only a
// new bootstrap can fix that. Until a master is reachable, the readable data stays in use.
func (r *Replica) markBaseCorrupt(cause string) {
	r.mu.Lock()
	alreadyMarked := r.baseCorruptionCause != ""
	r.baseCorruptionCause = cause
	r.mu.Unlock()
	if alreadyMarked {
		return
	}
	r.cfg.Metrics.resync.WithLabelValues("corrupt").Inc()
	r.cfg.Logger.Error("ALARM: base.db is corrupt; "+
		"it will be fetched again once a master is reachable, and local edits are safe in the journal",
		"cause", cause, "file", r.base.Path())
	r.stateChanged.fire()
	notify(r.repairNeeded)
}

// baseCorruption returns the cause recorded by markBaseCorrupt, or "".
func (r *Replica) baseCorruption() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.baseCorruptionCause
}

// markJournalCorrupt marks the journal as corrupt. The node stops accepting edits, because a disk that
// corrupts acknowledged edits cannot be trusted with more. Readable edits are still pushed, and the feed
// is still applied.
func (r *Replica) markJournalCorrupt(cause string) {
	r.mu.Lock()
	alreadyMarked := r.journalCorruptionCause != ""
	r.journalCorruptionCause = cause
	r.mu.Unlock()
	if alreadyMarked {
		return
	}
	const advice = "copy the data directory; readable entries are recovered automatically; " +
		"if recovery does not finish, restore the journal from a backup or rejoin the node on another disk"
	r.cfg.Logger.Error("ALARM: the journal is damaged; this node no longer accepts edits",
		"cause", cause, "file", r.journal.Path(), "advice", advice)
	r.stateChanged.fire()
	notify(r.compactionNeeded)
}

// markJournalHealthy resumes accepting edits after a full scan of the journal found no corruption.
func (r *Replica) markJournalHealthy() {
	r.mu.Lock()
	wasCorrupt := r.journalCorruptionCause != ""
	r.journalCorruptionCause = ""
	r.mu.Unlock()
	if wasCorrupt {
		r.cfg.Logger.Warn("the journal passed a full scan; this node accepts edits again", "file", r.journal.Path())
		r.stateChanged.fire()
	}
}

// journalErr returns an error if the journal is known to be corrupt.
func (r *Replica) journalErr() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.journalCorruptionCause == "" {
		return nil
	}
	return &crm.Error{Code: crm.CodeCorrupt, Op: "save", Item: r.journal.Path(),
		Message: "this node does not accept edits because its journal is damaged (" + r.journalCorruptionCause + "); " +
			"reads still work and readable edits are still pushed; " +
			"restore the journal from a backup or rejoin the node on another disk"}
}

// resetBase replaces the base with an empty one, which forces a bootstrap.
func (r *Replica) resetBase() error {
	path := r.base.Path() + ".empty"
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	empty, err := store.Open(path, r.storeOptions("base"))
	if err != nil {
		return err
	}
	if err := empty.Close(); err != nil {
		return err
	}
	if err := r.journal.Update(r.scheduleTailScan); err != nil {
		return err
	}
	if err := r.base.Replace(path); err != nil {
		return err
	}
	r.disconnectDownstream("this relay's base was reset")
	r.updateLink(func(l *link) { l.heads, l.head, l.asOf = nil, 0, time.Time{} })
	r.updatePosition(func(p *position) { *p = position{lastSeq: p.lastSeq} })
	r.mu.Lock()
	r.baseCorruptionCause = ""
	r.mu.Unlock()
	return r.loadPendingRepairs()
}
