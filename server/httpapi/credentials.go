package httpapi

import (
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// listCredentials answers GET /api/v1/credentials with the caller's own.
func (s *Server) listCredentials(w http.ResponseWriter, r *http.Request, c Caller) error {
	_, user, err := s.session(c)
	if err != nil {
		return err
	}
	list, err := s.cfg.Gate.Credentials(r.Context(), user)
	if err != nil {
		return err
	}
	out := []api.CredentialText{}
	for _, x := range list {
		out = append(out, api.CredentialText{ID: x.ID.String(), Kind: x.Kind, Name: x.Name, Made: x.Made})
	}
	return writeJSON(w, http.StatusOK, map[string]any{"items": out})
}

// himself returns the user who has just proved who he is, which changes of credentials need.
func (s *Server) himself(c Caller) (auth.Session, crm.RecordID, error) {
	x, user, err := s.session(c)
	if err == nil {
		err = c.RequireRecentSession(s.now())
	}
	if err == nil && c.owes == identity.OwesConfirm { // who has the password alone must not add a telephone of his own
		err = c.owes.Err()
	}
	return x, user, err
}

// beginCredential answers POST /api/v1/credentials/begin with what a passkey or a telephone is made of.
func (s *Server) beginCredential(w http.ResponseWriter, r *http.Request, c Caller) error {
	_, user, err := s.himself(c)
	if err != nil {
		return err
	}
	var kind string
	if err := readShape(w, r, shape{"kind": &kind}); err != nil {
		return err
	}
	var made any
	var secret string
	switch kind {
	case "passkey":
		made, secret, err = s.cfg.Gate.BeginNewPasskey(r.Context(), visitorOf(r), user)
	case "totp":
		var totp auth.TOTP
		totp, secret, err = s.cfg.Gate.BeginTOTP()
		if err == nil {
			made, err = pictured(totp, c.Actor)
		}
	default:
		err = app.Invalid("kind", "%q is not passkey or totp", app.Truncate(kind))
	}
	if err != nil {
		return err
	}
	setCookie(w, r, cookieBegun, secret)
	return writeJSON(w, http.StatusOK, made)
}

// addCredential answers POST /api/v1/credentials: a new password, or what was begun.
func (s *Server) addCredential(w http.ResponseWriter, r *http.Request, c Caller) error {
	x, user, err := s.himself(c)
	if err != nil {
		return err
	}
	var kind, name string
	p, err := readProof(w, r, shape{"kind": &kind, "name": &name})
	if err != nil {
		return err
	}
	out := map[string]any{"kind": kind}
	switch kind {
	case "password":
		in, err := s.cfg.Gate.ChangePassword(r.Context(), visitorOf(r), x, user, p.Password)
		if err != nil {
			return err
		}
		setCookie(w, r, cookieSession, in.Secret)
	case "passkey":
		err = s.cfg.Gate.AddPasskey(r.Context(), visitorOf(r), user, p.Begun, p.Passkey, app.Truncate(name))
	case "totp":
		out["recovery_codes"], err = s.cfg.Gate.AddTOTP(r.Context(), user, p.Begun, p.Code, app.Truncate(name))
	default:
		err = app.Invalid("kind", "%q is not password, passkey or totp", app.Truncate(kind))
	}
	if err == nil && kind != "password" && c.owes != identity.OwesNothing {
		var in identity.Entered
		if in, err = s.cfg.Gate.Settle(x, "password+"+kind); err == nil {
			setCookie(w, r, cookieSession, in.Secret)
		}
	}
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusCreated, out)
}

// dropCredential answers DELETE /api/v1/credentials/{id}.
func (s *Server) dropCredential(w http.ResponseWriter, r *http.Request, c Caller) error {
	_, user, err := s.himself(c)
	if err != nil {
		return err
	}
	id, err := pathID(r)
	if err == nil {
		err = s.cfg.Gate.Drop(r.Context(), c.Actor, user, id)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
