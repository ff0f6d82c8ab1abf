package fleet

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

func toAPINodeServices(n discovery.Node) api.NodeServices {
	return api.NodeServices{URL: n.URL, RequestedURL: n.RequestedURL, Services: n.Services,
		Drain: n.Drain, Restart: n.Restart, Version: n.Version}
}

// Input is the input of a use case about one node, with a request body.
type Input[B any] struct {
	Node
	Body B
}

// SetServices sets a node's roles.
func SetServices(ctx context.Context, c *app.Call, in Input[api.NodeChange]) (api.NodeServices, error) {
	return applyNodeChange(ctx, c, in.Node, "serve", discovery.Change{Services: in.Body.Services, Forced: in.Body.Force})
}

// Drain commands a node to redirect its clients. Like the other node commands, it returns immediately. The
// node acts when it receives the command and acknowledges it in its node record.
func Drain(ctx context.Context, c *app.Call, in Input[api.NodeCommandRequest]) (api.NodeServices, error) {
	return applyNodeChange(ctx, c, in.Node, "drain", discovery.Change{Drain: new(true), Forced: in.Body.Force})
}

// Restart commands a node to restart with the binary that is on its disk.
func Restart(ctx context.Context, c *app.Call, in Input[api.NodeCommandRequest]) (api.NodeServices, error) {
	return applyNodeChange(ctx, c, in.Node, "restart", discovery.Change{Restart: new(c.App.Now()), Forced: in.Body.Force})
}

// Resume ends a drain and cancels a pending restart. A drained branch can resume itself, even offline.
func Resume(ctx context.Context, c *app.Call, in Input[api.NodeCommandRequest]) (out api.NodeServices, err error) {
	c.MembershipOperation = true
	env := c.App.Env()
	if env.Master {
		return applyNodeChange(ctx, c, in.Node, "resume", discovery.Change{Drain: new(false), Restart: new(time.Time), Forced: in.Body.Force})
	}
	if _, err := c.Replay(ctx); err != nil {
		return out, err
	}
	_, n, version, err := readNode(ctx, c, in.Node, app.Local)
	if err != nil || c.Replayed {
		return toAPINodeServices(n), err
	}
	if n.Node != env.Self || !n.Drain.Issued() {
		return out, app.NotSupported("node resume", "a master")
	}
	// This edit enters the outbox before any client edit, so the masters never receive client edits while they
	// consider the node drained.
	if _, err := c.Commit(ctx, crm.Request{Intent: "node.resume", Ops: []crm.Op{n.ResumeOp(version)}}); err != nil {
		return out, err
	}
	_, n, _, err = readNode(ctx, c, in.Node, app.Local)
	return toAPINodeServices(n), err
}

func applyNodeChange(ctx context.Context, c *app.Call, node Node, verb string, update discovery.Change) (out api.NodeServices, err error) {
	if !c.App.Env().Master {
		return out, app.NotSupported("node "+verb, "a master")
	}
	if _, err := c.Replay(ctx); err != nil {
		return out, err
	}
	fleet, n, version, err := readNode(ctx, c, node, crm.Consistency{Level: crm.Leader})
	if err != nil || c.Replayed {
		return toAPINodeServices(n), err
	}
	if n.Master && c.Tenant {
		return out, c.RequireProvider()
	}
	op, err := update.Op(n.Record, version)
	if err != nil {
		return out, err
	}
	if err := fleet.CheckChange(n, update); err != nil {
		return out, err
	}
	c.MembershipOperation = true
	receipt, err := c.Commit(ctx, crm.Request{Intent: "node." + verb, Ops: []crm.Op{op}})
	if err != nil {
		return out, err
	}
	if o := receipt.Outcome; o.Kind == crm.Parked {
		return out, &crm.Error{Code: o.Code, Op: "node " + verb, Message: o.Message}
	}
	_, n, _, err = readNode(ctx, c, node, app.Local)
	return toAPINodeServices(n), err
}

// readNode returns the fleet, one of its nodes, and the version of that node's record.
func readNode(
	ctx context.Context, c *app.Call, node Node, consistency crm.Consistency,
) (fleet discovery.Fleet, n discovery.Node, version crm.Version, err error) {
	err = c.ReadAt(ctx, consistency, func(rd *app.Reader) (err error) {
		if fleet, err = discovery.Read(rd.Reader); err != nil {
			return err
		}
		var known bool
		if n, known = fleet.Node(node.Node); !known {
			return &crm.Error{
				Code:    crm.CodeNotFound,
				Item:    fmt.Sprint(node.Node),
				Message: "no such node, or it was removed; run `tradepost node list` to see all nodes",
			}
		}
		version, err = app.CurrentVersion(rd, rd.Schema().EntityByID(crm.EntityNode), n.Record)
		return err
	})
	return fleet, n, version, err
}
