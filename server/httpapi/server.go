package httpapi

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/phone"
	"github.com/tradepost-crm/tradepost/app/channel/webform"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
)

// Server timeouts.
const (
	headerTimeout = 60 * time.Second // also for the TLS handshake, whose certificates take over 10 seconds at 2.4 kbit/s
	readTimeout   = 60 * time.Second // for reading the body; its expiry also cancels the handler, so it must exceed api.MaxWait and app.CommitTimeout
	writeTimeout  = 90 * time.Second
	idleTimeout   = 2 * time.Minute
	stopTimeout   = 10 * time.Second
)

// A Server serves the HTTP API of one node.
//
// Its methods are spread over one file for each area of the API, so that a route is declared beside its handlers.
// An area that only binds routes to use cases needs no method: it is a function of the [Config].
type Server struct {
	cfg         Config
	log         *slog.Logger
	now         func() time.Time
	mux         *http.ServeMux
	servesReads map[string]bool // by pattern of mux
	originCheck *http.CrossOriginProtection
	metrics     *metrics
	limiter     *rateLimiter
	concurrency concurrencyLimits
	streams     *streamPacer
	serving     *Serving
	cookies     cookies
	phone       phone.Service
	forms       *webform.Service

	requestIDPrefix string
	requestCount    atomic.Uint64

	stopping chan struct{} // closed when Run ends, so that streams end too
	stopOnce sync.Once
}

// New returns a server. It registers its metrics in cfg.Registry.
func New(cfg Config) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cfg.HeartbeatInterval = cmp.Or(cfg.HeartbeatInterval, 5*time.Second)
	env := cfg.App.Env()
	s := &Server{
		cfg:             cfg,
		log:             env.Logger,
		now:             cfg.App.Now,
		mux:             http.NewServeMux(),
		servesReads:     map[string]bool{},
		originCheck:     http.NewCrossOriginProtection(),
		requestIDPrefix: newRequestIDPrefix(env.Rand),
		streams:         newStreamPacer(),
		stopping:        make(chan struct{}),
		concurrency:     newConcurrencyLimits(cfg.Hosted, cfg.Quota),
		cookies:         cookies{cfg.CookieSuffix},
		forms:           webform.New(),
	}
	var errs [3]error
	s.metrics, errs[0] = newMetrics(cfg.Registry)
	s.serving, errs[1] = newServing(cfg.Registry)
	s.limiter, errs[2] = newRateLimiter(cfg.RateLimit, cfg.Registry)
	if err := errors.Join(errors.Join(errs[:]...), cfg.Registry.Register(cfg.App.Metrics())); err != nil {
		return nil, fmt.Errorf("httpapi: metrics: %w", err)
	}
	s.originCheck.AddInsecureBypassPattern(unsubscribePattern)
	s.originCheck.AddInsecureBypassPattern(submitFormPattern)
	for _, r := range s.allRoutes() {
		if r.allow == 0 || r.audit == 0 {
			return nil, fmt.Errorf("httpapi: %s %s lacks a permission or an audit policy", r.method, r.path)
		}
		r.limits = s.concurrency.forRoute(&r)
		pattern := r.method + " " + r.prefix + r.path
		s.mux.Handle(pattern, s.withMiddleware(&r))
		s.servesReads[pattern] = r.onlyReads() || r.isEdit != nil
	}
	if cfg.Tunnels != nil { // not a route: the sync listener authenticates and limits its connections, also during a drain
		s.mux.Handle("GET "+tunnel.Path, cfg.Tunnels)
	}
	s.mux.Handle("/", s.withMiddleware(new(webPage("other other", app.AuditDenials, s.unmatchedRoute))))
	return s, nil
}

func (s *Server) allRoutes() []route {
	routes := s.routes()
	return slices.Concat(routes, s.portalRoutes(routes), s.mcpRoutes(), s.pageRoutes(), s.inboundRoutes(), s.demoRoutes())
}

// Routes returns the pattern of every route, such as "GET /readyz", and whether it needs no authentication.
func (s *Server) Routes() map[string]bool {
	isPublic := map[string]bool{}
	for _, r := range s.allRoutes() {
		isPublic[r.method+" "+r.prefix+r.path] = r.allow == anyone
	}
	return isPublic
}

// ServeHTTP handles one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	trustedProxies(s.cfg.TrustedProxies).resolveClientAddr(r)
	s.mux.ServeHTTP(w, r)
}

