package httpapi

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/client/errcode"
	"github.com/tradepost-crm/tradepost/crm"
)

// retryAfter holds the Retry-After value, in seconds, of each transient error.
var retryAfter = map[crm.Code]string{
	crm.CodeUnavailable:          "2",
	crm.CodeNoLeader:             "2",
	crm.CodeStale:                "1",
	crm.CodeKeyInUse:             "1",
	api.CodeConcurrencyLimit:     "2",
	api.CodeRestarting:           "1",
	crm.CodeLocked:               "5",
	crm.CodeLeaseExpired:         "60",
	crm.CodeLeaseLocked:          "60",
	identity.CodeTooManyAttempts: "15",
}

// ProblemOf converts err to an RFC 9457 problem.
func ProblemOf(err error) api.Problem {
	p := app.Problem(err)
	p.Status = cmp.Or(errcode.Lookup(p.Code).Status, http.StatusInternalServerError)
	return p
}

// sendError sends err as a problem response and logs internal errors.
func (x *exchange) sendError(err error) {
	s, r, p := x.server, x.r, ProblemOf(err)
	x.status, x.outcome = 0, p.Code
	p.RequestID = x.Header().Get(api.HeaderRequestID)
	if p.Status == http.StatusInternalServerError {
		s.log.ErrorContext(r.Context(), "request failed", slog.String("request_id", p.RequestID), slog.String("method", r.Method),
			slog.String("path", r.URL.Path), slog.Any("error", err))
	}
	if p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden {
		s.metrics.denied.WithLabelValues(string(p.Code)).Inc()
	}
	h := x.Header()
	for _, name := range []string{"Etag", "Location", "Content-Length", "Content-Disposition"} {
		h.Del(name)
	}
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	if seconds := retryAfter[p.Code]; seconds != "" {
		h.Set("Retry-After", seconds)
	}
	if p.Status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", `Bearer realm="tradepost"`)
	}
	if r.URL.Path == DemoSignInPath && strings.Contains(r.Header.Get("Accept"), "text/html") {
		// A browser opens this link directly, so no client formats the error.
		h.Set("Content-Type", "text/plain; charset=utf-8")
		x.WriteHeader(p.Status)
		x.Write([]byte("Cannot sign in: " + p.Detail + ".\n"))
		return
	}
	body, err := json.Marshal(p)
	if err != nil {
		panic("httpapi: cannot encode problem: " + err.Error())
	}
	x.WriteHeader(p.Status)
	x.Write(append(body, '\n'))
}
