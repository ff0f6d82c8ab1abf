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

func (x *exchange) proof(p api.Proof) identity.Proof {
	return identity.Proof{Email: p.Email, Password: p.Password, Code: p.Code, Passkey: p.Passkey, Begun: x.server.cookie(x.r, cookieBegun)}
}

func (s *Server) signIn(x *exchange, in api.SignInRequest) (api.SessionText, error) {
	var who identity.Entered
	var err error
	if gate := s.cfg.Accounts.Gate; in.Invitation != "" {
		who, err = gate.Accept(x.ctx(), visitorOf(x.r), in.Invitation, in.Password, in.Code)
	} else {
		who, err = gate.Enter(x.ctx(), visitorOf(x.r), x.proof(in.Proof))
	}
	return accounts.Describe(who.Session, who.Session.ID), s.entered(x, who, err)
}

// completeSignIn writes the sign-in to the audit log and then sets the session cookie. If err is not nil,
// it returns err, and the audit event names the account that failed to sign in.
func (s *Server) entered(x *exchange, who identity.Entered, err error) error {
	gate := s.cfg.Accounts.Gate
	if !who.ID.IsZero() {
		x.call.Disclose(who.ID)
	}
	if err != nil {
		return err
	}
	if err := x.call.SignedIn(who.Email); err != nil {
		_, _ = gate.Leave(who.Session.ID) // safe to ignore: the session secret was never sent
		return err
	}
	if old := s.cookie(x.r, cookieSession); old != "" {
		if _, before, _, err := gate.Who(x.ctx(), old, false); err == nil && before.ID != who.Session.ID {
			if _, err := gate.Leave(before.ID); err != nil {
				return err
			}
		}
	}
	s.setCookie(x, x.r, cookieSession, who.Secret)
	if s.cookie(x.r, cookieBegun) != "" {
		s.setCookie(x, x.r, cookieBegun, "")
	}
	return nil
}

func (s *Server) beginPasskey(x *exchange, _ app.None) (*protocol.CredentialAssertion, error) {
	options, secret, err := s.cfg.Accounts.Gate.BeginPasskey(visitorOf(x.r))
	if err == nil {
		s.setCookie(x, x.r, cookieBegun, secret)
	}
	return options, err
}

func (s *Server) showSession(x *exchange, _ app.None) (api.SessionText, error) {
	out, err := s.cfg.Accounts.Session(x.ctx(), &x.call)
	out.Owes = string(x.owes)
	return out, err
}

func (s *Server) signOut(x *exchange, _ app.None) error {
	session, _, err := s.cfg.Accounts.Own(&x.call)
	if err == nil {
		_, err = s.cfg.Accounts.Gate.Leave(session.ID)
	}
	if err == nil {
		s.setCookie(x, x.r, cookieSession, "")
	}
	return err
}

func (s *Server) confirm(x *exchange, in api.Proof) (api.SessionText, error) {
	session, _, err := s.cfg.Accounts.Own(&x.call)
	if err != nil {
		return api.SessionText{}, err
	}
	who, err := s.cfg.Accounts.Gate.Confirm(x.ctx(), visitorOf(x.r), session, x.proof(in))
	if err == nil {
		s.setCookie(x, x.r, cookieSession, who.Secret)
	}
	return accounts.Describe(who.Session, who.Session.ID), err
}

// authorizeCredentialChange checks that the caller may change their own credentials, and returns their
// session and user ID.
func (s *Server) confirmed(x *exchange) (auth.Session, crm.RecordID, error) {
	session, user, err := s.cfg.Accounts.Own(&x.call)
	if err == nil {
		err = x.call.RequireRecentSession(s.now())
	}
	if err == nil && x.owes == identity.OwesConfirm { // a password alone must not be enough to add a second factor
		err = x.owes.Err()
	}
	return session, user, err
}

// A credentialChallenge has the secret for an authenticator app, or the options for a new passkey.
type credentialChallenge struct {
	*api.PicturedTOTP
	*protocol.CredentialCreation
}

func (s *Server) beginCredential(x *exchange, in api.BeginCredentialRequest) (out credentialChallenge, err error) {
	_, user, err := s.confirmed(x)
	if err != nil {
		return out, err
	}
	var secret string
	switch gate := s.cfg.Accounts.Gate; in.Kind {
	case "passkey":
		out.CredentialCreation, secret, err = gate.BeginNewPasskey(x.ctx(), visitorOf(x.r), user)
	case "totp":
		var totp auth.TOTP
		if totp, secret, err = gate.BeginTOTP(); err == nil {
			out.PicturedTOTP = new(api.PicturedTOTP)
			*out.PicturedTOTP, err = pictured(totp, x.call.Actor)
		}
	default:
		err = app.Invalid("kind", "%q is not passkey or totp", app.Truncate(in.Kind))
	}
	if err == nil {
		s.setCookie(x, x.r, cookieBegun, secret)
	}
	return out, err
}

func (s *Server) addCredential(x *exchange, in api.CredentialRequest) (out api.AddedCredential, err error) {
	session, user, err := s.confirmed(x)
	if err != nil {
		return out, err
	}
	gate, p := s.cfg.Accounts.Gate, x.proof(in.Proof)
	var renewed identity.Entered
	switch out.Kind = in.Kind; in.Kind {
	case "password":
		renewed, err = gate.ChangePassword(x.ctx(), visitorOf(x.r), session, user, p.Password)
	case "passkey":
		err = gate.AddPasskey(x.ctx(), visitorOf(x.r), user, p.Begun, p.Passkey, app.Truncate(in.Name))
	case "totp":
		out.RecoveryCodes, err = gate.AddTOTP(x.ctx(), user, p.Begun, p.Code, app.Truncate(in.Name))
	default:
		err = app.Invalid("kind", "%q is not password, passkey or totp", app.Truncate(in.Kind))
	}
	if err == nil && in.Kind != "password" && x.owes != identity.OwesNothing {
		renewed, err = gate.Settle(session, "password+"+in.Kind)
	}
	if err == nil && renewed.Secret != "" {
		s.setCookie(x, x.r, cookieSession, renewed.Secret)
	}
	return out, err
}

func (s *Server) dropCredential(x *exchange, in app.ByID) error {
	_, user, err := s.confirmed(x)
	if err != nil {
		return err
	}
	return s.cfg.Accounts.Gate.Drop(x.ctx(), x.call.Actor, user, in.ID)
}
