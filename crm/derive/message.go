package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// applyMessages sets the sender of each new message. The first message from the company sets the case's
// first response time.
func applyMessages(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if was != nil || now.Deleted || e.name() != "message" || !e.isChildOf("case") {
			continue
		}
		caseEntity, from := e.entityNamed(d, "case"), "company"
		if e.isFromCustomer(now) {
			from = "customer"
		}
		e.setIfValid(d, now, field.From, crm.ChoiceValue(from))
		c, err := d.Record(caseEntity.ID, e.parent(now))
		if err != nil {
			return err
		}
		if c == nil || c.Deleted || !d.Writable(c) {
			continue
		}
		// An imported message without created_at has no known time.
		if from == "company" && (!d.IsImport() || d.SetByOp(now, e.FieldByID(crm.FieldCreatedAt))) {
			(slaStep{caseEntity, d}).recordResponse(c, now.Value(crm.FieldCreatedAt))
		}
	}
	return nil
}
