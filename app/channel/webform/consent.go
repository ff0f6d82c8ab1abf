package webform

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	consentJobKind = "consent_email"
	// emailsPerDay limits the confirmation emails to one mailbox in a UTC day, from all forms and nodes together.
	emailsPerDay = 3
	// requestLifetime is how long a request may wait for an offline branch or for a mail server.
	requestLifetime = 30 * 24 * time.Hour
	requestsPerScan = 200
)

// terms are what a visitor was asked to consent to. They hold no personal data, because an erasure does not reach them.
type terms struct {
	Submission string `json:"submission"` // ID of the activity, whose sender is the visitor's address
	Form       string `json:"form"`
	Purpose    string `json:"purpose"`
	Text       string `json:"text"`
	Version    string `json:"version"`
	Language   string `json:"language"`
}

// A confirmation is the payload of the job that emails a link.
type confirmation struct {
	terms
	Digest  string    `json:"digest,omitempty"` // see digestOf; set if the email may have been sent
	Expires time.Time `json:"expires,omitzero"`
}

func confirmationOf(job *crm.Record) (c confirmation) {
	_ = json.Unmarshal(queue.Job{Record: job}.Payload(), &c) // this package encoded it
	return c
}

// requestConsent asks the masters for a confirmation email. It is not part of the submission's edit, which a user may
// have to apply from the review queue.
func requestConsent(ctx context.Context, c *app.Call, e *entry, submission crm.RecordID) error {
	f := e.form
	t := terms{Submission: submission.String(), Form: f.Name, Purpose: f.row.Text(field.ConsentPurpose),
		Text: f.ConsentText, Version: f.ConsentVersion(), Language: e.language}
	op := queue.Values{crm.ConsentRequestTerms: crm.TextValue(string(queue.JSON(t)))}.Op(crm.OpCreate, crm.EntityConsentRequest, c.App.NewID())
	_, err := c.Commit(ctx, crm.Request{Intent: crm.IntentInboundPrefix + "form", Ops: []crm.Op{op}})
	return err
}

// visitor returns the contact or lead of the submission and their address. The person is nil if either record is gone,
// or if the person no longer has the address that was submitted.
func (t terms) visitor(rd *store.Reader) (person *crm.Record, address string, err error) {
	id, _ := crm.ParseRecordID(t.Submission) // no record has the zero ID
	activity, err := rd.Record(catalog.Activity, id)
	if activity == nil || activity.Deleted {
		return nil, "", err
	}
	address = rd.Row(activity).Text(field.Sender)
	for _, name := range []string{field.Contact, field.Lead} {
		r, err := app.Survivor(rd, rd.FullSchema().Entity(name), rd.Row(activity).Link(name))
		if err != nil || rd.Row(r).HasEmail(address) && !r.Deleted {
			return r, address, err
		}
	}
	return nil, "", nil
}

// ConsentTask returns the task that emails confirmation links, each at most once.
func ConsentTask() queue.Task {
	return queue.Task{Kind: consentJobKind, Outbound: true, Urgent: true, Run: sendConfirmation,
		NewScanner: func() queue.Scanner { return new(requestScanner).scan }}
}

// A requestScanner replaces consent requests with jobs.
type requestScanner struct {
	reported time.Time // when it last reported that email is not set up
}

func (s *requestScanner) scan(ctx context.Context, c *app.Call) (_ []queue.Work, err error) {
	for n, found := 0, true; found && err == nil && n < requestsPerScan; n++ {
		var request *crm.Record
		if request, err = oldestRequest(ctx, c); request == nil {
			return nil, err
		}
		found, err = s.process(ctx, c, request)
	}
	return nil, err
}

func oldestRequest(ctx context.Context, c *app.Call) (oldest *crm.Record, err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityConsentRequest)) {
			oldest = r
			return err
		}
		return nil
	})
	return oldest, err
}

