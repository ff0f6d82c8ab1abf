package email

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	netmail "net/mail"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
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

var errNoServer = app.Invalid("from", "head office has no mail server; an administrator can set it up under Settings > Outgoing email")

var errAnswerLost = &crm.Error{Code: mail.CodeUnavailable, Message: noteUnknown}

// SendTask returns the task that sends each queued email and fax at most once. lastEdit returns when a node made its
// latest committed edit.
func SendTask(lastEdit func(crm.NodeID) (time.Time, error)) queue.Task {
	return queue.Task{Kind: jobKind, Outbound: true, NewScanner: func() queue.Scanner { return (&scanner{lastEdit: lastEdit}).scan }, Run: send}
}

// jobKey differs each time that a message is queued.
func jobKey(r *crm.Record) string {
	return fmt.Sprint(r.ID, "/", r.Cell(catalog.ActivityDelivery).Stamp.Rev)
}

// A scanner finds the messages to send.
type scanner struct {
	lastEdit func(crm.NodeID) (time.Time, error)
	holds    map[string]hold // by jobKey
}

func (s *scanner) scan(ctx context.Context, c *app.Call) (work []queue.Work, err error) {
	queued, err := findQueued(ctx, c)
	if err != nil {
		return nil, err
	}
	holds := map[string]hold{}
	for _, m := range queued {
		lastEdit, err := s.lastEdit(m.node)
		if err != nil {
			return nil, err
		}
		if h := s.holds[m.Key]; h.update(lastEdit, c.App.Now()) {
			work = append(work, m.Work)
		} else {
			holds[m.Key] = h
		}
	}
	s.holds = holds
	return work, nil
}

type queuedMessage struct {
	queue.Work
	node crm.NodeID // where it was queued
}

// findQueued returns the queued messages that have no job. It ends those whose job has ended without a result, such as
// by a cancellation, so that none stays queued forever.
func findQueued(ctx context.Context, c *app.Call) (queued []queuedMessage, err error) {
	var ended crm.Request
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		e := rd.Schema().EntityByID(catalog.Activity)
		if e == nil || e.FieldByID(catalog.ActivityDelivery) == nil {
			return nil
		}
		for r, err := range rd.Having(e, e.FieldByID(catalog.ActivityDelivery), crm.ChoiceValue(catalog.DeliveryQueued)) {
			if err != nil {
				return err
			}
			switch job, err := rd.Record(crm.EntityQueuedJob, queue.Task{Kind: jobKind}.JobID(jobKey(r))); {
			case err != nil:
				return err
			case r.Loading():
			case job == nil:
				queued = append(queued, queuedMessage{queue.Work{Key: jobKey(r), Source: r.ID}, r.Cell(catalog.ActivityDelivery).Stamp.Node})
			case queue.Job{Record: job}.State() != api.QueuedWaiting && len(ended.Ops) < 100:
				state, note := catalog.DeliveryFailed, "Its job was canceled or failed."
				if isClaimed(rd, r) {
					state, note = catalog.DeliveryUnknown, noteUnknown
				}
				if len(ended.Ops) == 0 && !job.Deleted { // first, so that a rejection creates no review item
					queue.Job{Record: job}.Update(rd, &ended, queue.Values{})
				}
				setDelivery(rd, &ended, r, state, channel.Values{field.DeliveryNote: crm.TextValue(note)})
			}
		}
		return nil
	})
	if ended.Intent = "email.deliver"; err == nil && len(ended.Ops) > 0 {
		_, _ = systemCall(c.App).Commit(ctx, ended) // the next scan tries again, and other messages must not wait
	}
	return queued, err
}

// isClaimed reports whether a mail server may already have the message.
func isClaimed(rd *store.Reader, r *crm.Record) bool {
	return rd.Row(r).Has(field.MessageID)
}

// A delivery is one attempt to send a message.
type delivery struct {
	*queue.Attempt
	settings company.Mail
	activity *crm.Record
	box      *mailbox // nil: the company's address is the sender
	from     netmail.Address
	message  mail.Message
	files    []blob.ID
	claimed  bool // by this attempt
}