// Run serves ln until ctx is canceled, then gives open requests up to 10 seconds to finish. It closes ln.
// Call it only once.
func (s *Server) Run(ctx context.Context, ln net.Listener) error {
	defer s.stopStreams()
	defer context.AfterFunc(ctx, s.stopStreams)()
	return Serve(ctx, ln, s, s.log)
}

// Serve is like [Server.Run] for any handler.
func Serve(ctx context.Context, ln net.Listener, h http.Handler, log *slog.Logger) error {
	server := &http.Server{Handler: h, ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout,
		IdleTimeout: idleTimeout, MaxHeaderBytes: api.MaxHeaderBytes, ErrorLog: slog.NewLogLogger(serverLog{log.Handler()}, slog.LevelWarn)}
	serveErr := make(chan error, 1)
	var serving sync.WaitGroup
	serving.Go(func() { serveErr <- server.Serve(ln) })
	defer serving.Wait()
	select {
	case err := <-serveErr:
		return fmt.Errorf("httpapi: serve %s: %w", ln.Addr(), err)
	case <-ctx.Done():
	}
	shutdownCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	if err := server.Shutdown(shutdownCtx); err != nil {
		return errors.Join(fmt.Errorf("httpapi: stop %s: %w", ln.Addr(), err), server.Close())
	}
	return nil
}

// A serverLog omits connections that close before their TLS handshake. Replicas and load balancers open them as probes.
type serverLog struct{ slog.Handler }

func (l serverLog) Handle(ctx context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "http: TLS handshake error") && strings.HasSuffix(r.Message, ": EOF") {
		return nil
	}
	return l.Handler.Handle(ctx, r)
}

func (s *Server) stopStreams() { s.stopOnce.Do(func() { close(s.stopping) }) }

// withMiddleware returns the HTTP handler of a route, with the middleware that every request needs,
// cheapest first.
func (s *Server) withMiddleware(rt *route) http.Handler {
	role := "replica"
	if s.cfg.App.Env().Master {
		role = "master"
	}
	stats := &routeMetrics{all: s.metrics, role: role}
	operation := app.Operation{Policy: rt.audit, Route: rt.method + " " + rt.path, Action: rt.auditAction()}
	operation.Record.Entity = rt.recordEntity()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start, id := s.now(), s.requestID(r)
		x := &exchange{ResponseWriter: w, server: s, route: rt, responseBuffer: responseBuffers.Get().(*responseBuffer)}
		x.r, x.span = s.beginSpan(rt, r)
		x.call = app.Call{App: s.cfg.App, Address: clientIP(r), Reason: r.Header.Get(api.HeaderReason), Buffer: x.responseBuffer.body}
		x.call.BeginAudit(describeOperation(operation, r, id), start)
		w.Header()[api.HeaderRequestID] = []string{id}
		SetSecurityHeaders(w.Header(), r)
		s.metrics.inFlight.Inc()
		if r.ContentLength > 0 {
			s.metrics.requestSize.Observe(float64(r.ContentLength))
		}
		defer func() {
			x.responseBuffer.release()
			s.metrics.inFlight.Dec()
			took := s.now().Sub(start)
			stats.observe(x, took, s.endSpan(x, took))
			if isInteractive(x) {
				s.cfg.ObserveLatency(took)
			}
		}()
		defer x.finish()
		defer func() {
			if p := recover(); p != nil {
				x.handlePanic(p)
			}
		}()
		if err := s.serve(x); err != nil && x.status == 0 {
			x.sendError(err)
		}
	})
}

// describeOperation adds the request ID, the entity and the record ID of a request to op.
func describeOperation(op app.Operation, r *http.Request, requestID string) app.Operation {
	op.Request, op.Entity = requestID, r.PathValue("entity")
	if op.Entity == "" && strings.Contains(r.URL.RawQuery, "entity=") {
		op.Entity = r.URL.Query().Get("entity")
	}
	if text := r.PathValue("id"); text != "" {
		if id, err := crm.ParseRecordID(text); err == nil {
			op.Record.ID, op.Record.Entity = id, cmp.Or(r.PathValue("entity"), op.Record.Entity)
		}
	}
	return op
}

