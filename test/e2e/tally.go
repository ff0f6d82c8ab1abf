package e2e

import (
	"crypto/sha256"
	"fmt"
	"slices"
)

// A ContactState is the part of a contact that a worker's edits change.
type ContactState struct {
	Sum  int64 // the counter: the sum of the edits' weights
	Last int64 // the number of the last edit, or 0 if there is none
}

// A Tally verifies that each of a worker's acknowledged edits was applied exactly once. It stores one
// ContactState per contact, regardless of the number of edits.
//
// Edit n, counted from 1, adds Weight(Worker, n) to a contact's counter and writes n to one of its fields.
// The contacts are edited in rotation. A worker starts an edit only when it knows the outcome of the
// previous one, so the expected state of every node is fixed: the sum of the weights of edits 1 to Done,
// and the last edit numbers. A sum of random weights is a multiset hash (Clarke et al., "Incremental
// Multiset Hash Functions", Asiacrypt 2003, MSet-Add). Lost or duplicated edits change it, even if one is
// lost and another is duplicated, unless their weights cancel out. That has a probability of 1 in 2⁴⁰ for
// edits chosen independently of their weights.
//
// Every noteEvery-th edit also creates a record named after the edit, which exposes partially applied
// mutations.
//
// A Tally checks only the states that are passed to it. It cannot detect an edit that was lost or
// duplicated and then repaired before the next check. It does not cover other fields, or edits that were
// never acknowledged or observed, which may or may not be applied.
type Tally struct {
	Worker string
	Done   int64          // edits 1 to Done were applied
	states []ContactState // expected state of each contact
}

// noteEvery is the interval, in edits, at which an edit also creates a note.
const noteEvery = 50

// NewTally returns the Tally of a worker that has made no edits yet.
func NewTally(worker string, contacts int) *Tally {
	return &Tally{Worker: worker, states: make([]ContactState, contacts)}
}

// Weight returns the amount that a worker's edit n adds to a counter. It is between 1 and 2⁴⁰, derived
// with SHA-256.
func Weight(worker string, n int64) int64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%d", worker, n))
	w := int64(0)
	for _, b := range sum[:5] {
		w = w<<8 | int64(b)
	}
	return w + 1
}

// NoteKey returns the key of the note that edit n creates, and whether the edit creates one.
func NoteKey(worker string, n int64) (key string, createsNote bool) {
	return fmt.Sprintf("%s-%d", worker, n), n%noteEvery == 0
}

// ContactIndex returns the index of the contact that edit n changes.
func (t *Tally) ContactIndex(n int64) int { return int((n - 1) % int64(len(t.states))) }

// Next returns the number of the edit to make next, and its weight.
func (t *Tally) Next() (n, weight int64) { return t.Done + 1, Weight(t.Worker, t.Done+1) }

// Advance records that the next edit was applied.
func (t *Tally) Advance() {
	n, weight := t.Next()
	state := &t.states[t.ContactIndex(n)]
	*state = ContactState{state.Sum + weight, n}
	t.Done = n
}

// IncludesNext reports whether got, which has one state per contact, includes the next edit.
func (t *Tally) IncludesNext(got []ContactState) bool {
	n, weight := t.Next()
	i := t.ContactIndex(n)
	return got[i] == ContactState{t.states[i].Sum + weight, n}
}

// Check compares the states of all contacts with the expected ones and describes each mismatch. It returns
// nil if every edit up to Done was applied once.
func (t *Tally) Check(got []ContactState) (violations []string) {
	for i := range t.states {
		if text := t.CheckContact(i, got[i]); text != "" {
			violations = append(violations, text)
		}
	}
	return violations
}

// CheckContact is like Check for one contact. It returns "" if the state matches.
func (t *Tally) CheckContact(contact int, got ContactState) string {
	want := t.states[contact]
	if got == want {
		return ""
	}
	return fmt.Sprintf("%s: contact %d has sum %d, last edit %d, want %d, %d: %s",
		t.Worker, contact, got.Sum, got.Last, want.Sum, want.Last, t.explainMismatch(contact, want.Sum-got.Sum))
}

// explainMismatch explains a difference in a contact's sum. It can identify one lost edit, one duplicated
// edit, or the loss of the last few edits.
func (t *Tally) explainMismatch(contact int, missing int64) string {
	if missing == 0 {
		return "all edits were applied, but out of order"
	}
	tailSum, first := int64(0), int64(0)
	for n := t.states[contact].Last; n > 0; n -= int64(len(t.states)) {
		w := Weight(t.Worker, n)
		switch {
		case w == missing:
			return fmt.Sprintf("edit %d is lost", n)
		case w == -missing:
			return fmt.Sprintf("edit %d is duplicated", n)
		}
		if tailSum += w; tailSum == missing {
			first = n
		}
	}
	if first > 0 {
		return fmt.Sprintf("edits %d to %d are lost", first, t.states[contact].Last)
	}
	if n, w := t.Next(); t.ContactIndex(n) == contact && w == -missing {
		return fmt.Sprintf("edit %d was applied but never made", n)
	}
	return "several edits are lost or duplicated"
}

// CheckNotes compares the keys of the worker's notes on a node with the expected ones and describes each
// mismatch.
func (t *Tally) CheckNotes(keys []string) (violations []string) {
	counts := map[string]int{}
	for _, key := range keys {
		counts[key]++
	}
	for n := int64(noteEvery); n <= t.Done; n += noteEvery {
		key, _ := NoteKey(t.Worker, n)
		if counts[key] != 1 {
			violations = append(violations, fmt.Sprintf("%s: the record of edit %d exists %d times", t.Worker, n, counts[key]))
		}
		delete(counts, key)
	}
	for key := range counts {
		violations = append(violations, fmt.Sprintf("%s: record %s matches no edit", t.Worker, key))
	}
	slices.Sort(violations)
	return violations
}
