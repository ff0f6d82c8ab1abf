package accounts

import (
	"cmp"
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

const (
	maxLinks = 200 // sign-in links that may wait to be sent
	// sweepEvery is how long the address of an erased customer may stay among the portal's keys.
	sweepEvery = time.Hour
)

// RequestLink queues a sign-in link for a customer. Run sends it later, so that neither the result
// nor its timing tells whether a customer has that address.
func (s *Service) RequestLink(from identity.Visitor, in api.LinkRequest) error {
	if err := cmp.Or(s.App.Env().Mail.Ready(), s.Portal.Admits(from)); err != nil {
		return err
	}
	select {
	case s.links <- in:
		return nil
	default:
		return &crm.Error{Code: mail.CodeUnavailable, Item: "link", Message: "too many people ask for a link: try again in some minutes"}
	}
}

// Run sends sign-in links, and removes the keys of former customers every hour. It returns nil
// when ctx ends.
func (s *Service) Run(ctx context.Context) error {
	log := s.App.Env().Logger
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case in := <-s.links:
			if err := s.sendLink(ctx, in); err != nil {
				log.Warn("a customer's link was not sent", "error", err)
			}
		case <-tick.C:
			if s.Portal == nil || s.App.Ready() != nil { // a node that is not ready may lack its contacts
				continue
			}
			if err := s.Portal.Sweep(ctx); err != nil && ctx.Err() == nil {
				log.Warn("former customers were not forgotten; it will be tried again", "error", err)
			}
		}
	}
}

func (s *Service) sendLink(ctx context.Context, in api.LinkRequest) error {
	keys, err := s.Portal.Ask(ctx, in.Email)
	for _, k := range keys {
		k.Language = cmp.Or(k.Language, in.Language)
		err = cmp.Or(err, s.sendKey(ctx, mail.SignIn, k))
	}
	return err
}

func (s *Service) sendKey(ctx context.Context, kind mail.Kind, k identity.Key) error {
	return s.App.Env().Mail.SendLink(ctx, kind, app.Recipient{Email: k.Email, Name: k.Name, Language: k.Language}, linkPath(k))
}

// linkPath returns the page that a key opens. No server and no log sees what follows the #.
func linkPath(k identity.Key) string { return "/portal/#link=" + k.Secret }

// InviteCustomer lets a contact use the portal, and sends a link. If the node sends no e-mail, it
// returns the link instead. The caller must be allowed to edit the contact.
func (s *Service) InviteCustomer(ctx context.Context, c *app.Call, in app.ByID) (out api.Invitation, err error) {
	if s.Portal == nil {
		return out, app.NotOffered("invite a customer", "a node where people work")
	}
	id, err := s.openPortal(ctx, c, in.ID)
	if err != nil {
		return out, err
	}
	k, err := s.Portal.Invite(ctx, id)
	if err != nil || c.App.Env().Mail.Ready() != nil {
		return api.Invitation{Path: linkPath(k), Until: k.Until}, err
	}
	return api.Invitation{SentTo: k.Email, Until: k.Until}, s.sendKey(ctx, mail.Welcome, k)
}

// openPortal lets a contact use the portal, and returns its id.
func (s *Service) openPortal(ctx context.Context, c *app.Call, id crm.RecordID) (crm.RecordID, error) {
	req := crm.Request{Intent: "contact.invite"}
	open := false
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		e, contact, err := app.LiveRecord(rd.Reader, "contact", id)
		if err != nil {
			return err
		}
		edits, err := rd.To(access.Edit)
		if err != nil {
			return err
		}
		theirs, err := edits.Record(e.ID, contact.ID)
		if err != nil {
			return err
		}
		f := e.Field("portal")
		switch {
		case f == nil || theirs == nil:
			return &crm.Error{Code: crm.CodeForbidden, Item: "portal", Message: "your role does not let you invite customers; ask who may, or an administrator"}
		case app.RecipientOf(e, contact).Email == "":
			return &crm.Error{Code: crm.CodeRequired, Item: "email", Message: "the contact has no e-mail address, by which customers sign in: enter it first"}
		}
		id, open = contact.ID, contact.Value(f.ID).Bool()
		req.Ops = []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: id, Seen: rd.Token(contact), Cells: []crm.Input{{Field: f.ID, Value: crm.BoolValue(true)}}}}
		return rd.Permit(req.Ops) // also if it is open: a link shows who has it what the customer sees
	})
	if err != nil || open {
		return id, err
	}
	if err := s.Portal.Forget(id.String()); err != nil { // it may have been closed to shut a thief out
		return id, err
	}
	_, err = c.Commit(ctx, req)
	return id, err
}
