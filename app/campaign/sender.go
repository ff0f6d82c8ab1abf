package campaign

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/errcode"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// BatchSize is the number of emails that are claimed together, and so the most that one crash leaves unknown.
	BatchSize = 32
	// membersPerEdit keeps an edit within crm.MaxEdit, even with the longest addresses.
	membersPerEdit = 150
	// shutdownGrace is how long a master that stops may take to finish its current emails and save their results.
	shutdownGrace = 3 * time.Second
	// maxIdle is the longest wait for the hourly limit during which the SMTP connections stay open.
	maxIdle = 12 * time.Second
)

// A sender is one attempt of a campaign's job. Each of its steps decides from the stored state alone, so another master
// can continue after any of them.
type sender struct {
	job      *queue.Attempt
	work     queue.Work
	composer composer
	pool     pool
	toEnroll []crm.RecordID // people who may not be members yet; nil: not listed yet
}

// A needsReview error pauses the campaign, because a retry would not help.
type needsReview struct{ error }

func (e needsReview) Unwrap() error { return e.error }

// errNotConnected means that a step has emails to claim, and must be repeated with a connection.
var errNotConnected = errors.New("not connected to the mail server")

func (s *sender) run(ctx context.Context) error {
	grace, stop := withGrace(ctx, shutdownGrace)
	defer stop()
	defer s.pool.close()
	for ctx.Err() == nil && !s.job.Ended() {
		b := new(batch)
		err := s.job.Save(grace, func(rd *store.Reader, req *crm.Request) (r queue.Result, err error) {
			b = &batch{call: s.job.Call, start: s.job.Call.App.Now()}
			if r, err = s.step(rd, req, b); err != nil && errcode.Lookup(app.ErrorOf(err).Code).Status < 500 {
				err = needsReview{err}
			}
			return r, err
		})
		switch {
		case errors.Is(err, errNotConnected):
			err = s.pool.dial(grace, s.job.Call.App, b.from)
		case err == nil && len(b.emails) > 0:
			err = s.send(ctx, grace, b)
		}
		if err != nil {
			return s.fail(ctx, b.from, err)
		}
	}
	return ctx.Err()
}

// withGrace returns a context that ends d after ctx does.
func withGrace(ctx context.Context, d time.Duration) (context.Context, func()) {
	grace, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(d, cancel) })
	return grace, func() { stop(); cancel() }
}

// step adds the next edit of the campaign to req, and the emails that it claims to b.
func (s *sender) step(rd *store.Reader, req *crm.Request, b *batch) (queue.Result, error) {
	campaign, err := load(rd, catalog.Campaign, s.work.Source)
	if jobKey(campaign) != s.work.Key {
		return queue.Result{}, err
	}
	campaign.guard(req, field.Status, field.Checksum)
	if campaign.Text(field.Status) == canceled {
		return skipPending(req, campaign, b.start)
	}
	if err := checkUnchanged(campaign); err != nil {
		return queue.Result{}, err
	}
	if held, err := queue.IsPaused(rd); held || err != nil || !isDue(campaign, b.start) {
		return queue.Result{ContinueAt: campaign.Value(field.SendAt).Time()}, err
	}
	author, err := asAuthor(s.job.Call.App, campaign, field.Checksum)
	if err != nil {
		return queue.Result{}, err
	}
	a, err := audienceOf(author, campaign)
	if err != nil {
		return queue.Result{}, err
	}
	if b.from, err = senderOf(s.job.Call.App, campaign, access.AuthorOf(campaign.stampOf(field.Checksum))); err != nil {
		return queue.Result{}, err
	}
	if !campaign.Has(field.StartedAt) {
		return queue.Result{Running: true}, s.enroll(req, a, b.start)
	}
	switch members, err := pendingMembers(campaign, BatchSize); {
	case err != nil:
		return queue.Result{}, err
	case len(members) == 0:
		campaign.patch(req, channel.Values{
			field.Status:     crm.ChoiceValue(completed),
			field.FinishedAt: crm.InstantValue(b.start),
			field.Checksum:   {},
			field.LastError:  {},
		})
		return queue.Result{}, nil
	case retryAt(members[0]).After(b.start):
		return queue.Result{ContinueAt: retryAt(members[0])}, nil
	case len(s.pool.conns) == 0:
		return queue.Result{}, errNotConnected
	default:
		if err = b.claim(req, a, s.composer, members); err == nil && len(b.emails) > 0 {
			err = author.AuditSend()
		}
		return queue.Result{Running: true}, err
	}
}

func retryAt(member record) time.Time { return member.Value(field.RetryAt).Time() }

