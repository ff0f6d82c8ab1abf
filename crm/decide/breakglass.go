package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// grantBreakGlass completes each break-glass grant that takes effect: it records where the grant is valid,
// and raises an alert so that its use is reviewed.
func grantBreakGlass(d *decider) {
	for i, r := range d.written {
		if r.Entity != crm.EntityBreakGlass || !crm.BreakGlassGranted(r) || crm.BreakGlassGranted(d.originals[i]) {
			continue
		}
		validAt := "every node"
		if !d.env.AtMaster {
			validAt = d.env.Site
			d.put(r, crm.BreakGlassSite, crm.TextValue(d.env.Site))
		} else if latest := d.env.HLC.Time().Add(crm.MaxBreakGlass); d.originals[i] != nil && r.Value(crm.BreakGlassUntil).Time().After(latest) {
			d.put(r, crm.BreakGlassUntil, crm.InstantValue(latest)) // the requesting node's clock set the expiration time
		}
		text := func(f crm.FieldID) string { return r.Value(f).Str() }
		approval := "approved by " + text(crm.BreakGlassApprovedBy)
		if r.Value(crm.BreakGlassOffline).Bool() {
			approval = "without approval, because the branch was offline"
		}
		item := d.newReview(crm.KindAlert, i, r)
		d.setField(item, crm.ReviewEntity, crm.TextValue("break_glass"))
		d.setField(item, crm.ReviewRecord, crm.TextValue(r.ID.String()))
		d.setField(item, crm.ReviewActor, crm.TextValue(text(crm.BreakGlassUser)))
		d.setField(item, crm.ReviewCode, crm.TextValue(string(crm.CodeBreakGlass)))
		until := r.Value(crm.BreakGlassUntil).Time().Format("2006-01-02 15:04 UTC")
		message := fmt.Sprintf("%s has the role %s at %s until %s, %s: %s. "+
			"Review the activity afterward: tradepost audit query --actor %[1]s",
			text(crm.BreakGlassUser), text(crm.BreakGlassRole), validAt, until, approval, text(crm.BreakGlassReason))
		d.setField(item, crm.ReviewMessage, crm.TextValue(message))
	}
}

// shortenBreakGlass sets the expiration time of a break-glass grant, which can only be made earlier. Ending a
// grant that has already ended changes nothing, so two nodes can end it concurrently.
func shortenBreakGlass(d *decider, r *crm.Record, until crm.Value) error {
	switch {
	case crm.Compare(until, r.Value(crm.BreakGlassUntil)) < 0:
		d.put(r, crm.BreakGlassUntil, until)
	case until.Int() > max(d.m.HLC, d.env.HLC).Millis():
		return reject(crm.CodeForbidden, "until", "break-glass access cannot be extended; make a new request if more time is needed")
	}
	return nil
}
