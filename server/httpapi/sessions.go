package httpapi

import (
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// listSessions answers GET /api/v1/sessions?actor=: those of everybody for who has all rights, else
// the caller's own.
func (s *Server) listSessions(w http.ResponseWriter, r *http.Request, c Caller) error {
	q, err := readParams(r, "actor")
	if err != nil {
		return err
	}
	out := []api.SessionText{}
	if err := s.eachSession(r, c, func(x auth.Session) {
		if q.text("actor") == "" || crm.FoldText(q.text("actor")) == crm.FoldText(x.Actor) {
			out = append(out, sessionText(x, c.Session))
		}
	}); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string]any{"items": out})
}

// eachSession calls fn with the sessions that the caller may see and end.
func (s *Server) eachSession(r *http.Request, c Caller, fn func(auth.Session)) error {
	if s.cfg.Gate == nil {
		return elsewhere("list sessions", "a node where people work")
	}
	limited, err := s.limited(r.Context(), c.Actor)
	for _, x := range s.cfg.Gate.Sessions(crm.RecordID{}) {
		if err == nil && (!limited || crm.FoldText(x.Actor) == crm.FoldText(c.Actor)) {
			fn(x)
		}
	}
	return err
}

// endSession answers DELETE /api/v1/sessions/{id}.
func (s *Server) endSession(w http.ResponseWriter, r *http.Request, c Caller) error {
	found := ""
	if err := s.eachSession(r, c, func(x auth.Session) {
		if x.ID == r.PathValue("id") {
			found = x.ID
		}
	}); err != nil {
		return err
	}
	if found == "" {
		return &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(r.PathValue("id")), Message: "there is no such session at this node, or not any more"}
	}
	if _, err := s.cfg.Gate.Leave(found); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
