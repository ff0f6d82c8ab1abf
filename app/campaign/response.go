package campaign

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/store"
)

const unsubscribeIntent = "campaign.unsubscribe"

func systemCall(a *app.App) *app.Call {
	return &app.Call{App: a, Caller: app.Caller{Actor: app.ClusterActor, Channel: app.System}, Consistency: app.Local}
}

// CheckToken returns a crm.CodeNotFound error unless this node is a master and the unsubscribe token is valid. It changes
// nothing.
func CheckToken(ctx context.Context, a *app.App, token string) error {
	return queue.Read(ctx, systemCall(a), func(rd *store.Reader) error {
		_, _, err := outgoing.ParseToken(rd, token)
		return err
	})
}

// Unsubscribe opts out the token's address and its recipient. It is idempotent, and returns the errors of CheckToken and
// of app.App.Write.
func Unsubscribe(ctx context.Context, a *app.App, token string) error {
	var address string
	var ref crm.RecordRef
	err := queue.Edit(ctx, systemCall(a), unsubscribeIntent, func(rd *store.Reader, req *crm.Request) (err error) {
		var c outgoing.Claim
		if c, address, err = outgoing.ParseToken(rd, token); err != nil {
			return err
		}
		member, person, err := recipientOf(rd, c.Holder)
		if person.Exists() {
			ref = person.Record.Ref()
		}
		markOnce(req, member, field.UnsubscribedAt, a.Now())
		return err
	})
	if err != nil {
		return err
	}
	return channel.OptOut(ctx, systemCall(a), address, ref)
}

func markOnce(req *crm.Request, member record, field string, now time.Time) {
	if !member.Has(field) {
		member.patch(req, channel.Values{field: crm.InstantValue(now)})
	}
}

// recipientOf returns a member, and its contact or else its lead. Either may no longer exist.
func recipientOf(rd *store.Reader, id crm.RecordID) (member, person record, err error) {
	switch member, err = load(rd, catalog.CampaignMember, id); {
	case member.Has(field.Contact):
		person, err = load(rd, catalog.Contact, member.Link(field.Contact))
	case member.Has(field.Lead):
		person, err = load(rd, catalog.Lead, member.Link(field.Lead))
	}
	return member, person, err
}

// Responses records the replies to campaigns, and their bounces.
type Responses struct{ App *app.App }

// Record adds ops to req that mark the recipient of an email as having replied, bounced or complained. It returns
// the links for the activity of the response, or nil if no campaign sent the email. rd must be a master's unscoped Reader.
func (r Responses) Record(rd *store.Reader, req *crm.Request, messageID string, bounce *mailparse.Bounce) (channel.Values, error) {
	sent, err := outgoing.Recognize(rd, r.App.Env(), messageID)
	if sent.Member.IsZero() {
		return nil, err
	}
	member, person, err := recipientOf(rd, sent.Member)
	switch {
	case err != nil || !member.Exists():
		return nil, err
	case bounce == nil:
		markOnce(req, member, field.RepliedAt, r.App.Now())
	case bounce.Complaint:
		markOnce(req, member, field.ComplainedAt, r.App.Now())
	default:
		markOnce(req, member, field.BouncedAt, r.App.Now())
	}
	if !person.Exists() {
		return channel.Values{}, nil
	}
	return channel.Links(rd, person.Record)
}
