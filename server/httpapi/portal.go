package httpapi

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/channel/webform"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// portalPath is the path prefix of the customer portal. Its routes accept only customer sessions, and no
// other route accepts them.
const portalPath = "/portal"

// cookieCustomer is the name of the customer session cookie.
const cookieCustomer = "customer"

// portalRoutes returns the customer sign-in routes, and the API routes that customers may use.
func (s *Server) portalRoutes(apiRoutes []route) []route {
	if s.cfg.Accounts.Portal == nil {
		return nil
	}
	out := s.portalOnlyRoutes()
	for _, r := range apiRoutes {
		if r.allow == staffAndCustomers {
			r.prefix, r.serve = portalPath, hideInternalEntities(r.serve)
			out = append(out, r)
		}
	}
	return out
}

// hideInternalEntities hides review items and merge records from customers, because they contain the names
// of staff. It also hides files, which have routes with limits of their own.
func hideInternalEntities(serve func(*exchange) error) func(*exchange) error {
	return func(x *exchange) error {
		if name := x.r.PathValue("entity"); name == "review" || name == "merge" || name == "file" {
			return &crm.Error{Code: crm.CodeUnknownEntity, Item: name, Message: "unknown entity"}
		}
		return serve(x)
	}
}

func (s *Server) aboutPortal(ctx context.Context) (api.PortalInfo, error) {
	brand := s.brand(ctx)
	help, err := webform.HelpLinks(ctx, s.cfg.App)
	if err != nil { // customers can still sign in
		s.log.WarnContext(ctx, "failed to read the portal's forms", "error", err)
	}
	return api.PortalInfo{Help: help, Company: brand.Name, Logo: brand.Logo, Color: brand.Color, Mail: s.hasMail(ctx, mail.SignIn)}, nil
}

// customerSessions signs the customers of the portal in and out.
type customerSessions struct {
	accounts *accounts.Service
	cookies  cookies
}

func (s customerSessions) requestLink(x *exchange, in api.SignInLinkRequest) error {
	return s.accounts.RequestLink(x.ctx(), clientInfo(x), in)
}

func (s customerSessions) signIn(x *exchange, in api.PortalSignInRequest) (out api.PortalCustomer, err error) {
	portal := s.accounts.Portal
	var customer identity.PortalSignInResult
	if in.Link != "" {
		customer, err = portal.SignInWithLink(x.ctx(), clientInfo(x), in.Link)
	} else {
		customer, err = portal.SignIn(x.ctx(), clientInfo(x), in.Email, in.Password)
	}
	if !customer.ID.IsZero() {
		out = api.PortalCustomer{ID: x.call.Disclose("contact", customer.ID), Name: customer.Name}
	}
	if err != nil {
		return out, err
	}
	if err := x.call.AuditSignIn(access.CustomerActor(customer.ID)); err != nil {
		_ = portal.EndSession(customer.Session.ID) // safe to ignore: the session secret was never sent
		return out, err
	}
	if _, previous, err := portal.LookupSession(x.ctx(), s.cookies.get(x.r, cookieCustomer), false); err == nil {
		if err := portal.EndSession(previous.ID); err != nil {
			return out, err
		}
	}
	s.cookies.set(x, x.r, cookieCustomer, customer.Secret)
	return out, nil
}

func (s customerSessions) show(x *exchange, _ app.None) (api.PortalCustomer, error) {
	customer, _, err := s.accounts.Portal.LookupSession(x.ctx(), s.cookies.get(x.r, cookieCustomer), true)
	if err != nil {
		return api.PortalCustomer{}, err
	}
	return api.PortalCustomer{ID: x.call.Disclose("contact", customer.ID), Name: customer.Name}, nil
}

func (s customerSessions) signOut(x *exchange, _ app.None) error {
	err := s.accounts.Portal.EndSession(x.call.Session)
	if err == nil {
		s.cookies.set(x, x.r, cookieCustomer, "")
	}
	return err
}

// setPassword sets the signed-in customer's password. It requires a recent sign-in, for example
// with a new sign-in link.
func (s customerSessions) setPassword(x *exchange, in api.PasswordRequest) error {
	if err := x.call.RequireRecentSession(x.call.App.Now()); err != nil {
		return err
	}
	_, session, err := s.accounts.Portal.LookupSession(x.ctx(), s.cookies.get(x.r, cookieCustomer), true)
	if err != nil {
		return err
	}
	return s.accounts.Portal.SetPassword(x.ctx(), session, in.Password)
}
