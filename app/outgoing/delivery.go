package outgoing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

const (
	jobKind = "email"
	// maxSentFileBytes limits the attachments of one email, which is built in memory. Few servers accept as much.
	maxSentFileBytes = 100 << 20
	noteUnknown      = "The mail server's answer was lost. Ask the recipient before you send it again."
)

var errAnswerLost = &crm.Error{Code: mail.CodeUnavailable, Message: noteUnknown}

var errNotNeeded error = blockedError{&crm.Error{Code: mail.CodeRefused,
	Message: "It was delayed and then canceled, because the trigger of its workflow no longer applies."}}

// A delivery is one attempt to send the message of an activity.
type delivery struct {
	*queue.Attempt
	links    SecretLinks
	activity *crm.Record
	sender   Sender
	message  mail.Message // as on the timeline; see addSecrets
	original *Original    // nil: the timeline hides nothing
	files    []blob.ID
	claimed  bool // by this attempt
}

func send(ctx context.Context, a *queue.Attempt, links SecretLinks, recheck Recheck) error {
	a.Call, a.Intent = mailboxes.SystemCall(a.Call.App), "email.deliver"
	d, work := &delivery{Attempt: a, links: links}, queue.WorkOf(a.Job)
	var claimed, isPortalCopy bool
	err := queue.Read(ctx, a.Call, func(rd *store.Reader) error {
		r, err := rd.Record(catalog.Activity, work.Source)
		if r == nil || r.Deleted || r.Value(catalog.ActivityDelivery).Str() != catalog.DeliveryQueued || jobKey(r) != work.Key {
			return err
		}
		d.activity, claimed = r, IsClaimed(rd, r)
		isPortalCopy = rd.Row(r).Text(field.Channel) == PortalChannel
		if isDelayed(a, r) {
			if needed, _, err := recheck(rd, r, a.Call.App.Now()); !needed || err != nil {
				return cmp.Or(err, errNotNeeded)
			}
		}
		return d.prepare(rd)
	})
	switch {
	case d.activity == nil && err == nil && isRetriedByUser(a.Job):
		return app.Invalid("job", "the message is not queued; send it again from its timeline")
	case d.activity == nil: // canceled
		return a.End(ctx, queue.Result{Err: err, RetryAfter: a.Backoff(err)})
	case claimed:
		return d.end(ctx, catalog.DeliveryUnknown, errAnswerLost)
	case err == nil:
		err = d.transmit(ctx)
	}
	switch {
	case err == nil:
		return d.end(ctx, catalog.DeliverySent, nil)
	case errors.Is(err, errNotNeeded):
		return d.end(ctx, catalog.DeliveryDraft, err)
	case isPortalCopy && errors.Is(err, ErrNoServer):
		return d.discard(ctx)
	case errors.Is(err, errChanged):
		return a.End(ctx, queue.Result{ContinueAt: a.Call.App.Now()})
	case errors.Is(err, errFilesPending):
		now := a.Call.App.Now()
		waited := now.Sub(d.activity.Cell(catalog.ActivityDelivery).Stamp.HLC.Time())
		return a.End(ctx, queue.Result{ContinueAt: now.Add(min(max(waited/10, fileWait), maxFileDelay))})
	case mail.MayBeDelivered(err):
		return d.end(ctx, catalog.DeliveryUnknown, errAnswerLost)
	case mail.IsRateLimit(err) || awaitsMailbox(err) || a.Backoff(err) > 0:
		return d.end(ctx, catalog.DeliveryQueued, err)
	}
	return d.end(ctx, catalog.DeliveryFailed, err)
}

// prepare builds the message. Anyone who can create an activity can queue it, so it checks everything again.
func (d *delivery) prepare(rd *store.Reader) (err error) {
	if d.sender, err = CompanySender(rd, d.Call.App.Env()); err != nil {
		return err
	}
	r := d.activity
	row := rd.Row(r)
	author := access.AuthorOf(r.Cell(catalog.ActivityDelivery).Stamp)
	if d.files, err = checkAuthor(rd, r); err != nil {
		return err
	}
	d.message = messageOf(row)
	m := &d.message
	if row.Text(field.Automatic) == "auto_reply" {
		m.Origin = mail.AutoReply
	} else if row.Has(field.Automatic) || crm.IsWorkflowActor(author.Actor) {
		m.Origin, m.ReplyTo = mail.Generated, row.Text(field.ReplyTo)
	}
	if d.original, err = originalOf(rd, r); err != nil {
		return err
	}
	switch kind := row.Text(field.Kind); {
	case kind == "fax":
		err = d.addressFax(row.Text(field.Number))
	case kind != "email" || len(m.To) == 0 || len(m.To)+len(m.Cc)+len(m.Bcc) > maxRecipients:
		err = app.Invalid("to", "only a fax, or an email with 1 to %d recipients, can be sent", maxRecipients)
	default:
		d.sender, err = SenderFor(rd, d.Call.App.Env(), author, row.Text(field.Mailbox))
	}
	if err = cmp.Or(err, d.checkRecipients(rd)); err == nil {
		m.ID, err = newMessageID(d.Call.App.Env().Rand, r.ID, d.sender)
	}
	return err
}

