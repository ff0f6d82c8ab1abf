package campaign

import (
	"errors"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// retryDelays are the delays after consecutive temporary errors for one recipient.
var retryDelays = []time.Duration{time.Minute, 5 * time.Minute, 30 * time.Minute, 2 * time.Hour, 8 * time.Hour, 24 * time.Hour}

// burstPeriod is the share of the hourly limit that one batch may use.
const burstPeriod = 10 * time.Second

// A batch is the emails that are claimed in one edit, and whose results are saved in another.
type batch struct {
	call     *app.Call
	from     outgoing.Sender
	start    time.Time
	purpose  string
	interval time.Duration // between emails, on average
	emails   []*email
}

// An email is a claimed message and what became of it.
type email struct {
	rendered
	claim  outgoing.Claim
	person crm.RecordRef

	outcome    mail.Outcome
	skipReason string // set if the person objected after the claim
	err        error
}

func finalStatus(status string) channel.Values {
	return channel.Values{field.Status: crm.ChoiceValue(status), field.RetryAt: {}}
}

func skippedFor(reason string) channel.Values {
	v := finalStatus(skipped)
	v[field.SkipReason] = crm.ChoiceValue(reason)
	return v
}

// markInterrupted marks a pending member as unknown if it holds a claim, which means that an earlier attempt stopped
// before it saved the result.
func markInterrupted(req *crm.Request, member record) (bool, error) {
	c, err := outgoing.LoadClaim(member.rd, claimID(member.Link(field.Campaign), member.Text(field.Email)))
	if c.Holder == member.Record.ID {
		member.patch(req, finalStatus(unknown))
	}
	return c.Holder == member.Record.ID, err
}

// claim adds ops to req that skip or claim the members that are due, as far as the hourly limit allows.
func (b *batch) claim(req *crm.Request, a audience, c composer, members []record) error {
	b.purpose = a.campaign.Text(field.Purpose)
	if limit := a.campaign.Value(field.HourlyLimit).Int(); limit > 0 {
		b.interval = time.Hour / time.Duration(limit)
	}
	for _, m := range members {
		if retryAt(m).After(b.start) || len(b.emails) > 0 && time.Duration(len(b.emails)+1)*b.interval > burstPeriod {
			break
		}
		if err := b.claimOne(req, a, c, m); err != nil {
			return err
		}
	}
	return nil
}

func (b *batch) claimOne(req *crm.Request, a audience, c composer, member record) error {
	if interrupted, err := markInterrupted(req, member); interrupted || err != nil {
		return err
	}
	person, err := load(a.rd.Reader, a.entity.ID, member.Link(a.entity.Name))
	if err != nil {
		return err
	}
	if reason, err := a.skipReason(person); reason != "" || err != nil {
		member.patch(req, skippedFor(reason))
		return err
	}
	e, address, env := &email{person: person.Record.Ref()}, person.Text(field.Email), b.call.App.Env()
	switch e.claim, err = outgoing.LoadClaim(member.rd, claimID(a.campaign.Record.ID, address)); {
	case err != nil || slices.ContainsFunc(b.emails, func(other *email) bool { return other.claim.ID == e.claim.ID }):
		return err // the next batch decides, when the other email has a result
	case !e.claim.Holder.IsZero():
		member.patch(req, skippedFor(skipDuplicate))
		return nil
	case address != member.Text(field.Email):
		member.patch(req, channel.Values{field.Email: person.Value(field.Email)})
	}
	if err := e.claim.Take(member.rd, req, member.Record.ID, env.Rand); err != nil {
		return err
	}
	e.rendered, err = c.compose(a, person, person.Text(field.Locale))
	e.ID = e.claim.MessageID(b.from)
	b.emails = append(b.emails, e)
	return err
}

// nextStart returns when the hourly limit allows the next batch.
func (b *batch) nextStart() time.Time { return b.start.Add(time.Duration(len(b.emails)) * b.interval) }

// save adds the results to req, and releases the claims of the emails that may be tried again.
func (b *batch) save(rd *store.Reader, req *crm.Request) error {
	for _, e := range b.emails {
		member, err := load(rd, catalog.CampaignMember, e.claim.Holder)
		member.patch(req, e.result(int(member.Value(field.Attempts).Int()), b.call.App.Now()))
		switch e.outcome {
		case mail.NotSent, mail.RateLimited, mail.Deferred:
			err = errors.Join(err, outgoing.ReleaseClaim(rd, req, e.claim.ID))
		default:
			err = errors.Join(err, outgoing.SuppressRefused(rd, req, b.call.App, e.To, e.err))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// result returns the new values of a member that had the given number of failed attempts.
func (e *email) result(attempts int, now time.Time) (v channel.Values) {
	switch {
	case e.skipReason != "":
		v = skippedFor(e.skipReason)
	case e.outcome == mail.NotSent || e.outcome == mail.RateLimited:
		v = channel.Values{field.RetryAt: crm.InstantValue(now)} // behind the other members
	case e.outcome == mail.Accepted:
		v = finalStatus(sent)
		v[field.SentAt] = crm.InstantValue(now)
	case e.outcome == mail.AnswerLost:
		return finalStatus(unknown)
	case e.outcome == mail.Deferred && attempts >= 0 && attempts < len(retryDelays):
		v = channel.Values{
			field.Attempts: crm.IntegerValue(int64(attempts + 1)),
			field.RetryAt:  crm.InstantValue(now.Add(retryDelays[attempts])),
		}
	default:
		v = finalStatus(failed)
	}
	v[field.LastError] = errorValue(e.err)
	return v
}

func claimID(campaign crm.RecordID, address string) crm.RecordID {
	return campaign.Derive("claim " + crm.FoldCase(address))
}
