package sim

import (
	"cmp"
	"fmt"
)

// neverGoesBack checks I07: within a timeline, a disk's cursor and committed sequence number never
// decrease, except in a re-bootstrap. Its latest sequence number never decreases at all. During a timeline
// switch, readers still see the old timeline while the committed sequence number already comes from the
// new one.
func neverGoesBack(h *History) error {
	previous := map[DiskID]Position{}
	return checkEach(h, h.Positions, func(p Position) error {
		prev, ok := previous[p.Disk]
		previous[p.Disk] = p
		if !ok {
			return nil
		}
		return p.checkProgress(h, prev)
	})
}

func neverGoesBackLast(h *History) error {
	return checkLast(h.Positions, func(p Position) error {
		for i := len(h.Positions) - 2; i >= 0; i-- {
			if prev := h.Positions[i]; prev.Disk == p.Disk {
				return p.checkProgress(h, prev)
			}
		}
		return nil
	})
}

func (p Position) checkProgress(h *History, prev Position) error {
	regression := func(label string, from, to any) error {
		return fmt.Errorf("%s %s: %s went back from %v to %v", h.diskName(p.Disk), formatTime(p.At), label, from, to)
	}
	exemption := cmp.Or(exemptReBootstrap.when(p.BaseEmptied), exemptRestoredMasters.when(p.Timeline != prev.Timeline))
	switch {
	case p.LastSeq < prev.LastSeq:
		return regression("the newest edit", prev.LastSeq, p.LastSeq)
	case p.Rev < prev.Rev:
		return h.unless(exemption, regression("the cursor", prev.Rev, p.Rev))
	case p.CommittedSeq < prev.CommittedSeq:
		exemption = cmp.Or(exemption, exemptRestoredMasters.when(p.SwitchingTimeline))
		return h.unless(exemption, regression("the committed sequence number", prev.CommittedSeq, p.CommittedSeq))
	}
	return nil
}