// messageOf returns the recipients and the text of an activity.
func messageOf(row crm.Row) mail.Message {
	m := mail.Message{
		To:         channel.SplitAddresses(row.Value(field.Recipients)),
		Cc:         channel.SplitAddresses(row.Value(field.Copies)),
		Bcc:        channel.SplitAddresses(row.Value(field.BlindCopies)),
		Origin:     mail.Person,
		References: strings.Fields(row.Text(field.References)),
		Subject:    row.Text(field.Subject),
		Text:       row.Text(field.Body),
		HTML:       mailhtml.Sanitize(row.Text(field.HTML)),
	}
	if m.HTML != "" {
		m.Text = mailhtml.ToText(m.HTML)
	}
	return m
}

// checkAuthor returns the files of a queued message. It fails if whoever queued the message can no longer read all of
// it, or if someone else has changed it since.
func checkAuthor(rd *store.Reader, r *crm.Record) (files []blob.ID, err error) {
	queued := r.Cell(catalog.ActivityDelivery).Stamp
	isForeign := func(s crm.Stamp) bool { return s.Rev > queued.Rev && access.AuthorOf(s) != access.AuthorOf(queued) }
	denied := &crm.Error{
		Code: crm.CodeForbidden,
		Message: "someone else changed the message after it was queued, or its author no longer has access to it; " +
			"check it and send it again",
	}
	scoped, err := rd.AsAuthor(access.AuthorOf(queued))
	if err != nil {
		return nil, err
	}
	if visible, err := scoped.Record(r.Entity, r.ID); visible == nil {
		return nil, cmp.Or(err, error(denied))
	}
	for _, f := range rd.Schema().EntityByID(r.Entity).Fields {
		c := r.Cell(f.ID)
		isContent := c != nil && !c.Stamp.Derived() && slices.Contains(access.MessageContent, f.Name)
		if isContent && (isForeign(c.Stamp) || scoped.Schema().EntityByID(r.Entity).FieldByID(f.ID) == nil) {
			return nil, denied
		}
	}
	all, err := filesOf(rd, r)
	if err != nil {
		return nil, err
	}
	e, size := rd.Schema().EntityByID(catalog.File), int64(0)
	for _, f := range all {
		if content, ok := blobsync.IDOf(e, f); ok {
			if visible, err := scoped.Record(f.Entity, f.ID); visible == nil || isForeign(f.Cell(e.Blob.Hash).Stamp) {
				return nil, cmp.Or(err, error(denied))
			}
			files, size = append(files, content), size+content.Size
		}
	}
	if size > maxSentFileBytes {
		reason := fmt.Sprintf("the attachments are larger than %d MB; remove some and send it again", maxSentFileBytes>>20)
		return nil, &crm.Error{Code: crm.CodeTooLarge, Message: reason}
	}
	return files, nil
}

// addressFax leaves out the text if there is a file, because a gateway would print it as another page.
func (d *delivery) addressFax(number string) error {
	if d.sender.settings.FaxAddress(number) == "" {
		return app.Invalid("fax", "head office has no fax gateway; an administrator can add one under Settings > Outgoing email")
	}
	digits := strings.Map(func(r rune) rune {
		if strings.ContainsRune("+-./() ", r) {
			return -1
		}
		return r
	}, number)
	if _, err := strconv.ParseUint(digits, 10, 64); err != nil || !strings.HasPrefix(number, "+") {
		return app.Invalid("number", "give the fax number with its country code and no extension, such as +351 21 123 4567")
	}
	d.message.To, d.message.Cc, d.message.Bcc = []string{d.sender.settings.FaxAddress(digits)}, nil, nil
	if len(d.files) > 0 {
		d.message.Text, d.message.HTML = "", ""
	}
	return nil
}

// recipients returns all addresses that get the message.
func (d *delivery) recipients() []string {
	if d.original != nil {
		return []string{d.original.To}
	}
	return slices.Concat(d.message.To, d.message.Cc, d.message.Bcc)
}

