package replica

import (
	"errors"

	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/replica/internal/rebase"
	"github.com/tradepost-crm/tradepost/store"
)

// markOverlayStale records that the overlay was not updated after a base change. The changed keys are not
// kept, so the next rebase is a full one.
func (f *files) markOverlayStale() {
	f.overlayStale.Store(true)
}

func (f *files) isOverlayStale() bool { return f.overlayStale.Load() }

// withStaleOverlayFlag clears overlayStale and calls fn with its previous value, which says whether a full
// rebase is required. If fn fails with an error other than errNothingToWrite, the flag is restored.
func (f *files) withStaleOverlayFlag(fn func(fullRebase bool) error) error {
	fullRebase := f.overlayStale.Swap(false)
	err := fn(fullRebase)
	if fullRebase && err != nil && !errors.Is(err, errNothingToWrite) {
		f.markOverlayStale()
	}
	return err
}

// newRebaser returns a Rebaser that decides mutations as the masters will for this site.
func (f *files) newRebaser(j *store.JournalTx, tx *store.Tx) (*rebase.Rebaser, error) {
	rd, err := store.NewReader(tx, j)
	if err != nil {
		return nil, err
	}
	g, err := f.currentGrants(j, tx, rd)
	if err != nil {
		return nil, err
	}
	env := decide.Env{Site: g.site, Home: g.home, Writable: g.writable, Business: f.cfg.Business}
	if env.Lineage, err = tx.Lineage(); err != nil {
		return nil, err
	}
	return rebase.New(j, tx, rd, env), nil
}

// isOverlayCurrent reports whether the journal was last updated for the base as it is now, at position p.
func (f *files) isOverlayCurrent(p position) (current bool) {
	err := f.viewBoth(func(j *store.JournalTx, tx *store.Tx) error {
		rb, err := f.newRebaser(j, tx)
		if err != nil {
			return err
		}
		for _, err := range j.Tail(p.decidedSeq) { // confirmed, but not decided according to the base
			return err
		}
		decided, err := rebase.Pending(j, 0, p.decidedSeq)
		current = len(decided) == 0 && rb.IsCurrent() && j.OverlayIntact()
		return err
	})
	return current && err == nil // the rebase handles any error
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

// rebuildOverlay rebuilds the overlay from the outbox.
func (f *files) rebuildOverlay() error {
	f.markOverlayStale()
	return f.withStaleOverlayFlag(func(bool) error {
		return f.journal.Update(func(j *store.JournalTx) error {
			return f.base.View(func(tx *store.Tx) error {
				if rev, err := tx.Rev(); err != nil || rev == 0 {
					return err
				}
				rb, err := f.newRebaser(j, tx)
				if err != nil {
					return err
				}
				return rb.Rebuild()
			})
		})
	})
}
