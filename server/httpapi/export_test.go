package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

// This file exposes internals to the tests that run a node. They are in package httpapi_test, because package server
// imports this one.

const (
	Anyone, StaffAndCustomers, Admins = anyone, staffAndCustomers, admins
	WhileLocked, NeedsRecentLogin     = whileLocked, needsRecentLogin

	CostRequest   = costRequest
	MediaJSON     = mediaJSON
	SandboxPolicy = sandboxPolicy
)

var SafeRedirectPath = safeRedirectPath

type Route struct {
	Method, Path, ID, QueryKind string
	Allow                       routeAudience
	Audit                       app.AuditPolicy
	OutputType                  reflect.Type
	Has                         func(routeOption) bool
}

func exportRoutes(routes []route) (out []Route) {
	for _, r := range routes {
		out = append(out, Route{r.method, r.path, r.id, r.queryKind, r.allow, r.audit, r.outputType, r.has})
	}
	return out
}

func (s *Server) APIRoutes() []Route                 { return exportRoutes(s.routes()) }
func (s *Server) PortalRoutes() []Route              { return exportRoutes(s.portalRoutes(s.routes())) }
func (s *Server) Config() *Config                    { return &s.cfg }
func (s *Server) OpenAPI(schema *crm.Schema) any     { return s.openAPI(schema) }
func (s *Server) StopStreams()                       { s.stopStreams() }
func (s *Server) RecheckStaff(r *http.Request) error { return s.recheckAccess(&route{allow: staff}, r) }

type ConcurrencyLimit = concurrencyLimit

type Limits struct{ Parses, NodeParses, Exports, Reports, Queries *ConcurrencyLimit }

func (s *Server) Limits() Limits {
	l := s.concurrency
	return Limits{l.parses, l.nodeParses, l.exports, l.reports, l.queries}
}

func (l *concurrencyLimit) Processors() *concurrency.Limiter { return l.processors }

func (l *concurrencyLimit) AcquireProcessor(ctx context.Context) (func(), error) {
	return l.acquireProcessor(ctx)
}

func (s *Server) ChargeActor(actor string, cost int)  { s.limiter.reads.Spend(actor, cost, s.now()) }
func (s *Server) ChargeAddress(addr string, cost int) { s.limiter.anonymous.Spend(addr, cost, s.now()) }
func (s *Server) RetryAfter(actor string) time.Duration {
	return s.limiter.reads.RetryAfter(actor, s.now())
}

// AdmitRead returns a call that has passed the rate limiter.
func (s *Server) AdmitRead(actor string) (*app.Call, error) {
	x := &exchange{server: s, route: &route{method: "GET"}, call: app.Call{App: s.cfg.App, Caller: app.Caller{Actor: actor}}}
	return &x.call, s.limiter.admit(x)
}

// GenericOpenAPI returns the document that is valid for any schema: the entity is a path parameter, and records
// keep their generic types. It includes the portal's copies of the routes that customers may call.
func GenericOpenAPI(s *Server) *huma.OpenAPI {
	d := newOpenAPIBuilder()
	entity := &huma.Param{In: "path", Name: "entity", Required: true, Description: "Such as account", Schema: text}
	summary := strings.NewReplacer("{entity} records", "records", "{entity}", "record")
	add := func(r route) {
		op := d.operation(&r)
		if strings.Contains(r.path, "{entity}") {
			op.Summary, op.Tags = summary.Replace(r.summary), []string{cmp.Or(r.tag, "records")}
			op.Parameters = slices.Insert(op.Parameters, 0, entity)
		}
		d.add(r.method, r.prefix+r.path, op)
	}
	for _, r := range slices.Concat(s.routes(), s.portalOnlyRoutes()) {
		if r.id == "" {
			continue
		}
		add(r)
		if r.allow == staffAndCustomers && r.prefix == "" {
			r.prefix, r.id, r.tag = portalPath, "portal_"+r.id, "portal"
			add(r)
		}
	}
	d.finishTypes()
	return d.document()
}
