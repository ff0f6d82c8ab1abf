package email

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// An outcome is what the sync did with a message.
type outcome int

const (
	stored outcome = iota
	skipped
	refused
)

// A plan is what must be written for a message.
type plan struct {
	crm.Request
	message  *incoming
	outcome  outcome
	files    []file
	newCase  crm.RecordID // zero if it opens none
	refusals []error
}

// size estimates the bytes of the ops.
func (p *plan) size() (n int) {
	for _, op := range p.Ops {
		for _, c := range op.Cells {
			n += 24 + len(c.Value.Str())
		}
	}
	return n
}

// A planner decides where the messages of a mailbox belong. It writes nothing.
type planner struct {
	Receiver
	box            *mailbox
	env            app.Env
	companyAddress string
	now            time.Time
	all            *store.Reader
	// visible is limited to the owner of a personal mailbox, who controls what its server returns.
	visible *store.Reader
}

func newPlanner(r Receiver, a *app.App, rd *store.Reader, box *mailbox) (*planner, error) {
	settings, err := company.MailOf(rd, a.Env())
	if err != nil {
		return nil, err
	}
	p := &planner{Receiver: r, companyAddress: settings.From().Address, box: box, env: a.Env(), now: a.Now(), all: rd, visible: rd}
	if box.Kind != api.MailboxPersonal {
		return p, nil
	}
	current, err := loadMailbox(rd, box.Record)
	if err == nil && current.Owner != "" {
		p.box = current // the owner's address can change during a sync
		p.visible, err = rd.As(current.Owner, access.Read, p.now)
	}
	if err == nil && (current.Owner == "" || p.visible.PrecheckOps([]crm.Op{{Kind: crm.OpCreate, Entity: catalog.Activity}}) != nil) {
		err = &crm.Error{
			Code: crm.CodeForbidden,
			Message: "the mailbox's owner is deactivated or may not create activities; " +
				"change their role, or remove the mailbox",
		}
	}
	return p, err
}

func (p *planner) plan(m *incoming) (*plan, error) {
	out := &plan{message: m}
	if len(m.raw) == 0 {
		const reason = "the mail server returned no content; check the message there, and resync the mailbox"
		out.outcome, out.refusals = refused, []error{&crm.Error{Code: CodeUnparsed, Message: reason}}
		return out, nil
	}
	existing, err := p.all.Record(catalog.Activity, m.activity)
	if err != nil {
		return nil, err
	}
	// The node's own email can hold sign-in links and reports.
	if existing != nil && existing.Deleted || m.Automated && m.Bounce == nil && strings.EqualFold(m.From.Address, p.companyAddress) && m.From.Address != "" {
		out.outcome = skipped
		return out, nil
	}
	if own, err := p.isCopyOfSent(m); own || err != nil {
		return out, err
	}
	found, err := p.match(m, &out.Request)
	if err != nil {
		return nil, err
	}
	if existing != nil || m.rejected != nil {
		out.Request = crm.Request{}
	}
	if p.box.Kind == api.MailboxPersonal {
		if shared, err := (sharingPolicy{p.all, p.box}).shares(m, found); !shared {
			out.outcome = skipped // a campaign still counts its replies and bounces
			return out, err
		}
	}
	if m.rejected != nil {
		out.refusals = append(out.refusals, refusal(m.rejected, "it was stored without opening or changing a case or another record"))
	} else if err := p.addEffects(out, found, existing); err != nil {
		return nil, err
	}
	v := p.values(out, found)
	if existing == nil {
		out.Ops = append(out.Ops, v.Create(p.all, catalog.Activity, m.activity))
	} else if p.keepMissing(v, existing); len(v) > 0 {
		out.Ops = append(out.Ops, v.Patch(p.all, existing))
	}
	return out, nil
}

// isCopyOfSent reports whether Tradepost sent the message, so that it is already on a timeline.
func (p *planner) isCopyOfSent(m *incoming) (bool, error) {
	if m.Bounce != nil {
		return false, nil
	}
	sent, err := outgoing.ActivityNamedBy(p.all, m.ID)
	return sent != nil && (m.folder.Sent || strings.EqualFold(p.all.Row(sent).Text(field.Sender), m.From.Address)), err
}

