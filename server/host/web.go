package host

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/webcert"
)

const (
	// requestBurst is the number of requests that may exceed the rate, enough to load the web app twice.
	requestBurst = 200
	// maxRateDelay is how long a request above the rate waits for its turn.
	maxRateDelay = time.Second
	// refusalsPerSecond paces the refusals of requests above the rate, unless one would wait for over maxRefusalDelay.
	refusalsPerSecond = 25
	maxRefusalDelay   = 10 * time.Second
)

// ServeHTTP routes a request by its Host header. Forwarding headers are ignored.
func (h *Host) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var err error
	host := hostName(r.Host)
	name, isOrg := strings.CutSuffix(host, "."+h.base.Hostname())
	switch {
	case r.TLS != nil && !slices.Contains([]string{"", webcert.LocalName, host}, hostName(r.TLS.ServerName)):
		err = &crm.Error{Code: api.CodeMisdirected, Message: "the Host header differs from the TLS server name; open a new connection"}
	case h.isOwnName(host):
		httpapi.SetSecurityHeaders(w.Header(), r)
		h.own.ServeHTTP(w, r)
	case isOrg:
		err = h.serveOrg(w, r, name)
	default:
		err = notFound(host)
	}
	if err != nil {
		sendError(w, r, err)
	}
}

func hostName(hostPort string) string {
	return strings.TrimSuffix(strings.ToLower((&url.URL{Host: hostPort}).Hostname()), ".")
}

func (h *Host) isOwnName(host string) bool {
	return host == h.base.Hostname() || host == "localhost" || host == hostName(h.settings.Advertised().Sync) || net.ParseIP(host) != nil
}

func (h *Host) serveOrg(w http.ResponseWriter, r *http.Request, name string) error {
	o, err := h.find(name)
	if err != nil {
		return err
	}
	if err := o.awaitTurn(r.Context(), o.limiterFor(r)); err != nil {
		h.metrics.requests.WithLabelValues(name, "rate_limited").Inc()
		return err
	}
	if r.URL.Path == tunnel.Path && o.status().State == api.OrgMoved { // routeNode forwards its replicas
		h.tunnels.ServeHTTP(w, r)
		return nil
	}
	err = o.use(r.Context(), func(in *instance) {
		h.metrics.requests.WithLabelValues(name, "served").Inc()
		in.ServeHTTP(w, r)
	})
	if err == nil {
		return nil
	}
	h.metrics.requests.WithLabelValues(name, "refused").Inc()
	// An API client would follow a redirect without its token, and report that as the error. The redirect is temporary
	// because the organization may move back.
	if s := o.status(); s.State == api.OrgMoved && s.Move.URL != "" && !strings.HasPrefix(r.URL.Path, "/api/") && strings.HasPrefix(r.URL.RequestURI(), "/") {
		http.Redirect(w, r, s.Move.URL+r.URL.RequestURI(), http.StatusTemporaryRedirect)
		return nil
	}
	return err
}

// limiterFor returns the quota that a request uses. Only an open organization has routes, so the method decides for
// the request that opens it.
func (o *org) limiterFor(r *http.Request) *rate.Limiter {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return o.reads
	}
	if in := o.status().running; in != nil && in.node.HTTP().ServesReads(r) {
		return o.reads
	}
	return o.writes
}

// awaitTurn delays a request that exceeds the rate. It also delays a refusal, because a client that retries at once
// would use as much processor time as one that is served. Refusals are evenly spaced, so that retries do not arrive in bursts.
func (o *org) awaitTurn(ctx context.Context, limiter *rate.Limiter) error {
	if limiter.Allow() || waitAtMost(ctx, limiter, maxRateDelay) {
		return nil
	}
	waitAtMost(ctx, o.refusals, maxRefusalDelay)
	message := fmt.Sprintf("your organization exceeds its quota of requests per second (%.0f); try again in a few seconds",
		limiter.Limit())
	return &crm.Error{Code: api.CodeRateLimited, Message: message}
}

// waitAtMost waits for a token. If none is available within timeout, it waits for that long and returns false.
func waitAtMost(ctx context.Context, l *rate.Limiter, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if l.Wait(ctx) == nil {
		return true
	}
	<-ctx.Done()
	return false
}

// sendError sends a problem response, or a page if the client is a browser.
func sendError(w http.ResponseWriter, r *http.Request, err error) {
	p := httpapi.ProblemOf(err)
	httpapi.SetSecurityHeaders(w.Header(), r)
	if p.Status == http.StatusTooManyRequests || p.Status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "2")
	}
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		page{Title: "Not available", Err: err}.send(w)
		return
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // the client may have left
}

var (
	//go:embed page.html
	pageHTML     string
	pageTemplate = sync.OnceValue(func() *template.Template { return template.Must(template.New("").Parse(pageHTML)) })
)

// A page is a message or a step of the sign-up.
type page struct {
	Title, Text string
	Err         error
	Form        *signUpForm
	Button      string // label of a button that posts to the same URL
	Link        string // the invitation
	RecoveryKey string
}

// Problem returns Err as a sentence.
func (p page) Problem() string {
	text := httpapi.ProblemOf(p.Err).Detail
	if e, ok := errors.AsType[*crm.Error](p.Err); ok && e.Message != "" {
		text = e.Message
	}
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

func (p page) send(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	if p.Err != nil {
		w.WriteHeader(httpapi.ProblemOf(p.Err).Status)
	}
	_ = pageTemplate().Execute(w, p) // the status is already sent
}