// checkRecipients applies the suppression list and the consents, except to what a person writes to a customer.
func (d *delivery) checkRecipients(rd *store.Reader) error {
	row := rd.Row(d.activity)
	m := channel.Mailing{Marketing: row.Value(field.Marketing).Bool(), Purpose: row.Text(field.Purpose)}
	switch {
	case m.Marketing && len(d.recipients()) > 1:
		return app.Invalid("to", "a marketing email has one recipient, because its unsubscribe link is personal")
	case !m.Marketing && d.message.Origin == mail.Person:
		return nil
	}
	for _, m.Address = range d.recipients() {
		if err := checkAllowed(rd, m); err != nil {
			return err
		}
	}
	return nil
}

// transmit connects first and claims the message last, so that few failures leave the outcome unknown.
func (d *delivery) transmit(ctx context.Context) error {
	if d.sender.Ready() != nil {
		return ErrNoServer
	}
	if err := d.sender.recentRefusal(d.Call.App); err != nil && d.ErrorsInRow() > 0 && !isRetriedByUser(d.Job) {
		return err
	}
	files, err := loadFiles(ctx, d.Call, d.files)
	if err != nil {
		return err
	}
	conn, err := d.sender.Dial(ctx, d.Call.App)
	if err != nil {
		return err
	}
	defer conn.Close()
	message, err := d.claim(ctx)
	if err != nil {
		return err
	}
	return conn.Send(files.addTo(message))
}

var errChanged = errors.New("the message has changed")

// claim saves the Message-ID before the server gets the message. No attempt sends a message that has one. Only the
// attempt that set it removes it, if the server certainly did not accept the message, or a user who sends it again.
// It returns the message to transmit.
func (d *delivery) claim(ctx context.Context) (message mail.Message, err error) {
	err = d.Checkpoint(ctx, queue.Result{Also: func(rd *store.Reader, req *crm.Request) error {
		r, err := rd.Record(catalog.Activity, d.activity.ID)
		if r == nil || r.Stamp != d.activity.Stamp {
			return cmp.Or(err, errChanged)
		}
		v := channel.Values{field.MessageID: crm.TextValue(d.message.ID), field.Sender: crm.EmailValue(d.sender.From.Address)}
		f := rd.Schema().EntityByID(r.Entity).Field(field.MessageID)
		if f == nil || f.Retired {
			return app.Invalid("message_id", "email needs the field message_id of activities; ask an administrator to restore it")
		}
		SetDelivery(rd, req, r, catalog.DeliveryQueued, v)
		req.Guards = append(req.Guards, queue.Unchanged(r, f.ID))
		message, err = d.addSecrets(rd, req)
		return err
	}})
	d.claimed = err == nil
	return message, err
}

// end saves the state of the message together with the result of the job. The state queued means that it is retried.
func (d *delivery) end(ctx context.Context, state string, cause error) error {
	result, v := d.sender.JobResult(d.Attempt, cause), channel.Values{field.DeliveryNote: {}}
	notSent := state == catalog.DeliveryQueued || state == catalog.DeliveryFailed
	if cause != nil {
		note := channel.Describe(cause)
		if d.original != nil { // the address may be hidden
			note = mail.WithoutAddresses(note)
		}
		v[field.DeliveryNote] = crm.TextValue(note)
	}
	if state != catalog.DeliveryQueued {
		result.RetryAfter = 0
	}
	if notSent && d.claimed {
		v[field.MessageID] = crm.Value{}
	}
	result.Also = func(rd *store.Reader, req *crm.Request) error {
		r, err := rd.Record(catalog.Activity, d.activity.ID)
		if r == nil || r.Deleted {
			return err
		}
		switch current := r.Value(catalog.ActivityDelivery).Str(); {
		case current == catalog.DeliveryBounced || current == catalog.DeliverySent:
		case notSent && current != catalog.DeliveryQueued: // canceled
			SetDelivery(rd, req, r, current, maps.Clone(v))
		default:
			SetDelivery(rd, req, r, state, maps.Clone(v))
		}
		if state == catalog.DeliverySent {
			return d.queueCopy(rd, req)
		}
		if d.sender.hasUsersServer() {
			return nil
		}
		return SuppressRefused(rd, req, d.Call.App, d.recipients(), cause)
	}
	return d.End(ctx, result)
}

// discard deletes the copy of a portal message, which a branch queued because it cannot tell that there is no server.
func (d *delivery) discard(ctx context.Context) error {
	return d.End(ctx, queue.Result{Also: func(rd *store.Reader, req *crm.Request) error {
		r, err := rd.Record(catalog.Activity, d.activity.ID)
		if r != nil && !r.Deleted {
			op := channel.Values{}.Patch(rd, r)
			op.Kind = crm.OpDelete
			req.Ops = append(req.Ops, op)
		}
		return err
	}})
}

// isRetriedByUser reports whether a job has run before, and was made due by someone other than its own attempt.
func isRetriedByUser(j queue.Job) bool {
	return j.Failures() == 0 && len(j.ToAPI().Attempts) > 0 && j.Stamp.Actor != access.MailActor
}
