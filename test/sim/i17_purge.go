package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// purgedDataGone checks I17: after a replica's purge receipt is committed, none of its files contains text
// that an edit wrote only to records that the node must not hold. The files are searched byte by byte,
// including free pages. A match may be left over from an earlier purge, and a leak can be missed if its
// page was reused.
func purgedDataGone(h *History) error {
	return checkEach(h, h.Purges, func(p Purge) error { return p.checkNoLeaks(h) })
}

func purgedDataGoneLast(h *History) error {
	return checkLast(h.Purges, func(p Purge) error { return p.checkNoLeaks(h) })
}

func (p Purge) checkNoLeaks(h *History) error {
	for _, e := range p.Found {
		h.countCase()
		if p.Allowed[e] {
			continue
		}
		err := fmt.Errorf("%s confirmed its purges, but %s %q is in its %s: edit %d wrote it into %s, which the node must not hold",
			h.diskName(p.Disk), formatTime(p.At), e.Canary(), strings.Join(p.FilesByEdit[e], " and "), e, h.describeTargets(e))
		interrupted := !h.Edit(e).Acked && h.SurvivingDecision(e) == nil
		if err := h.unless(exemptTornEdit.when(interrupted), err); err != nil {
			return err
		}
	}
	return nil
}

// affectsHeldRecord reports whether an op of an edit concerns a record that a node holds at rev. That is
// either the op's own record or any record of the entity into which a merge copied the edit's text,
// because the text stays in that record's history after an unmerge. A merged record counts as held if its
// survivor is held.
func (t *Timeline) affectsHeldRecord(e EditID, op crm.Op, rev crm.Rev, held map[store.RecordKey]*crm.Record) bool {
	heldRecord := func(k store.RecordKey) *crm.Record {
		if survivor := t.survivorOf(crm.Op{Entity: k.Entity, Record: k.ID}, rev); !survivor.IsZero() {
			k.ID = survivor
		}
		return held[k]
	}
	if heldRecord(recordOf(op)) != nil {
		return true
	}
	for timeline, lastRev := t, rev; timeline != nil; timeline, lastRev = timeline.parent, timeline.StartRev {
		hadCanary := func(r *crm.Record) bool { return r.Stamp.Rev <= lastRev && hasText(r, e.Canary()) }
		for _, k := range timeline.keys[op.Entity] {
			if r := heldRecord(k); r != nil && !r.Merged() && slices.ContainsFunc(timeline.States[k], hadCanary) {
				return true
			}
		}
	}
	return false
}

func hasText(r *crm.Record, text string) bool {
	return slices.ContainsFunc(r.Cells, func(c crm.Cell) bool { return c.Value.Str() == text })
}

// describeTargets lists the records that an edit refers to.
func (h *History) describeTargets(e EditID) string {
	var out []string
	for _, op := range h.Edit(e).Ops {
		out = append(out, recordOf(op).String())
	}
	return strings.Join(out, " and ")
}
