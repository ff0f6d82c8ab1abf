package sim

import (
	"cmp"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// trimIsSafe checks I21: the masters never trim a tombstone or move-out marker that an active replica still
// needs. A replica needs those above its cursor, and those above the base revision of any pending edit.
//
// The check uses each replica's actual cursor, but only the base revisions that were reported in the Raft
// log. So a tombstone may be trimmed while a user still has the deleted record open. The masters reject an
// edit to that record, and I04 checks that the rejection is reported.
func trimIsSafe(h *History) error {
	return checkEach(h, h.Trims, func(t Trim) error { return t.checkSafe(h) })
}

func trimIsSafeLast(h *History) error {
	return checkLast(h.Trims, func(t Trim) error { return t.checkSafe(h) })
}

func (t Trim) checkSafe(h *History) error {
	return cmp.Or(t.checkNeeds(h, t.Needs), h.unless(exemptTrimBehindCopiedDisk, t.checkNeeds(h, t.CopiesNeed)))
}

func (t Trim) checkNeeds(h *History, needs map[crm.NodeID]crm.Rev) error {
	for n, need := range needs {
		if t.Rev > need {
			return fmt.Errorf("%s everything up to rev %d was trimmed but %s needs everything after rev %d", formatTime(t.At), t.Rev, h.Nodes[n].Name, need)
		}
	}
	return nil
}
