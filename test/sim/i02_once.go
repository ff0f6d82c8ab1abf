package sim

import (
	"fmt"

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
	for _, r := range s.Base {
		if r.Entity != catalog.Contact {
			continue
		}
		if got, want := r.Value(counterField).Int(), t.expectedCounter(keyOf(r), s.Rev); got != want {
			return fmt.Errorf("at node %d, rev %d contact %s has counter %d, but the committed edits add up to %d", s.Disk.Node, s.Rev, r.ID, got, want)
		}
	}
	return nil
}

// expectedCounter returns the expected value of a counter at rev, computed from the committed edits.
func (t *Timeline) expectedCounter(k store.RecordKey, rev crm.Rev) (sum int64) {
	if rev < t.StartRev && t.parent != nil {
		return t.parent.expectedCounter(k, rev)
	}
	if r := t.State(k, t.StartRev); r != nil {
		sum = r.Value(counterField).Int()
	}
	for i := range t.Decisions {
		d := &t.Decisions[i]
		if d.Rev > rev || d.Outcome.Kind == crm.Rejected {
			continue
		}
		before := t.State(k, d.Rev-1)
		live := before != nil && !before.Deleted
		for _, op := range d.Mutation.Ops {
			if op.Entity != k.Entity || op.Record != k.ID || t.repeatsUndo(d, op) {
				continue
			}
			live = live || op.Kind == crm.OpCreate || op.Kind == crm.OpRestore
			for _, c := range op.Cells {
				if c.Field == counterField && live && (op.Kind == crm.OpCounterAdd || op.Kind == crm.OpCreate) {
					sum += c.Value.Int()
				}
			}
		}
	}
	return sum
}
