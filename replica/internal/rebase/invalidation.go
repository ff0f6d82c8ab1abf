package rebase

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An invalidation uses the dependency keys of earlier decisions to find the pending mutations that must be
// reapplied after the base changes.
//
// The overlay must equal the result of applying the whole outbox to the base. A decision is a function of
// what it reads. A mutation that is not reapplied is therefore correct if every subject that it read is
// unchanged at its position in Seq order. A reapplied mutation is correct if it reads each subject as left
// by the base and the earlier mutations, with no effect of later ones, even though the overlay stores only
// each record's last state. Four rules ensure this:
//
//  1. If the base or a confirmed mutation changed a subject, reapply all its readers.
//
//  2. If a reapplied mutation writes a subject, or did before, reapply all later readers.
//
//  3. If a reapplied mutation reads a subject, or did before, reapply all later writers, because it must
//     not see their writes.
//
//  4. If the base, a confirmed mutation or a reapplied mutation wrote a record, reapply all its writers.
//     The record is dropped from the overlay first, and they had read it.
//
// By induction over Seq, each decision then equals that of a full rebase. Two reads of a subject do not
// invalidate each other. Neither do two writes without a read: a record that joins a set does not read the
// other members.
//
// The new read and write sets of a decision are known only after it runs. They are therefore followed too,
// and the process repeats if they invalidate more mutations. It terminates because the set only grows.
type invalidation struct {
	j             *store.JournalTx
	invalid       map[crm.Seq]bool            // mutations to reapply
	recordsToDrop map[store.RecordKey]bool    // records to drop from the overlay first
	firstChange   map[store.RecordKey]crm.Seq // write key → earliest Seq that may have changed the subject; 0 for the base
	firstRead     map[store.RecordKey]crm.Seq // write key → earliest reapplied Seq that reads the subject
	unfollowed    []crm.Seq                   // invalid mutations whose dependency keys have not been examined yet
}

func newInvalidation(j *store.JournalTx) *invalidation {
	return &invalidation{
		j:             j,
		invalid:       map[crm.Seq]bool{},
		recordsToDrop: map[store.RecordKey]bool{},
		firstChange:   map[store.RecordKey]crm.Seq{},
		firstRead:     map[store.RecordKey]crm.Seq{},
	}
}

// followInitialKeys invalidates the mutations affected by changes that did not come from pending
// mutations. It ignores read keys.
func (inv *invalidation) followInitialKeys(deps []store.RecordKey) error {
	for _, k := range deps {
		if k.Entity == 0 && !isWriteKey(k) {
			continue
		}
		if err := inv.followKey(k, 0); err != nil {
			return err
		}
	}
	return inv.followInvalidated()
}

// followInvalidated invalidates the mutations that depend on already invalidated ones, until no more are
// found.
func (inv *invalidation) followInvalidated() error {
	for len(inv.unfollowed) > 0 {
		seq := inv.unfollowed[len(inv.unfollowed)-1]
		inv.unfollowed = inv.unfollowed[:len(inv.unfollowed)-1]
		deps, err := inv.j.Touched(seq)
		if err != nil {
			return err
		}
		if err := inv.followKeys(seq, slices.Values(deps)); err != nil {
			return err
		}
	}
	return nil
}

// followKeys calls followKey for each of the old or new dependency keys of a reapplied mutation.
func (inv *invalidation) followKeys(seq crm.Seq, deps func(func(store.RecordKey) bool)) error {
	for k := range deps {
		if err := inv.followKey(k, seq); err != nil {
			return err
		}
	}
	return nil
}

// followKey invalidates the mutations affected by one dependency key of mutation seq, or of the base if
// seq is 0.
func (inv *invalidation) followKey(k store.RecordKey, seq crm.Seq) error {
	switch {
	case k.Entity != 0:
		return inv.markWritten(k)
	case isWriteKey(k):
		return inv.markChanged(k, seq)
	default:
		return inv.markRead(writeKey(k.ID), seq)
	}
}

// markWritten marks the record to be dropped from the overlay (rule 4).
func (inv *invalidation) markWritten(k store.RecordKey) error {
	if inv.recordsToDrop[k] {
		return nil
	}
	inv.recordsToDrop[k] = true
	return inv.invalidateRange(k, 0, maxSeq)
}

// markChanged records that the subject may have changed from seq on (rules 1 and 2).
func (inv *invalidation) markChanged(k store.RecordKey, seq crm.Seq) error {
	if upto := updateEarliest(inv.firstChange, k, seq); seq < upto {
		return inv.invalidateRange(readKey(k.ID), seq, upto)
	}
	return nil
}

// markRead records that seq reads the subject (rule 3).
func (inv *invalidation) markRead(k store.RecordKey, seq crm.Seq) error {
	if upto := updateEarliest(inv.firstRead, k, seq); seq < upto {
		return inv.invalidateRange(k, seq, upto)
	}
	return nil
}

// updateEarliest records seq if it is the earliest for the subject, and returns the previous earliest Seq.
func updateEarliest(earliest map[store.RecordKey]crm.Seq, k store.RecordKey, seq crm.Seq) crm.Seq {
	previous, known := earliest[k]
	if !known {
		previous = maxSeq
	}
	earliest[k] = min(previous, seq)
	return previous
}

// invalidateRange invalidates the mutations in (since, upto] that have the dependency key k.
func (inv *invalidation) invalidateRange(k store.RecordKey, since, upto crm.Seq) error {
	for seq, err := range inv.j.PendingFor(k, since) {
		if err != nil {
			return err
		}
		if seq > upto {
			return nil
		}
		inv.invalidate(seq)
	}
	return nil
}

func (inv *invalidation) invalidate(seq crm.Seq) {
	if !inv.invalid[seq] {
		inv.invalid[seq] = true
		inv.unfollowed = append(inv.unfollowed, seq)
	}
}

// rebaseAffected reapplies the mutations in inv and those affected by the given keys, and leaves the rest of
// the overlay unchanged.
func (rb *Rebaser) rebaseAffected(inv *invalidation, deps []store.RecordKey) error {
	if err := inv.followInitialKeys(deps); err != nil {
		return err
	}
	for {
		countBefore := len(inv.invalid)
		if err := rb.reapplyInvalidated(inv); err != nil || len(inv.invalid) == countBefore {
			return err
		}
	}
}

// reapplyInvalidated reapplies the mutations in inv and follows their new dependency keys.
func (rb *Rebaser) reapplyInvalidated(inv *invalidation) error {
	for k := range inv.recordsToDrop {
		if err := rb.j.DropOverlay(rb.view.Schema(), k.Entity, k.ID); err != nil {
			return err
		}
	}
	for _, seq := range slices.Sorted(maps.Keys(inv.invalid)) {
		if err := rb.reapply(seq); err != nil {
			return err
		}
		if err := inv.followKeys(seq, maps.Keys(rb.view.dependencyKeys())); err != nil {
			return err
		}
	}
	return inv.followInvalidated()
}
