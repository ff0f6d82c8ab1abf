package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A repairer keeps track of what is wrong with the files, raises the alarms and schedules the remedy. Every error from
// a file that may mean corruption goes to handleCorruption or tolerateCorruption. The session fetches the records.
type repairer struct {
	syncFailures sync.Map // by file: true while it rejects writes after a failed fsync

	cfg                  *Config
	files                *files
	state                *state
	wake                 wakeups
	disconnectDownstream func(reason string)
	avoidUpstream        func(addr string)

	loadMu sync.Mutex // serializes loads of pending, so that the newest state wins

	mu                     sync.Mutex      // protects the fields below
	pending                []pendingRepair // cached from the base
	baseCorruptionCause    string          // corruption that affects the whole base; empty if none
	journalCorruptionCause string          // corruption in the journal; empty if none
	counts                 repairCounts
}

// repairCounts are totals since Open.
type repairCounts struct {
	repairedTerritories     int
	repairedRecords         int // records that repairs changed
	discardedCorruptRecords int // corrupt records replaced or dropped without a repair
	abandonedEdits          int // edits abandoned as corrupt
}

// count modifies the totals.
func (rp *repairer) count(edit func(*repairCounts)) {
	rp.mu.Lock()
	edit(&rp.counts)
	rp.mu.Unlock()
	rp.state.changed.fire()
}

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
func (rp *repairer) handleDivergence(d *divergence) error {
	newTerritories, err := rp.scheduleRepair(d.buckets)
	if err != nil || len(newTerritories) == 0 {
		return err
	}
	reason := "missing"
	if d.byDigest {
		reason = "digest"
		rp.cfg.Metrics.digestMismatches.Add(float64(len(newTerritories)))
	}
	rp.cfg.Metrics.resync.WithLabelValues(reason).Inc()
	rp.disconnectDownstream("this relay's base differs from the masters'")
	rp.cfg.Logger.Error("ALARM: the base differs from the masters; fetching the differing records again",
		"territories", newTerritories, "cause", d.cause, "cursor", rp.state.position().rev)
	return nil
}

