package workflow

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits on the text that a step copies to activities, so that the step fits in one edit.
const (
	maxBodyBytes       = 16 << 10 // for all of a step's activities together
	maxRecipientsBytes = 4000
)

// activityValues converts the values of an activity, by field name.
func activityValues(rd *store.Reader, named map[string]crm.Value) queue.Values {
	e, v := rd.Schema().EntityByID(catalog.Activity), queue.Values{}
	for name, value := range named {
		if f := e.Field(name); f != nil && !f.Retired {
			v[f.ID] = value
		}
	}
	return v
}

// activityDefaults dates an activity and links it to the record. If activities cannot link to that entity, it uses the
// record's account or lead.
func activityDefaults(s scope) (queue.Values, error) {
	named := map[string]crm.Value{field.At: crm.InstantValue(s.now)}
	if f := s.rd.Schema().EntityByID(catalog.Activity).Field(s.entity.Name); f != nil && f.Target == s.entity.Name {
		named[f.Name] = crm.LinkValue(s.record.ID)
		return activityValues(s.rd, named), nil
	}
	for name, e := range map[string]crm.EntityID{"account": catalog.Account, "lead": catalog.Lead} {
		root, err := s.rd.Record(e, s.record.Root)
		if err != nil {
			return nil, err
		}
		if root != nil && !root.Deleted {
			named[name] = crm.LinkValue(root.ID)
		}
	}
	return activityValues(s.rd, named), nil
}

// A message describes an activity that a step creates.
type message struct {
	kind, key     string // see effectID for the key
	subject, body mergeText
	sentTo        *recipient // set if the activity is the copy of an email
}

func (s *step) message(kind, key string) message {
	return message{kind: kind, key: key, subject: s.subject, body: s.body}
}

// labeled returns the step's subject after a label.
func (s *step) labeled(label string) mergeText {
	return slices.Concat(mergeText{{text: label + ": "}}, s.subject)
}

// add creates one of up to count activities, without the values that some of its readers may not see.
func (m message) add(x *execution, count int, named map[string]crm.Value) error {
	e := x.rd.Schema().EntityByID(catalog.Activity)
	named[field.Kind] = crm.ChoiceValue(m.kind)
	draft, err := draftOf(x, e, activityValues(x.rd, named))
	s, readerErr := x.forReaderOf(draft)
	if m.sentTo != nil {
		s = x.forEmailTo(m.sentTo.record)
	}
	subject, subjectErr := audienceOfCell(x.scope, cell{e, e.Field(field.Subject), draft}).render(s, m.subject)
	body, bodyErr := audienceOfCell(x.scope, cell{e, e.Field(field.Body), draft}).render(s, m.body)
	named[field.Subject], named[field.Body] = crm.TextValue(subjectLine(subject)), crm.TextValue(clip(body, maxBodyBytes/count))
	x.subject, x.body = subjectLine(subject), body // for a dry run
	x.req.Ops = append(x.req.Ops, x.createOp(e, effectID(x.run, x.step.path, m.key), activityValues(x.rd, named)))
	return cmp.Or(err, readerErr, subjectErr, bodyErr)
}

func notify(x *execution) (result string, err error) {
	if len(x.to) == 0 {
		return resultNoRecipient, nil
	}
	return "", mention(x, x.step.message("note", ""))
}

// mention adds a note that mentions the recipients. Those who cannot read another user's note get their own.
func mention(x *execution, m message) error {
	owner := func(r recipient) map[string]crm.Value {
		return map[string]crm.Value{field.Owner: crm.LinkValue(r.record.ID)}
	}
	shared := new(activityValues(x.rd, owner(x.to[0])).Op(crm.OpCreate, catalog.Activity, x.run)).Draft()
	shared.Territory = x.record.Territory
	mentions := map[recipient][]string{} // by the owner of the note
	for _, r := range x.to {
		noteOwner := r
		if ok, err := r.canRead(x.scope, shared); err != nil {
			return err
		} else if ok {
			noteOwner = x.to[0]
		}
		mentions[noteOwner] = append(mentions[noteOwner], r.record.ID.String())
	}
	for r, users := range mentions {
		note := owner(r)
		note[field.Mentions] = crm.ChoicesValue(users...)
		own := m
		own.key += r.record.ID.String()
		if err := own.add(x, len(mentions), note); err != nil {
			return err
		}
	}
	return nil
}

// setsDelivery reports whether op writes a draft or queues a message.
func setsDelivery(op crm.Op) bool {
	return op.Entity == catalog.Activity && !op.Draft().Value(catalog.ActivityDelivery).IsNull()
}

// A mailState is what is known about the email to one recipient.
type mailState string

const (
	mailUnknown mailState = "unknown" // it may have been sent
	mailSent    mailState = "sent"
	mailLogged  mailState = "logged" // sent, and on the timeline
)

// mailKey identifies a recipient within a run without storing the address.
func mailKey(run crm.RecordID, r recipient) string {
	return run.Derive(crm.FoldCase(r.address)).String()[:8]
}

