package httpapi

import (
	"cmp"
	"context"
	"crypto/rand"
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
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits of the server.
const (
	headerTimeout = 10 * time.Second
	readTimeout   = 60 * time.Second // of the body; also ends a handler, so above MaxWait and app.CommitTimeout
	writeTimeout  = 90 * time.Second
	idleTimeout   = 2 * time.Minute
	stopTimeout   = 10 * time.Second
)

// A Server answers the requests of one node.
type Server struct {
	cfg     Config
	log     *slog.Logger
	now     func() time.Time
	mux     *http.ServeMux
	origin  *http.CrossOriginProtection
	metrics *metrics
	columns *store.Columns // of reports

	requestPrefix string
	requests      atomic.Uint64
	strangers     strangers
	guard         *guard
	loads         *loads
	serving       *Serving
	openapi       atomic.Pointer[document]
	schema        atomic.Pointer[document]

	links chan linkAsked // letters that are to be written

	stopping chan struct{} // closed when Run ends, so that streams end too
	stopOnce sync.Once
}

// New returns a server. It registers its metrics in cfg.Registry.
func New(cfg Config) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	cfg.Heartbeat = cmp.Or(cfg.Heartbeat, 15*time.Second)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Rand == nil {
		cfg.Rand = rand.Reader
	}
	if cfg.Keys == nil {
		cfg.Keys = new(keyring.Keeper)
	}
	m, err := newMetrics(cfg.Registry)
	if err != nil {
		return nil, fmt.Errorf("httpapi: metrics: %w", err)
	}
	s := &Server{cfg: cfg, log: cfg.Logger, now: cfg.Now, mux: http.NewServeMux(), origin: http.NewCrossOriginProtection(), metrics: m,
		columns: store.NewColumns(cfg.ReportMemory), requestPrefix: requestPrefix(cfg.Rand), links: make(chan linkAsked, maxLinksAsked), stopping: make(chan struct{})}
	if s.guard, err = s.newGuard(); err != nil {
		return nil, fmt.Errorf("httpapi: metrics: %w", err)
	}
	if s.serving, err = newServing(cfg.Registry); err != nil {
		return nil, fmt.Errorf("httpapi: metrics: %w", err)
	}
	if s.loads, err = newLoads(cfg.Load, cfg.Registry); err != nil {
		return nil, fmt.Errorf("httpapi: metrics: %w", err)
	}
	for _, r := range slices.Concat(s.routes(), s.portalRoutes(), s.pages()) {
		s.mux.Handle(r.method+" "+r.under+r.path, s.wrap(r))
	}
	s.mux.Handle("/", s.wrap(route{method: "other", path: "other", open: true, handle: s.noRoute}))
	return s, nil
}

// ServeHTTP answers one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	proxies(s.cfg.Proxies).unveil(r)
	s.mux.ServeHTTP(w, r)
}

// Run serves ln until ctx ends, then lets open requests finish for a while. It
// closes ln. A Server runs once.
func (s *Server) Run(ctx context.Context, ln net.Listener) error {
	server := &http.Server{Handler: s, ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout,
		IdleTimeout: idleTimeout, MaxHeaderBytes: api.MaxHeader, ErrorLog: slog.NewLogLogger(s.log.Handler(), slog.LevelWarn)}
	failed := make(chan error, 1)
	var serving sync.WaitGroup
	serving.Go(func() { failed <- server.Serve(ln) })
	defer serving.Wait()
	telling, end := context.WithCancel(ctx)
	defer end()
	serving.Go(func() { s.tellOthers(telling) })
	serving.Go(func() { s.sendLinks(telling) })
	serving.Go(func() { s.sweepPortal(telling) })
	serving.Go(func() { s.mailReports(telling) })
	select {
	case err := <-failed:
		s.stop()
		return fmt.Errorf("httpapi: serve %s: %w", ln.Addr(), err)
	case <-ctx.Done():
	}
	s.stop()
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	if err := server.Shutdown(grace); err != nil {
		return errors.Join(fmt.Errorf("httpapi: stop %s: %w", ln.Addr(), err), server.Close())
	}
	return nil
}

func (s *Server) stop() { s.stopOnce.Do(func() { close(s.stopping) }) }

