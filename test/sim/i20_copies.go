package sim

import (
	"fmt"
	"slices"
)

// noEditDroppedAsDuplicate checks I20: if a node reports an edit as committed, then that edit was
// committed, and not a different one with the same sequence number. The two can differ after a disk is
// rolled back or cloned.
func noEditDroppedAsDuplicate(h *History) error {
	for _, reported := range h.ReportedOutcomes {
		h.countCase()
		if e := h.Edit(reported.Edit); reported.Decided && e.Exemption == nil && h.SurvivingDecision(reported.Edit) == nil {
			return fmt.Errorf("%s reports edit %d as committed with sequence number %d, but the masters never committed it",
				h.diskName(reported.Disk), reported.Edit, reported.Seq)
		}
	}
	return checkEach(h, h.Positions, func(p Position) error { return p.checkCommittedEdit(h) })
}

// checkCommittedEdit checks the same during the run, because a later thaw can correct the node's mistake.
func (p Position) checkCommittedEdit(h *History) error {
	decided := func(t *Timeline) bool {
		d := t.DecisionFor(p.CommittedEdit)
		return d != nil && d.At <= p.At
	}
	if p.CommittedEdit == 0 || slices.ContainsFunc(h.Timelines, decided) {
		return nil
	}
	return fmt.Errorf("%s %s shows edit %d as committed before the masters have it",
		h.diskName(p.Disk), formatTime(p.At), p.CommittedEdit)
}
