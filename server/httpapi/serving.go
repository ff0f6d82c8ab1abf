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
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/probe"
)

// Serving controls which clients the server accepts. It is safe for concurrent use.
type Serving struct {
	self             atomic.Pointer[discovery.Node]
	restarting       atomic.Bool
	writesInProgress atomic.Int64 // client writes in progress

	discoveries, rejections *prometheus.CounterVec
	roles                   *prometheus.GaugeVec
	drained                 prometheus.Gauge
}

func newServing(reg prometheus.Registerer) (*Serving, error) {
	byRole := func(name, help string) *prometheus.CounterVec {
		return meter.InitSeries(meter.Counters(name, help, "role"), string(discovery.Application), string(discovery.Platform))
	}
	v := &Serving{
		discoveries: byRole("discovery_requests_total", "Discovery requests served."),
		rejections:  byRole("discovery_refused_total", "Client requests rejected because the node is drained or restarting, or the role is disabled."),
		roles:       meter.Gauges("node_serving", "1 if the node serves clients of the role.", "role"),
		drained:     meter.Gauge("node_drained", "1 while the node is drained."),
	}
	v.ApplyNodeRecord(discovery.Node{})
	return v, errors.Join(reg.Register(v.discoveries), reg.Register(v.rejections), reg.Register(v.roles), reg.Register(v.drained))
}

// Serving returns the controls for which clients the server accepts. Initially, it serves both the
// application and the platform role.
func (s *Server) Serving() *Serving { return s.serving }

// ApplyNodeRecord applies the roles and the drain state in the node's own record.
func (v *Serving) ApplyNodeRecord(self discovery.Node) {
	v.self.Store(&self)
	v.drained.Set(meter.BoolValue(self.Drain.Issued()))
	for _, role := range discovery.Roles {
		v.roles.WithLabelValues(string(role)).Set(meter.BoolValue(self.Serves(role)))
	}
}

// Drained reports whether the node is drained.
func (v *Serving) Drained() bool { return v.self.Load().Drain.Issued() }

// SetRestarting sets whether clients are rejected because the process is about to exit.
func (v *Serving) SetRestarting(restarting bool) { v.restarting.Store(restarting) }

// WritesInProgress returns the number of client requests in progress that may write. If it returns 0 while
// the node is rejecting clients, no further client write can occur at this node.
func (v *Serving) WritesInProgress() int { return int(v.writesInProgress.Load()) }

// checkServing returns an error if this node cannot serve the actor in the given discovery role. The
// node's operator is served even if that role is disabled, so that a master that serves no clients can
// still be administered.
func (v *Serving) checkServing(role discovery.Role, actor string) error {
	self := v.self.Load()
	refuse := func(code crm.Code, reason string) error {
		return &crm.Error{Code: code, Item: fmt.Sprintf("node %d", self.Node), Message: reason + "; the request was not processed"}
	}
	switch {
	case self.Drain.Issued():
		return refuse(api.CodeNotServing, "this node is drained")
	case self.Services[role].State == discovery.Off && access.NeedsAuthorization(actor):
		return refuse(api.CodeNotServing, "the "+string(role)+" role is disabled on this node")
	case v.restarting.Load():
		return refuse(api.CodeRestarting, "this node is restarting and will be back shortly")
	}
	return nil
}

// serveClient handles the request, unless the client must use another node.
func (s *Server) serveClient(x *exchange) error {
	rt, r := x.route, x.r
	if rt.allow == admins && !rt.has(editsCustomerData) || rt.allow == staffPendingMFA || rt.has(whileLocked|whileDrained) {
		return rt.serve(x)
	}
	if rt.method != http.MethodGet { // count the write before checkServing, or a drain could finish while the write is about to start
		s.serving.writesInProgress.Add(1)
		defer s.serving.writesInProgress.Add(-1)
	}
	if self := s.serving.self.Load(); rt.has(continuesJob) && self.Drain.Issued() && !s.serving.restarting.Load() {
		if s.cfg.App.Env().Master {
			return rt.serve(x)
		}
		const format = "a drained branch makes no edits; run `tradepost node resume %d`, and then try again"
		return &crm.Error{Code: crm.CodeGuard, Item: "job " + r.PathValue("id"), Message: fmt.Sprintf(format, self.Node)}
	}
	role := discovery.Platform
	if x.call.Session != "" || rt.prefix == portalPath {
		role = discovery.Application
	}
	if err := s.serving.checkServing(role, x.call.Actor); err != nil && !s.isSystemEntityRequest(x) {
		s.serving.rejections.WithLabelValues(string(role)).Inc()
		x.Header().Set("Connection", "close") // make the client reconnect: if the process exits during a write on a reused connection, the outcome is unknown
		return err
	}
	if s.cfg.Prober != nil && rt.allow != admins && !rt.has(excludedFromDemand) {
		s.cfg.Prober.CountRequest(probe.Request{
			Site:     r.Header.Get(api.HeaderSite),
			Address:  x.call.Address,
			Platform: r.Header.Get("Authorization") != "",
			Edit:     rt.audit == app.AuditEdit,
		})
	}
	return rt.serve(x)
}

// isSystemEntityRequest reports whether a request is for the records of a system entity, which a drained node
// still serves. On a replica it returns true only for reads, so that the outbox stays empty.
func (s *Server) isSystemEntityRequest(x *exchange) (isSystem bool) {
	name := x.r.PathValue("entity")
	if name == "" || x.route.method != http.MethodGet && !s.cfg.App.Env().Master {
		return false
	}
	err := x.call.ReadAt(x.ctx(), app.Local, func(rd *app.Reader) error {
		e := rd.Schema().Entity(name)
		isSystem = e != nil && e.System
		return nil
	})
	return isSystem && err == nil
}

// discover returns the nodes that can serve the caller. If this node would reject the caller, the response
// includes the reason.
func (s *Server) discover(x *exchange, in fleet.DiscoverInput) (api.DiscoveryResponse, error) {
	d, err := s.cfg.Fleet.Discover(x.ctx(), &x.call, in)
	if err != nil {
		return d, err
	}
	if err := s.serving.checkServing(d.Role, x.call.Actor); err != nil {
		d.Refusal = crm.CodeOf(err)
		x.Header().Set("Connection", "close")
	}
	s.serving.discoveries.WithLabelValues(string(d.Role)).Inc()
	return d, nil
}

// redirectToServingNode redirects a browser from a node that does not serve the web app to one that does.
func (s *Server) redirectToServingNode(x *exchange) error {
	x.call.Consistency = app.Local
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
	return &crm.Error{Code: api.CodeNotServing, Item: "app",
		Message: "this node is not serving the web app and knows no other node that is; ask an administrator"}
}
