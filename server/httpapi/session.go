package httpapi

import (
	"github.com/go-webauthn/webauthn/protocol"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// This file has the sign-in handlers that need cookies.

func (x *exchange) toLogin(p api.Authentication) identity.Login {
	return identity.Login{Email: p.Email, Password: p.Password, Code: p.Code, DeviceTime: p.DeviceTime,
		Passkey: p.Passkey, FlowSecret: x.server.cookies.get(x.r, cookieChallenge)}
}

func (s *Server) signIn(x *exchange, in api.SignInRequest) (api.Session, error) {
	var result identity.SignInResult
	var err error
	if authenticator := s.cfg.Accounts.Authenticator; in.Invitation != "" {
		result, err = authenticator.AcceptInvitation(x.ctx(), clientInfo(x), in.Invitation, in.Password, in.Code)
	} else {
		result, err = authenticator.SignIn(x.ctx(), clientInfo(x), x.toLogin(in.Authentication))
	}
	return accounts.ToAPISession(result.Session, result.Session.ID), s.completeSignIn(x, result, err)
}

// completeSignIn writes the sign-in to the audit log, ends the browser's previous session and sets the
// session cookie. err is the error of the sign-in attempt. If it is not nil, completeSignIn returns it,
// and the audit event names the user who failed to sign in.
func (s *Server) completeSignIn(x *exchange, result identity.SignInResult, err error) error {
	authenticator := s.cfg.Accounts.Authenticator
	if !result.ID.IsZero() {
		x.call.Disclose("user", result.ID)
	}
	if err != nil {
		return err
	}
	if err := x.call.AuditSignIn(result.Email); err != nil {
		_, _ = authenticator.EndSession(result.Session.ID) // safe to ignore: the session secret was never sent
		return err
	}
	if oldSecret := s.cookies.get(x.r, cookieSession); oldSecret != "" {
		if _, previous, _, err := authenticator.LookupSession(x.ctx(), oldSecret, false); err == nil && previous.ID != result.Session.ID {
			if _, err := authenticator.EndSession(previous.ID); err != nil {
				return err
			}
		}
	}
	s.cookies.set(x, x.r, cookieSession, result.Secret)
	if s.cookies.get(x.r, cookieChallenge) != "" {
		s.cookies.set(x, x.r, cookieChallenge, "")
	}
	return nil
}

func (s *Server) setUp(x *exchange, in api.SetupRequest) error {
	return s.cfg.Accounts.Setup.Complete(x.ctx(), in)
}

func (s *Server) requestPasswordReset(x *exchange, in api.SignInLinkRequest) error {
	return s.cfg.Accounts.RequestPasswordReset(x.ctx(), clientInfo(x), in)
}

func (s *Server) beginPasskey(x *exchange, _ app.None) (*protocol.CredentialAssertion, error) {
	options, secret, err := s.cfg.Accounts.Authenticator.BeginPasskeySignIn(clientInfo(x))
	if err == nil {
		s.cookies.set(x, x.r, cookieChallenge, secret)
	}
	return options, err
}

func (s *Server) showSession(x *exchange, _ app.None) (api.Session, error) {
	out, err := s.cfg.Accounts.Session(x.ctx(), &x.call)
	out.PendingMFA = string(x.pendingMFA)
	return out, err
}

func (s *Server) signOut(x *exchange, _ app.None) error {
	session, _, err := s.cfg.Accounts.CallerSession(&x.call)
	if err == nil {
		_, err = s.cfg.Accounts.Authenticator.EndSession(session.ID)
	}
	if err == nil {
		s.cookies.set(x, x.r, cookieSession, "")
	}
	return err
}

func (s *Server) reauthenticate(x *exchange, in api.Authentication) (api.Session, error) {
	session, _, err := s.cfg.Accounts.CallerSession(&x.call)
	if err != nil {
		return api.Session{}, err
	}
	result, err := s.cfg.Accounts.Authenticator.Reauthenticate(x.ctx(), clientInfo(x), session, x.toLogin(in))
	if err == nil {
		s.cookies.set(x, x.r, cookieSession, result.Secret)
	}
	return accounts.ToAPISession(result.Session, result.Session.ID), err
}

// authorizeCredentialChange checks that the caller may change their own credentials, and returns their
// session and user ID.
func (s *Server) authorizeCredentialChange(x *exchange) (auth.Session, crm.RecordID, error) {
	session, user, err := s.cfg.Accounts.CallerSession(&x.call)
	if err == nil {
		// check again: the client may have delayed sending the body until after its access was revoked
		err = x.call.CheckAccess()
	}
	if err == nil {
		err = x.call.RequireRecentSession(s.now())
	}
	// If the user already has a second factor, a password alone must not be enough to change credentials.
	if err == nil && x.pendingMFA == identity.MFANeedsConfirmation {
		err = x.pendingMFA.Err()
	}
	return session, user, err
}

// A credentialChallenge has the secret for an authenticator app, or the options for a new passkey.
type credentialChallenge struct {
	*api.TOTPEnrollment
	*protocol.CredentialCreation
}

func (s *Server) beginCredential(x *exchange, in api.BeginCredentialRequest) (out credentialChallenge, err error) {
	_, user, err := s.authorizeCredentialChange(x)
	if err != nil {
		return out, err
	}
	var secret string
	switch authenticator := s.cfg.Accounts.Authenticator; in.Kind {
	case "passkey":
		out.CredentialCreation, secret, err = authenticator.BeginPasskeyRegistration(x.ctx(), clientInfo(x), user)
	case "totp":
		var totp auth.TOTP
		if totp, secret, err = authenticator.BeginTOTP(); err == nil {
			out.TOTPEnrollment = new(api.TOTPEnrollment)
			*out.TOTPEnrollment, err = totpWithQRCode(totp, x.call.Actor)
		}
	default:
		err = app.Invalid("kind", "%q is not passkey or totp", app.Truncate(in.Kind))
	}
	if err == nil {
		s.cookies.set(x, x.r, cookieChallenge, secret)
	}
	return out, err
}

func (s *Server) addCredential(x *exchange, in api.CredentialRequest) (out api.AddedCredential, err error) {
	session, user, err := s.authorizeCredentialChange(x)
	if err != nil {
		return out, err
	}
	authenticator, p := s.cfg.Accounts.Authenticator, x.toLogin(in.Authentication)
	var renewed identity.SignInResult
	switch out.Kind = in.Kind; in.Kind {
	case "password":
		renewed, err = authenticator.ChangePassword(x.ctx(), clientInfo(x), session, user, p.Password)
	case "passkey":
		err = authenticator.AddPasskey(x.ctx(), clientInfo(x), user, p.FlowSecret, p.Passkey, app.Truncate(in.Name))
	case "totp":
		out.RecoveryCodes, err = authenticator.AddTOTP(x.ctx(), user, p.FlowSecret, p.Code, app.Truncate(in.Name))
	default:
		err = app.Invalid("kind", "%q is not password, passkey or totp", app.Truncate(in.Kind))
	}
	if err == nil && in.Kind != "password" && x.pendingMFA != identity.MFASatisfied {
		renewed, err = authenticator.MarkAuthenticated(session, "password+"+in.Kind)
	}
	if err == nil && renewed.Secret != "" {
		s.cookies.set(x, x.r, cookieSession, renewed.Secret)
	}
	return out, err
}

func (s *Server) removeCredential(x *exchange, in app.ByID) error {
	_, user, err := s.authorizeCredentialChange(x)
	if err != nil {
		return err
	}
	return s.cfg.Accounts.Authenticator.DeleteCredential(x.ctx(), x.call.Actor, user, in.ID)
}
