package email

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	netmail "net/mail"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits per sender. They end a loop with a program that ignores RFC 3834.
const (
	casesPerHour          = 20
	acknowledgmentsPerDay = 3
)

const maxDescription = 4 << 10

var caseToken = regexp.MustCompile(`\[([^\[\]\s]{1,80})\]`)

// findCaseBySubject returns the case whose number is in the subject. Numbers can be guessed, so the party must take part
// in the case, and must have written the subject itself.
func (p *planner) findCaseBySubject(m *incoming, found match) (*crm.Record, error) {
	e := p.visible.Schema().EntityByID(catalog.Case)
	if e == nil || e.Field(field.Number) == nil {
		return nil, nil
	}
	for _, token := range caseToken.FindAllStringSubmatch(m.Subject, 5) {
		c, err := p.visible.RecordByKey(e, e.Field(field.Number), crm.TextValue(token[1]))
		if err != nil {
			return nil, err
		} else if c == nil || c.Deleted {
			continue
		}
		ok, err := takesPart(p.all, c, found.party)
		if ok && err == nil && !found.outbound {
			ok, err = writesForItself(p.all, c, m)
		}
		if ok || err != nil {
			return c, err
		}
	}
	return nil, nil
}

// writesForItself is false if the sender of m may be a relay, such as a website's form, whose visitors choose the
// subject and Reply-To. That is any sender that uses Reply-To in the case, except its contact with a single one.
func writesForItself(rd *store.Reader, c *crm.Record, m *incoming) (bool, error) {
	from := strings.ToLower(m.From.Address)
	replyTo := map[string]bool{strings.ToLower(m.ReplyTo.Address): true}
	for r, err := range activitiesWith(rd, field.Case, crm.LinkValue(c.ID)) {
		if err != nil {
			return false, err
		}
		if tookPart(rd, r, from) && channel.Involves(rd, r, from, field.Sender) {
			replyTo[strings.ToLower(rd.Row(r).Text(field.ReplyTo))] = true
		}
	}
	delete(replyTo, "")
	delete(replyTo, from)
	if len(replyTo) == 1 {
		return isContact(rd, rd.Row(c).Value(field.Contact), from)
	}
	return len(replyTo) == 0, nil
}

// freeSlot returns the first of limit IDs, derived from key, that no record has. If all are taken, it returns the last
// record instead. This limits a rate across restarts without storing a counter.
func freeSlot(rd *store.Reader, entity crm.EntityID, key string, limit int) (id crm.RecordID, last *crm.Record, err error) {
	for i := range limit {
		id = crm.RecordID{}.Derive(fmt.Sprintf("%s %d", strings.ToLower(key), i))
		if last, err = rd.Record(entity, id); last == nil {
			break
		}
	}
	return id, last, err
}

// openCase adds a case for a message, and adds it to the links of the match.
func (p *planner) openCase(out *plan, found match) (err error) {
	m := out.message
	id := m.activity.Derive("case")
	if !out.old && !out.entry.accepted() {
		var last *crm.Record
		// A form has one From for all who use it. Copies that two mailboxes read at once get the same ID, so one is retried.
		sender := []string{found.party, m.From.Address, cmp.Or(m.ReplyTo.Address, m.From.Address)}
		key := fmt.Sprintf("case %q %d", sender, m.Arrived.Unix()/3600)
		if id, last, err = freeSlot(p.all, catalog.Case, key, casesPerHour); err != nil {
			return err
		}
		if last != nil {
			out.hold(catalog.HeldSenderLimit, nil)
			return nil
		}
	} else if c, err := p.all.Record(catalog.Case, id); c != nil || err != nil {
		return err
	}
	v, err := p.caseValues(out, found)
	out.Ops, out.newCase, found.links[field.Case] = append(out.Ops, v.Create(p.all, catalog.Case, id)), id, crm.LinkValue(id)
	return err
}

// openCaseForCopy adds a case for a message that has opened one in another queue, if it is addressed to this mailbox
// too. first is its activity, and may be nil. The email stays with the first case, which becomes the parent.
func (p *planner) openCaseForCopy(out *plan, found match, first *crm.Record) error {
	m, email := out.message, p.all.Row(first)
	isThisMailbox := func(a netmail.Address) bool { return strings.EqualFold(a.Address, p.box.Address) }
	if first == nil || out.old || found.outbound || !m.needsAnswer() || !slices.ContainsFunc(slices.Concat(m.To, m.Cc), isThisMailbox) {
		return nil
	}
	id := first.ID.Derive("case " + p.box.Address)
	parent, parentErr := p.all.Record(catalog.Case, email.Link(field.Case))
	existing, existingErr := p.all.Record(catalog.Case, id)
	v, err := p.caseValues(out, found)
	if err := cmp.Or(parentErr, existingErr, err); err != nil || existing != nil || parent == nil || parent.Deleted {
		return err
	}
	c := p.all.Row(parent)
	if c.Value(field.CreatedAt).Equal(email.Value(field.CreatedAt)) && c.Link(field.Queue) != v[field.Queue].Link() {
		v[field.ParentCase] = crm.LinkValue(parent.ID)
		out.Ops = append(out.Ops, v.Create(p.all, catalog.Case, id))
	}
	return nil
}