// handleFailedRepair marks the repairs of territories that still differ as stuck, and logs an error the
// first time. It returns an error that ends the session, because another master may have the correct data.
func (rp *repairer) handleFailedRepair(d *divergence) error {
	alreadyReported, addr := true, ""
	rp.state.updateLink(func(l *link) {
		addr = l.addr
		rp.avoidUpstream(addr)
	})
	err := rp.updatePendingRepairs(func(list []pendingRepair) []pendingRepair {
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
		addr, rp.state.position().rev)
	e := &crm.Error{Code: CodeDiverged, Op: "repair", Item: item, Message: message, Err: d}
	if !alreadyReported {
		rp.cfg.Metrics.repairFailures.Inc()
		rp.cfg.Logger.Error("ALARM: repair failed", "territories", d.territories(), "master", addr, "cause", d.cause, "advice", e.Message)
	}
	return errors.Join(e, err)
}

// handleCorruption inspects an error from reading the files and schedules the repair of any corruption. It
// returns the error to show to the caller.
func (rp *repairer) handleCorruption(err error) error {
	e, ok := errors.AsType[*crm.Error](err)
	if !ok || e.Code != crm.CodeCorrupt {
		return err
	}
	d, ok := errors.AsType[*store.CorruptRecordError](err)
	switch {
	case ok:
		rp.cfg.Metrics.corruption.WithLabelValues("base").Inc()
		if err := rp.handleCorruptRecord(d); err != nil {
			rp.cfg.Logger.Error("failed to schedule the repair of a damaged record", "record", d.Record, "error", err)
		}
		return &crm.Error{Code: crm.CodeCorrupt, Op: "read", Item: d.Record.String(),
			Message: "the record is damaged on this node and will be fetched again once a master is reachable; other records are still readable", Err: err}
	case errors.Is(err, store.ErrStagingCorrupt):
		return errors.Join(err, rp.discardCorruptStaged(err))
	case e.Item == rp.files.journal.Path():
		rp.markJournalCorrupt(err.Error())
	case e.Item == rp.files.base.Path():
		rp.markBaseCorrupt(err.Error())
	}
	return err
}

// handleCorruptRecord schedules a repair of the record's bucket. A record that is in no bucket is a
// tombstone and is dropped; a branch that was bootstrapped later would not have it either.
func (rp *repairer) handleCorruptRecord(d *store.CorruptRecordError) error {
	if rp.hasPendingRepair(d.Record) {
		return nil
	}
	var found buckets
	var ok bool
	err := rp.files.base.View(func(tx *store.Tx) (err error) {
		found, ok, err = locateBucket(tx, d.Record)
		return err
	})
	switch {
	case err != nil:
		return err
	case ok:
		return rp.handleDivergence(&divergence{buckets: found, cause: fmt.Sprintf("%s: %v", d.Record, d)})
	}
	return rp.dropCorruptRecord(d.Record, d.Error())
}

// dropCorruptRecord drops a corrupt record that is in no digest bucket: an unreadable tombstone, or
// leftover rows of a record.
func (rp *repairer) dropCorruptRecord(k store.RecordKey, cause string) error {
	err := rp.files.base.Update(func(tx *store.Tx) error {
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
	rp.files.markOverlayStale()
	return nil // reportDiscardedCorruptRecords has logged it
}

// reportDiscardedCorruptRecords logs an error and updates the metrics for corrupt records that were
// already replaced or dropped. Nothing needs repair, but a disk that corrupts one record may corrupt
// others.
func (rp *repairer) reportDiscardedCorruptRecords(db string, list []store.RecordKey, cause string) {
	if len(list) == 0 {
		return
	}
	rp.cfg.Metrics.corruption.WithLabelValues(db).Add(float64(len(list)))
	rp.count(func(n *repairCounts) { n.discardedCorruptRecords += len(list) })
	rp.cfg.Logger.Error("ALARM: damaged records were replaced or dropped",
		"file", db, "records", len(list), "first", list[0], "cause", cause, "advice", "check the disk")
}

// markBaseCorrupt marks the base as corrupt when the corruption is not confined to one territory. Only a
// new bootstrap can fix that. Until a master is reachable, the readable data stays in use.
func (rp *repairer) markBaseCorrupt(cause string) {
	rp.mu.Lock()
	alreadyMarked := rp.baseCorruptionCause != ""
	rp.baseCorruptionCause = cause
	rp.mu.Unlock()
	if alreadyMarked {
		return
	}
	rp.cfg.Metrics.resync.WithLabelValues("corrupt").Inc()
	rp.cfg.Logger.Error("ALARM: base.db is corrupt; "+
		"it will be fetched again once a master is reachable, and local edits are safe in the journal",
		"cause", cause, "file", rp.files.base.Path())
	rp.state.changed.fire()
	notify(rp.wake.repair)
}

// baseCorruption returns the cause recorded by markBaseCorrupt, or "".
func (rp *repairer) baseCorruption() string {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return rp.baseCorruptionCause
}

// markJournalCorrupt marks the journal as corrupt. The node stops accepting edits, because a disk that
// corrupts acknowledged edits cannot be trusted with more. Readable edits are still pushed, and the feed
// is still applied.
func (rp *repairer) markJournalCorrupt(cause string) {
	rp.mu.Lock()
	alreadyMarked := rp.journalCorruptionCause != ""
	rp.journalCorruptionCause = cause
	rp.mu.Unlock()
	if alreadyMarked {
		return
	}
	const advice = "copy the data directory; readable entries are recovered automatically; " +
		"if recovery does not finish, " + crm.ReplaceNodeAdvice
	rp.cfg.Logger.Error("ALARM: the journal is damaged; this node no longer accepts edits",
		"cause", cause, "file", rp.files.journal.Path(), "advice", advice)
	rp.state.changed.fire()
	notify(rp.wake.maintain)
}

// markJournalHealthy resumes accepting edits after a full scan of the journal found no corruption.
func (rp *repairer) markJournalHealthy() {
	rp.mu.Lock()
	wasCorrupt := rp.journalCorruptionCause != ""
	rp.journalCorruptionCause = ""
	rp.mu.Unlock()
	if wasCorrupt {
		rp.cfg.Logger.Warn("the journal passed a full scan; this node accepts edits again", "file", rp.files.journal.Path())
		rp.state.changed.fire()
	}
}

// journalErr returns an error if the journal is known to be corrupt.
func (rp *repairer) journalErr() error {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if rp.journalCorruptionCause == "" {
		return nil
	}
	return &crm.Error{Code: crm.CodeCorrupt, Op: "save", Item: rp.files.journal.Path(),
		Message: "this node does not accept edits because its journal is damaged (" + rp.journalCorruptionCause + "); " +
			"reads still work and readable edits are still pushed; " +
			"if this persists, " + crm.ReplaceNodeAdvice}
}

// resetBase replaces the base with an empty one, which forces a bootstrap.
func (rp *repairer) resetBase() error {
	path := rp.files.base.Path() + ".empty"
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	empty, err := store.Open(path, rp.storeOptions("base"))
	if err != nil {
		return err
	}
	if err := empty.Close(); err != nil {
		return err
	}
	if err := rp.files.journal.Update(rp.scheduleTailScan); err != nil {
		return err
	}
	if err := rp.files.base.Replace(path); err != nil {
		return err
	}
	rp.disconnectDownstream("this relay's base was reset")
	rp.state.updateLink(func(l *link) { l.heads, l.head, l.asOf = nil, 0, time.Time{} })
	rp.state.updatePosition(func(p *position) { *p = position{lastSeq: p.lastSeq} })
	rp.mu.Lock()
	rp.baseCorruptionCause = ""
	rp.mu.Unlock()
	return rp.loadPendingRepairs()
}

// tolerateCorruption handles a corruption error from updating the journal without failing the caller, so
// that the change to the base is kept. Other errors are returned unchanged. If a base record is corrupt,
// its repair rebuilds the overlay. If the journal is corrupt, the overlay stays unchanged until the
// journal is writable again.
func (rp *repairer) tolerateCorruption(err error) error {
	e, ok := errors.AsType[*crm.Error](err)
	if !ok || e.Code != crm.CodeCorrupt {
		return err
	}
	rp.files.markOverlayStale()
	if d, ok := errors.AsType[*store.CorruptRecordError](err); ok {
		return rp.handleCorruptRecord(d)
	}
	if e.Item != rp.files.journal.Path() {
		return err
	}
	rp.markJournalCorrupt(err.Error())
	return nil
}

// verifyJournal scans the whole journal, and resumes accepting edits if it finds no corruption.
func (rp *repairer) verifyJournal(ctx context.Context) error {
	const budget = 10_000 // entries per call to Scrub
	for cursor, first := []byte(nil), true; first || cursor != nil; first = false {
		next, findings, err := rp.files.journal.Scrub(ctx, cursor, budget)
		if err != nil || len(findings) > 0 {
			return err
		}
		cursor = next
	}
	rp.markJournalHealthy()
	return nil
}

// scheduleTailScan sets the journal's compaction marker if the tail is not empty, so that redactOrphans
// runs once the base is complete again. The new base may lack records that the tail's mutations refer to.
func (rp *repairer) scheduleTailScan(j *store.JournalTx) error {
	for _, err := range j.Tail(0) {
		if err := rp.tolerateCorruption(err); err != nil {
			return err
		}
		return setNumber(j, metaCompact, 0)
	}
	return nil
}

// storeOptions returns the store options for the file db, which is "journal" or "base".
func (rp *repairer) storeOptions(db string) store.Options {
	o := rp.cfg.Store
	o.Site = rp.cfg.ID.Site
	commitTime, fsyncTime := rp.cfg.Metrics.commitTime.WithLabelValues(db), rp.cfg.Metrics.fsyncTime.WithLabelValues(db)
	o.Logger, o.OnCommit = rp.cfg.Logger, func(c store.CommitStats) {
		commitTime.Observe(c.Duration.Seconds())
		fsyncTime.Observe(c.Write.Seconds())
		rp.reportDiscardedCorruptRecords(db, slices.DeleteFunc(c.DiscardedCorrupt, func(k store.RecordKey) bool {
			return db == "base" && rp.hasPendingRepair(k) || db == "journal" && rp.journalErr() != nil
		}), "the record was unreadable")
	}
	o.OnSyncFailure = func(err error) {
		rp.cfg.Metrics.recordSync(db, err)
		rp.syncFailures.Store(db, err != nil)
		notify(rp.wake.send) // send the edits that were held back
	}
	return o
}