// values returns the values of the activity, as far as the mailbox's visibility allows.
func (p *planner) values(out *plan, found match) channel.Values {
	m := out.message
	v := m.envelope()
	maps.Copy(v, found.links)
	v[field.Mailbox], v[field.Direction] = crm.EmailValue(p.box.Address), crm.ChoiceValue("in")
	if found.outbound {
		v[field.Direction] = crm.ChoiceValue("out")
	}
	v[field.Thread] = crm.TextValue(m.thread(found.party))
	if thread := p.all.Row(found.parent).Value(field.Thread); !thread.IsNull() {
		v[field.Thread] = thread
	}
	if p.box.User != nil {
		v[field.Owner] = crm.LinkValue(p.box.User.ID)
	}
	if p.box.Visibility != api.VisibilityParticipants {
		v[field.Subject] = crm.TextValue(channel.Clip(m.Subject, maxSubject))
	}
	switch {
	case p.box.Visibility == api.VisibilitySubject || p.box.Visibility == api.VisibilityParticipants:
	case m.Bounce != nil: // the returned email is either on the timeline, or was not meant to be, like an invitation
		v[field.Body] = crm.TextValue(describeBounce(m.Bounce))
	default:
		out.addContent(v, p.env.MaxFileBytes)
	}
	return v
}

// keepMissing reduces v to what the stored activity has never had. Another mailbox may have shared less of the message,
// or its sender may have become a contact since.
func (p *planner) keepMissing(v channel.Values, existing *crm.Record) {
	e := p.all.Schema().EntityByID(catalog.Activity)
	maps.DeleteFunc(v, func(name string, value crm.Value) bool {
		switch f := e.Field(name); {
		case f == nil || f.Retired || f.Kind == crm.Link && name != field.Case && !existing.Root.IsZero():
			return true
		case name == field.HTML && e.Row(existing).Cell(field.Body) != nil: // the text may have been edited
			return true
		case name == field.DeliveryNote:
			return value.Equal(existing.Value(f.ID))
		case f.Kind == crm.Email: // an erasure may have removed it
			return true
		default:
			return value.IsNull() || existing.Cell(f.ID) != nil
		}
	})
}

// addEffects adds the changes to other records. A message has them once, except that a copy in a support mailbox still
// opens a case.
func (p *planner) addEffects(out *plan, found match, existing *crm.Record) error {
	m := out.message
	switch hasCase := !found.links[field.Case].IsNull(); {
	case m.Bounce != nil && m.Bounce.Failed() && existing == nil:
		return p.addBounce(out, found.parent)
	case found.outbound || !m.needsAnswer():
	case hasCase && existing == nil:
		return p.reopenCase(out, found.links[field.Case].Link())
	case !hasCase && p.box.Kind == api.MailboxSupport:
		if existing == nil || p.all.Schema().EntityByID(catalog.Activity).Row(existing).Cell(field.Case) == nil {
			return p.openCase(out, found)
		}
	}
	return nil
}

// addBounce marks a sent email as bounced. Anyone can forge a bounce, so it suppresses only recipients of that email.
func (p *planner) addBounce(out *plan, sent *crm.Record) error {
	row := p.all.Row(sent)
	m, state := out.message, row.Text(field.Delivery)
	if state == "" || state == catalog.DeliveryFailed || row.Text(field.MessageID) != m.Bounce.MessageID {
		return nil
	}
	note := describeBounce(m.Bounce)
	if state == catalog.DeliveryBounced { // for another recipient
		note = channel.Clip(row.Text(field.DeliveryNote)+"\n"+note, maxNote)
	}
	outgoing.SetDelivery(p.all, &out.Request, sent, catalog.DeliveryBounced, channel.Values{field.DeliveryNote: crm.TextValue(note)})
	for i, r := range m.Bounce.Recipients {
		if r.Invalid() && channel.Involves(p.all, sent, r.Address, field.Recipients, field.Copies, field.BlindCopies) {
			if err := channel.Suppress(p.all, &out.Request, m.activity.Derive(fmt.Sprint("suppression ", i)), r.Address, "bounced"); err != nil {
				return err
			}
		}
	}
	return nil
}
