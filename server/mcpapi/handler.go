// Package mcpapi serves the Model Context Protocol (MCP) over stateless streamable HTTP. docs/api/mcp.md
// describes the endpoint for its users.
//
// Package httpapi authenticates each request and applies the node's limits. This package runs the tool that
// the request names, through a use case under app, and writes its audit entry.
package mcpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/reports"
)

const instructions = "Tradepost is a CRM. Use list_entities and describe_entity to learn the data model, and search to find a record's ID. " +
	"You see only the records that this node holds and that your service account may read. " + untrustedNotice

// A Workload selects the concurrency limit and the rate-limit cost of a tool.
type Workload int

// The workloads.
const (
	Point  Workload = iota // reads or edits one record, or reads the schema
	Query                  // lists or searches records
	Report                 // may examine every record of an entity
)

// A Request describes an authenticated HTTP request. All fields are required.
type Request struct {
	ID       string   // request ID, for the audit log and for errors
	Call     app.Call // the caller; a tool runs with a copy that has its own audit entry
	MayWrite bool     // an admin has enabled the write tools for the caller
	// Limit calls run within the caller's limits for the workload, and charges c for the records that run
	// examined. It returns the error of run, or an error without calling run if a limit is reached.
	Limit func(ctx context.Context, c *app.Call, w Workload, run func() error) error
}

// An activeRequest is a Request with the context of its HTTP request. The SDK passes on the values of that
// context, but not its cancellation.
type activeRequest struct {
	Request
	ctx context.Context
}

type requestKey struct{}

func requestOf(ctx context.Context) *activeRequest { return ctx.Value(requestKey{}).(*activeRequest) }

// A Handler serves MCP messages. It keeps no state between requests and is safe for concurrent use.
type Handler struct {
	writes    map[string]bool // by tool name
	transport http.Handler
}

// New returns a handler. version is the release that it reports to clients.
func New(version string, reports *reports.Service) *Handler {
	server := mcp.NewServer(&mcp.Implementation{Name: "tradepost", Title: "Tradepost", Version: version},
		&mcp.ServerOptions{Instructions: instructions, Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{}}})
	writes := map[string]bool{}
	for _, t := range tools(reports) {
		writes[t.Name] = !t.Annotations.ReadOnlyHint
		// The generic mcp.AddTool would round numbers to float64, and reject arguments without an audit entry.
		server.AddTool(&t.Tool, t.handle)
	}
	server.AddReceivingMiddleware(refuseSubscriptions, hideWriteTools)
	return &Handler{writes, mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server }, &mcp.StreamableHTTPOptions{
		Stateless: true, JSONResponse: true,
		// The check would reject a reverse proxy on the same machine. DNS rebinding gains nothing without an API key.
		DisableLocalhostProtection: true,
	})}
}

// CallsWriteTool reports whether a JSON-RPC message names a write tool. It is for rate limiting, not for access control.
func (h *Handler) CallsWriteTool(message []byte) bool {
	var call, params map[string]json.RawMessage // a struct would also match names that differ in case
	var name string
	return json.Unmarshal(message, &call) == nil && json.Unmarshal(call["params"], &params) == nil &&
		json.Unmarshal(params["name"], &name) == nil && h.writes[name]
}

// Serve answers the JSON-RPC message in the body of r. It returns when the tool, if any, has ended.
func (h *Handler) Serve(w http.ResponseWriter, r *http.Request, req Request) {
	h.transport.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), requestKey{}, &activeRequest{req, r.Context()})))
}

// refuseSubscriptions refuses the only method that keeps a request open, which would delay a drain.
func refuseSubscriptions(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, req mcp.Request) (mcp.Result, error) {
		if method == "subscriptions/listen" {
			return nil, &jsonrpc.Error{Code: jsonrpc.CodeMethodNotFound, Message: "this server sends no notifications"}
		}
		return next(ctx, method, req)
	}
}

// hideWriteTools lists the write tools only to callers that may use them. tool.execute enforces the restriction.
func hideWriteTools(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, req mcp.Request) (mcp.Result, error) {
		result, err := next(ctx, method, req)
		if list, ok := result.(*mcp.ListToolsResult); ok && err == nil {
			list.CacheScope = "private"
			list.Tools = slices.DeleteFunc(slices.Clone(list.Tools), func(t *mcp.Tool) bool { return !t.Annotations.ReadOnlyHint && !requestOf(ctx).MayWrite })
		}
		return result, err
	}
}