// caseValues returns the values of a new case for a message.
func (p *planner) caseValues(out *plan, found match) (_ channel.Values, err error) {
	m := out.message
	text, _ := mailparse.SplitQuote(m.Text)
	if m.Bounce != nil {
		text = describeBounce(m.Bounce)
	} else if m.forwarded != nil { // the portal must not show the user's remarks
		if text = outgoing.RedactLinks(m.forwarded.Text); m.citesLink {
			text = redactTokens(text, nil)
		}
	}
	v := channel.Values{
		field.Subject:     crm.TextValue(cmp.Or(strings.TrimSpace(channel.Clip(m.Subject, maxSubject)), "(no subject)")),
		field.Description: crm.TextValue(clipText(m.withLongSubject(text), maxDescription)),
		field.Origin:      crm.ChoiceValue("email"),
		field.Account:     found.links[field.Account],
		field.Contact:     found.links[field.Contact],
		field.Lead:        found.links[field.Lead],
		field.Order:       found.links[field.Order],
	}
	if v[field.Account].IsNull() && v[field.Contact].IsNull() && v[field.Lead].IsNull() {
		if v[field.Account], err = accountLink(p.all, p.box.MailboxSettings); err != nil {
			return nil, err
		}
	}
	if out.old {
		v[field.CreatedAt] = crm.InstantValue(m.Arrived)
	}
	if out.stale {
		maps.Copy(v, p.oldStatus("closed", crm.InstantValue(m.Arrived)))
	}
	if v[field.Contact].IsNull() && v[field.Lead].IsNull() && m.Bounce == nil {
		if kind, err := p.kindOf(m.author()); err != nil {
			return nil, err
		} else if kind != sharedAddress {
			v[field.RequesterEmail] = channel.EmailValue(m.author())
		}
	}
	q, err := p.box.CaseQueue(p.all)
	if q != nil {
		v[field.Queue] = crm.LinkValue(q.ID)
	}
	return v, err
}

// needsAcknowledgment reports whether the plan opens a case, and RFC 3834 allows an answer.
func (p *plan) needsAcknowledgment() bool {
	m := p.message
	mayAnswer := !m.Automated && !m.AuthenticationFailed && !m.hasUnverifiedAuthor() && !channel.EmailValue(m.From.Address).IsNull()
	return !p.newCase.IsZero() && !p.old && mayAnswer
}

// saveAcknowledged is like save, and also queues the acknowledgment of m, or reports why it cannot.
func (s *syncer) saveAcknowledged(ctx context.Context, p progress, effects crm.Request, m *incoming) error {
	p.Unacknowledged = ""
	both := crm.Request{Ops: slices.Clone(effects.Ops), Guards: slices.Clone(effects.Guards)}
	err := queue.Read(ctx, s.call, func(rd *store.Reader) error { return s.acknowledge(rd, &both, m) })
	if err == nil {
		err = s.save(ctx, p, both)
	}
	if !isRejection(err) {
		return err
	}
	s.alert(m, app.ErrorOf(err).Code, "its case was not acknowledged; check the mailbox's template")
	return s.save(ctx, p, effects)
}

// acknowledge adds the confirmation of a stored message to req. It needs the number of its case.
func (s *syncer) acknowledge(rd *store.Reader, req *crm.Request, m *incoming) error {
	to := m.From.Address // not Reply-To, with which anyone could direct email at a third party
	id, last, err := freeSlot(rd, catalog.Activity, "acknowledgment "+to+s.call.App.Now().UTC().Format(time.DateOnly), acknowledgmentsPerDay)
	if last != nil || err != nil {
		return err
	}
	if box, err := findMailbox(rd, to); err != nil || box != nil && box.Kind != api.MailboxPersonal {
		return err
	}
	received, receivedErr := rd.Record(catalog.Activity, m.activity)
	c, caseErr := template.Linked(rd, rd.Row(received), field.Case)
	current, err := rd.Record(crm.EntityMailbox, s.box.Record.ID) // renaming the template does not restart the sync
	if err := cmp.Or(receivedErr, caseErr, err); err != nil || !c.Exists() {
		return err
	}
	text, err := outgoing.Render(s.call, rd, cmp.Or(current, s.box.Record).Value(crm.MailboxTemplate).Str(), c.Record, "acknowledgment")
	if err != nil {
		return err
	}
	subject := outgoing.WithCaseToken(replySubject(m.Subject), c.Text(field.Number))
	_, err = outgoing.Queue(s.call.App, rd, req, outgoing.Email{
		ID: id, About: received, From: s.box.Address, To: to, Subject: subject, HTML: text.HTML, AutoReply: true,
	})
	return err
}
