package sim

import (
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// takesEffectOnce checks I02: no edit is committed twice, and every counter equals its initial value plus
// the deltas of the edits that were not rejected. An effect could also be duplicated without a second
// decision, if a batch were applied again. The sum detects that independently of the digests.
func takesEffectOnce(h *History) error {
	decisionCounts := map[EditID]int{}
	for t, lastRev := range h.survivingTimelines() {
		for i := range t.Decisions {
			d := &t.Decisions[i]
			if d.Rev > lastRev || d.Edit == 0 {
				continue
			}
			h.countCase()
			if decisionCounts[d.Edit]++; decisionCounts[d.Edit] > 1 {
				return fmt.Errorf("edit %d is decided again at rev %d", d.Edit, d.Rev)
			}
		}
	}
	return checkEach(h, h.Snapshots, func(s *Snapshot) error { return s.checkCounters(h.Timeline(s.Timeline)) })
}

// counterField is the field of contacts that edits add to.
const counterField crm.FieldID = 38

func (s *Snapshot) checkCounters(t *Timeline) error {
	if len(s.Base) == 0 { // a base that has not bootstrapped is on no timeline
		return nil
	}
	counters := t.expectedCounters(s.Rev)
	for _, r := range s.Base {
		if r.Entity != catalog.Contact {
			continue
		}
		if got, want := r.Value(counterField).Int(), counters.shown(r.ID); got != want {
			return fmt.Errorf("at node %d, rev %d contact %s has counter %d, but the committed edits add up to %d", s.Disk.Node, s.Rev, r.ID, got, want)
		}
	}
	return nil
}

// A counterModel computes the counters of contacts from the committed edits. A merge moves the merged
// contact's sum to the survivor, which also receives its later deltas. An unmerge moves that sum back.
type counterModel struct {
	first      *Timeline                     // has the initial values
	deltas     map[crm.RecordID]int64        // for a merged contact, as of its merge
	mergedInto map[crm.RecordID]crm.RecordID // the merges in effect
}

// expectedCounters returns the counters at rev.
func (t *Timeline) expectedCounters(rev crm.Rev) *counterModel {
	m := &counterModel{t, map[crm.RecordID]int64{}, map[crm.RecordID]crm.RecordID{}}
	if t.parent != nil {
		m = t.parent.expectedCounters(min(rev, t.StartRev))
	}
	for i := range t.Decisions {
		if d := &t.Decisions[i]; d.Rev <= rev && d.Outcome.Kind != crm.Rejected {
			m.apply(t, d)
		}
	}
	return m
}

func (m *counterModel) apply(t *Timeline, d *Decision) {
	for id := range d.contactMerges(crm.StatusUndone) {
		if into, ok := m.mergedInto[id]; ok {
			m.deltas[into] -= m.sum(id)
			delete(m.mergedInto, id)
		}
	}
	revived := map[crm.RecordID]bool{}
	for _, op := range d.Mutation.Ops {
		if op.Entity != catalog.Contact || t.repeatsUndo(d, op) {
			continue
		}
		id := m.survivor(op.Record)
		revived[id] = revived[id] || op.Kind == crm.OpCreate || op.Kind == crm.OpRestore
		before := t.State(store.RecordKey{Entity: op.Entity, ID: id}, d.Rev-1)
		live := revived[id] || before != nil && !before.Deleted
		for _, c := range op.Cells {
			if c.Field == counterField && live && (op.Kind == crm.OpCounterAdd || op.Kind == crm.OpCreate) {
				m.deltas[id] += c.Value.Int()
			}
		}
	}
	for id, into := range d.contactMerges(crm.StatusMerged) {
		if _, ok := m.mergedInto[id]; !ok {
			m.deltas[m.survivor(into)] += m.sum(id)
			m.mergedInto[id] = into
		}
	}
}

// survivor follows the merges of a contact. It returns id if there are none.
func (m *counterModel) survivor(id crm.RecordID) crm.RecordID {
	for range len(m.mergedInto) {
		if into, ok := m.mergedInto[id]; ok {
			id = into
		}
	}
	return id
}

// sum returns a contact's initial value plus its deltas.
func (m *counterModel) sum(id crm.RecordID) int64 {
	sum := m.deltas[id]
	if r := m.first.State(store.RecordKey{Entity: catalog.Contact, ID: id}, m.first.StartRev); r != nil {
		sum += r.Value(counterField).Int()
	}
	return sum
}

// shown returns the value that a contact's record must have. The tombstone of a merged contact has none.
func (m *counterModel) shown(id crm.RecordID) int64 {
	if _, ok := m.mergedInto[id]; ok {
		return 0
	}
	return m.sum(id)
}

// contactMerges yields the merged contact and the survivor of each merge record that d writes with the given status.
func (d *Decision) contactMerges(status string) iter.Seq2[crm.RecordID, crm.RecordID] {
	return func(yield func(id, into crm.RecordID) bool) {
		for _, r := range d.Writes {
			if r.Entity != crm.EntityMerge || r.Value(crm.MergeEntity).Str() != "contact" || r.Value(crm.MergeStatus).Str() != status {
				continue
			}
			// An invalid ID becomes the zero ID, so that the contact's counter fails the check.
			id, _ := crm.ParseRecordID(r.Value(crm.MergeRecord).Str())
			into, _ := crm.ParseRecordID(r.Value(crm.MergeInto).Str())
			if !yield(id, into) {
				return
			}
		}
	}
}
