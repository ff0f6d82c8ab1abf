package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
)

// Serving is what a server does for clients now. Any goroutine may use it.
type Serving struct {
	own     atomic.Pointer[discovery.Node]
	closing atomic.Bool
	writes  atomic.Int64 // of clients, under way

	asked, refused *prometheus.CounterVec
	roles          *prometheus.GaugeVec
	drained        prometheus.Gauge
}

func newServing(reg prometheus.Registerer) (*Serving, error) {
	byRole := func(name, help string) *prometheus.CounterVec {
		return meter.Known(meter.Counters(name, help, "role"), string(discovery.Application), string(discovery.Platform))
	}
	v := &Serving{
		asked:   byRole("discovery_requests_total", "Questions for the nearest nodes that were answered."),
		refused: byRole("discovery_refused_total", "Requests of clients that were sent elsewhere: the node is drained or restarts, or the role is off."),
		roles:   meter.Gauges("node_serving", "1 if the node serves clients of the role.", "role"),
		drained: meter.Gauge("node_drained", "1 from a drain of the node until it is resumed."),
	}
	v.Follow(discovery.Node{})
	return v, errors.Join(reg.Register(v.asked), reg.Register(v.refused), reg.Register(v.roles), reg.Register(v.drained))
}

// Serving returns the switch of the server's roles. It serves all until it is told otherwise.
func (s *Server) Serving() *Serving { return s.serving }

// Follow has the server serve what the node's record says.
func (v *Serving) Follow(own discovery.Node) {
	v.own.Store(&own)
	v.drained.Set(meter.Flag(own.Drain.Given()))
	for _, role := range discovery.Roles {
		v.roles.WithLabelValues(string(role)).Set(meter.Flag(own.Serves(role)))
	}
}

// Restarting says whether clients are refused because the process is about to end.
func (v *Serving) Restarting(is bool) { v.closing.Store(is) }

// Writes returns how many requests of clients are under way that may edit. Once clients are
// refused and this is 0, none of them edits here any more.
func (v *Serving) Writes() int { return int(v.writes.Load()) }

// refusal returns why the actor is not served in the role. The node's operator needs no role:
// a master that serves no clients is still administered.
func (v *Serving) refusal(role discovery.Role, actor string) error {
	own := v.own.Load()
	refuse := func(code crm.Code, why string) error {
		return &crm.Error{Code: code, Item: fmt.Sprintf("node %d", own.Node), Message: why + "; nothing was done"}
	}
	switch {
	case own.Drain.Given():
		return refuse(api.CodeNotServing, "it is drained")
	case own.Services[role].State == discovery.Off && access.Asks(actor):
		return refuse(api.CodeNotServing, "its role "+string(role)+" is off")
	case v.closing.Load():
		return refuse(api.CodeRestarting, "it restarts, and is back in a moment")
	}
	return nil
}

// upkeep are routes, beside those for admins, that no other node could answer in this one's place.
var upkeep = []string{"GET /api/v1/schema", "GET /api/v1/outbox", "GET /api/v1/audit", "GET /api/v1/jobs", "POST /api/v1/jobs/{id}/cancel", "GET /api/v1/sessions", "DELETE /api/v1/sessions"}

// applyRulePath is for admins, but edits customers' records: a drained outbox must not get those.
const applyRulePath = "/api/v1/rules/apply"

// serveClient handles the request unless clients are to go elsewhere.
func (s *Server) serveClient(rt route, w http.ResponseWriter, r *http.Request, caller Caller) error {
	if rt.whole && rt.path != applyRulePath || rt.mends || rt.proves {
		return rt.handle(w, r, caller)
	}
	if rt.method != "GET" { // counted before the look, or a drain could miss it
		s.serving.writes.Add(1)
		defer s.serving.writes.Add(-1)
	}
	role := discovery.Platform
	if caller.Session != "" || rt.under == portalPath {
		role = discovery.Application
	}
	err := s.serving.refusal(role, caller.Actor)
	if err == nil || s.isUpkeep(rt, r) {
		s.countDemand(rt, r, caller)
		return rt.handle(w, r, caller)
	}
	s.serving.refused.WithLabelValues(string(role)).Inc()
	w.Header().Set("Connection", "close") // a write on a connection that ends with the process has no known outcome
	return err
}

// isUpkeep reports whether the request is about this node, or about the cluster's own records.
func (s *Server) isUpkeep(rt route, r *http.Request) (is bool) {
	if slices.ContainsFunc(upkeep, func(way string) bool { return strings.HasPrefix(rt.method+" "+rt.path, way) }) {
		return true
	}
	_, err := s.readAs(r.Context(), discoverer, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		e := rd.Schema().Entity(r.PathValue("entity"))
		is = e != nil && e.System && (rt.method == "GET" || s.cfg.Role == "master") // a drained outbox stays empty
		return nil
	})
	return is && err == nil
}
