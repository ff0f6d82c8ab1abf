package sim

import "fmt"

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
	return nil
}
