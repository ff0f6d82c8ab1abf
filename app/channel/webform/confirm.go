package webform

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// ConfirmPath is followed by a token in the URL of a confirmation link.
const ConfirmPath = "/forms/confirm/"

const (
	// linkLifetime is stated in the email. The queue keeps the link's job for longer.
	linkLifetime = 7 * 24 * time.Hour
	secretBytes  = 32
)

var errBadLink = &crm.Error{Code: crm.CodeNotFound, Item: "token", Message: "the confirmation link is incomplete or has expired; send the form again"}

// digestOf binds a link to the address that it was sent to. It reveals neither.
func digestOf(secret []byte, address string) string {
	return fmt.Sprintf("%x", sha256.Sum256(slices.Concat(secret, []byte(crm.FoldCase(address)))))
}

func (c confirmation) consentID() crm.RecordID { return crm.RecordID{}.Derive("consent " + c.Digest) }

// A Link is a valid confirmation link.
type Link struct {
	Text, Language string // of the consent
	Confirmed      bool
	OptedOut       bool // the address has an opt-out that the confirmation ends

	confirmation confirmation
	person       *crm.Record
	address      string
}

func parseLink(rd *store.Reader, token string, now time.Time) (Link, error) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(b) != len(crm.RecordID{})+secretBytes {
		return Link{}, errBadLink
	}
	job, err := rd.Record(crm.EntityQueuedJob, crm.RecordID(b))
	if job == nil || (queue.Job{Record: job}).Kind() != consentJobKind {
		return Link{}, cmp.Or(err, error(errBadLink))
	}
	c := confirmationOf(job)
	person, address, err := c.visitor(rd)
	matches := subtle.ConstantTimeCompare([]byte(digestOf(b[len(job.ID):], address)), []byte(c.Digest)) == 1
	if person == nil || !matches || now.After(c.Expires) {
		return Link{}, cmp.Or(err, error(errBadLink))
	}
	consent, err := rd.Record(catalog.Consent, c.consentID())
	var optOuts crm.Request
	err = cmp.Or(err, channel.OptIn(rd, &optOuts, address))
	return Link{c.Text, c.Language, consent != nil, len(optOuts.Ops) > 0, c, person, address}, err
}

// OpenLink returns what a link asks for, and changes nothing. The error has crm.CodeNotFound unless this node is a master
// and the token is valid.
func OpenLink(ctx context.Context, a *app.App, token string) (l Link, err error) {
	err = queue.Read(ctx, formCall(a, ""), func(rd *store.Reader) error {
		l, err = parseLink(rd, token, a.Now())
		return err
	})
	return l, err
}

// Confirm records the consent of a link, and ends the opt-outs of its address. A link takes effect once.
// The errors are those of [OpenLink] and of app.App.Write.
func Confirm(ctx context.Context, a *app.App, token string) (Link, error) {
	link, err := OpenLink(ctx, a, token)
	if err != nil {
		return link, err
	}
	c := link.confirmation
	err = queue.EditCurrent(ctx, formCall(a, c.Form), crm.IntentInboundPrefix+"form", func(rd *store.Reader, req *crm.Request) error {
		l, err := parseLink(rd, token, a.Now())
		if err != nil || l.Confirmed {
			return err
		}
		v := channel.Values{
			field.Purpose:     crm.TextValue(c.Purpose),
			field.Text:        crm.TextValue(c.Text),
			field.TextVersion: crm.TextValue(c.Version),
			field.Given:       crm.InstantValue(a.Now()),
			field.Source:      crm.TextValue("Web form " + c.Form + ", confirmed by email"),
		}
		v[rd.Schema().EntityByID(l.person.Entity).Name] = crm.LinkValue(l.person.ID)
		req.Ops = append(req.Ops, v.Create(rd, catalog.Consent, c.consentID()))
		req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: catalog.Consent, Record: c.consentID()})
		return channel.OptIn(rd, req, l.address)
	})
	link.Confirmed = err == nil
	return link, err
}
