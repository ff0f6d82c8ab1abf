package derive

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
)

// InboundSite reports whether a mailbox, a phone line or a web form made the edit, and returns the site of the line or
// of the form's assignee. It goes by the actor, because any caller can choose an intent.
func (Business) InboundSite(d *decide.Draft) (site string, inbound bool, err error) {
	actor := d.Mutation().Actor
	if name, isForm := strings.CutPrefix(actor, crm.FormActorPrefix); isForm {
		site, err = assigneeSite(d, name)
		return site, true, err
	}
	name, isCall := strings.CutPrefix(actor, crm.PhoneActorPrefix)
	if !isCall {
		return "", actor == access.MailActor, nil
	}
	lines := d.Schema().EntityByID(crm.EntityPhoneLine)
	for line, err := range d.Having(lines, lines.FieldByID(crm.PhoneLineName), crm.TextValue(name)) {
		if err != nil {
			return "", true, err
		}
		return line.Value(crm.PhoneLineSite).Str(), true, nil
	}
	return "", true, nil
}

// assigneeSite returns the site of the user who receives a form's records. If the assignee has left without a
// successor, it is still the assignee's, so that their colleagues can claim the records.
func assigneeSite(d *decide.Draft, formName string) (string, error) {
	forms, users := d.Schema().Entity("web_form"), d.Schema().Entity("user")
	if forms == nil || users == nil {
		return "", nil
	}
	form, err := d.Lookup(forms, forms.Field(field.Name), crm.TextValue(formName))
	assignee := forms.Row(form).Link(field.Assignee)
	if assignee.IsZero() || err != nil {
		return "", err
	}
	user, err := work.Recipient(d.Before(), assignee)
	if user == nil && err == nil {
		user, err = d.Record(users.ID, assignee)
	}
	return users.Row(user).Text(field.Site), err
}
