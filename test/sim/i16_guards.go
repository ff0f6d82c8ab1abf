package sim

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// guardsHeld checks I16: if an edit took effect, each of its guards was true in the state that it was
// applied to. It also checks the consequence that a counter decremented only under a guard never becomes
// negative. Amounts reserved for a site in advance are not covered.
func guardsHeld(h *History) error {
	for t := range h.survivingTimelines() {
		guarded := map[store.RecordKey]bool{}
		for i := range t.Decisions {
			d := &t.Decisions[i]
			if d.Outcome.Kind == crm.Rejected {
				continue
			}
			for _, g := range d.Mutation.Guards {
				h.countCase()
				k := store.RecordKey{Entity: g.Entity, ID: g.Record}
				if !guardHolds(g, t.State(k, d.Rev-1)) {
					return fmt.Errorf("edit %d took effect at rev %d although its guard on %s did not hold", d.Edit, d.Rev, k)
				}
				guarded[k] = true
			}
			for k := range guarded {
				if r := t.State(k, d.Rev); r != nil && r.Value(counterField).Int() < 0 {
					return fmt.Errorf("%s has %d points left at rev %d, after edit %d", k, r.Value(counterField).Int(), d.Rev, d.Edit)
				}
			}
		}
	}
	return nil
}

func guardHolds(g crm.Guard, r *crm.Record) bool {
	live := r != nil && !r.Deleted
	if g.Kind == crm.GuardAbsent {
		return !live
	}
	if !live {
		return false
	}
	v := r.Value(g.Field)
	switch g.Kind {
	case crm.GuardExists:
		return true
	case crm.GuardEquals:
		return v.Equal(g.Value)
	case crm.GuardAtLeast:
		return !v.IsNull() && crm.Compare(v, g.Value) >= 0
	case crm.GuardAtMost:
		return !v.IsNull() && crm.Compare(v, g.Value) <= 0
	}
	return false
}
