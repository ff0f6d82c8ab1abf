package sim

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// hasOutcome checks I04: after convergence, each acknowledged edit is committed, its node reports that
// outcome, and parked or rejected edits are in the review queue. I20, I22, I23 and I26 name particular
// causes of a missing outcome, so they skip the edits that are exempted here.
func hasOutcome(h *History) error {
	if h.ConvergedAt == 0 {
		return nil // reported by I25
	}
	outcomes := map[EditID]ReportedOutcome{}
	for _, o := range h.ReportedOutcomes {
		outcomes[o.Edit] = o
	}
	for e := range h.acked() {
		h.countCase()
		if err := h.unless(e.Exemption, h.checkOutcome(e, outcomes)); err != nil {
			return err
		}
	}
	return nil
}

func (h *History) checkOutcome(e *Edit, outcomes map[EditID]ReportedOutcome) error {
	d := h.SurvivingDecision(e.ID)
	if d == nil {
		return fmt.Errorf("edit %d, acknowledged by %s %s, was never decided", e.ID, h.diskName(e.Disk), formatTime(e.At))
	}
	if o, reported := outcomes[e.ID]; h.Nodes[e.Node].Role == roleReplica {
		if err := o.checkMatches(h.latestDecision(e.ID), reported); err != nil {
			return err
		}
	}
	return h.checkReviewItem(d)
}

// latestDecision returns the last surviving decision on an edit. An edit resent from a rolled-back disk
// can have two.
func (h *History) latestDecision(e EditID) (found *Decision) {
	for t, lastRev := range h.survivingTimelines() {
		for i := range t.Decisions {
			if d := &t.Decisions[i]; d.Edit == e && d.Rev <= lastRev {
				found = d
			}
		}
	}
	return found
}

func (o ReportedOutcome) checkMatches(d *Decision, reported bool) error {
	switch {
	case !reported:
		return fmt.Errorf("no node reported the outcome of edit %d", d.Edit)
	case !o.Decided:
		return fmt.Errorf("edit %d was %s at rev %d and its node says that it is pending", d.Edit, d.Outcome.Kind, d.Rev)
	case o.Outcome.Kind != d.Outcome.Kind || o.Outcome.Code != d.Outcome.Code:
		return fmt.Errorf("edit %d was %s (%s) at rev %d and its node says %s (%s)",
			d.Edit, d.Outcome.Kind, d.Outcome.Code, d.Rev, o.Outcome.Kind, o.Outcome.Code)
	}
	return nil
}

// checkReviewItem checks that an edit that was not simply accepted has a review item.
func (h *History) checkReviewItem(d *Decision) error {
	if d.Outcome.Kind == crm.Accepted {
		return nil
	}
	for _, item := range d.reviewItems() {
		if t := h.NewestTimeline(); t.State(keyOf(item), t.Head()) != nil {
			return nil
		}
	}
	return fmt.Errorf("edit %d was %s at rev %d and is not in the review queue", d.Edit, d.Outcome.Kind, d.Rev)
}

// reviewItems returns the review items that the decision created, or updated for a collision. The item of
// an edit that its branch purged has no actor.
func (d *Decision) reviewItems() (out []*crm.Record) {
	for _, r := range d.Writes {
		hasActor := r.Value(crm.ReviewActor).Str() != "" || d.Outcome.Code == crm.CodeRedacted
		if r.Entity == crm.EntityReview && (r.Entered == d.Rev || d.Outcome.Code == crm.CodeInvariant) && hasActor && !d.targets(r) {
			out = append(out, r)
		}
	}
	return out
}

// targets reports whether an op of the mutation refers to the record.
func (d *Decision) targets(r *crm.Record) bool {
	for _, op := range d.Mutation.Ops {
		if op.Entity == r.Entity && op.Record == r.ID {
			return true
		}
	}
	return false
}