// process deletes a request and queues its email. While email is not set up, it leaves the request and alerts the admins.
func (s *requestScanner) process(ctx context.Context, c *app.Call, request *crm.Record) (done bool, err error) {
	now := c.App.Now()
	expired := now.Sub(request.Stamp.HLC.Time()) > requestLifetime
	if err := company.CheckLink(ctx, c.App, mail.Consent); err != nil && !expired {
		if problem := app.ErrorOf(err); now.Sub(s.reported).Abs() >= time.Hour {
			s.reported, problem.Message = now, "consents are waiting for their confirmation emails: "+problem.Message
			channel.Refuse(c, "form", "consent", &problem)
		}
		return false, nil
	}
	return true, queue.Edit(ctx, c, "job.enqueue", func(rd *store.Reader, req *crm.Request) error {
		queue.Delete(rd, req, request)
		req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardExists, Entity: request.Entity, Record: request.ID})
		if expired {
			return nil
		}
		return queueConfirmation(rd, req, request, now)
	})
}

// queueConfirmation queues the email for a request, unless it is invalid, repeated or over the limit. Any node may create
// a request, so it must be about a person in that node's territories.
func queueConfirmation(rd *store.Reader, req *crm.Request, request *crm.Record, now time.Time) error {
	var t terms
	if json.Unmarshal([]byte(request.Value(crm.ConsentRequestTerms).Str()), &t) != nil || !t.isValid() {
		return nil
	}
	person, address, err := t.visitor(rd)
	if person == nil {
		return err
	}
	limit, err := access.LimitOf(rd, request.Stamp.Node)
	if crm.CodeOf(err) == crm.CodeForbidden || err == nil && !limit.Allows(person.Territory) {
		return nil
	}
	block, listErr := channel.Blocked(rd, channel.Mailing{Address: address})
	if err = cmp.Or(err, listErr); err != nil || block != "" {
		return err
	}
	for n := range emailsPerDay {
		key := fmt.Sprintln(mailboxOf(address), now.UTC().Format(time.DateOnly), n)
		spec := queue.Task{Kind: consentJobKind}.Spec(key, queue.JSON(confirmation{terms: t}), now)
		job, err := rd.Record(crm.EntityQueuedJob, spec.ID)
		if err != nil || spec.ID == request.ID { // an edit of two records with one ID is rejected
			return err
		} else if job == nil {
			return cmp.Or(spec.Put(rd, req), queue.Activate(rd, req))
		}
		if open, err := isOpenFor(rd, job, person, t); open || err != nil {
			return err
		}
	}
	return nil
}

func (t terms) isValid() bool {
	return channel.CheckURLName(t.Form) == nil && len(t.Submission+t.Purpose+t.Text+t.Version+t.Language) <= 4<<10
}

// isOpenFor reports whether a job asks the person for the same consent, and is not confirmed yet.
func isOpenFor(rd *store.Reader, job, person *crm.Record, t terms) (bool, error) {
	earlier := confirmationOf(job)
	asked, _, err := earlier.visitor(rd)
	if asked == nil || asked.ID != person.ID || earlier.Version != t.Version || (queue.Job{Record: job}).State() == api.QueuedFailed {
		return false, err
	}
	consent, err := rd.Record(catalog.Consent, earlier.consentID())
	return consent == nil, err
}

// mailboxOf removes from an address what many providers ignore: case, dots and a +tag.
func mailboxOf(address string) string {
	local, domain, _ := strings.Cut(crm.FoldCase(address), "@")
	local, _, _ = strings.Cut(local, "+")
	return strings.ReplaceAll(local, ".", "") + "@" + domain
}

// sendConfirmation emails the link. The email has nothing that the visitor entered, so a form cannot relay text.
func sendConfirmation(ctx context.Context, a *queue.Attempt) error {
	c, secret := confirmationOf(a.Record), make([]byte, secretBytes)
	var address string
	_, randErr := io.ReadFull(a.Call.App.Env().Rand, secret)
	err := queue.Read(ctx, a.Call, func(rd *store.Reader) (err error) {
		_, address, err = c.visitor(rd)
		return err
	})
	if err = cmp.Or(err, randErr); err != nil {
		return err
	}
	if address == "" {
		return a.End(ctx, queue.Result{})
	}
	sent := confirmation{c.terms, digestOf(secret, address), a.Call.App.Now().Add(linkLifetime).UTC()}
	token := base64.RawURLEncoding.EncodeToString(slices.Concat(a.ID[:], secret))
	notice := outgoing.Notice{To: app.Recipient{Email: address, Language: c.Language}, Kind: mail.Consent, Path: ConfirmPath + token}
	return notice.Send(ctx, a, queue.JSON(sent))
}