// wrap puts around a route what every request needs, cheapest first.
func (s *Server) wrap(rt route) http.Handler {
	measured := s.metrics.ofRoute(rt, s.cfg.Role)
	duty := dutyOf(rt)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start, id := s.now(), s.requestID(r)
		r, span := s.beginSpan(rt, r)
		rec := &recorder{ResponseWriter: w, span: span, look: s.look(duty, r, id, start)}
		w.Header()[api.HeaderRequestID] = []string{id}
		protect(w.Header(), r)
		s.metrics.inFlight.Inc()
		if r.ContentLength > 0 {
			s.metrics.size.Observe(float64(r.ContentLength))
		}
		defer func() {
			s.metrics.inFlight.Dec()
			took := s.now().Sub(start)
			measured.observe(rec, took, s.endSpan(rt, rec, r, took))
		}()
		defer func() {
			if err := rec.end(); err != nil {
				s.fail(rec, r, err)
			}
		}()
		defer func() {
			if p := recover(); p != nil {
				s.survive(rec, r, p)
			}
		}()
		if err := s.serve(rt, rec, r); err != nil && rec.status == 0 {
			s.fail(rec, r, err)
		}
	})
}

func (s *Server) serve(rt route, w *recorder, r *http.Request) error {
	if err := s.origin.Check(r); err != nil {
		return &crm.Error{Code: crm.CodeForbidden, Item: "Origin", Message: "a page of another site may not write here"}
	}
	if rt.open {
		if err := w.charge(s.loads, s.loads.payer("", addressOf(r)), s.now()); err != nil {
			return err
		}
		s.cost(w, costOf(rt))
		return rt.handle(w, r, Caller{})
	}
	caller, err := s.admit(rt, r, true)
	if busy := w.charge(s.loads, s.loads.payer(caller.Actor, addressOf(r)), s.now()); busy != nil {
		return busy
	}
	s.cost(w, costOf(rt))
	if err != nil {
		w.look.entry.Actor = caller.Actor
		return err
	}
	if err := w.look.foretell(caller); err != nil {
		return err
	}
	caller.still = func() error { return s.still(rt, r) }
	return s.serveClient(rt, w, r, caller)
}

// admit returns who asks, if he may use the route. An error may come with who it was, too.
func (s *Server) admit(rt route, r *http.Request, asks bool) (caller Caller, err error) {
	who := s.callerOf
	if rt.under == portalPath {
		who = s.customerOf
	}
	if caller, err = who(r, asks); err != nil {
		if _, ok := errors.AsType[*crm.Error](err); ok {
			return caller, err // the node cannot tell now who asks
		}
		return caller, unauthorized(err)
	}
	if !rt.proves {
		if err := caller.owes.Err(); err != nil {
			return caller, err
		}
	}
	if !rt.mends && s.cfg.Locked != nil {
		if err := s.cfg.Locked(); err != nil {
			return caller, err
		}
	}
	if access.IsCustomer(caller.Actor) && !rt.customer {
		return caller, &crm.Error{Code: crm.CodeForbidden, Item: rt.path, Message: "this is for people who work here"}
	}
	if rt.whole {
		if limited, err := s.limited(r.Context(), caller.Actor); limited || err != nil {
			return caller, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: rt.path, Message: "this is for who has all rights: ask an administrator"}))
		}
	}
	switch {
	case opening[rt.method+" "+rt.path]:
		return caller, caller.RequireRecentLogin(s.now())
	case rt.fresh():
		return caller, caller.RequireRecentSession(s.now())
	}
	return caller, nil
}

// still returns an error if who was let in would not be now. What takes long to answer asks at
// each piece, so that a right that was taken away ends it.
func (s *Server) still(rt route, r *http.Request) error {
	caller, err := s.admit(rt, r, false)
	actor := caller.Actor
	if err != nil || !access.Asks(actor) {
		return err
	}
	_, err = s.readAs(r.Context(), actor, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		if len(rd.Schema().Entities) == 0 {
			return &crm.Error{Code: crm.CodeUnauthorized, Item: actor, Message: "this account may see nothing any more: ask an administrator"}
		}
		return nil
	})
	return err
}

// unauthorized makes a refusal of credentials one code, whatever refused them.
func unauthorized(err error) error {
	e := crm.Error{Code: crm.CodeUnauthorized, Item: "Authorization", Message: "these credentials are not accepted"}
	if a, ok := errors.AsType[*auth.Error](err); ok {
		e.Item, e.Message = a.Code, a.Msg
	}
	return &e
}

