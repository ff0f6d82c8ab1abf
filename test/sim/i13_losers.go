package sim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// losingValuesKept checks I13: when a committed edit conflicts with a value that its author had not seen,
// the decision creates a review item that holds the losing value. An element is removed from a set only by
// an author who had seen it. Initial values count like edited ones, and derived values do not count.
func losingValuesKept(h *History) error {
	return h.eachFieldChange(func(c fieldChange) error {
		if c.before == nil || c.before.Value.IsNull() || c.before.Stamp.Derived() || c.field.ConflictPolicy() == crm.Counter {
			return nil
		}
		h.countCase()
		if c.field.ConflictPolicy() == crm.AddWins {
			return c.checkRemovedElements(h)
		}
		current := c.after.Value(c.field.ID)
		if h.sawOnPage(c.edit, c.previous()) || c.before.Value.Equal(c.requested) {
			return nil
		}
		requested := c.requested
		if c.decision.preservesValue(c.written) { // a review item holds a link as its author wrote it
			requested = c.written
		}
		for _, v := range []crm.Value{c.before.Value, requested} {
			if !v.Equal(current) && !c.decision.preservesValue(v) {
				err := fmt.Errorf("edit %d of %s.%s conflicted with %q at rev %d; the field is now %q, and %q was lost",
					c.edit.ID, c.key, c.field.Name, c.before.Value, c.decision.Rev, current, v)
				return h.unless(c.exemptionFromKeeping(), err)
			}
		}
		return nil
	})
}

// exemptionFromKeeping returns why the change may overwrite a value that its page did not show, or nil.
func (c fieldChange) exemptionFromKeeping() *Exemption {
	replaced := exemptReplacedBeforeRestore.when(c.seenSuperseded(c.before.Stamp))
	return cmp.Or(replaced, exemptEqualValueSeen.when(c.seenConfirmed()))
}

// seenConfirmed reports whether the author saw the previous value under the stamp of a later edit that set it again,
// all at one node. The masters keep the first stamp when an edit does not change a value.
func (c fieldChange) seenConfirmed() bool {
	stamp := c.screen.Stamps[c.field.ID]
	shown, sameNode := editOfActor(stamp.Actor), stamp.Node == c.edit.Node && c.before.Stamp.Node == c.edit.Node
	if shown == 0 || !sameNode || !c.screen.Values[c.field.ID].Equal(c.before.Value) {
		return false
	}
	return slices.ContainsFunc(c.timeline.Decisions, func(d Decision) bool {
		return d.Edit == shown && tookEffect(&d) && c.before.Stamp.Rev < d.Rev && d.Rev < c.decision.Rev
	})
}

// checkRemovedElements checks that an op removes only set elements that its author had seen.
func (c fieldChange) checkRemovedElements(h *History) error {
	current := c.after.Value(c.field.ID).Set()
	for i, elem := range c.before.Value.Set() {
		stamp := c.before.Elems[i]
		if slices.Contains(current, elem) || h.sawOnPage(c.edit, write{c.key, c.field.ID, elem, stamp}) {
			continue
		}
		// A patch that lists an element which the branch already shows leaves its stamp as it is there, but adds
		// it again at the masters if another node has removed it.
		_, shown := c.screen.Elems[c.field.ID][elem]
		adder := h.editOf(stamp)
		readded := shown && adder != nil && adder.Node == c.edit.Node && adder.Disk == c.edit.Disk && adder.At <= c.screen.At
		replaced := exemptReplacedBeforeRestore.when(c.seenSuperseded(stamp) || c.seenRemovedBeforeResend(h, stamp))
		err := fmt.Errorf("edit %d removed %q from %s.%s at rev %d without having seen it",
			c.edit.ID, elem, c.key, c.field.Name, c.decision.Rev)
		if err := h.unless(cmp.Or(replaced, exemptEqualValueSeen.when(readded)), err); err != nil {
			return err
		}
	}
	return nil
}

// seenRemovedBeforeResend is like seenSuperseded for a set element that the author's own node added after the backup,
// and sent again after the restore.
func (c fieldChange) seenRemovedBeforeResend(h *History, stamp crm.Stamp) bool {
	seen := c.screen.Version
	earlier := h.Timeline(uint64(seen.Timeline))
	if earlier == nil || earlier == c.timeline || stamp.Node != c.edit.Node {
		return false
	}
	return slices.ContainsFunc(earlier.States[c.key], func(r *crm.Record) bool { return r.Stamp.Rev < seen.Rev && sameAuthor(r.Stamp, stamp) })
}

// preservesValue reports whether a review item of the decision holds the value, either as the losing or
// parked side or in the ops to reapply.
func (d *Decision) preservesValue(v crm.Value) bool {
	text, err := v.MarshalJSON()
	if err != nil {
		return false
	}
	for _, item := range d.reviewItems() {
		var s crm.Side
		if json.Unmarshal([]byte(item.Value(crm.ReviewLost).Str()), &s) == nil && string(s.Value) == string(text) {
			return true
		}
		if strings.Contains(item.Value(crm.ReviewOps).Str(), string(text)) {
			return true
		}
	}
	return false
}
