package replica

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A readBarrier blocks new readers between the commit of the base and the commit of the journal. It is
// needed when the base switches timeline: the base loses edits, and the journal makes them pending again.
// Between the two commits those edits are in neither file, so a reader would see time go backwards.
type readBarrier struct {
	beginMu            sync.RWMutex          // read-locked while transactions on both files are being opened
	journalBehindCause atomic.Pointer[error] // why the journal could not be updated after a change of the base; nil if the journal is up to date
	switchBlocked      atomic.Bool           // corruption prevented the last timeline switch
}

func (b *readBarrier) isJournalBehind() bool { return b.journalBehindCause.Load() != nil }

// enter blocks while only one of the two files is committed. The caller may then open transactions on both
// files until it calls done. Calling done more than once is safe.
func (b *readBarrier) enter() (done func()) {
	b.beginMu.RLock()
	held := true
	return func() {
		if held {
			held = false
			b.beginMu.RUnlock()
		}
	}
}

// viewBoth calls fn with a transaction on each file, opening the journal's first. If the journal is behind
// the base, it is rebased first, and fn sees the result even if the disk still rejects the write. That
// costs about 20 µs per pending edit.
func (r *Replica) viewBoth(fn func(*store.JournalTx, *store.Tx) error) error {
	done := r.barrier.enter()
	defer done()
	if r.barrier.isJournalBehind() {
		done()
		called := false
		var fnErr error
		_, err := r.rebase(func(j *store.JournalTx, tx *store.Tx) { called, fnErr = true, fn(j, tx) })
		if called {
			return fnErr
		}
		return err
	}
	return r.journal.View(func(j *store.JournalTx) error {
		return r.base.View(func(tx *store.Tx) error {
			done()
			return fn(j, tx)
		})
	})
}

// ViewFiles calls fn with the transactions that a Read would use, for checks of the overlay. fn must not write.
func (r *Replica) ViewFiles(fn func(*store.JournalTx, *store.Tx) error) error { return r.viewBoth(fn) }

// editJournal calls fn with a writable journal transaction and a read-only base transaction, and commits
// if fn returns nil. If the journal is behind the base, it is rebased first.
func (r *Replica) editJournal(fn func(*store.JournalTx, *store.Tx) error) error {
	for {
		journalBehind := false
		err := r.journal.Update(func(j *store.JournalTx) error {
			done := r.barrier.enter()
			defer done()
			if journalBehind = r.barrier.isJournalBehind(); journalBehind {
				return errNothingToWrite
			}
			return r.base.View(func(tx *store.Tx) error {
				done()
				return fn(j, tx)
			})
		})
		if !journalBehind {
			return err
		}
		if _, err := r.rebase(nil); err != nil && !isUnsynced(err) {
			return err
		}
	}
}

// updateBoth runs updateBase in a base transaction and updateJournal in a journal transaction, which sees
// what updateBase wrote. If updateJournal fails, the base is unchanged too. Otherwise both are committed,
// the base first, and no read starts in between.
//
// If only the base commit succeeds, updateBoth marks the journal as behind and returns the error. A failed
// fsync of the base does not stop the journal commit, because readers already see the new base.
func (r *Replica) updateBoth(updateBase func(*store.Tx) error, updateJournal func(*store.JournalTx, *store.Tx) error) error {
	locked := false
	defer func() {
		if locked {
			r.barrier.beginMu.Unlock()
		}
	}()
	return r.base.Update(func(tx *store.Tx) error {
		if err := updateBase(tx); err != nil {
			return err
		}
		baseCommitted := false
		var syncErr error
		err := r.journal.UpdateAlone(func(j *store.JournalTx) error {
			if err := updateJournal(j, tx); err != nil {
				return err
			}
			r.barrier.beginMu.Lock()
			locked = true
			err := tx.Commit()
			if err != nil && !isUnsynced(err) {
				return err
			}
			baseCommitted, syncErr = true, err
			return nil
		})
		if baseCommitted && err != nil && !isUnsynced(err) {
			err = r.markJournalBehind(err)
		}
		return errors.Join(syncErr, err)
	})
}

// errJournalBehind means that a change was committed to the base but not to the journal.
var errJournalBehind = errors.New("the base was updated but the journal was not")

// markJournalBehind makes the next read or edit rebase the journal. It returns errJournalBehind with the
// cause.
func (r *Replica) markJournalBehind(cause error) error {
	r.barrier.journalBehindCause.Store(&cause)
	r.markOverlayStale()
	return fmt.Errorf("%w: %w", errJournalBehind, cause)
}

// isUnsynced reports whether err means that a write is visible but may not be durable.
func isUnsynced(err error) bool { return crm.CodeOf(err) == crm.CodeUnsynced }
