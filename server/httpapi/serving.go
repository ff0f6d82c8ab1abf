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

// Serving controls which clients the server accepts. It is safe for concurrent use.
type Serving struct {
	own     atomic.Pointer[discovery.Node]
	closing atomic.Bool
	writes  atomic.Int64 // client writes in progress

	asked, refused *prometheus.CounterVec
	roles          *prometheus.GaugeVec
	drained        prometheus.Gauge
}

func newServing(reg prometheus.Registerer) (*Serving, error) {
	byRole := func(name, help string) *prometheus.CounterVec {
		return meter.Known(meter.Counters(name, help, "role"), string(discovery.Application), string(discovery.Platform))
	}
	v := &Serving{
		asked:   byRole("discovery_requests_total", "Discovery requests served."),
		refused: byRole("discovery_refused_total", "Client requests rejected because the node is drained or restarting, or the role is disabled."),
		roles:   meter.Gauges("node_serving", "1 if the node serves clients of the role.", "role"),
		drained: meter.Gauge("node_drained", "1 while the node is drained."),
	}
	v.Follow(discovery.Node{})
	return v, errors.Join(reg.Register(v.asked), reg.Register(v.refused), reg.Register(v.roles), reg.Register(v.drained))
}

// Serving returns the controls for the server's roles. Initially, all roles are served.
func (s *Server) Serving() *Serving { return s.serving }

// Follow applies the roles and the drain state in the node's own record.
func (v *Serving) Follow(own discovery.Node) {
	v.own.Store(&own)
	v.drained.Set(meter.Flag(own.Drain.Given()))
	for _, role := range discovery.Roles {
		v.roles.WithLabelValues(string(role)).Set(meter.Flag(own.Serves(role)))
	}
}

// Restarting sets whether clients are rejected because the process is about to exit.
func (v *Serving) Restarting(is bool) { v.closing.Store(is) }

// Writes returns the number of client requests in progress that may write. Once clients are being rejected
// and it returns 0, no client can write at this node.
func (v *Serving) Writes() int { return int(v.writes.Load()) }

// refusal returns the reason why the actor cannot be served in the role, or nil. The node's operator needs
// no role, so that a master that serves no clients can still be administered.
func (v *Serving) refusal(role discovery.Role, actor string) error {
	own := v.own.Load()
	refuse := func(code crm.Code, why string) error {
		return &crm.Error{Code: code, Item: fmt.Sprintf("node %d", own.Node), Message: why + "; the request was not processed"}
	}
	switch {
	case own.Drain.Given():
		return refuse(api.CodeNotServing, "this node is drained")
	case own.Services[role].State == discovery.Off && access.Asks(actor):
		return refuse(api.CodeNotServing, "the "+string(role)+" role is disabled on this node")
	case v.closing.Load():
		return refuse(api.CodeRestarting, "this node is restarting and will be back shortly")
	}
	return nil
}

// serveClient handles the request, unless the client must use another node.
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
		x.Header().Set("Connection", "close") // if the process exits during a write on a reused connection, the outcome is unknown
		return err
	}
	if s.cfg.Prober != nil && rt.allow != admins && !rt.has(notDemand) {
		s.cfg.Prober.Count(probe.Access{Site: r.Header.Get(api.HeaderSite), Address: x.call.Address, Program: r.Header.Get("Authorization") != "", Edit: rt.audit == app.AuditEdit})
	}
	return rt.serve(x)
}

// isClusterRequest reports whether a request is for the cluster's own records, which a drained node still
// serves. A drained branch allows only reads, so that its outbox stays empty.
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

// discover returns the node directory, and adds whether this node would reject the caller.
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

// redirectToServingNode redirects a browser from a node that does not serve the web app to one that does.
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
	return &crm.Error{Code: api.CodeNotServing, Item: "app", Message: "this node is not serving the web app and knows no other node that is; ask an administrator"}
}
