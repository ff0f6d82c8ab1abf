package httpapi

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// statuses maps each error code to its HTTP status. Any other code is sent with status 500.
var statuses = map[crm.Code]int{
	crm.CodeInvalid:           http.StatusBadRequest,
	crm.CodeUnknownEntity:     http.StatusNotFound,
	crm.CodeUnknownField:      http.StatusBadRequest,
	crm.CodeRequired:          http.StatusUnprocessableEntity,
	crm.CodeNotFound:          http.StatusNotFound,
	crm.CodeExists:            http.StatusConflict,
	crm.CodeDuplicateKey:      http.StatusConflict,
	crm.CodeResembles:         http.StatusConflict,
	crm.CodeDeleted:           http.StatusGone,
	crm.CodeErased:            http.StatusGone,
	crm.CodeTransition:        http.StatusConflict,
	crm.CodeApproval:          http.StatusConflict,
	crm.CodeRule:              http.StatusUnprocessableEntity,
	rollout.CodeEdited:        http.StatusConflict,
	rollout.CodeStale:         http.StatusConflict,
	rollout.CodeUnsafe:        http.StatusConflict,
	rollout.CodeBusy:          http.StatusConflict,
	crm.CodeKeyReused:         http.StatusUnprocessableEntity,
	crm.CodeKeyInUse:          http.StatusConflict,
	crm.CodeGuard:             http.StatusConflict,
	crm.CodeDependsOn:         http.StatusConflict,
	crm.CodeTerritory:         http.StatusForbidden,
	crm.CodeConflict:          http.StatusConflict,
	crm.CodeReadOnly:          http.StatusBadRequest,
	crm.CodeRetired:           http.StatusConflict,
	crm.CodeTooLarge:          http.StatusRequestEntityTooLarge,
	crm.CodeInternal:          http.StatusInternalServerError,
	crm.CodeUnavailable:       http.StatusServiceUnavailable,
	crm.CodeTimeout:           http.StatusGatewayTimeout,
	crm.CodeUnauthorized:      http.StatusUnauthorized,
	crm.CodeForbidden:         http.StatusForbidden,
	crm.CodeCorrupt:           http.StatusInternalServerError,
	crm.CodeFormat:            http.StatusInternalServerError,
	crm.CodeLocked:            http.StatusServiceUnavailable,
	crm.CodeDiskFull:          http.StatusInsufficientStorage,
	crm.CodeUnsynced:          http.StatusInternalServerError,
	crm.CodeNoLeader:          http.StatusServiceUnavailable,
	crm.CodeFenced:            http.StatusServiceUnavailable,
	crm.CodeFrozen:            http.StatusServiceUnavailable,
	crm.CodeRemoved:           http.StatusForbidden,
	crm.CodeWithheld:          http.StatusGone,
	crm.CodePoison:            http.StatusUnprocessableEntity,
	crm.CodeStale:             http.StatusServiceUnavailable,
	crm.CodeTampered:          http.StatusConflict,
	crm.CodeLeaseOver:         http.StatusServiceUnavailable,
	crm.CodeLeaseLocked:       http.StatusServiceUnavailable,
	audit.CodeUnavailable:     http.StatusServiceUnavailable,
	api.CodeNotServing:        http.StatusServiceUnavailable,
	api.CodeRestarting:        http.StatusServiceUnavailable,
	app.CodeStepUp:            http.StatusForbidden,
	app.CodeTooMuch:           http.StatusTooManyRequests,
	fieldcrypt.CodeNoKeys:     http.StatusServiceUnavailable,
	fieldcrypt.CodeForgotten:  http.StatusGone,
	fieldcrypt.CodeForeign:    http.StatusConflict,
	api.CodeMethod:            http.StatusMethodNotAllowed,
	api.CodeMediaType:         http.StatusUnsupportedMediaType,
	identity.CodeSecondFactor: http.StatusUnauthorized,
	api.CodeLoad:              http.StatusTooManyRequests,
	identity.CodeSecondProof:  http.StatusForbidden,
	identity.CodeTooMany:      http.StatusTooManyRequests,
	importer.CodeFileType:     http.StatusUnsupportedMediaType,
	egress.CodeRefused:        http.StatusBadGateway,
	mail.CodeRefused:          http.StatusBadGateway,
	backup.CodeTarget:         http.StatusServiceUnavailable,
	mail.CodeUnavailable:      http.StatusServiceUnavailable,
	"site_has_replica":        http.StatusConflict, // defined in package master, which is not worth importing for one constant
}

// retryAfter holds the Retry-After value, in seconds, of each transient error.
var retryAfter = map[crm.Code]string{
	crm.CodeUnavailable:  "2",
	crm.CodeNoLeader:     "2",
	crm.CodeStale:        "1",
	crm.CodeKeyInUse:     "1",
	api.CodeRestarting:   "1",
	crm.CodeLocked:       "5",
	crm.CodeLeaseOver:    "60",
	crm.CodeLeaseLocked:  "60",
	identity.CodeTooMany: "15",
}

// problemOf converts err to an RFC 9457 problem.
func problemOf(err error) api.Problem {
	p := app.Problem(err)
	p.Status = cmp.Or(statuses[p.Code], http.StatusInternalServerError)
	return p
}

// fail sends err as a problem response and logs internal errors.
func (x *exchange) fail(err error) {
	s, r, p := x.server, x.r, problemOf(err)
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
	if after := retryAfter[p.Code]; after != "" {
		h.Set("Retry-After", after)
	}
	if p.Status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", `Bearer realm="tradepost"`)
	}
	body, err := json.Marshal(p)
	if err != nil {
		panic("httpapi: cannot encode problem: " + err.Error())
	}
	x.WriteHeader(p.Status)
	x.Write(append(body, '\n'))
}
