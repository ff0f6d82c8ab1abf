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
		email, former := e.Field(field.Email), e.Field(field.FormerEmails)
		if email == nil || former == nil {
			continue
		}
		old := crm.FoldCase(was.Value(email.ID).Str())
		addresses := crm.ChoicesValue(append([]string{old}, now.Value(former.ID).Set()...)...)
		if old != crm.FoldCase(now.Value(email.ID).Str()) && former.Check(addresses) == nil { // a full list must not block the change
			d.Set(now, former.ID, addresses)
		}
	}
	return nil
}
