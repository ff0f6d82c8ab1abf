package httpapi

import (
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// personIn returns the id of the user or contact in the path, and how to write to him.
func (s *Server) personIn(r *http.Request, actor, entity string) (id crm.RecordID, to addressee, err error) {
	if id, err = pathID(r); err != nil {
		return id, to, err
	}
	_, err = s.readAs(r.Context(), actor, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		e, rec, err := app.LiveRecord(rd, entity, id)
		if err == nil {
			id, to = rec.ID, addresseeOf(e, rec)
		}
		return err
	})
	return id, to, err
}

// givePassword answers POST /api/v1/user/{id}/password.
func (s *Server) givePassword(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, _, err := s.personIn(r, caller.Actor, "user")
	if err != nil {
		return err
	}
	var password string
	if err := readShape(w, r, shape{"password": &password}); err != nil {
		return err
	}
	if err := s.cfg.Gate.SetPassword(r.Context(), caller.Actor, id, password); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// invite answers POST /api/v1/user/{id}/invitation.
func (s *Server) invite(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, to, err := s.personIn(r, caller.Actor, "user")
	if err != nil {
		return err
	}
	var afresh, byMail bool
	if err := readShape(w, r, shape{"afresh": &afresh, "mail": &byMail}); err != nil {
		return err
	}
	if byMail {
		if err := s.posts(); err != nil {
			return err
		}
	}
	secret, until, err := s.cfg.Gate.Invite(r.Context(), caller.Actor, id, afresh)
	if err != nil {
		return err
	}
	out := api.Invitation{Path: "/signin#invitation=" + secret, Until: until}
	if byMail {
		if err := s.post(r.Context(), mail.Invitation, to, out.Path); err != nil {
			return err
		}
		out.Path, out.SentTo = "", to.email
	}
	return writeJSON(w, http.StatusCreated, out)
}

// signOutUser answers POST /api/v1/user/{id}/sign-out.
func (s *Server) signOutUser(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, _, err := s.personIn(r, caller.Actor, "user")
	if err == nil {
		err = s.cfg.Gate.SignOut(r.Context(), caller.Actor, id)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
