package replica

import (
	"cmp"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica/internal/rebase"
	"github.com/tradepost-crm/tradepost/store"
)

// defaultSliceSize is the default of Config.SliceSize.
const defaultSliceSize = 256

// stepsPerSlice is how many times a full slice checks for a waiting edit.
const stepsPerSlice = 32

// slicesPerRebuild limits the pending edits from which a large change rebuilds the overlay, because local edits wait
// for that. It leaves room for the edits that a busy branch makes while the change is written to the base.
const slicesPerRebuild = 4

// switchTimeline applies a change that completes a timeline switch, and updates the journal with it.
func (c *change) switchTimeline() error {
	err := c.files.withStaleOverlayFlag(func(bool) error {
		return c.files.updateBoth(c.apply, func(j *store.JournalTx, tx *store.Tx) error {
			c.clock.Observe(c.newestHLC)
			return c.syncJournalIn(j, tx)
		})
	})
	c.files.barrier.switchBlocked.Store(crm.CodeOf(err) == crm.CodeCorrupt && !errors.Is(err, errJournalBehind))
	return err
}

// syncJournal updates the HLC and the journal to match the base.
func (c *change) syncJournal() error {
	c.clock.Observe(c.newestHLC)
	err := c.repairer.tolerateCorruption(c.rebaseJournal())
	if crm.CodeOf(err) == crm.CodeDiskFull {
		return c.files.markJournalBehind(err)
	}
	return err
}

// rebaseJournal updates the journal after a change to the base. It checks for pending edits only once it
// holds the journal lock, because a concurrent edit may have been validated against the old base.
func (c *change) rebaseJournal() error {
	err := c.files.withStaleOverlayFlag(func(overlayStale bool) error {
		c.fullRebase = c.fullRebase || overlayStale
		inc := c.newIncrementalRebase()
		for first, done := true, false; !done; first = false {
			c.files.journal.Throttle()
			err := c.files.journal.Update(func(j *store.JournalTx) error {
				if n, err := j.Pending(); err != nil || n == 0 && !j.HasOverlay() && !c.replacesBase() && first {
					return cmp.Or(err, errNothingToWrite)
				}
				return c.files.base.View(func(tx *store.Tx) (err error) {
					if done = c.fullRebase || c.replacesBase(); done {
						return c.syncJournalIn(j, tx)
					}
					done, err = c.syncSlice(j, tx, inc)
					return err
				})
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, errNothingToWrite) {
		return nil
	}
	return err
}

func (c *change) newIncrementalRebase() *rebase.Incremental {
	changed := rebase.Change{Keys: c.changedKeys, DecidedSeq: c.batch.DecidedSeq, ReapplyAll: c.reapplyAll}
	return rebase.NewIncremental(changed, c.stepSize(), slicesPerRebuild*c.cfg.SliceSize)
}

func (c *change) stepSize() int { return max(1, c.cfg.SliceSize/stepsPerSlice) }

// syncSlice runs one slice of a rebase in the given transactions, and reports whether it was the last. A slice
// ends early if a local edit is waiting.
func (c *change) syncSlice(j *store.JournalTx, tx *store.Tx, inc *rebase.Incremental) (done bool, err error) {
	for used := c.stepSize(); ; used += c.stepSize() {
		if done, err = c.syncStep(j, tx, inc); done || err != nil || used >= c.cfg.SliceSize || j.BlocksAWriter() {
			return done, err
		}
	}
}

func (c *change) syncStep(j *store.JournalTx, tx *store.Tx, inc *rebase.Incremental) (done bool, err error) {
	rb, err := c.files.newRebaser(j, tx)
	if err != nil {
		return false, err
	}
	var confirmed confirmation
	done, err = inc.Step(rb, func(since, last crm.Seq) (_ [][]store.RecordKey, err error) {
		confirmed, err = confirm(j, tx, c.cfg.ID.Node, since, last, c.batch.To)
		return confirmed.keys, err
	})
	if err != nil {
		return false, err
	}
	c.needsCompaction = c.needsCompaction || confirmed.needsCompaction
	if err := c.files.redactConfirmedRejections(j, tx, confirmed.seqs); err != nil || !done {
		return false, err
	}
	if err := c.redactRejections(j, tx); err != nil {
		return false, err
	}
	return true, rb.MarkCurrent()
}

// syncJournalIn confirms the decided mutations and rebuilds the overlay, in the given transactions.
func (c *change) syncJournalIn(j *store.JournalTx, tx *store.Tx) error {
	rb, err := c.files.newRebaser(j, tx)
	if err != nil {
		return err
	}
	confirmed, err := confirm(j, tx, c.cfg.ID.Node, 0, c.batch.DecidedSeq, c.batch.To)
	if err != nil {
		return err
	}
	c.needsCompaction = c.needsCompaction || confirmed.needsCompaction
	if c.replacesBase() {
		if _, err := reopenUndecided(j, c.batch.DecidedSeq, c.batch.To); err != nil {
			return err
		}
	}
	if err := c.redactRejections(j, tx); err != nil {
		return err
	}
	return rb.Rebuild()
}

// redactRejections redacts the confirmed mutations that the change rejects for their territory.
func (c *change) redactRejections(j *store.JournalTx, tx *store.Tx) error {
	outcomes, err := c.ownOutcomes(tx)
	if err != nil {
		return err
	}
	return redactTerritoryRejections(j, outcomes)
}

// ownOutcomes returns the outcomes of this node's mutations, except those that were accepted unchanged. If
// earlier parts of the catch-up were already written, it reads the outcomes from the base.
func (c *change) ownOutcomes(tx *store.Tx) ([]crm.Outcome, error) {
	self := c.cfg.ID.Node
	if !c.hasEarlierParts {
		return slices.DeleteFunc(slices.Clone(c.outcomes), func(o crm.Outcome) bool { return o.Node != self }), nil
	}
	var outcomes []crm.Outcome
	for o, err := range tx.Outcomes(self, 0) {
		if err != nil {
			return nil, err
		}
		if o.Rev > c.batch.From {
			outcomes = append(outcomes, o)
			c.needsCompaction = c.needsCompaction || o.Code == crm.CodeTerritory
		}
	}
	return outcomes, nil
}
