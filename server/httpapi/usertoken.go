package httpapi

import (
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// A namer returns the actor that the person of a record is.
type namer func(rd *store.Reader, id crm.RecordID) (actor string, err error)

func userNamed(rd *store.Reader, id crm.RecordID) (string, error) {
	e, user, err := app.LiveRecord(rd, "user", id)
	if err != nil {
		return "", err
	}
	return user.Value(e.Field("email").ID).Str(), nil
}

func customerNamed(rd *store.Reader, id crm.RecordID) (string, error) {
	_, contact, err := app.LiveRecord(rd, "contact", id)
	if err != nil {
		return "", err
	}
	return access.CustomerActor(contact.ID), nil
}

// holder returns the actor of the record in the path.
func (s *Server) holder(r *http.Request, actor string, name namer) (who string, err error) {
	if s.cfg.Tokens == nil {
		return "", elsewhere("token of a person", "a node that keeps tokens")
	}
	id, err := pathID(r)
	if err != nil {
		return "", err
	}
	_, err = s.read(r, actor, func(rd *store.Reader) (err error) { who, err = name(rd, id); return err })
	return who, err
}

// giveToken answers POST /api/v1/user/{id}/token and …/contact/{id}/token: the person's token for
// this node, which ends the one before.
func (s *Server) giveToken(name namer) handler {
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		who, err := s.holder(r, caller.Actor, name)
		if err != nil {
			return err
		}
		token, err := auth.NewBearer(s.cfg.Rand)
		if err != nil {
			return err
		}
		if err := s.cfg.Tokens.Remove(who); err != nil && auth.CodeOf(err) != auth.CodeTokenInvalid {
			return err
		}
		at := s.now()
		if s.cfg.Gate != nil {
			out, err := s.cfg.Gate.SignedOut(r.Context(), who)
			if err != nil {
				return err
			}
			if out.After(at) { // by the clock of another node
				at = out
			}
		}
		if err := s.cfg.Tokens.Add(who, who, token, at); err != nil {
			return err
		}
		return writeJSON(w, http.StatusCreated, api.UserToken{Token: token, Actor: who})
	}
}

// endToken answers DELETE /api/v1/user/{id}/token and …/contact/{id}/token.
func (s *Server) endToken(name namer) handler {
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		who, err := s.holder(r, caller.Actor, name)
		if err == nil {
			err = s.cfg.Tokens.Remove(who)
		}
		if auth.CodeOf(err) == auth.CodeTokenInvalid {
			return &crm.Error{Code: crm.CodeNotFound, Item: who, Message: "there is no token of this person for this node"}
		}
		if err == nil {
			w.WriteHeader(http.StatusNoContent)
		}
		return err
	}
}
