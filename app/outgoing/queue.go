package outgoing

import (
	"cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// An Email is a message that a program puts on a timeline.
type Email struct {
	ID      crm.RecordID // of the new activity; derive it from the cause to queue the email only once
	About   *crm.Record  // a record, or the email that this one answers
	To      string       // one address
	From    string       // a shared or support mailbox; empty: that of the conversation, or else the company's address
	ReplyTo string       // empty: the owner of About, unless a mailbox receives the replies

	Subject    string
	Text, HTML string // set one of them

	AutoReply bool   // it answers About, as RFC 3834 describes
	Workflow  string // the name of the workflow that sends it, whose answers to received email are limited; optional
	Step      string // identifies the run and step of that workflow; see [Recheck]
	Marketing bool   // it respects opt-outs, and gets an unsubscribe link
	Purpose   string // the consent that a marketing email needs; optional

	Original *Original // what is sent instead; To is then any text. Optional, and only at a master
}

// Queue adds ops to req that put an email on the timelines of a record, in its conversation with the recipient. [Task] sends
// it with the permissions of the edit's actor, or notes on the activity why it may not. It returns the mailbox that sends
// it, or "" for the company's address. Bad content is an error with crm.CodeInvalid or crm.CodeTooLarge.
func Queue(a *app.App, rd *store.Reader, req *crm.Request, m Email) (from string, err error) {
	in := api.NewEmail{To: []string{m.To}, Subject: m.Subject, Text: m.Text, HTML: m.HTML}
	if m.Original != nil {
		in.To[0] = m.Original.To
	}
	parent, err := lastEmailWith(rd, m.About, in.To[0])
	if err != nil {
		return "", err
	}
	if in.From = m.From; in.From == "" {
		if in.From, err = CaseMailbox(rd, m.About); err != nil {
			return "", err
		}
	}
	if in.From == "" {
		if in.From, err = mailboxOf(rd, m.About, parent); err != nil {
			return "", err
		}
	}
	if in.From == "" && m.ReplyTo == "" {
		if m.ReplyTo, err = ownerForReplies(rd, a.Env(), m.About); err != nil {
			return "", err
		}
	}
	v, err := ActivityValues(rd, in, m.About, m.ID, a.Now())
	if err != nil {
		return "", err
	}
	if parent != nil {
		joinThread(v, rd.Row(parent))
	}
	v[field.Recipients], v[field.ReplyTo] = crm.TextValue(m.To), channel.EmailValue(m.ReplyTo)
	if v[field.Automatic] = crm.ChoiceValue("generated"); m.AutoReply {
		v[field.Automatic] = crm.ChoiceValue("auto_reply")
	}
	if m.Marketing {
		v[field.Marketing], v[field.Purpose] = crm.BoolValue(true), crm.TextValue(m.Purpose)
	}
	v[field.WorkflowStep] = crm.TextValue(m.Step)
	key, loops, err := checkLoop(rd, m, in.To[0], a.Now())
	if err != nil {
		return "", err
	}
	if v[field.LoopKey] = key; loops {
		v[field.Delivery], v[field.DeliveryNote] = crm.ChoiceValue(catalog.DeliveryFailed), crm.TextValue(noteLoop)
	}
	op := v.Create(rd, catalog.Activity, m.ID)
	if req.Ops = append(req.Ops, op); m.Original != nil {
		req.Ops = append(req.Ops, m.Original.createOp(rd, op))
	}
	return in.From, nil
}

// lastEmailWith returns the latest email about a record that an address has sent or received, or nil. Citing any other would
// let the recipient join a conversation of others. The emails of a customer as such are not one conversation.
func lastEmailWith(rd *store.Reader, about *crm.Record, address string) (last *crm.Record, err error) {
	if channel.IsEmail(rd, about) {
		return about, nil
	}
	e, row := rd.Schema().EntityByID(catalog.Activity), rd.Row(about)
	if e == nil {
		return nil, nil
	}
	link := e.Field(row.Entity.Name)
	if link == nil || link.Target != row.Entity.Name || template.CanReceive(row) {
		return nil, nil
	}
	for r, err := range rd.Having(e, link, crm.LinkValue(about.ID)) {
		if err != nil {
			return nil, err
		}
		email := e.Row(r)
		if !email.Has(field.MessageID) || email.Value(field.AuthenticationFailed).Bool() {
			continue
		}
		isLater := last == nil || crm.Compare(email.Value(field.At), e.Row(last).Value(field.At)) >= 0
		if isLater && channel.Involves(rd, r, address, field.Sender, field.Recipients, field.Copies) {
			last = r
		}
	}
	return last, nil
}

// mailboxOf returns the first shared or support mailbox that one of the records names, or "". A record may be nil.
func mailboxOf(rd *store.Reader, records ...*crm.Record) (string, error) {
	for _, r := range records {
		box, err := mailboxes.Find(rd, rd.Row(r).Text(field.Mailbox))
		if err != nil {
			return "", err
		}
		if box != nil && box.Kind != api.MailboxPersonal {
			return box.Address, nil
		}
	}
	return "", nil
}

// ownerForReplies returns the address of a record's active owner, unless a mailbox receives the company's email.
func ownerForReplies(rd *store.Reader, env app.Env, r *crm.Record) (string, error) {
	s, senderErr := CompanySender(rd, env)
	box, boxErr := mailboxes.Find(rd, s.From.Address)
	owner, err := template.Linked(rd, rd.Row(r), field.Owner)
	if err = cmp.Or(senderErr, boxErr, err); err != nil || box != nil || !work.IsActive(rd.Schema(), owner.Record) {
		return "", err
	}
	return owner.Text(field.Email), nil
}

// Render fills in a message template for a record, in the language of its recipient, and logs what it discloses as the
// action "send.REASON". It reads with the permissions of the template's last editor. Otherwise, whoever may edit or
// translate the template could have hidden values sent to them.
func Render(c *app.Call, rd *store.Reader, name string, r *crm.Record, reason string) (template.Result, error) {
	e := rd.Row(r).Entity
	language, err := template.Language(rd, e, r)
	if err != nil {
		return template.Result{}, err
	}
	t, err := template.Find(rd, name, language)
	if err != nil {
		return template.Result{}, err
	}
	if rd, err = rd.AsAuthor(t.Author); err != nil {
		return template.Result{}, err
	}
	if e, r, err = app.LiveRecord(rd, e.Name, r.ID); err != nil {
		return template.Result{}, err
	}
	c = c.App.BeginSend(c.Caller, reason)
	text, err := template.Render(&app.Reader{Reader: rd, Call: c}, t, e, r, c.App.Now())
	return text, cmp.Or(err, c.AuditSend())
}
