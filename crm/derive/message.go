package derive

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// applyMessages sets the sender of each new message. The first message from the company sets the case's
// first response time, and a message from the customer reopens a pending case.
func applyMessages(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if was != nil || now.Deleted || e.name() != "message" || !e.isChildOf("case") {
			continue
		}
		caseEntity, from := e.entityNamed(d, "case"), "company"
		if strings.HasPrefix(now.Value(crm.FieldCreatedBy).Str(), crm.CustomerPrefix) {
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
		switch {
		// An imported message without created_at has no known time.
		case from == "company" && (!d.IsImport() || d.SetByOp(now, e.FieldByID(crm.FieldCreatedAt))):
			(slaStep{caseEntity, d}).recordResponse(c, now.Value(crm.FieldCreatedAt))
		case from == "customer" && caseState(caseEntity.value(c, field.Status).Str()) == "waits":
			caseEntity.setIfValid(d, c, field.Status, crm.ChoiceValue("assigned"))
		}
	}
	return nil
}
