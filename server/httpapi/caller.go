package httpapi

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net"
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// A caller is the authenticated sender of a request.
type caller struct {
	app.Caller
	pendingMFA identity.PendingMFA // the MFA step that the session has yet to complete
	demo       bool                // signed in with a demo link
}

// authorize authenticates the request and checks that the caller may use the route. The caller's Actor may
// be set even if there is an error. extendSession says whether the request counts as session activity. It
// is false when a request in progress is checked again.
func (s *Server) authorize(rt *route, r *http.Request, extendSession bool) (c caller, err error) {
	authenticate := s.authenticateStaff
	if rt.prefix == portalPath {
		authenticate = s.authenticateCustomer
	}
	if c, err = authenticate(r, extendSession); err != nil {
		if _, ok := errors.AsType[*crm.Error](err); ok {
			return c, err // the node cannot check credentials right now
		}
		return c, unauthorizedError(err)
	}
	if rt.allow == serviceAccounts && (c.Session != "" || !access.IsServiceAccount(c.Actor)) {
		const message = "this endpoint requires the API key of a service account; " +
			"create one with tradepost user service-account add"
		return c, &crm.Error{Code: crm.CodeForbidden, Item: rt.path, Message: message}
	}
	if rt.allow != staffPendingMFA {
		if err := c.pendingMFA.Err(); err != nil {
			return c, err
		}
	}
	if !rt.has(whileLocked) {
		if err := s.checkUnlocked(!access.NeedsAuthorization(c.Actor)); err != nil {
			return c, err
		}
	}
	if access.IsCustomer(c.Actor) && rt.allow != staffAndCustomers {
		return c, &crm.Error{Code: crm.CodeForbidden, Item: rt.path, Message: "this operation is not available to customers"}
	}
	// A user without a role can still set up their sign-in, and sign out. recheckAccess checks the role itself.
	if rt.allow != staffPendingMFA && extendSession {
		if err := s.cfg.App.RequireRole(r.Context(), c.Actor); err != nil {
			return c, err
		}
	}
	c.Tenant = s.cfg.Hosted && (c.Session != "" || access.NeedsAuthorization(c.Actor))
	if c.Tenant && rt.has(operatesMasters) {
		return c, c.RequireProvider()
	}
	if rt.allow != admins && rt.allow != userManagers {
		return c, nil
	}
	restricted, err := s.cfg.App.IsRestricted(r.Context(), c.Actor)
	isManager := false
	if restricted && err == nil && rt.allow == userManagers {
		isManager, err = accounts.IsSiteManager(r.Context(), s.cfg.App, c.Actor)
	}
	if restricted && !isManager || err != nil {
		const message = "this operation requires a role with full access; ask an administrator"
		return c, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: rt.path, Message: message}))
	}
	switch {
	case rt.has(needsRecentLogin): // a stolen token must not be enough to set a password
		return c, c.RequireRecentLogin(s.now())
	case rt.method != http.MethodGet || rt.audit == app.AuditExport:
		return c, c.RequireRecentSession(s.now())
	}
	return c, nil
}

// checkUnlocked returns an error if the node may not show records to a caller.
func (s *Server) checkUnlocked(isOperator bool) error {
	if err := s.checkMember(); err != nil && !isOperator {
		return err
	}
	if s.cfg.CheckUnlocked == nil {
		return nil
	}
	return s.cfg.CheckUnlocked()
}

func (s *Server) checkMember() error {
	if s.cfg.CheckMember == nil {
		return nil
	}
	return s.cfg.CheckMember()
}

// recheckAccess returns an error if the caller of a request in progress has lost access.
func (s *Server) recheckAccess(rt *route, r *http.Request) error {
	c, err := s.authorize(rt, r, false)
	if err != nil {
		return err
	}
	return s.cfg.App.CheckAccess(r.Context(), c.Actor)
}

// unauthorizedError converts any authentication failure to a crm.CodeUnauthorized error.
func unauthorizedError(err error) error {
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
func (s *Server) authenticateStaff(r *http.Request, extendSession bool) (caller, error) {
	c, authenticator := caller{Caller: app.Caller{Channel: app.API}}, s.cfg.Accounts.Authenticator
	if secret := s.cookies.get(r, cookieSession); secret != "" && authenticator != nil && r.Header.Get("Authorization") == "" {
		user, session, pendingMFA, err := authenticator.LookupSession(r.Context(), secret, extendSession && r.Header.Get(headerUnattended) == "")
		c.Actor, c.Session, c.AuthenticatedAt, c.pendingMFA = user.Email, session.ID, session.AuthenticatedAt, pendingMFA
		if c.demo = s.isDemoSession(session.Method); c.demo {
			c.AuthenticatedAt = s.now() // demo users have no password to reauthenticate with
		}
		return c, err
	}
	var err error
	c.Actor, err = s.authenticateBearer(r)
	if err == nil && authenticator != nil && access.NeedsAuthorization(c.Actor) {
		c.AuthenticatedAt, err = authenticator.LastAuthenticated(r.Context(), c.Actor, s.now().Add(-app.RecentLoginWindow))
	}
	return c, err
}

// authenticateCustomer authenticates a request to the portal.
func (s *Server) authenticateCustomer(r *http.Request, extendSession bool) (caller, error) {
	user, session, err := s.cfg.Accounts.Portal.LookupSession(r.Context(), s.cookies.get(r, cookieCustomer), extendSession)
	if err != nil {
		return caller{}, err
	}
	return caller{Caller: app.Caller{
		Actor:           access.CustomerActor(user.ID),
		Channel:         app.Portal,
		Session:         session.ID,
		AuthenticatedAt: session.AuthenticatedAt,
	}}, nil
}

// authenticateBearer returns the actor that owns the bearer token, which is a token that this node
// issued or a service account's API key. If a service account is denied, its name is returned along
// with the error.
func (s *Server) authenticateBearer(r *http.Request) (actor string, err error) {
	header := r.Header.Get("Authorization")
	actor, err = s.cfg.Authenticate(header)
	if auth.CodeOf(err) != auth.CodeTokenUnknown {
		return actor, err
	}
	hash, hashErr := auth.HashAuthorization(header)
	if hashErr != nil {
		return "", err
	}
	forMetrics := r.URL.Path == "/metrics"
	name, rejection, accountErr := s.cfg.Accounts.AuthenticateServiceAccount(r.Context(), hex.EncodeToString(hash[:]), clientIP(r), forMetrics)
	if rejection != "" {
		s.metrics.serviceAccountRejections.WithLabelValues(string(rejection)).Inc()
	}
	if name == "" {
		return "", cmp.Or(accountErr, err)
	}
	return name, accountErr
}

// clientIP returns the client's IP address, or "" if it is unknown.
func clientIP(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	return host
}
