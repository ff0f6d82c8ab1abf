package replica

import (
	"maps"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// defaultSliceSize is the default of Config.SliceSize.
const defaultSliceSize = 256

// stepsPerSlice is how many times a full slice checks for a waiting edit.
const stepsPerSlice = 32

// A slicedRebase updates the journal after a change of the base in several short transactions, so that local
// edits need not wait for all of it. Each transaction, called a slice, runs steps until an edit is waiting.
//
// An overlay record hides the one in the base, so between two steps the overlay is consistent but partly out
// of date. Each step starts from a few changed records or decided mutations and follows the rules of
// [invalidation] to the end. A mutation that reads an outdated record meanwhile has that in its dependency
// keys, and is reapplied by the step that updates the record. The base does not change until the last slice.
type slicedRebase struct {
	size       int               // changed records and mutations that one step starts from
	changed    []store.RecordKey // dependency keys of the base changes that remain; see appendChangeKeys
	decidedSeq crm.Seq
	rev        crm.Rev
	reapplyAll bool    // every pending mutation may be affected
	visited    crm.Seq // with reapplyAll, the mutations up to this one have been reapplied

	confirmedSeq crm.Seq // the last mutation that a slice has confirmed
	started      bool
	matches      map[store.RecordKey]bool // results of matchesOverlay
	reapplied    map[crm.Seq]bool         // kept only with reapplyAll
}

func (c *change) newSlicedRebase() *slicedRebase {
	return &slicedRebase{
		size:       max(1, c.r.cfg.SliceSize/stepsPerSlice),
		changed:    c.changedKeys,
		decidedSeq: c.batch.DecidedSeq,
		rev:        c.batch.To,
		reapplyAll: c.reapplyAll,
		matches:    map[store.RecordKey]bool{},
		reapplied:  map[crm.Seq]bool{},
	}
}

// step runs the next step and reports whether it was the last. If its transaction does not commit, only a
// full rebase can continue.
func (s *slicedRebase) step(f *rebaser) (done bool, err error) {
	s.started, f.decidedSeq, f.confirmedSeq = true, s.decidedSeq, s.confirmedSeq
	changed, budget := s.takeChanged()
	decided, err := f.firstPending(s.confirmedSeq, s.decidedSeq, budget)
	if err != nil {
		return false, err
	}
	var confirmed [][]store.RecordKey
	if budget -= len(decided); len(decided) > 0 {
		s.confirmedSeq = decided[len(decided)-1]
		if confirmed, err = f.confirm(s.confirmedSeq, s.rev); err != nil {
			return false, err
		}
	}
	deps, err := f.invalidatedKeys(confirmed, changed, s.matches)
	if err != nil {
		return false, err
	}
	inv := newInvalidation(f.j)
	if s.reapplyAll {
		if budget, err = s.invalidateNext(f, inv, budget); err != nil {
			return false, err
		}
	}
	if done = budget > 0; done {
		if err := inv.invalidateRange(readKey(catchAllSubject), 0, maxSeq); err != nil {
			return false, err
		}
	}
	if err := f.rebaseAffected(inv, deps); err != nil {
		return false, err
	}
	if s.reapplyAll {
		maps.Copy(s.reapplied, inv.invalid)
	}
	return done, nil
}

// takeChanged returns the keys of the next changed records, and the part of a step that they leave unused.
func (s *slicedRebase) takeChanged() (keys []store.RecordKey, budget int) {
	n := 0
	for budget = s.size; n < len(s.changed); n++ {
		if s.changed[n].Entity == 0 {
			continue
		}
		if budget == 0 {
			break
		}
		budget--
	}
	keys, s.changed = s.changed[:n], s.changed[n:]
	return keys, budget
}

// invalidateNext invalidates the next pending mutations that no slice has reapplied, and returns the unused
// budget.
func (s *slicedRebase) invalidateNext(f *rebaser, inv *invalidation, budget int) (int, error) {
	seqs, err := f.firstPending(s.visited, maxSeq, budget)
	for _, seq := range seqs {
		if s.visited = seq; !s.reapplied[seq] {
			inv.invalidate(seq)
		}
	}
	return budget - len(seqs), err
}
