package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// recordFormerEmails remembers the addresses that a user had, so that workflows and report schedules still find the
// user. Only a master can change an address.
func recordFormerEmails(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "user" || was == nil || was.Deleted || now.Deleted {
			continue
		}
		if former, ok := crm.FormerEmailsWith(e.Entity, now, e.Row(was).Text(field.Email)); ok {
			d.Set(now, former.Field, former.Value)
		}
	}
	return nil
}
