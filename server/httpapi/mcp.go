package httpapi

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/mcpapi"
)

// mcpRoutes returns the route of the MCP endpoint. The route logs only denied requests, because each tool call
// has its own audit entry.
func (s *Server) mcpRoutes() []route {
	endpoint := sync.OnceValue(func() *mcpapi.Handler { return mcpapi.New(s.cfg.Version, s.cfg.Reports) })
	mayWrite := func(x *exchange) bool {
		_, name, _ := strings.Cut(x.call.Actor, ":")
		return slices.Contains(s.cfg.MCPWriters, name)
	}
	serve := func(x *exchange, _ app.None) error {
		body, err := readJSONBody(x, x.r)
		if err != nil {
			return err
		}
		if _, err := parseObject(body); err != nil { // also refuses a JSON-RPC batch, whose calls would bypass the rate limit
			return err
		}
		x.r.Body = io.NopCloser(bytes.NewReader(body))
		endpoint().Serve(uncachedWriter{x}, x.r, mcpapi.Request{
			ID:       x.Header().Get(api.HeaderRequestID),
			Call:     x.call,
			MayWrite: mayWrite(x),
			Limit:    s.limitTool,
		})
		return nil
	}
	rt := newRoute("POST /mcp", "", serviceAccounts, app.AuditDenials, handleStream(serve), "")
	rt.isEdit = func(x *exchange) bool {
		if !mayWrite(x) {
			return false
		}
		body, err := bufferBody(x.route, x.r)
		return err == nil && endpoint().CallsWriteTool(body)
	}
	return []route{rt}
}

// limitTool implements mcpapi.Request.Limit with the limits of the corresponding API routes.
func (s *Server) limitTool(ctx context.Context, c *app.Call, w mcpapi.Workload, run func() error) error {
	var limits []*concurrencyLimit
	divisor := 1
	switch w {
	case mcpapi.Query:
		limits = append(limits, s.concurrency.queries)
	case mcpapi.Report:
		limits, divisor = append(limits, s.concurrency.reports), reportCostDivisor
	}
	err := s.runWithin(ctx, limits, c, func(func()) error { return run() })
	c.AddCost(c.RecordsScanned / divisor)
	return err
}

// An uncachedWriter replaces the MCP SDK's Cache-Control header, which allows a response to be stored.
type uncachedWriter struct{ *exchange }

func (w uncachedWriter) Write(b []byte) (int, error) {
	w.Header().Set("Cache-Control", "no-store")
	return w.exchange.Write(b)
}
