package sim

import (
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// maxDelayAfterRejection limits how long the edits queued behind a rejected edit may take to commit,
// counted from the rejection or the last fault.
const maxDelayAfterRejection = 3 * time.Minute

// rejectionDoesNotBlock checks I22: an edit queued behind a rejected one is committed within
// maxDelayAfterRejection. The time counts from the latest of the rejection, the edit's acknowledgment, the
// end of the faults and the thaw of its disk.
func rejectionDoesNotBlock(h *History) error {
	for e := range h.acked() {
		if e.Exemption != nil {
			continue
		}
		h.countCase()
		d, from := h.SurvivingDecision(e.ID), max(e.At, h.FaultsClearedAt)
		for _, r := range h.Refusals {
			if r.Disk == e.Disk {
				from = max(from, r.LiftedAt)
			}
		}
		for t := range h.survivingTimelines() {
			for i := range t.Decisions {
				rejected := &t.Decisions[i]
				if rejected.Outcome.Kind != crm.Rejected || rejected.Node != e.Node || rejected.Seq >= e.Seq {
					continue
				}
				deadline := max(rejected.At, from) + maxDelayAfterRejection
				if d == nil && h.ConvergedAt != 0 || d != nil && d.At > deadline {
					return fmt.Errorf("edit %d, %s behind edit %d, which was rejected %s, is not decided by %s",
						e.ID, formatTime(e.At), rejected.Edit, formatTime(rejected.At), deadline)
				}
			}
		}
	}
	return nil
}
