package app

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	forwardTimeout    = time.Minute
	maxForwardedBytes = 64 << 10 // of a request, and of a response
)

// ErrNeedsHeadOffice means that a branch could not forward a request. Nothing was changed.
var ErrNeedsHeadOffice error = &crm.Error{Code: CodeNeedsHeadOffice,
	Message: "this needs a connection to head office; try again when this branch is online"}

// CodeNeedsHeadOffice is the code of [ErrNeedsHeadOffice].
const CodeNeedsHeadOffice crm.Code = "needs_head_office"

// A Forwarded is a use case that runs at a master even if it is called at a branch, because it handles secrets that a
// branch must not store. In and Out travel as JSON.
//
// The master cannot authenticate the caller: a stolen branch can claim any user who may sign in there. Run must
// therefore allow less if [Caller.AuthoredAt] is set.
type Forwarded[In, Out any] struct {
	Name  string // identifies it on the wire and in the master's audit log
	Audit AuditPolicy
	Run   func(context.Context, *Call, In) (Out, error)
}

// A ForwardedCall is a [Forwarded] of any types.
type ForwardedCall interface {
	operation() Operation
	serve(context.Context, *Call, json.RawMessage) (any, error)
}

type forwardRequest struct {
	Name    string          `json:"name"`
	Actor   string          `json:"actor"`
	Session string          `json:"session"`
	Input   json.RawMessage `json:"input"`
}

type forwardResponse struct {
	Output  json.RawMessage `json:"output"`
	Code    crm.Code        `json:"code"` // "" for success
	Item    string          `json:"item"`
	Message string          `json:"message"`
}

// Call runs the use case. At a branch, the error can also be [ErrNeedsHeadOffice], or have crm.CodeTimeout if the
// outcome is unknown. The branch receives the resulting changes with the feed, possibly after Call returns.
func (f Forwarded[In, Out]) Call(ctx context.Context, c *Call, in In) (out Out, err error) {
	if c.App.cfg.CallMaster == nil {
		return f.Run(ctx, c, in)
	}
	err = forward(ctx, c, f.Name, in, &out)
	return out, err
}

func (f Forwarded[In, Out]) operation() Operation { return Operation{Policy: f.Audit, Action: f.Name} }

func (f Forwarded[In, Out]) serve(ctx context.Context, c *Call, input json.RawMessage) (any, error) {
	var in In
	if err := json.Unmarshal(input, &in); err != nil {
		return nil, Invalid("body", "invalid JSON: %v", err)
	}
	return f.Run(ctx, c, in)
}

func forward(ctx context.Context, c *Call, name string, in, out any) error {
	input, err := json.Marshal(in)
	if err != nil {
		return err
	}
	if limit := maxForwardedBytes / 2; len(input) > limit {
		return &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: fmt.Sprintf("exceeds the limit of %d bytes", limit)}
	}
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	var resp forwardResponse
	err = c.App.cfg.CallMaster(ctx, func(stream io.ReadWriter) error {
		if err := json.NewEncoder(stream).Encode(forwardRequest{name, c.Actor, c.Session, input}); err != nil {
			return err
		}
		return json.NewDecoder(io.LimitReader(stream, maxForwardedBytes)).Decode(&resp)
	})
	switch {
	case errors.Is(err, ErrNeedsHeadOffice):
		return err
	case err != nil:
		return &crm.Error{Code: crm.CodeTimeout, Err: err, Message: "head office did not answer; check the result, and try again if needed"}
	case resp.Code != "":
		return &crm.Error{Code: resp.Code, Item: resp.Item, Message: resp.Message}
	}
	return json.Unmarshal(resp.Output, out)
}

// ServeForwarded answers a request for one of calls from an authenticated node. Errors come from the stream.
func ServeForwarded(ctx context.Context, a *App, stream io.ReadWriter, from crm.NodeID, calls []ForwardedCall) error {
	var req forwardRequest
	if err := json.NewDecoder(io.LimitReader(stream, maxForwardedBytes)).Decode(&req); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	var resp forwardResponse
	out, err := req.run(ctx, a, from, calls)
	if err == nil {
		resp.Output, err = json.Marshal(out)
	}
	if err != nil {
		e := ErrorOf(err)
		if resp = (forwardResponse{Code: e.Code, Item: e.Item, Message: e.Message}); e.Code == crm.CodeInternal {
			a.cfg.Logger.Error("forwarded request failed", "peer", from, "call", req.Name, "error", err)
		}
	}
	return json.NewEncoder(stream).Encode(resp)
}

func (req forwardRequest) run(ctx context.Context, a *App, from crm.NodeID, calls []ForwardedCall) (out any, err error) {
	i := slices.IndexFunc(calls, func(f ForwardedCall) bool { return f.operation().Action == req.Name })
	if i < 0 {
		return nil, NotSupported(Truncate(req.Name), "a master")
	}
	if err := checkForwardedActor(ctx, a, access.Author{Actor: req.Actor, Node: from}); err != nil {
		return nil, err
	}
	c, op := &Call{App: a, Consistency: Local}, calls[i].operation()
	op.Route = fmt.Sprint("forwarded by node ", from)
	c.BeginAudit(op, a.Now())
	if err := c.Identify(Caller{Actor: req.Actor, Channel: API, Session: req.Session, AuthoredAt: from}); err != nil {
		return nil, err
	}
	var outcome crm.Code
	if out, err = calls[i].serve(ctx, c, req.Input); err != nil {
		outcome = ErrorOf(err).Code
	}
	return out, cmp.Or(c.FinishAudit(outcome), err)
}

// checkForwardedActor accepts only an active user who may sign in at the node.
func checkForwardedActor(ctx context.Context, a *App, author access.Author) error {
	_, err := a.cfg.Node.Read(ctx, Local, func(rd *store.Reader) error {
		if ok, err := author.IsPlausible(rd); ok || err != nil {
			return err
		}
		return &crm.Error{Code: crm.CodeForbidden, Item: Truncate(author.Actor),
			Message: "only the users of this branch can do this here; do it at head office"}
	})
	return cmp.Or(err, a.CheckAccess(ctx, author.Actor))
}