func (s *Server) serve(x *exchange) error {
	rt, r := x.route, x.r
	if err := s.originCheck.Check(r); err != nil {
		return &crm.Error{Code: crm.CodeForbidden, Item: "Origin", Message: "cross-origin write requests are not allowed"}
	}
	var sender caller
	var authErr error
	if rt.allow != anyone {
		sender, authErr = s.authorize(rt, r, true)
	} else if rt.audit == app.AuditSignIn {
		authErr = s.checkMember()
	}
	x.call.Actor, x.pendingMFA, x.demo = sender.Actor, sender.pendingMFA, sender.demo
	if err := cmp.Or(s.limiter.admit(x), authErr); err != nil {
		return err
	}
	if rt.allow == anyone {
		return rt.serve(x)
	}
	if err := x.call.Identify(sender.Caller); err != nil {
		return err
	}
	var err error
	if x.call.Consistency, err = parseConsistency(r.Header); err != nil {
		return err
	}
	if x.call.RequestZone, err = parseTimeZone(r.Header); err != nil {
		return err
	}
	x.call.Languages = r.Header.Get("Accept-Language")
	if site := r.Header.Get(api.HeaderSite); site != s.serving.self.Load().ClientSite() {
		x.call.Site = site
	}
	x.call.Recheck = func() error { return s.recheckAccess(rt, r) }
	if rt.has(noDeadline) {
		x.clearDeadlines()
	}
	limits, err := s.concurrency.forRequest(rt, r)
	if err != nil {
		return err
	}
	return s.runWithin(x.ctx(), limits, &x.call, func(releaseProcessor func()) (err error) {
		x.releaseProcessor = releaseProcessor
		if x.call.IdempotencyKey, err = idempotencyKey(rt, r); err != nil { // hashes the body, so a refused request must not get here
			return err
		}
		if rt.has(polled) {
			concurrency.AwaitIdle(x.ctx())
		}
		if takesTurns(rt, x.call.Consistency) {
			endTurn, err := s.concurrency.reads.Take(x.ctx())
			if err != nil {
				return err
			}
			defer endTurn()
		}
		return s.serveClient(x)
	})
}

// handlePanic sends an internal error for a handler that panicked, or aborts the connection if the
// response has already started.
func (x *exchange) handlePanic(p any) {
	if p != http.ErrAbortHandler {
		x.server.log.ErrorContext(x.ctx(), "handler panicked",
			slog.String("path", x.r.URL.Path), slog.Any("panic", p), slog.String("stack", string(debug.Stack())))
		if !x.headerSent {
			x.sendError(&crm.Error{Code: crm.CodeInternal, Message: fmt.Sprint(p)})
			return
		}
	}
	x.headerSent = true         // prevents exchange.finish from sending a response
	panic(http.ErrAbortHandler) // a truncated response must not look complete
}

// newRequestIDPrefix returns a random prefix that keeps request IDs unique across restarts.
func newRequestIDPrefix(rand interface{ Read([]byte) (int, error) }) string {
	var b [4]byte
	if _, err := rand.Read(b[:]); err != nil {
		panic("httpapi: cannot generate a request ID prefix: " + err.Error())
	}
	return hex.EncodeToString(b[:]) + "-"
}

// requestID returns the client's request ID if it is valid, and otherwise generates one.
func (s *Server) requestID(r *http.Request) string {
	if id := r.Header.Get(api.HeaderRequestID); id != "" && len(id) <= 64 && !strings.ContainsFunc(id, invalidIDRune) {
		return id
	}
	return s.requestIDPrefix + strconv.FormatUint(s.requestCount.Add(1), 10)
}

func invalidIDRune(c rune) bool {
	return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '.')
}

// unmatchedRoute returns the error for an unknown path or an unsupported method.
func (s *Server) unmatchedRoute(w *exchange, r *http.Request) error {
	var allowed []string
	probe := *r
	for _, probe.Method = range []string{"GET", "POST", "PUT", "PATCH", "DELETE"} {
		if _, pattern := s.mux.Handler(&probe); pattern != "/" && pattern != "" {
			allowed = append(allowed, probe.Method)
		}
	}
	if allowed == nil {
		return &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(r.URL.Path), Message: "unknown path; see /openapi.json for the list of paths"}
	}
	methods := strings.Join(allowed, ", ")
	w.Header().Set("Allow", methods)
	message := "this path supports " + methods + ", not " + app.Truncate(r.Method)
	return &crm.Error{Code: api.CodeMethod, Item: app.Truncate(r.URL.Path), Message: message}
}