// composeEmail returns the step's email for one recipient. A user gets only the values that they may see.
// Anyone else gets the whole text or no email.
func composeEmail(x *execution, r recipient) (mail.Message, error) {
	m, s := mail.Message{To: []string{r.address}}, x.forEmailTo(r.record)
	user, err := userByEmail(x.rd, r.address)
	if user == nil {
		subject, subjectErr := s.renderMessage(x.step.subject)
		body, bodyErr := s.renderMessage(x.step.body)
		m.Subject, m.Text = subjectLine(subject), body
		return m, cmp.Or(err, subjectErr, bodyErr, checkAddress(s, x.step, r.address))
	}
	rd, err := x.rd.As(x.rd.Row(user).Text(field.Email), access.Read, x.now)
	if err == nil {
		m.Subject, m.Text, err = renderFor(rd, s.forReader(user), x.step)
	}
	return m, err
}

// renderFor returns the step's subject and body for the user of a Reader.
func renderFor(rd *store.Reader, s scope, st *step) (subject, body string, err error) {
	subject, err = audienceOfReader(rd).render(s, st.subject)
	body, bodyErr := audienceOfReader(rd).render(s, st.body)
	return subjectLine(subject), body, cmp.Or(err, bodyErr)
}

// sendEmails sends the current step's emails, unless an approval of the run is outdated.
func sendEmails(ctx context.Context, a *queue.Attempt) (outdated bool, err error) {
	var x *execution
	emails := map[recipient]mail.Message{}
	err = queue.Read(ctx, a.Call, func(rd *store.Reader) (err error) {
		if x, err = loadExecution(rd, new(crm.Request), a.Job, a.Call.App.Now()); err != nil {
			return err
		}
		if outdated, err = isOutdated(x); outdated || err != nil {
			return err
		}
		x.audit = a.Call.App.BeginSend(a.Call.Caller, "workflow")
		err = x.resolve()
		for i := 0; i < len(x.to) && err == nil; i++ {
			emails[x.to[i]], err = composeEmail(x, x.to[i])
		}
		return err
	})
	if err != nil || len(emails) == 0 {
		return outdated, err
	}
	return false, sendOnce(ctx, a, x, emails)
}

// sendOnce sends each email at most once. It saves the recipient before it contacts the mail server, and removes it
// again only if the email was certainly not accepted. One failure does not affect the other recipients.
func sendOnce(ctx context.Context, a *queue.Attempt, x *execution, emails map[recipient]mail.Message) (failure error) {
	sender, err := company.MailSender(ctx, a.Call.App)
	if err != nil {
		return err
	}
	if err := x.audit.AuditSend(); err != nil {
		return err
	}
	if x.state.Mail == nil {
		x.state.Mail = map[string]mailState{}
	}
	save := func() error { return a.Checkpoint(ctx, queue.Result{Payload: queue.JSON(x.state)}) }
	for _, r := range x.to {
		key := mailKey(a.ID, r)
		if _, tried := x.state.Mail[key]; tried {
			continue
		}
		x.state.Mail[key] = mailUnknown
		if err := save(); err != nil {
			return err
		}
		err := mail.Send(ctx, sender, emails[r])
		if err == nil {
			x.state.Mail[key] = mailSent
		} else if !mail.MayBeDelivered(err) {
			delete(x.state.Mail, key)
			failure = err
		}
		if err := save(); err != nil {
			return err
		}
	}
	if failure == nil {
		return nil
	}
	return cmp.Or(a.Save(ctx, func(rd *store.Reader, req *crm.Request) (queue.Result, error) {
		current, err := loadExecution(rd, req, a.Job, a.Call.App.Now())
		if err != nil {
			return queue.Result{}, err
		}
		current.to, current.activity = x.to, x.activity
		_, err = logEmail(current)
		return queue.Result{Payload: queue.JSON(current.state), Running: true}, err
	}), failure)
}

// logEmail puts the first recipient's email on the timeline. It has no direction, so it does not count as the
// first response to a case.
func logEmail(x *execution) (result string, err error) {
	e := x.rd.Schema().EntityByID(catalog.Activity)
	readers := audienceOfCell(x.scope, cell{e, e.Field(field.Recipients), nil})
	var sent []recipient
	var shown []string
	for _, r := range x.to {
		if key := mailKey(x.run, r); x.state.Mail[key] == mailSent {
			sent, x.state.Mail[key] = append(sent, r), mailLogged
			shown = append(shown, r.addressFor(x.scope, readers))
		}
	}
	if len(sent) > 0 {
		to := crm.TextValue(clip(strings.Join(shown, ", "), maxRecipientsBytes))
		m := x.step.message("email", sent[0].address)
		m.sentTo = &sent[0]
		err = m.add(x, 1, map[string]crm.Value{field.Recipients: to, field.Done: crm.BoolValue(true)})
	}
	switch {
	case slices.Contains(slices.Collect(maps.Values(x.state.Mail)), mailUnknown):
		return resultUnknown, err
	case len(x.state.Mail) == 0 && len(x.to) == 0:
		return resultNoRecipient, err
	}
	return "", err
}
