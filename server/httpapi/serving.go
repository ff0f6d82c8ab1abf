package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/probe"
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

// serveClient handles the request unless clients are to go elsewhere.
func (s *Server) serveClient(x *exchange) error {
	rt, r := x.route, x.r
	if rt.allow == admins && !rt.has(editsCustomers) || rt.allow == signingIn || rt.has(whileLocked|whileDrained) {
		return rt.serve(x)
	}
	if rt.method != http.MethodGet { // counted before the check, or a drain could miss it
		s.serving.writes.Add(1)
		defer s.serving.writes.Add(-1)
	}
	role := discovery.Platform
	if x.call.Session != "" || rt.under == portalPath {
		role = discovery.Application
	}
	if err := s.serving.refusal(role, x.call.Actor); err != nil && !s.aboutCluster(x) {
		s.serving.refused.WithLabelValues(string(role)).Inc()
		x.Header().Set("Connection", "close") // a write on a connection that ends with the process has no known outcome
		return err
	}
	if s.cfg.Prober != nil && rt.allow != admins && !rt.has(notDemand) {
		s.cfg.Prober.Count(probe.Access{Site: r.Header.Get(api.HeaderSite), Address: x.call.Address, Program: r.Header.Get("Authorization") != "", Edit: rt.audit == app.AuditEdit})
	}
	return rt.serve(x)
}

// aboutCluster reports whether a request is for the cluster's own records, which a drained node
// still serves. A drained branch only reads them, so that its outbox stays empty.
func (s *Server) aboutCluster(x *exchange) (is bool) {
	name := x.r.PathValue("entity")
	if name == "" || x.route.method != http.MethodGet && !s.cfg.App.Env().Master {
		return false
	}
	err := x.call.ReadAt(x.ctx(), app.Local, func(rd *app.Reader) error {
		e := rd.Schema().Entity(name)
		is = e != nil && e.System
		return nil
	})
	return is && err == nil
}

// discover adds to the directory whether this node itself would refuse the caller.
func (s *Server) discover(x *exchange, in fleet.DiscoverInput) (api.Directory, error) {
	d, err := s.cfg.Fleet.Discover(x.ctx(), &x.call, in)
	if err != nil {
		return d, err
	}
	if err := s.serving.refusal(d.Role, x.call.Actor); err != nil {
		d.Refuses = crm.CodeOf(err)
		x.Header().Set("Connection", "close")
	}
	s.serving.asked.WithLabelValues(string(d.Role)).Inc()
	return d, nil
}

// sendOn redirects a browser from a node that does not serve the application to one that does.
func (s *Server) sendOn(x *exchange) error {
	x.call.Demand = app.Local
	d, err := s.cfg.Fleet.Discover(x.ctx(), &x.call, fleet.DiscoverInput{Role: string(discovery.Application), Key: x.call.Address})
	if err != nil {
		return err
	}
	for _, e := range d.Nodes {
		if e.URL != "" {
			http.Redirect(x, x.r, e.URL+x.r.URL.RequestURI()+"#site="+url.QueryEscape(d.Site), http.StatusTemporaryRedirect)
			return nil
		}
	}
	return &crm.Error{Code: api.CodeNotServing, Item: "app", Message: "this node does not serve it now, and knows no other that does: ask an administrator"}
}
