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

// redirectInbound gives the new records of a web form or a phone line to the successor of their owner, if the branch
// that received them did not know of the deactivation. Without a successor who can see them, they have no owner.
func redirectInbound(d *decide.Draft) error {
	actor := d.Mutation().Actor
	if !strings.HasPrefix(actor, crm.FormActorPrefix) && !strings.HasPrefix(actor, crm.PhoneActorPrefix) {
		return nil
	}
	for was, now := range d.Changes() {
		row := d.Schema().Row(now)
		if was != nil || now.Deleted || work.Of(row.Entity) == nil || !row.Has(field.Owner) {
			continue
		}
		user, err := work.Recipient(d.Before(), row.Link(field.Owner))
		var owner crm.Value
		switch {
		case err != nil:
			return err
		case user == nil:
		case user.ID == row.Link(field.Owner):
			continue
		default:
			if ok, err := crm.SiteReceives(d.Before(), d.Schema().Row(user).Text(field.Site), now.Territory); err != nil {
				return err
			} else if ok {
				owner = crm.LinkValue(user.ID)
			}
		}
		if f := row.Field(field.Owner); !f.Required || !owner.IsNull() {
			d.Enter(now, f.ID, owner)
		}
	}
	return nil
}