// survive answers a request whose handler panicked, if it can still be answered.
func (s *Server) survive(w *recorder, r *http.Request, p any) {
	if p != http.ErrAbortHandler {
		s.log.ErrorContext(r.Context(), "handler panicked", slog.String("path", r.URL.Path), slog.Any("panic", p), slog.String("stack", string(debug.Stack())))
		if !w.begun {
			s.fail(w, r, &crm.Error{Code: crm.CodeInternal, Message: fmt.Sprint(p)})
			return
		}
	}
	w.begun = true              // nothing more may leave:
	panic(http.ErrAbortHandler) // half an answer must not look whole
}

// A recorder remembers the status, and holds the answer back until it is on record
// who sees it.
type recorder struct {
	http.ResponseWriter
	status int
	look   look
	begun  bool  // the status has left
	failed error // why nothing may leave
	payer  payer
	span   *tracing.Request // nil: it is not traced
}

func (w *recorder) WriteHeader(status int) {
	if w.status == 0 {
		w.status = status
	}
}

func (w *recorder) Write(b []byte) (int, error) {
	if err := w.begin(b); err != nil {
		return 0, err
	}
	return w.ResponseWriter.Write(b)
}

// begin lets the status go, if the witness has what the first bytes show.
func (w *recorder) begin(first []byte) error {
	if w.begun || w.failed != nil {
		return w.failed
	}
	if w.failed = w.look.tell(first); w.failed != nil {
		return w.failed
	}
	w.begun, w.status = true, cmp.Or(w.status, http.StatusOK)
	w.nameSpan()
	w.ResponseWriter.WriteHeader(w.status)
	return nil
}

// end lets an answer without a body go. An error says what to answer instead, which
// needs no witness.
func (w *recorder) end() error {
	err := w.begin(nil)
	if err != nil {
		w.look, w.failed = look{}, nil
	}
	return err
}

// FlushError lets what was written go, and the status too, but not past the witness.
func (w *recorder) FlushError() error {
	if err := w.begin(nil); err != nil {
		return err
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap lets http.ResponseController reach the connection.
func (w *recorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// unhurried lifts the time limits off a request that is read and takes long to answer.
func unhurried(w http.ResponseWriter) {
	control := http.NewResponseController(w)
	for _, lift := range []func(time.Time) error{control.SetReadDeadline, control.SetWriteDeadline} {
		if err := lift(time.Time{}); err != nil {
			return // a writer without deadlines has none to lift
		}
	}
}

// requestPrefix tells the requests of one start of the server from another's.
func requestPrefix(rand interface{ Read([]byte) (int, error) }) string {
	var b [4]byte
	if _, err := rand.Read(b[:]); err != nil {
		panic("httpapi: no randomness for request ids: " + err.Error())
	}
	return hex.EncodeToString(b[:]) + "-"
}

// requestID returns the caller's id of the request if it is a plain word, else a new one.
func (s *Server) requestID(r *http.Request) string {
	if id := r.Header.Get(api.HeaderRequestID); id != "" && len(id) <= 64 && !strings.ContainsFunc(id, unplain) {
		return id
	}
	return s.requestPrefix + strconv.FormatUint(s.requests.Add(1), 10)
}

func unplain(c rune) bool {
	return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '.')
}

// noRoute says that a path or a method does not exist.
func (s *Server) noRoute(w http.ResponseWriter, r *http.Request, _ Caller) error {
	var allowed []string
	probe := *r
	for _, probe.Method = range []string{"GET", "POST", "PATCH", "DELETE"} {
		if _, pattern := s.mux.Handler(&probe); pattern != "/" && pattern != "" {
			allowed = append(allowed, probe.Method)
		}
	}
	if allowed == nil {
		return &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(r.URL.Path), Message: "no such path; /openapi.json lists them"}
	}
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	return &crm.Error{Code: CodeMethod, Item: app.Truncate(r.URL.Path), Message: "the path takes " + strings.Join(allowed, ", ") + ", not " + app.Truncate(r.Method)}
}

func (s *Server) live(w http.ResponseWriter, _ *http.Request, _ Caller) error {
	return writeJSON(w, http.StatusOK, map[string]string{"status": "live"})
}

func (s *Server) ready(w http.ResponseWriter, _ *http.Request, _ Caller) error {
	if err := s.cfg.App.Ready(); err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "ready", Message: err.Error()}
	}
	return writeJSON(w, http.StatusOK, map[string]string{"status": "ready"})
}
