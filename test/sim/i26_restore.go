package sim

import "fmt"

// recommittedAfterRestore checks I26: every branch edit that a restore of the masters lost is committed
// again in the new timeline, exactly once (I02). Edits made at the masters are lost.
func recommittedAfterRestore(h *History) error {
	if h.ConvergedAt == 0 {
		return nil
	}
	for i, t := range h.Timelines[:len(h.Timelines)-1] {
		for j := range t.Decisions {
			d := &t.Decisions[j]
			e := h.Edit(d.Edit)
			if e == nil || d.Rev <= h.Timelines[i+1].StartRev || h.Nodes[d.Node].Role != "replica" || e.Exemption != nil {
				continue
			}
			h.countCase()
			if h.SurvivingDecision(d.Edit) == nil {
				return fmt.Errorf("edit %d was decided at rev %d, the masters were restored to rev %d, "+
					"and it was not decided again", d.Edit, d.Rev, h.Timelines[i+1].StartRev)
			}
		}
	}
	return nil
}