// enroll creates the next members, or starts the sending if the whole audience is enrolled.
func (s *sender) enroll(req *crm.Request, a audience, now time.Time) error {
	if s.toEnroll == nil {
		for person, err := range all(a.rd.Reader, a.entity, a.filter) {
			if err != nil {
				return err
			}
			s.toEnroll = append(s.toEnroll, person.Record.ID)
		}
	}
	for _, id := range s.toEnroll {
		memberID := a.campaign.Record.ID.Derive(a.entity.Name + " " + id.String())
		member, memberErr := a.campaign.rd.Record(catalog.CampaignMember, memberID)
		person, err := load(a.rd.Reader, a.entity.ID, id)
		switch {
		case err != nil || memberErr != nil || len(req.Ops) == membersPerEdit:
			return errors.Join(err, memberErr)
		case member == nil && person.Exists():
			v := channel.Values{
				field.Campaign: crm.LinkValue(a.campaign.Record.ID),
				a.entity.Name:  crm.LinkValue(id),
				field.Email:    person.Value(field.Email),
				field.Status:   crm.ChoiceValue(pending),
				field.RetryAt:  crm.InstantValue(now),
			}
			req.Ops = append(req.Ops, v.Create(a.campaign.rd, catalog.CampaignMember, memberID))
		case len(req.Ops) == 0: // people leave the list only when their member is committed
			s.toEnroll = s.toEnroll[1:]
		}
	}
	a.campaign.patch(req, channel.Values{field.Status: crm.ChoiceValue(sending), field.StartedAt: crm.InstantValue(now)})
	return nil
}

// pendingMembers returns the members that are due first.
func pendingMembers(campaign record, limit int) (out []record, err error) {
	rd := campaign.rd
	e := rd.Schema().EntityByID(catalog.CampaignMember)
	where, err := query.Parse(rd.Schema(), e, fmt.Sprintf("campaign == %q && status == %q", campaign.Record.ID, pending))
	if err != nil {
		return nil, err
	}
	page, err := rd.List(query.List{Entity: e, Where: where, Sort: []query.Key{{Field: e.Field(field.RetryAt)}}, Limit: limit})
	for _, r := range page.Records {
		out = append(out, record{rd.Row(r), rd})
	}
	return out, err
}

// skipPending skips the next members of a canceled campaign, or finishes it.
func skipPending(req *crm.Request, campaign record, now time.Time) (queue.Result, error) {
	members, err := pendingMembers(campaign, membersPerEdit)
	for _, m := range members {
		if interrupted, err := markInterrupted(req, m); err != nil {
			return queue.Result{}, err
		} else if !interrupted {
			m.patch(req, skippedFor(skipCanceled))
		}
	}
	if len(members) == 0 {
		campaign.patch(req, channel.Values{field.FinishedAt: crm.InstantValue(now), field.LastError: {}})
	}
	return queue.Result{Running: len(members) > 0}, err
}

// send sends a claimed batch, saves the results, and waits as long as the hourly limit requires. It ends the attempt,
// which closes its connections, if other email is waiting for the server or for the job's slot.
func (s *sender) send(ctx, grace context.Context, b *batch) error {
	serverErr := s.pool.send(ctx, b)
	next := b.nextStart()
	wait := next.Sub(s.job.Call.App.Now())
	keepsRunning := wait <= maxIdle
	if until := b.from.ReservedUntil(s.job.Call.App); until.After(next) && until.After(s.job.Call.App.Now()) {
		next, keepsRunning = until, false
	}
	if s.job.SlotWanted() {
		keepsRunning = false
	}
	err := s.job.Save(grace, func(rd *store.Reader, req *crm.Request) (queue.Result, error) {
		campaign, err := load(rd, catalog.Campaign, s.work.Source)
		if serverErr == nil && campaign.Has(field.LastError) {
			campaign.patch(req, channel.Values{field.LastError: {}})
		}
		return queue.Result{Running: keepsRunning || serverErr != nil, ContinueAt: next}, errors.Join(err, b.save(rd, req))
	})
	if err != nil || serverErr != nil || s.job.Ended() {
		return cmp.Or(err, serverErr)
	}
	select {
	case <-ctx.Done():
	case <-time.After(wait):
	}
	return nil
}

// fail shows the cause on the campaign. It then pauses the campaign, or retries without a limit on the attempts, because
// an outage must not cost any recipient their email.
func (s *sender) fail(ctx context.Context, from outgoing.Sender, cause error) error {
	return s.job.Save(ctx, func(rd *store.Reader, req *crm.Request) (queue.Result, error) {
		campaign, err := load(rd, catalog.Campaign, s.work.Source)
		if jobKey(campaign) != s.work.Key {
			return queue.Result{}, err
		}
		r := queue.Result{Err: outgoing.WithoutAddresses(cause), RetryAfter: outgoing.RetryDelay(s.job.ErrorsInRow())}
		if r.Postponed = mail.IsRateLimit(cause); r.Postponed { // other email gets the next quota first
			r.RetryAfter = max(r.RetryAfter, from.ReservedUntil(s.job.Call.App).Sub(s.job.Call.App.Now()))
		}
		v := channel.Values{field.LastError: errorValue(r.Err)}
		if _, ok := errors.AsType[needsReview](cause); ok {
			v[field.LastError] = errorValue(cause)
			v[field.Status], v[field.Checksum], r.RetryAfter = crm.ChoiceValue(paused), crm.Value{}, 0
			s.job.Call.App.AlertDisabled(req, fmt.Sprintf("the campaign %q was paused. Its page shows why", campaign.Text(field.Name)))
		}
		campaign.guard(req, field.Status, field.Checksum)
		campaign.patch(req, v)
		return r, nil
	})
}
