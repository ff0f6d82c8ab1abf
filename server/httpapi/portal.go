package httpapi

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// portalPath is the path prefix of the customer portal. Its routes accept only customer sessions, and no
// other route accepts them.
const portalPath = "/portal"

// cookieCustomer is the name of the customer session cookie.
const cookieCustomer = "customer"

// portalRoutes returns the customer sign-in routes, and the API routes that customers may use.
func (s *Server) portalRoutes(all []route) []route {
	if s.cfg.Accounts.Portal == nil {
		return nil
	}
	out := s.customerRoutes()
	for _, r := range all {
		if r.allow == customers {
			r.under, r.serve = portalPath, aboutBusiness(r.serve)
			out = append(out, r)
		}
	}
	return out
}

// hideInternalEntities hides review items and merges from customers, because they name staff.
func aboutBusiness(serve func(*exchange) error) func(*exchange) error {
	return func(x *exchange) error {
		if name := x.r.PathValue("entity"); name == "attention" || name == "merge" {
			return &crm.Error{Code: crm.CodeUnknownEntity, Item: name, Message: "unknown entity"}
		}
		return serve(x)
	}
}

func (s *Server) aboutPortal(context.Context) (api.About, error) {
	mailer := s.cfg.App.Env().Mail
	return api.About{Company: mailer.Company, Colour: s.cfg.Colour, Mail: mailer.Ready() == nil}, nil
}

func (s *Server) requestLink(x *exchange, in api.LinkRequest) error {
	return s.cfg.Accounts.RequestLink(visitorOf(x.r), in)
}

func (s *Server) enterPortal(x *exchange, in api.PortalSignInRequest) (out api.CustomerText, err error) {
	portal := s.cfg.Accounts.Portal
	var who identity.Admitted
	if in.Link != "" {
		who, err = portal.Open(x.ctx(), visitorOf(x.r), in.Link)
	} else {
		who, err = portal.Enter(x.ctx(), visitorOf(x.r), in.Email, in.Password)
	}
	if !who.ID.IsZero() {
		out = api.CustomerText{ID: x.call.Disclose(who.ID), Name: who.Name}
	}
	if err != nil {
		return out, err
	}
	if err := x.call.SignedIn(access.CustomerActor(who.ID)); err != nil {
		_ = portal.Leave(who.Session.ID) // safe to ignore: the session secret was never sent
		return out, err
	}
	if _, before, err := portal.Who(x.ctx(), s.cookie(x.r, cookieCustomer), false); err == nil {
		if err := portal.Leave(before.ID); err != nil {
			return out, err
		}
	}
	s.setCookie(x, x.r, cookieCustomer, who.Secret)
	return out, nil
}

func (s *Server) showCustomer(x *exchange, _ app.None) (api.CustomerText, error) {
	who, _, err := s.cfg.Accounts.Portal.Who(x.ctx(), s.cookie(x.r, cookieCustomer), true)
	if err != nil {
		return api.CustomerText{}, err
	}
	return api.CustomerText{ID: x.call.Disclose(who.ID), Name: who.Name}, nil
}

func (s *Server) leavePortal(x *exchange, _ app.None) error {
	err := s.cfg.Accounts.Portal.Leave(x.call.Session)
	if err == nil {
		s.setCookie(x, x.r, cookieCustomer, "")
	}
	return err
}

// setCustomerPassword requires a recent sign-in, for example with a new link.
func (s *Server) setCustomerPassword(x *exchange, in api.PasswordRequest) error {
	if err := x.call.RequireRecentSession(s.now()); err != nil {
		return err
	}
	_, session, err := s.cfg.Accounts.Portal.Who(x.ctx(), s.cookie(x.r, cookieCustomer), true)
	if err != nil {
		return err
	}
	return s.cfg.Accounts.Portal.SetPassword(x.ctx(), session, in.Password)
}