func send(ctx context.Context, a *queue.Attempt) error {
	a.Call, a.Intent = systemCall(a.Call.App), "email.deliver"
	d, work := &delivery{Attempt: a}, queue.WorkOf(a.Job)
	var claimed bool
	err := queue.Read(ctx, a.Call, func(rd *store.Reader) error {
		r, err := rd.Record(catalog.Activity, work.Source)
		if r == nil || r.Deleted || r.Value(catalog.ActivityDelivery).Str() != catalog.DeliveryQueued || jobKey(r) != work.Key {
			return err
		}
		d.activity, claimed = r, isClaimed(rd, r)
		return d.prepare(rd)
	})
	switch {
	case d.activity == nil && err == nil && a.Failures() == 0 && len(a.ToAPI().Attempts) > 0:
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
	case errors.Is(err, errChanged):
		return a.End(ctx, queue.Result{ContinueAt: a.Call.App.Now()})
	case errors.Is(err, errFilesPending):
		now := a.Call.App.Now()
		waited := now.Sub(d.activity.Cell(catalog.ActivityDelivery).Stamp.HLC.Time())
		return a.End(ctx, queue.Result{ContinueAt: now.Add(min(max(waited/10, fileWait), maxFileDelay))})
	case mail.MayBeDelivered(err):
		return d.end(ctx, catalog.DeliveryUnknown, errAnswerLost)
	case a.Backoff(err) > 0:
		return d.end(ctx, catalog.DeliveryQueued, err)
	}
	return d.end(ctx, catalog.DeliveryFailed, err)
}

// prepare builds the message. Anyone who can create an activity can queue it, so it checks everything again.
func (d *delivery) prepare(rd *store.Reader) (err error) {
	if d.settings, err = company.MailOf(rd, d.Call.App.Env()); err != nil {
		return err
	}
	r := d.activity
	row := rd.Row(r)
	author := access.AuthorOf(r.Cell(catalog.ActivityDelivery).Stamp)
	if d.files, err = checkAuthor(rd, r); err != nil {
		return err
	}
	d.message = mail.Message{
		To:         splitAddresses(row.Value(field.Recipients)),
		Cc:         splitAddresses(row.Value(field.Copies)),
		Bcc:        splitAddresses(row.Value(field.BlindCopies)),
		Origin:     mail.Person,
		References: strings.Fields(row.Text(field.References)),
		Subject:    row.Text(field.Subject),
		Text:       row.Text(field.Body),
		HTML:       mailhtml.Sanitize(row.Text(field.HTML)),
	}
	m := &d.message
	if m.HTML != "" {
		m.Text = mailhtml.ToText(m.HTML)
	}
	if row.Text(field.Automatic) == "auto_reply" {
		m.Origin = mail.AutoReply
	} else if strings.HasPrefix(author.Actor, "workflow:") {
		m.Origin = mail.Generated
	}
	switch kind := row.Text(field.Kind); {
	case kind == "fax":
		err = d.addressFax(row.Text(field.Number))
	case kind != "email" || len(m.To) == 0 || len(m.To)+len(m.Cc)+len(m.Bcc) > maxRecipients:
		err = app.Invalid("to", "only a fax, or an email with 1 to %d recipients, can be sent", maxRecipients)
	default:
		err = d.chooseSender(rd, author, row.Text(field.Mailbox))
	}
	if m.From = d.from.String(); err == nil {
		m.ID, err = newMessageID(d.Call.App.Env().Rand, r.ID, mail.Domain(d.from.Address))
	}
	return err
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
	e, size := rd.Schema().EntityByID(catalog.File), int64(0)
	for f, err := range crm.Referring(rd, e, e.Field(field.Entity).ID, e.Field(field.Record).ID, r.Ref()) {
		if err != nil {
			return nil, err
		}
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
	if d.settings.FaxAddress(number) == "" {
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
	d.from, d.message.To, d.message.Cc, d.message.Bcc = d.settings.From(), []string{d.settings.FaxAddress(digits)}, nil, nil
	if len(d.files) > 0 {
		d.message.Text, d.message.HTML = "", ""
	}
	return nil
}

// chooseSender uses the mailbox with an address, or else the company's address. Replies to that go to the author, unless
// it is a mailbox too.
func (d *delivery) chooseSender(rd *store.Reader, author access.Author, address string) error {
	user, err := channel.FindByEmail(rd, catalog.User, author.Actor)
	if err != nil {
		return err
	}
	if address, err = senderAddress(rd, d.settings, address); err != nil {
		return err
	}
	sender := d.settings.From()
	name := cmp.Or(rd.Row(user).Text(field.Name), sender.Name)
	if address == "" {
		d.from = netmail.Address{Name: name, Address: sender.Address}
		box, err := findMailbox(rd, sender.Address)
		if box == nil && user != nil {
			d.message.ReplyTo = author.Actor
		}
		return err
	}
	if d.box, err = senderMailbox(rd, address, author.Actor); err != nil {
		return err
	}
	d.from = netmail.Address{Name: cmp.Or(d.box.Name, name), Address: d.box.Address}
	if ok, err := author.IsPlausible(rd); !ok && (d.box.user != nil || len(d.box.Roles) > 0) {
		const reason = "the message was queued at a site where its author cannot sign in; check it and send it again"
		return cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: "from", Message: reason}))
	}
	return nil
}

