package outgoing

import (
	"cmp"
	"context"
	"encoding/json"
	netmail "net/mail"
	"regexp"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// SentCopyTask returns the task that adds a sent email to its mailbox's folder of sent email. It is a job of its own, so
// that its failure cannot affect the email.
func SentCopyTask() queue.Task {
	sessions := make(chan struct{}, maxCopySessions)
	return queue.Task{Kind: copyKind, Outbound: true, Run: func(ctx context.Context, a *queue.Attempt) error {
		select {
		case sessions <- struct{}{}:
			defer func() { <-sessions }()
			return addCopy(ctx, a)
		case <-time.After(time.Second): // emails need the queue's slot
			return a.End(ctx, queue.Result{ContinueAt: a.Call.App.Now().Add(time.Minute)})
		}
	}}
}

const (
	copyKind        = "sent_copy"
	maxCopySessions = 4 // servers allow about 10 for an account
)

// A sentCopy is the payload of such a job.
type sentCopy struct {
	Mailbox  string    `json:"mailbox"`
	Activity string    `json:"activity"`
	Rev      crm.Rev   `json:"rev"` // of the activity as it was sent
	Files    []string  `json:"files"`
	SentAt   time.Time `json:"sent_at"`
}

// filingServer matches the SMTP servers that put what an account sends in its folder of sent email.
var filingServer = regexp.MustCompile(`(?i)^(smtp\.(gmail|googlemail|office365)\.com|smtp-mail\.outlook\.com|outlook\.office365\.com):`)

// filesIn reports whether the sender's server puts a copy in box by itself.
func (s Sender) filesIn(box *mailboxes.Mailbox) bool {
	var smtp api.MailConnection
	if smtp.SMTP, smtp.User = s.settings.Account(); s.signsInAs() != nil {
		smtp = s.signsInAs().Connection()
	}
	isSameAccount := strings.EqualFold(smtp.User, mailboxes.IMAPUser(box.Address, box.Connection()))
	return isSameAccount && (smtp.Provider != "" || filingServer.MatchString(smtp.SMTP))
}

// queueCopy adds the job for a sent email to req, unless the email had something that its timeline does not show.
func (d *delivery) queueCopy(rd *store.Reader, req *crm.Request) error {
	text := d.message.Text + d.message.HTML
	hasSecrets := d.original != nil || strings.Contains(text, Placeholder("")) || RedactLinks(text) != text
	if hasSecrets || rd.Row(d.activity).Value(field.Marketing).Bool() || !channel.IsEmail(rd, d.activity) {
		return nil
	}
	box, err := mailboxes.Find(rd, d.sender.From.Address)
	if box == nil || err != nil || d.sender.filesIn(box) {
		return err
	}
	job := sentCopy{Mailbox: box.Record.ID.String(), Activity: d.activity.ID.String(),
		Rev: d.activity.Stamp.Rev, SentAt: d.Call.App.Now()}
	for _, f := range d.files {
		job.Files = append(job.Files, f.Owner.String())
	}
	return queue.Task{Kind: copyKind}.Spec(d.ID.String(), queue.JSON(job), job.SentAt).Put(rd, req)
}

func addCopy(ctx context.Context, a *queue.Attempt) error {
	a.Call = mailboxes.SystemCall(a.Call.App)
	var c copier
	if err := json.Unmarshal(a.Payload(), &c.sentCopy); err != nil {
		return err
	}
	err := queue.Read(ctx, a.Call, c.load)
	if err == nil && c.box != nil {
		err = c.add(ctx, a.Call)
	}
	return a.End(ctx, Sender{}.JobResult(a, err))
}

// A copier is one attempt of a job.
type copier struct {
	sentCopy
	box     *mailboxes.Mailbox // nil: there is nothing to copy
	message mail.Message
	blobs   []blob.ID
}

// load finds nothing if the email was erased or edited, because a colleague could otherwise write into the mailbox.
func (c *copier) load(rd *store.Reader) error {
	mailboxID, _ := crm.ParseRecordID(c.Mailbox) // queueCopy encoded both
	activityID, _ := crm.ParseRecordID(c.Activity)
	mailbox, mailboxErr := rd.Record(crm.EntityMailbox, mailboxID)
	r, err := rd.Record(catalog.Activity, activityID)
	if mailbox == nil || mailbox.Deleted || r == nil || r.Deleted {
		return cmp.Or(mailboxErr, err)
	}
	row := rd.Row(r)
	for _, name := range append([]string{field.MessageID}, access.MessageContent...) {
		if cell := row.Cell(name); cell != nil && cell.Stamp.Rev > c.Rev && cell.Stamp.Actor != access.MailActor {
			return nil
		}
	}
	for _, id := range channel.FileIDs(c.Files) {
		f, err := records.EmailFile(rd, id)
		if f == nil {
			return err
		}
		if content, ok := blobsync.IDOf(rd.Row(f).Entity, f); ok {
			c.blobs = append(c.blobs, content)
		}
	}
	if c.box, err = mailboxes.Load(rd, mailbox); err != nil {
		return err
	}
	author, err := channel.FindByEmail(rd, catalog.User, row.Text(field.CreatedBy))
	from := netmail.Address{Name: cmp.Or(c.box.Name, rd.Row(author).Text(field.Name)), Address: c.box.Address}
	c.message = messageOf(row)
	c.message.From, c.message.ID = from.String(), row.Text(field.MessageID)
	return err
}

// copyTimeout keeps a slow server from holding a slot of the queue.
const copyTimeout = 2 * time.Minute

func (c *copier) add(ctx context.Context, call *app.Call) error {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	if err := c.box.CheckConnected(); err != nil {
		return mailboxError{err}
	}
	files, err := loadFiles(ctx, call, c.blobs)
	if err != nil {
		return err
	}
	raw, err := withoutDataURLs(files.addTo(c.message)).SentCopy(c.SentAt)
	if err != nil {
		return err
	}
	server, err := c.box.Open(ctx, call.App)
	if err == nil {
		defer server.Close()
		err = server.AddSent(c.message.ID, c.SentAt, raw)
	}
	if err != nil {
		return &crm.Error{Code: mail.CodeUnavailable, Message: "the email was sent, but its copy was not saved: " + channel.Describe(err)}
	}
	return nil
}
