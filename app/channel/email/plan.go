package email

import (
	"cmp"
	"maps"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// An outcome is what the sync did with a message.
type outcome int

const (
	stored  outcome = iota
	skipped         // its personal mailbox does not share it
	held            // it is only on the mail server
)

// A plan is what must be written for a message.
type plan struct {
	crm.Request
	message *incoming
	outcome outcome
	files   []file
	newCase crm.RecordID // zero if it opens none
	old     bool         // it starts no automation
	stale   bool         // it is old, and arrived more than staleAge ago
	isCopy  bool         // of an email that Tradepost sent, which has its own activity
	links   channel.Values
	entry   heldEntry
	reason  string     // why it is listed as a held email; "" if it is not
	problem *crm.Error // details of the reason; may be nil
}

// size estimates the bytes of the ops.
func (p *plan) size() (n int) {
	if p.reason != "" || p.entry.Record != nil {
		n = 2 << 10
	}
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
	oldBefore      time.Time
	kinds          map[string]addressKind // results of kindOf
	all            *store.Reader
	recipient      *crm.Record // the owner of a personal mailbox, or their successor; otherwise nil
	// visible is limited to the recipient, because a user controls what the server of a personal mailbox returns.
	visible *store.Reader
}

func newPlanner(r Receiver, a *app.App, rd *store.Reader, box *mailbox) (*planner, error) {
	settings, err := company.MailOf(rd, a.Env())
	if err != nil {
		return nil, err
	}
	p := &planner{Receiver: r, companyAddress: settings.From().Address, box: box, env: a.Env(), now: a.Now(), all: rd, visible: rd}
	p.kinds = map[string]addressKind{}
	if p.oldBefore = box.oldBefore(); box.Kind != api.MailboxPersonal {
		return p, nil
	}
	if p.box, err = loadMailbox(rd, box.Record); err != nil { // the owner can change during a sync
		return nil, err
	}
	if p.box.Owner != "" {
		p.recipient, err = work.Recipient(rd, p.box.User.ID)
	}
	if p.recipient == nil {
		return nil, cmp.Or(err, mailboxes.ErrNoRecipient)
	}
	address := rd.Row(p.recipient).Text(field.Email)
	if branch := p.box.Branch(); branch != 0 { // that node chose the server
		p.visible, err = rd.AsAuthor(access.Author{Actor: address, Node: branch})
	} else {
		p.visible, err = rd.As(address, access.Read, p.now)
	}
	if err == nil && p.visible.PrecheckOps([]crm.Op{{Kind: crm.OpCreate, Entity: catalog.Activity}}) != nil {
		err = mailboxes.ErrNoRecipient
	}
	return p, err
}

func (p *planner) plan(m *incoming) (*plan, error) {
	entry, entryErr := p.findEntry(m)
	existing, existingErr := p.all.Record(catalog.Activity, m.activity)
	sent, sentErr := p.findOriginal(m)
	o, err := p.originOf(m)
	if err := cmp.Or(entryErr, existingErr, sentErr, err); err != nil {
		return nil, err
	}
	if m.system, err = p.isSystemEmail(m, o, sent); err != nil {
		return nil, err
	}
	if m.Bounce != nil {
		if m.reported, err = outgoing.Recognize(p.all, p.env, m.Bounce.MessageID); err != nil {
			return nil, err
		}
	}
	out := &plan{message: p.unwrap(*m, o), entry: entry}
	out.old = !entry.accepted() && (m.Arrived.Before(p.oldBefore) || p.all.Row(existing).Text(field.Mailbox) == p.box.Address)
	out.stale = out.old && p.now.Sub(m.Arrived) > staleAge
	isGone := func(r *crm.Record) bool { return r != nil && (r.Deleted || r.Erased()) }
	sameSender := m.folder.Sent || strings.EqualFold(p.all.Row(sent).Text(field.Sender), out.message.From.Address)
	switch {
	case len(m.raw) == 0:
		const reason = "the mail server returned no content; check the message there"
		out.hold(catalog.HeldUnreadable, &crm.Error{Code: CodeUnparsed, Message: reason})
	case sent != nil && !isGone(sent) && sameSender:
		out.isCopy = true
		return out, nil
	case isGone(existing) || existing == nil && (isGone(sent) || entry.removed()):
		out.hold(catalog.HeldDeleted, nil)
	case existing != nil || entry.accepted():
	case sent != nil && !m.system:
		out.hold(catalog.HeldEcho, nil)
	default:
		out.hold(p.screen(out.message, o), nil)
	}
	found, err := p.match(out.message, &out.Request)
	if err != nil {
		return nil, err
	}
	erased, err := erasedPartiesOf(p, out.message, found.parent)
	if err != nil {
		return nil, err
	}
	if erased.isOwn && existing == nil { // this replaces any other reason, whose entry would name the person
		out.reason, out.problem = catalog.HeldDeleted, nil
	}
	switch {
	case found.erasure.loss == lostNothing:
	case m.Bounce == nil:
		found.erasure.removeFrom(out.message, p.box)
	case existing == nil && (found.about == nil || found.erasure.isReportedBy(m.Bounce)): // nobody wrote it
		out.hold(catalog.HeldDeleted, nil)
	}
	erased.removeFrom(out.message, p.box)
	if wasStoredWithQuote(p.all.Row(existing)) {
		out.message.lostQuote = false
	}
	if out.message.mayQuote && len(found.erasure.people)+len(erased.quoted) > 0 {
		if out.message.erasedFiles, err = p.findErasedFiles(out.message); err != nil {
			return nil, err
		}
	}
	if err := p.unwrapForward(out.message, &found); err != nil {
		return nil, err
	}
	if out.links, err = p.entryLinks(found); err != nil {
		return nil, err
	}
	if existing != nil || m.rejected != nil || out.reason != "" {
		out.Request = crm.Request{}
	} else if err := p.addSuppressions(out, found); err != nil {
		return nil, err
	}
	switch {
	case out.reason == "":
		err = p.addActivity(out, found, existing)
	case p.box.Kind == api.MailboxPersonal && out.problem == nil:
		out.outcome = skipped
	default:
		out.outcome = held
	}
	return out, err
}

// addActivity adds the ops that store the message, or the parts of it that the existing activity lacks.
func (p *planner) addActivity(out *plan, found match, existing *crm.Record) error {
	m := out.message
	if p.box.Kind == api.MailboxPersonal {
		if shared, err := (sharingPolicy{p.all, p.box}).shares(m, found); !shared {
			out.outcome = skipped // a campaign still counts its replies and bounces
			return err
		}
	}
	if out.entry.accepted() && len(found.external) == 0 && !m.folder.Sent && !m.system {
		found.outbound = false
	}
	if m.rejected != nil {
		out.hold(catalog.HeldRejected, rejection(m.rejected))
	} else if err := p.addEffects(out, found, existing); err != nil {
		return err
	}
	if m.fallback >= withoutActivity {
		if existing == nil {
			out.outcome = held
		}
		return nil
	}
	v := p.values(out, found)
	if found.about != nil {
		if err := channel.MarkThirdParty(p.all, v, found.about, found.fromUser && !v[field.Case].IsNull()); err != nil {
			return err
		}
	}
	if out.old && existing == nil && m.rejected == nil {
		if err := p.updateOldCase(out, v); err != nil {
			return err
		}
	}
	if existing == nil {
		out.Ops = append(out.Ops, v.Create(p.all, catalog.Activity, m.activity))
	} else if p.keepMissing(v, existing); len(v) > 0 {
		out.Ops = append(out.Ops, v.Patch(p.all, existing))
	}
	return nil
}

// findOriginal returns the email from Tradepost whose ID the message has, or nil.
func (p *planner) findOriginal(m *incoming) (*crm.Record, error) {
	if m.Bounce != nil {
		return nil, nil
	}
	return outgoing.ActivityNamedBy(p.all, cmp.Or(m.TradepostID, m.ID))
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
	if p.recipient != nil {
		v[field.Owner] = crm.LinkValue(p.recipient.ID)
	}
	if out.old {
		v[field.CreatedAt] = crm.InstantValue(m.Arrived)
	}
	if m.system { // even its subject is meant for its recipient alone
		return v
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
	if m.Bounce != nil && m.Bounce.Failed() && existing == nil {
		p.addBounce(out, found.parent)
	}
	hasCase := !found.links[field.Case].IsNull() || existing != nil && p.all.Row(existing).Cell(field.Case) != nil
	switch {
	case p.box.Kind != api.MailboxSupport || m.system:
	case hasCase:
		return p.openCaseForCopy(out, found, cmp.Or(existing, found.otherCopy))
	case found.outbound && (m.folder.Sent || len(found.external) > 0):
	case out.entry.accepted():
		return p.openCase(out, found)
	case found.outbound:
		out.hold(catalog.HeldOwnAddress, nil)
	case m.Bounce != nil && (found.parent != nil || m.reported.Exists()): // it has had its effect
	case !m.needsAnswer():
		out.hold(catalog.HeldAutomatic, nil)
	case out.entry.Text(field.Reason) == catalog.HeldSenderLimit:
		out.hold(catalog.HeldSenderLimit, nil)
	default:
		return p.openCase(out, found)
	}
	return nil
}

// addBounce marks a sent email as bounced.
func (p *planner) addBounce(out *plan, sent *crm.Record) {
	row := p.all.Row(sent)
	m, state := out.message, row.Text(field.Delivery)
	if state == "" || state == catalog.DeliveryFailed || row.Text(field.MessageID) != m.Bounce.MessageID {
		return
	}
	note := describeBounce(m.Bounce)
	if state == catalog.DeliveryBounced { // for another recipient
		note = channel.Clip(row.Text(field.DeliveryNote)+"\n"+note, maxNote)
	}
	outgoing.SetDelivery(p.all, &out.Request, sent, catalog.DeliveryBounced, channel.Values{field.DeliveryNote: crm.TextValue(note)})
}

// addSuppressions acts on a bounce or a spam complaint. The Message-ID of an activity is readable, so the mailbox must
// also have access to that activity.
func (p *planner) addSuppressions(out *plan, found match) error {
	m := out.message
	if m.Bounce == nil {
		return nil
	}
	sent := m.reported
	if sent.Activity != nil && (found.parent == nil || found.parent.ID != sent.Activity.ID) {
		return nil
	}
	return sent.Suppress(p.all, &out.Request, m.activity, m.Bounce)
}
