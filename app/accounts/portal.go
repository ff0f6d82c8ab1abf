package accounts

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

const (
	maxQueuedLinks = 200 // maximum number of queued sign-in links
	// sweepInterval limits how long a former customer's email address stays in the portal's credential store.
	sweepInterval = time.Hour
)

// RequestLink queues a sign-in link for a customer. Run sends it later, so that neither the result nor its
// timing reveals whether a customer has that address.
func (s *Service) RequestLink(ctx context.Context, client identity.Client, in api.SignInLinkRequest) error {
	if err := cmp.Or(company.CheckLink(ctx, s.App, mail.SignIn), s.Portal.ThrottleLinkRequest(client)); err != nil {
		return err
	}
	return s.queueLink(func(ctx context.Context) error { return s.sendLink(ctx, in) })
}

func (s *Service) queueLink(send func(context.Context) error) error {
	select {
	case s.linkRequests <- send:
		return nil
	default:
		return &crm.Error{Code: mail.CodeUnavailable, Item: "link", Message: "too many sign-in links have been requested: try again in a few minutes"}
	}
}

// Run sends sign-in links, and removes the credentials of former customers every hour. It returns nil when
// ctx ends.
func (s *Service) Run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	var retrying sync.WaitGroup
	defer retrying.Wait()
	defer stop()
	retrying.Go(func() { s.links.Run(ctx) })
	log := s.App.Env().Logger
	tick := time.NewTicker(sweepInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case send := <-s.linkRequests:
			if err := send(ctx); err != nil {
				log.Warn("failed to send sign-in or password reset link", "error", outgoing.WithoutAddresses(err))
			}
		case <-tick.C:
			if s.Portal == nil || s.App.Ready() != nil { // a node that is not ready may not have all contacts yet, and would revoke valid credentials
				continue
			}
			if err := s.Portal.RevokeFormerCustomers(ctx); err != nil && ctx.Err() == nil {
				log.Warn("failed to remove credentials of former customers; will retry", "error", err)
			}
		}
	}
}

func (s *Service) sendLink(ctx context.Context, in api.SignInLinkRequest) error {
	links, err := s.Portal.CreateLinks(ctx, in.Email)
	for _, link := range links {
		link.Language = cmp.Or(link.Language, in.Language)
		_, sendErr := s.links.Send(ctx, noticeOf(mail.SignIn, link), link.ExpiresAt)
		err = cmp.Or(err, sendErr)
	}
	return err
}

func noticeOf(kind mail.Kind, link identity.Link) outgoing.Notice {
	return outgoing.Notice{Kind: kind, To: app.Recipient{Email: link.Email, Name: link.Name, Language: link.Language}, Path: linkPath(link)}
}

// linkPath returns the path of a sign-in link. The secret is in the URL fragment, so it does not reach
// servers or logs.
func linkPath(link identity.Link) string { return "/portal/#link=" + link.Secret }

// InviteCustomer grants a contact portal access and emails a sign-in link. If no mail server is reachable, it
// returns the link instead. The caller must be allowed to edit the contact. If customers cannot reach this node, the
// link leads to the portal of head office, where they ask for a sign-in link.
func (s *Service) InviteCustomer(ctx context.Context, c *app.Call, in app.ByID) (out api.Invitation, err error) {
	if s.Portal == nil {
		return out, app.NotSupported("invite a customer", "a node that serves users")
	}
	hasMail, err := company.CanSendLink(ctx, c.App, mail.Welcome)
	if err != nil {
		return out, err
	}
	settings, err := company.ReadMail(ctx, c.App)
	if err != nil {
		return out, err
	}
	base := settings.URLs.Public()
	if base != settings.URLs.Node && settings.From().Address == "" {
		return out, app.Invalid("url", "customers cannot reach this branch; invite them at head office")
	}
	id, err := s.enablePortal(ctx, c, in.ID)
	if err != nil {
		return out, err
	}
	link, err := s.Portal.Invite(ctx, id)
	notice := noticeOf(mail.Welcome, link)
	if notice.Base = base; base != settings.URLs.Node {
		notice.Path = "/portal/" // the secret works only at this node
	}
	if err != nil || !hasMail {
		return api.Invitation{URL: notice.Base + notice.Path, ExpiresAt: link.ExpiresAt}, err
	}
	return s.sendInvitation(ctx, notice, link.ExpiresAt)
}

// enablePortal grants a contact portal access and returns the contact's ID.
func (s *Service) enablePortal(ctx context.Context, c *app.Call, id crm.RecordID) (crm.RecordID, error) {
	req := crm.Request{Intent: "contact.invite"}
	alreadyEnabled := false
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		e, contact, err := app.LiveRecord(rd.Reader, "contact", id)
		if err != nil {
			return err
		}
		editScope, err := rd.ForAction(access.Edit)
		if err != nil {
			return err
		}
		editable, err := editScope.Record(e.ID, contact.ID)
		if err != nil {
			return err
		}
		f := e.Field(field.Portal)
		switch {
		case f == nil || editable == nil:
			return &crm.Error{Code: crm.CodeForbidden, Item: "portal", Message: "you do not have permission to invite customers; contact an administrator"}
		case app.RecipientOf(e, contact).Email == "":
			return &crm.Error{Code: crm.CodeRequired, Item: "email", Message: "the contact needs an email address to sign in: add one first"}
		}
		id, alreadyEnabled = contact.ID, contact.Value(f.ID).Bool()
		cells := []crm.Input{{Field: f.ID, Value: crm.BoolValue(true)}}
		req.Ops = []crm.Op{{Kind: crm.OpPatch, Entity: e.ID, Record: id, BaseVersion: rd.Version(contact), Cells: cells}}
		// Check permission even if access is already enabled, because a sign-in link exposes the customer's data to
		// whoever has it.
		return rd.PrecheckOps(req.Ops)
	})
	if err != nil || alreadyEnabled {
		return id, err
	}
	if err := s.Portal.Revoke(id.String()); err != nil { // drop old credentials, because access may have been disabled to lock out an attacker
		return id, err
	}
	_, err = c.Commit(ctx, req)
	return id, err
}
