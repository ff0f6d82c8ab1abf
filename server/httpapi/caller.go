package httpapi

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net"
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// A caller is the authenticated sender of a request.
type caller struct {
	app.Caller
	owes identity.Debt // the MFA step that the session has yet to complete
	demo bool          // signed in with a demo link
}

// authorize authenticates the request and checks that the caller may use the route. The caller's Actor may
// be set even if there is an error. active is false when a request in progress is checked again, so that
// the check does not extend the session.
func (s *Server) admit(rt *route, r *http.Request, active bool) (c caller, err error) {
	authenticate := s.staffOf
	if rt.under == portalPath {
		authenticate = s.customerOf
	}
	if c, err = authenticate(r, active); err != nil {
		if _, ok := errors.AsType[*crm.Error](err); ok {
			return c, err // the node cannot check credentials right now
		}
		return c, unauthorized(err)
	}
	if rt.allow != signingIn {
		if err := c.owes.Err(); err != nil {
			return c, err
		}
	}
	if !rt.has(whileLocked) && s.cfg.Locked != nil {
		if err := s.cfg.Locked(); err != nil {
			return c, err
		}
	}
	if access.IsCustomer(c.Actor) && rt.allow != customers {
		return c, &crm.Error{Code: crm.CodeForbidden, Item: rt.path, Message: "this operation is not available to customers"}
	}
	if rt.allow != admins {
		return c, nil
	}
	if limited, err := s.cfg.App.Limited(r.Context(), c.Actor); limited || err != nil {
		return c, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: rt.path, Message: "this operation requires all permissions; ask an administrator"}))
	}
	switch {
	case rt.has(recentLogin): // a stolen token must not be enough to set a password
		return c, c.RequireRecentLogin(s.now())
	case rt.method != http.MethodGet || rt.audit == app.AuditExport:
		return c, c.RequireRecentSession(s.now())
	}
	return c, nil
}

// recheck returns an error if the caller of a request in progress has lost access.
func (s *Server) recheck(rt *route, r *http.Request) error {
	c, err := s.admit(rt, r, false)
	if err != nil {
		return err
	}
	return s.cfg.App.CheckAccess(r.Context(), c.Actor)
}

// unauthorized converts any authentication failure to a crm.CodeUnauthorized error.
func unauthorized(err error) error {
	e := crm.Error{Code: crm.CodeUnauthorized, Item: "Authorization", Message: "invalid credentials"}
	if a, ok := errors.AsType[*auth.Error](err); ok {
		e.Item, e.Message = a.Code, a.Msg
	}
	return &e
}

// headerUnattended marks a background request that a page sends without user interaction. Such a request
// does not extend the session.
const headerUnattended = "Tradepost-Unattended"

// authenticateStaff authenticates a request by its session cookie or its bearer token.
func (s *Server) staffOf(r *http.Request, active bool) (caller, error) {
	c, gate := caller{Caller: app.Caller{Channel: app.API}}, s.cfg.Accounts.Gate
	if secret := s.cookie(r, cookieSession); secret != "" && gate != nil && r.Header.Get("Authorization") == "" {
		who, x, debt, err := gate.Who(r.Context(), secret, active && r.Header.Get(headerUnattended) == "")
		c.Actor, c.Session, c.AuthenticatedAt, c.owes = who.Email, x.ID, x.Confirmed, debt
		if c.demo = s.isDemoSession(x.Way); c.demo {
			c.AuthenticatedAt = s.now() // demo users have no password to reauthenticate with
		}
		return c, err
	}
	var err error
	c.Actor, err = s.bearer(r)
	if err == nil && gate != nil && access.Asks(c.Actor) {
		c.AuthenticatedAt, err = gate.Proved(r.Context(), c.Actor, s.now().Add(-app.RecentLogin))
	}
	return c, err
}

// authenticateCustomer authenticates a request to the portal.
func (s *Server) customerOf(r *http.Request, active bool) (caller, error) {
	who, x, err := s.cfg.Accounts.Portal.Who(r.Context(), s.cookie(r, cookieCustomer), active)
	if err != nil {
		return caller{}, err
	}
	return caller{Caller: app.Caller{Actor: access.CustomerActor(who.ID), Channel: app.Portal, Session: x.ID, AuthenticatedAt: x.Confirmed}}, nil
}

// authenticateBearer returns the actor that owns the bearer token: either the token was issued by this
// node, or it is a service account's API key. If a service account is denied, its name is returned along
// with the error.
func (s *Server) bearer(r *http.Request) (actor string, err error) {
	header := r.Header.Get("Authorization")
	actor, err = s.cfg.Authenticate(header)
	if auth.CodeOf(err) != auth.CodeTokenUnknown {
		return actor, err
	}
	hash, herr := auth.HashAuthorization(header)
	if herr != nil {
		return "", err
	}
	name, refused, cerr := s.cfg.Accounts.Connector(r.Context(), hex.EncodeToString(hash[:]), addressOf(r))
	if refused != "" {
		s.metrics.connectors.WithLabelValues(string(refused)).Inc()
	}
	if name == "" {
		return "", cmp.Or(cerr, err)
	}
	return name, cerr
}

// clientIP returns the client's IP address, or "" if it is unknown.
func addressOf(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	return host
}
