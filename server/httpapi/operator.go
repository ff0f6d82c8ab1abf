package httpapi

import (
	"context"
	"net/http"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/upgrade"
)

// Masters are the operations on voters, versions and the key of gossip. Every master offers them, whether it leads
// or not; package master has their errors.
type Masters interface {
	Promote(ctx context.Context, actor string, n crm.NodeID) error
	Demote(ctx context.Context, actor string, n crm.NodeID) error
	Health(ctx context.Context) (api.AutopilotState, error)
	Policy() (api.AutopilotPolicy, error)
	SetPolicy(ctx context.Context, p api.AutopilotPolicy) error
	Upgrade(ctx context.Context) (upgrade.Status, error)
	Hold(on bool) error
	Finalize(ctx context.Context) error
	RotateGossipKey() error
}

// Peering is what a node shows to others, and how it hears of them.
type Peering interface {
	Certificates() ([]api.Certificate, error)
	RotateCertificate(ctx context.Context) error
	Gossip() api.Gossip
}

// operatorRoutes are about the cluster's machinery.
func (s *Server) operatorRoutes() []route {
	routes := []route{
		{method: "POST", path: "/api/v1/nodes/{node}/promote", handle: s.ofMasters(suffrage(Masters.Promote))},
		{method: "POST", path: "/api/v1/nodes/{node}/demote", handle: s.ofMasters(suffrage(Masters.Demote))},
		{method: "GET", path: "/api/v1/raft/autopilot/state", handle: s.ofMasters(func(m Masters, q order) (any, error) { return m.Health(q.Context()) })},
		{method: "GET", path: "/api/v1/raft/autopilot", handle: s.ofMasters(func(m Masters, _ order) (any, error) { return m.Policy() })},
		{method: "PATCH", path: "/api/v1/raft/autopilot", handle: s.ofMasters(changePolicy)},
		{method: "GET", path: "/api/v1/raft/upgrade", handle: s.ofMasters(func(m Masters, q order) (any, error) { return m.Upgrade(q.Context()) })},
		{method: "POST", path: "/api/v1/raft/upgrade/hold", handle: s.ofMasters(func(m Masters, _ order) (any, error) { return nil, m.Hold(true) })},
		{method: "DELETE", path: "/api/v1/raft/upgrade/hold", handle: s.ofMasters(func(m Masters, _ order) (any, error) { return nil, m.Hold(false) })},
		{method: "POST", path: "/api/v1/raft/upgrade/finalize", handle: s.ofMasters(func(m Masters, q order) (any, error) { return nil, m.Finalize(q.Context()) })},
		{method: "GET", path: "/api/v1/status/gossip", handle: s.ofPeering(func(p Peering, _ order) (any, error) { return p.Gossip(), nil })},
		{method: "POST", path: "/api/v1/status/gossip/rotate", handle: s.ofMasters(func(m Masters, _ order) (any, error) { return nil, m.RotateGossipKey() })},
		{method: "GET", path: "/api/v1/status/certificates", handle: s.ofPeering(listCertificates)},
		{method: "POST", path: "/api/v1/status/certificates/rotate", handle: s.ofPeering(func(p Peering, q order) (any, error) { return nil, p.RotateCertificate(q.Context()) })},
		{method: "GET", path: "/api/v1/status/profile", handle: profile},
	}
	for i := range routes {
		routes[i].whole = true
	}
	return routes
}

// An order is the request of an admin.
type order struct {
	*http.Request
	actor string
	body  func(shape) error
}

func (s *Server) ofMasters(do func(Masters, order) (any, error)) handler {
	return offered(s.cfg.Masters, "a master", do)
}

func (s *Server) ofPeering(do func(Peering, order) (any, error)) handler {
	return offered(s.cfg.Peering, "a node of a cluster", do)
}

// offered answers with what do returns, without content if that is nil. A node that lacks the power says who has it.
func offered[P any](power P, who string, do func(P, order) (any, error)) handler {
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		if any(power) == nil {
			return elsewhere("operate the cluster", who)
		}
		if _, err := readParams(r); err != nil {
			return err
		}
		v, err := do(power, order{r, caller.Actor, func(s shape) error { return readShape(w, r, s) }})
		if err != nil {
			return err
		}
		if v == nil {
			w.WriteHeader(http.StatusNoContent)
			return nil
		}
		return writeJSON(w, http.StatusOK, v)
	}
}

func suffrage(change func(Masters, context.Context, string, crm.NodeID) error) func(Masters, order) (any, error) {
	return func(m Masters, q order) (any, error) {
		n, err := nodeNumber(q.PathValue("node"))
		if err != nil {
			return nil, err
		}
		return nil, change(m, q.Context(), q.actor, n)
	}
}

// changePolicy leaves what the body does not name as the leader has it.
func changePolicy(m Masters, q order) (any, error) {
	health, err := m.Health(q.Context())
	if err != nil {
		return nil, err
	}
	p := health.Policy
	err = q.body(shape{"last_contact": &p.LastContact, "max_trailing": &p.MaxTrailing, "stabilization": &p.Stabilization, "dead_after": &p.DeadAfter, "min_quorum": &p.MinQuorum})
	if err != nil {
		return nil, err
	}
	return p, m.SetPolicy(q.Context(), p)
}

func listCertificates(p Peering, _ order) (any, error) {
	list, err := p.Certificates()
	return api.Items[api.Certificate]{Items: list}, err
}
