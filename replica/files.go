package replica

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// files holds the journal and the base. It runs the transactions that span both, and keeps the overlay in the
// journal consistent with the base.
type files struct {
	cfg *Config

	journal      *store.Journal
	base         *store.DB
	barrier      readBarrier
	overlayStale atomic.Bool // the overlay was not updated after a base change and needs a full rebase
	grants       atomic.Pointer[cachedGrants]
	members      serving.MembershipCache

	historyVersion atomic.Uint64 // see History.Version
}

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
func (f *files) viewBoth(fn func(*store.JournalTx, *store.Tx) error) error {
	done := f.barrier.enter()
	defer done()
	if f.barrier.isJournalBehind() {
		done()
		called := false
		var fnErr error
		_, err := f.rebase(func(j *store.JournalTx, tx *store.Tx) { called, fnErr = true, fn(j, tx) })
		if called {
			return fnErr
		}
		return err
	}
	return f.journal.View(func(j *store.JournalTx) error {
		return f.base.View(func(tx *store.Tx) error {
			done()
			return fn(j, tx)
		})
	})
}

// editJournal calls fn with a writable journal transaction and a read-only base transaction, and commits
// if fn returns nil. If the journal is behind the base, it is rebased first.
func (f *files) editJournal(fn func(*store.JournalTx, *store.Tx) error) error {
	for {
		journalBehind := false
		err := f.journal.Update(func(j *store.JournalTx) error {
			done := f.barrier.enter()
			defer done()
			if journalBehind = f.barrier.isJournalBehind(); journalBehind {
				return errNothingToWrite
			}
			return f.base.View(func(tx *store.Tx) error {
				done()
				return fn(j, tx)
			})
		})
		if !journalBehind {
			return err
		}
		if _, err := f.rebase(nil); err != nil && !isUnsynced(err) {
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
func (f *files) updateBoth(updateBase func(*store.Tx) error, updateJournal func(*store.JournalTx, *store.Tx) error) error {
	locked := false
	defer func() {
		if locked {
			f.barrier.beginMu.Unlock()
		}
	}()
	return f.base.UpdateDirect(func(tx *store.Tx) error {
		if err := updateBase(tx); err != nil {
			return err
		}
		baseCommitted := false
		var syncErr error
		err := f.journal.UpdateAlone(func(j *store.JournalTx) error {
			if err := updateJournal(j, tx); err != nil {
				return err
			}
			f.barrier.beginMu.Lock()
			locked = true
			err := tx.Commit()
			if err != nil && !isUnsynced(err) {
				return err
			}
			baseCommitted, syncErr = true, err
			return nil
		})
		if baseCommitted && err != nil && !isUnsynced(err) {
			err = f.markJournalBehind(err)
		}
		return errors.Join(syncErr, err)
	})
}

// errJournalBehind means that a change was committed to the base but not to the journal.
var errJournalBehind = errors.New("the base was updated but the journal was not")

// markJournalBehind makes the next read or edit rebase the journal. It returns errJournalBehind with the
// cause.
func (f *files) markJournalBehind(cause error) error {
	f.barrier.journalBehindCause.Store(&cause)
	f.markOverlayStale()
	return fmt.Errorf("%w: %w", errJournalBehind, cause)
}

// isUnsynced reports whether err means that a write is visible but may not be durable.
func isUnsynced(err error) bool { return crm.CodeOf(err) == crm.CodeUnsynced }

// errNothingToWrite rolls back a transaction that has nothing to write.
var errNothingToWrite = errors.New("nothing to write")

// membership implements [Replica.Membership].
func (f *files) membership() (membership *serving.Membership, err error) {
	err = f.base.View(func(tx *store.Tx) error {
		membership, err = f.members.At(tx)
		return err
	})
	return membership, err
}

// lastSeq reads the Seq of the newest local mutation from the journal. The cached position may not yet
// include a mutation that was already sent.
func (f *files) lastSeq() (seq crm.Seq, err error) {
	err = f.journal.View(func(j *store.JournalTx) error {
		id, err := j.Identity()
		seq = id.NextSeq - 1
		return err
	})
	return seq, err
}

// minShrinkBytes is the amount of free space below which the journal is not shrunk. That space is reused
// during the next outage.
const minShrinkBytes = 16 << 20

// shrinkJournal releases the free space that an outage left in the journal.
func (f *files) shrinkJournal() error {
	if f.journal.Stats().Bytes < minShrinkBytes {
		return nil
	}
	if err := f.journal.Checkpoint(); err != nil { // deletions free their pages only then
		return err
	}
	if s := f.journal.Stats(); s.FreeBytes < minShrinkBytes || s.FreeBytes < s.Bytes/2 {
		return nil
	}
	return f.journal.Compact()
}

// compact rewrites both files without their free pages.
func (f *files) compact() error {
	if err := f.base.Compact(); err != nil {
		return err
	}
	return f.journal.Compact()
}
