package derive

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

const targetEntity = "sales_target"

// TargetID returns the ID of a user's sales target for the month that contains day.
func TargetID(user crm.RecordID, day time.Time) crm.RecordID {
	return user.Derive("sales target " + day.UTC().Format("2006-01"))
}

func checkTargets(d *decide.Draft) error {
	for _, now := range d.Changes() {
		if e := entityOf(d, now); e.name() == targetEntity && e.value(now, field.Amount).Int() < 0 {
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: field.Amount, Message: "a target cannot be negative; enter 0 or more"})
		}
	}
	return nil
}
