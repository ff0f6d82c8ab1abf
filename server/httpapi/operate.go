package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/store"
)

// elsewhere says that this node lacks a power, and who has it.
func elsewhere(op, who string) error {
	return &crm.Error{Code: crm.CodeNotFound, Op: op, Message: "this node does not offer it; ask " + who}
}

// status answers GET /api/v1/status.
func (s *Server) status(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	v, err := s.cfg.Status(r.Context())
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, v)
}

// nodes answers GET /api/v1/nodes.
func (s *Server) nodes(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	var live []Member
	if s.cfg.Members != nil {
		var err error
		if live, err = s.cfg.Members(r.Context()); err != nil {
			return err
		}
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		out := []api.NodeText{}
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return len(out), err
			}
			n := nodeText(rec, live, s.cfg.Now())
			n.Self = n.Node == s.cfg.Self && n.Node != 0
			out = append(out, n)
		}
		slices.SortFunc(out, func(a, b api.NodeText) int { return int(a.Node) - int(b.Node) })
		return len(out), p.marshal(map[string]any{"items": out})
	})
}

func nodeText(rec *crm.Record, live []Member, now time.Time) api.NodeText {
	text := func(f crm.FieldID) string { return rec.Value(f).String() }
	n := api.NodeText{ID: rec.ID.String(), Node: crm.NodeID(rec.Value(crm.NodeNumber).Int()), Site: text(crm.NodeSite), Role: text(crm.NodeRole),
		Status: text(crm.NodeStatus), City: text(crm.NodeCity), Sync: text(crm.NodeSync), HTTP: text(crm.NodeHTTP), Raft: text(crm.NodeRaft), Protocol: uint16(rec.Value(crm.NodeProtocol).Int())}
	n.ServiceText = serviceText(discovery.NodeOf(rec))
	for _, m := range live {
		if m.Node == n.Node {
			n.State, n.RTTMillis, n.Frozen = m.State, milliseconds(m.RTT), m.Frozen
			n.Since, n.FrozenSince, n.Thawed = known(m.Since), known(m.FrozenSince), known(m.Thawed)
			n.HeardSeconds, n.ToldSeconds = since(m.Heard, now), since(m.Told, now)
			n.Vitals, n.Silent = m.Vitals, m.Silent
		}
	}
	return n
}

// since returns the seconds from t to now, nil if t is unknown.
func since(t, now time.Time) *float64 {
	if t.IsZero() {
		return nil
	}
	ago := max(0, now.Sub(t).Seconds())
	return &ago
}

func known(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// thaw answers POST /api/v1/nodes/{node}/thaw.
func (s *Server) thaw(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if s.cfg.Thaw == nil {
		return elsewhere("thaw node", "the master that leads")
	}
	n, err := strconv.ParseUint(r.PathValue("node"), 10, 32)
	if err != nil {
		return app.Invalid("node", "%q is not the number of a node", app.Truncate(r.PathValue("node")))
	}
	if err := s.cfg.Thaw(r.Context(), caller.Actor, crm.NodeID(n)); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// outbox answers GET /api/v1/outbox.
func (s *Server) outbox(w http.ResponseWriter, r *http.Request, caller Caller) error {
	limited, err := s.limited(r.Context(), caller.Actor)
	if err != nil {
		return err
	}
	edits := s.cfg.Outbox
	if edits != nil {
		edits = func(ctx context.Context) ([]api.OutboxEntry, error) {
			all, err := s.cfg.Outbox(ctx)
			if limited { // he has seen what is in his own
				all = slices.DeleteFunc(all, func(e api.OutboxEntry) bool { return e.Actor != caller.Actor })
			}
			for _, e := range all {
				hideOps(e.Ops)
			}
			return all, err
		}
	}
	return sendItems(w, r, edits, "outbox", "a replica: masters decide edits at once")
}

// check answers GET /api/v1/check, which reads the whole store.
func (s *Server) check(w http.ResponseWriter, r *http.Request, _ Caller) error {
	unhurried(w)
	return sendItems(w, r, s.cfg.Check, "check", "the node itself: run the check on its data directory")
}

// listPeers answers GET /api/v1/raft/peers.
func (s *Server) listPeers(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if s.cfg.Peers == nil {
		return errNoPeers
	}
	return sendItems(w, r, s.cfg.Peers.List, "raft peers", "a master")
}

var errNoPeers = elsewhere("raft peers", "a master: replicas are never members of Raft")

// sendItems answers with the items that power returns.
func sendItems[T any](w http.ResponseWriter, r *http.Request, power func(context.Context) ([]T, error), op, who string) error {
	if power == nil {
		return elsewhere(op, who)
	}
	if _, err := readParams(r); err != nil {
		return err
	}
	items, err := power(r.Context())
	if err != nil {
		return err
	}
	if items == nil {
		items = []T{}
	}
	return writeJSON(w, http.StatusOK, api.Items[T]{Items: items})
}

// removePeer answers DELETE /api/v1/raft/peers/{id}.
func (s *Server) removePeer(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if s.cfg.Peers == nil {
		return errNoPeers
	}
	if err := s.cfg.Peers.Remove(r.Context(), r.PathValue("id")); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// transfer answers POST /api/v1/raft/peers/transfer {"to":…}.
func (s *Server) transfer(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if s.cfg.Peers == nil {
		return errNoPeers
	}
	var to string
	if err := readShape(w, r, shape{"to": &to}); err != nil {
		return err
	}
	if err := s.cfg.Peers.Transfer(r.Context(), to); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// Bounds of a join token's life.
const (
	defaultTTL = time.Hour
	maxTTL     = 30 * 24 * time.Hour
)

// createToken answers POST /api/v1/tokens {"site":…,"role":…,"ttl":"1h"}.
func (s *Server) createToken(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if s.cfg.CreateToken == nil {
		return elsewhere("create join token", "a master")
	}
	var site, role, text string
	if err := readShape(w, r, shape{"site": &site, "role": &role, "ttl": &text}); err != nil {
		return err
	}
	ttl := defaultTTL
	if text != "" {
		var err error
		if ttl, err = time.ParseDuration(text); err != nil || ttl <= 0 || ttl > maxTTL {
			return app.Invalid("ttl", "%q is not a time such as 24h, and at most %s", app.Truncate(text), maxTTL)
		}
	}
	if site == "" {
		return &crm.Error{Code: crm.CodeRequired, Item: "site", Message: "which site is the token for?"}
	}
	if role != "master" && role != "replica" {
		return app.Invalid("role", "%q is not master or replica", app.Truncate(role))
	}
	token, err := s.cfg.CreateToken(r.Context(), site, role, ttl)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusCreated, token)
}

var errNoWan = elsewhere("wan", "a node started by tradepost dev: only its WAN is simulated")

// showWan answers GET /api/v1/wan.
func (s *Server) showWan(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if s.cfg.Wan == nil {
		return errNoWan
	}
	return sendItems(w, r, s.cfg.Wan.Links, "wan", "")
}

// changeWan answers POST /api/v1/wan {"action":"cut"|"heal","site":…}.
func (s *Server) changeWan(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if s.cfg.Wan == nil {
		return errNoWan
	}
	var action, site string
	if err := readShape(w, r, shape{"action": &action, "site": &site}); err != nil {
		return err
	}
	var err error
	switch {
	case action == "cut" && site != "":
		err = s.cfg.Wan.Cut(r.Context(), site)
	case action == "heal":
		err = s.cfg.Wan.Heal(r.Context(), site)
	default:
		err = app.Invalid("action", "want cut with a site, or heal")
	}
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
