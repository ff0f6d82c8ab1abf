package sim

import "fmt"

// ackedSurvives checks I01: whenever a replica opens its files, each edit acknowledged on that disk is in
// the outbox or the tail, or is committed. A rolled-back disk counts as another disk; I04 covers its edits.
func ackedSurvives(h *History) error {
	return checkEach(h, h.Openings, func(o Opening) error { return o.holdsAcked(h) })
}

func ackedSurvivesLast(h *History) error {
	return checkLast(h.Openings, func(o Opening) error { return o.holdsAcked(h) })
}

func (o Opening) holdsAcked(h *History) error {
	for e := range h.acked() {
		if e.Disk != o.Disk || e.At > o.At || e.OpeningsBefore > o.Index || o.JournalEdits[e.ID] {
			continue
		}
		if d := h.SurvivingDecision(e.ID); d == nil || d.At > o.At {
			return fmt.Errorf("edit %d, acknowledged by %s %s, is missing when it restarts %s after %s",
				e.ID, h.diskName(o.Disk), formatTime(e.At), formatTime(o.At), o.StopReason)
		}
	}
	return nil
}

// diskName formats a disk ID for messages.
func (h *History) diskName(d DiskID) string {
	name := h.Nodes[d.Node].Name
	if d.Copy > 0 {
		name += fmt.Sprintf("'s copy %d", d.Copy)
	}
	if d.Rollbacks > 0 {
		name += fmt.Sprintf(" (rolled back %d times)", d.Rollbacks)
	}
	return name
}
