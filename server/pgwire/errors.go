package pgwire

import (
	"cmp"
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// SQLSTATE codes.
const (
	stateProtocol           = "08P01"
	stateNoStatement        = "26000"
	stateTLSRequired        = "28000"
	stateInvalidPassword    = "28P01"
	stateNoPortal           = "34000"
	stateForbidden          = "42501"
	stateTooManyConnections = "53300"
	stateLimitExceeded      = "53400"
	stateUnavailable        = "55000"
	stateCanceled           = "57014"
	stateInternal           = "XX000"
)

var statesByCode = map[crm.Code]string{
	crm.CodeUnauthorized: stateInvalidPassword, crm.CodeForbidden: stateForbidden, crm.CodeInternal: stateInternal,
	app.CodeReadQuotaExceeded: stateLimitExceeded, app.CodeStepUp: stateLimitExceeded, api.CodeRateLimited: stateLimitExceeded,
}

// errorResponse describes err for the client, counts it, and logs it if it is internal.
func (c *session) errorResponse(severity string, err error) *pgproto3.ErrorResponse {
	out := &pgproto3.ErrorResponse{Severity: severity, SeverityUnlocalized: severity}
	defer func() { c.server.cfg.Metrics.errors.WithLabelValues(out.Code).Inc() }()
	if e, ok := errors.AsType[*sqlengine.Error](err); ok {
		out.Code, out.Message = e.State, e.Message
		return out
	}
	p := app.Problem(err)
	out.Code, out.Message, out.Detail = cmp.Or(statesByCode[p.Code], stateUnavailable), p.Detail, "Error code "+string(p.Code)+", request "+c.requestID()+"."
	switch {
	case p.Code == app.CodeStepUp || p.Code == app.CodeReadQuotaExceeded:
		// The usual message suggests signing in again, which a service account cannot do.
		out.Message = "the service account has exceeded its hourly export quota; raise read_quota.service_accounts in the node's configuration file, or wait for the next hour"
		out.Hint = "Every distinct record that a query examines counts, even if the query returns only a total."
	case p.Code == crm.CodeInternal && !errors.Is(err, context.Canceled):
		c.server.cfg.App.Env().Logger.Error("SQL statement failed", "request_id", c.requestID(), "error", err)
	}
	return out
}
