package sim

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// outboxKept checks I23: an edit that was pending during a re-bootstrap, or was made under an older
// schema, is committed like any other. A newer schema is no reason to reject it, because schemas only
// grow.
func outboxKept(h *History) error {
	if h.ConvergedAt == 0 {
		return nil
	}
	for e := range h.acked() {
		h.countCase()
		d := h.SurvivingDecision(e.ID)
		if d == nil {
			if pos, ok := h.baseEmptiedAfter(e); ok && e.Exemption == nil {
				return fmt.Errorf("edit %d was pending when %s started a re-bootstrap %s, and was never decided", e.ID, h.diskName(e.Disk), formatTime(pos.At))
			}
			continue
		}
		hasOlderSchema := d.Mutation.Schema < h.schemaAt(d)
		if c := d.Outcome.Code; hasOlderSchema && (c == crm.CodeUnknownEntity || c == crm.CodeUnknownField || c == crm.CodeInternal) {
			return fmt.Errorf("edit %d, made under schema %d, was rejected at rev %d with %s", e.ID, d.Mutation.Schema, d.Rev, c)
		}
	}
	return nil
}

// baseEmptiedAfter returns the first position since the edit at which its disk had emptied its base for a
// re-bootstrap, if there is one.
func (h *History) baseEmptiedAfter(e *Edit) (Position, bool) {
	for _, p := range h.Positions {
		if p.Disk == e.Disk && p.BaseEmptied && p.At >= e.At {
			return p, true
		}
	}
	return Position{}, false
}

// schemaAt returns the version of the schema that the edit was decided under.
func (h *History) schemaAt(d *Decision) (version crm.Rev) {
	for t, lastRev := range h.survivingTimelines() {
		if d.Rev > lastRev || t.Decision(d.Rev) != d {
			continue
		}
		for k := range t.States {
			if r := t.State(k, d.Rev-1); r != nil && isMetadata(k.Entity) {
				version = max(version, r.Stamp.Rev)
			}
		}
	}
	return version
}