// server returns the mailbox's own SMTP server, or else the company's.
func (d *delivery) server(ctx context.Context) (*mail.Sender, error) {
	if d.box != nil && d.box.connection().SMTP != "" {
		login, err := d.box.login(ctx, d.Call.App)
		return smtpSender(d.Call.App.Env(), d.box.connection(), login), err
	}
	if d.settings.Ready() != nil {
		return nil, errNoServer
	}
	return d.settings.Sender(ctx, d.Call.App)
}

// transmit connects first and claims the message last, so that few failures leave the outcome unknown.
func (d *delivery) transmit(ctx context.Context) error {
	server, err := d.server(ctx)
	if err != nil {
		return err
	}
	if err := d.loadFiles(ctx); err != nil {
		return err
	}
	conn, err := server.Dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := d.claim(ctx); err != nil {
		return err
	}
	return conn.Send(d.message)
}

const (
	fileWait     = 5 * time.Second // how long an attempt waits for attachments that a branch is uploading
	maxFileDelay = 5 * time.Minute // between such attempts, which do not count as failures
)

var errFilesPending = errors.New("an attachment is still uploading")

func (d *delivery) loadFiles(ctx context.Context) error {
	blobs := d.Call.App.Env().Blobs
	waitCtx, cancel := context.WithTimeout(ctx, fileWait)
	defer cancel()
	for _, content := range d.files {
		if !blobs.IsLocal(content) && blobs.Fetch(waitCtx, content) != nil {
			return cmp.Or(records.CheckNotMissing(ctx, d.Call, content.Owner), errFilesPending)
		}
		f, err := records.FileContent(ctx, d.Call, app.ByID{ID: content.Owner})
		if err != nil {
			return err
		}
		d.message.Attachments = append(d.message.Attachments, mail.Attachment{Name: f.Name, Type: f.Type, Data: f.Content})
	}
	return nil
}

var errChanged = errors.New("the message has changed")

// claim saves the Message-ID before the server gets the message. No attempt sends a message that has one. Only the
// attempt that set it removes it, if the server certainly did not accept the message, or a user who sends it again.
func (d *delivery) claim(ctx context.Context) error {
	err := d.Checkpoint(ctx, queue.Result{Also: func(rd *store.Reader, req *crm.Request) error {
		r, err := rd.Record(catalog.Activity, d.activity.ID)
		if r == nil || r.Stamp != d.activity.Stamp {
			return cmp.Or(err, errChanged)
		}
		v := channel.Values{field.MessageID: crm.TextValue(d.message.ID), field.Sender: crm.EmailValue(d.from.Address)}
		f := rd.Schema().EntityByID(r.Entity).Field(field.MessageID)
		if f == nil || f.Retired {
			return app.Invalid("message_id", "email needs the field message_id of activities; ask an administrator to restore it")
		}
		setDelivery(rd, req, r, catalog.DeliveryQueued, v)
		req.Guards = append(req.Guards, unchanged(r, f.ID))
		return nil
	}})
	d.claimed = err == nil
	return err
}

// end saves the state of the message together with the result of the job. The state queued means that it is retried.
func (d *delivery) end(ctx context.Context, state string, cause error) error {
	result, v := queue.Result{}, channel.Values{field.DeliveryNote: {}}
	notSent := state == catalog.DeliveryQueued || state == catalog.DeliveryFailed
	if cause != nil {
		v[field.DeliveryNote] = crm.TextValue(describe(cause))
		result.Err = fmt.Errorf("the activity %s is %s; see its delivery details", d.activity.ID, state) // an erasure does not reach jobs
	}
	if state == catalog.DeliveryQueued {
		result.RetryAfter = d.Backoff(cause)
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
			setDelivery(rd, req, r, current, maps.Clone(v))
		default:
			setDelivery(rd, req, r, state, maps.Clone(v))
		}
		return nil
	}
	return d.End(ctx, result)
}
