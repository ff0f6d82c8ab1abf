package rebase

import (
	"errors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An Incremental updates the journal after a change of the base in several short transactions, so that local
// edits need not wait for all of it. A transaction may run any number of steps.
//
// An overlay record hides the one in the base, so between two steps the overlay is consistent but partly out
// of date. Each step starts from a few changed records or decided mutations and follows the rules of
// [invalidation] to the end. A mutation that reads an outdated record meanwhile has that in its dependency
// keys, and is reapplied by the step that updates the record. The base does not change until the last step.
//
// The size of the steps affects only the cost. Mutations that depend on many changed records would be reapplied by
// every step, so a step that repeats work makes the next one proportionally larger. The repeated work of all but the
// last two steps is then linear in the size of the change.
//
// If a large change leaves few mutations pending, as at the end of a backlog, the first step instead discards the
// overlay and all dependency keys at once, and reapplies those mutations. The other steps then only confirm.
type Incremental struct {
	maxRebuild int // see NewIncremental
	minSize    int
	size       int               // changed records and mutations that the next step starts from
	changed    []store.RecordKey // dependency keys of the base changes that remain; see AppendChangeKeys
	decidedSeq crm.Seq
	reapplyAll bool    // every pending mutation may be affected
	visited    crm.Seq // with reapplyAll, the mutations up to this one have been reapplied

	started      bool
	confirmedSeq crm.Seq                  // the last mutation that a step has confirmed
	matches      map[store.RecordKey]bool // results of matchesOverlay
	reapplied    map[crm.Seq]bool         // by any step so far
}

// keysPerSmallEdit is about how many dependency keys an edit of one record has.
const keysPerSmallEdit = 8

// A Change describes how the base changed.
type Change struct {
	Keys       []store.RecordKey // from [AppendChangeKeys], for every changed record
	DecidedSeq crm.Seq           // the base now includes the local mutations up to this one
	ReapplyAll bool              // settings changed that any decision may depend on
}

// NewIncremental starts a rebase whose steps begin with size changed records and mutations, unless they repeat work.
// size must be positive. A change of more than maxRebuild records and mutations may rebuild the overlay, from the
// equivalent of at most maxRebuild small edits.
func NewIncremental(c Change, size, maxRebuild int) *Incremental {
	return &Incremental{
		maxRebuild: maxRebuild,
		minSize:    size,
		size:       size,
		changed:    c.Keys,
		decidedSeq: c.DecidedSeq,
		reapplyAll: c.ReapplyAll,
		matches:    map[store.RecordKey]bool{},
		reapplied:  map[crm.Seq]bool{},
	}
}

// A ConfirmFunc removes the mutations in (since, last] from the outbox, and returns the dependency keys of each.
type ConfirmFunc func(since, last crm.Seq) ([][]store.RecordKey, error)

// Step runs the next step and reports whether it was the last. If its transaction does not commit, only a
// full rebase can continue. It calls confirm at most once.
func (inc *Incremental) Step(rb *Rebaser, confirm ConfirmFunc) (done bool, err error) {
	rb.decidedSeq = inc.decidedSeq
	if !inc.started {
		inc.started = true
		if err := inc.rebuildIfCheaper(rb); err != nil {
			return false, err
		}
	}
	changed, budget := inc.takeChanged()
	decided, err := firstPending(rb.j, inc.confirmedSeq, inc.decidedSeq, budget)
	if err != nil {
		return false, err
	}
	var confirmed [][]store.RecordKey
	if budget -= len(decided); len(decided) > 0 {
		since := inc.confirmedSeq
		inc.confirmedSeq = decided[len(decided)-1]
		if confirmed, err = confirm(since, inc.confirmedSeq); err != nil {
			return false, err
		}
	}
	deps, err := rb.invalidatedKeys(confirmed, changed, inc.matches)
	if err != nil {
		return false, err
	}
	inv := newInvalidation(rb.j)
	if inc.reapplyAll {
		if budget, err = inc.invalidateNext(rb, inv, budget); err != nil {
			return false, err
		}
	}
	if done = budget > 0; done {
		if err := inv.invalidateRange(readKey(timestampsSubject), 0, maxSeq); err != nil {
			return false, err
		}
	}
	if err := rb.rebaseAffected(inv, deps); err != nil {
		return false, err
	}
	return done, inc.recordReapplied(rb.j, inv.invalid)
}

// rebuildIfCheaper rebuilds the overlay if the change is large and leaves few mutations pending.
func (inc *Incremental) rebuildIfCheaper(rb *Rebaser) error {
	if cheaper, err := inc.isRebuildCheaper(rb.j); !cheaper || err != nil {
		return err
	}
	if !rb.j.OverlayIntact() { // discarding a corrupt record would hide the damage
		return nil
	}
	if err := errors.Join(rb.j.ClearOverlay(), rb.j.UntouchAll()); err != nil {
		return err
	}
	inc.changed, inc.reapplyAll = nil, false
	return rb.reapplyAfter(inc.decidedSeq)
}

// isRebuildCheaper reports whether the change exceeds maxRebuild, while the mutations that stay pending amount to at
// most maxRebuild small edits and half of the change.
func (inc *Incremental) isRebuildCheaper(j *store.JournalTx) (bool, error) {
	decided, err := firstPending(j, 0, inc.decidedSeq, 2*inc.maxRebuild)
	changeSize := len(decided)
	for _, k := range inc.changed {
		if k.Entity != 0 {
			changeSize++
		}
	}
	if changeSize <= inc.maxRebuild || err != nil {
		return false, err
	}
	budget := min(inc.maxRebuild, changeSize/2)
	for e, err := range j.Outbox(inc.decidedSeq) {
		if err != nil {
			return false, err
		}
		keys, err := j.Touched(e.Seq)
		if budget -= max(1, len(keys)/keysPerSmallEdit); budget < 0 || err != nil {
			return false, err
		}
	}
	return true, nil
}

// recordReapplied records the mutations that a step has reapplied, and sets the size of the next step.
func (inc *Incremental) recordReapplied(j *store.JournalTx, seqs map[crm.Seq]bool) error {
	repeatedKeys := 0
	for seq := range seqs {
		if inc.reapplied[seq] {
			keys, err := j.Touched(seq)
			if err != nil {
				return err
			}
			repeatedKeys += len(keys)
		}
		inc.reapplied[seq] = true
	}
	inc.size = max(inc.minSize, repeatedKeys/keysPerSmallEdit)
	return nil
}

// takeChanged returns the keys of the next changed records, and the part of a step that they leave unused.
func (inc *Incremental) takeChanged() (keys []store.RecordKey, budget int) {
	n := 0
	for budget = inc.size; n < len(inc.changed); n++ {
		if inc.changed[n].Entity == 0 {
			continue
		}
		if budget == 0 {
			break
		}
		budget--
	}
	keys, inc.changed = inc.changed[:n], inc.changed[n:]
	return keys, budget
}

// invalidateNext invalidates the next pending mutations that no step has reapplied, and returns the unused
// budget.
func (inc *Incremental) invalidateNext(rb *Rebaser, inv *invalidation, budget int) (int, error) {
	seqs, err := firstPending(rb.j, inc.visited, maxSeq, budget)
	for _, seq := range seqs {
		if inc.visited = seq; !inc.reapplied[seq] {
			inv.invalidate(seq)
		}
	}
	return budget - len(seqs), err
}
