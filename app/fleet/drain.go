package fleet

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

func serviceText(n discovery.Node) api.ServiceText {
	return api.ServiceText{URL: n.URL, Services: n.Services, Drain: n.Drain, Restart: n.Restart, Program: n.Program}
}

// Input is the input of a use case about one node, with a request body.
type Input[B any] struct {
	Node
	Body B
}

// Serve sets a node's address for clients, and its roles.
func Serve(ctx context.Context, c *app.Call, in Input[api.NodeChange]) (api.ServiceText, error) {
	return change(ctx, c, in.Node, "serve", discovery.Change{URL: in.Body.URL, Services: in.Body.Services, Forced: in.Body.Force})
}

// Drain orders a node to send its clients elsewhere. Like the other orders, it returns at once; the
// node acts when the order reaches it, and confirms that in its record.
func Drain(ctx context.Context, c *app.Call, in Input[api.NodeOrder]) (api.ServiceText, error) {
	return change(ctx, c, in.Node, "drain", discovery.Change{Drain: new(true), Forced: in.Body.Force})
}

// Restart orders a node to run the program that is on its disk.
func Restart(ctx context.Context, c *app.Call, in Input[api.NodeOrder]) (api.ServiceText, error) {
	return change(ctx, c, in.Node, "restart", discovery.Change{Restart: new(c.App.Now()), Forced: in.Body.Force})
}

// Resume ends a drain and withdraws a restart. A drained branch can resume itself, even offline.
func Resume(ctx context.Context, c *app.Call, in Input[api.NodeOrder]) (out api.ServiceText, err error) {
	env := c.App.Env()
	if env.Master {
		return change(ctx, c, in.Node, "resume", discovery.Change{Drain: new(false), Restart: new(time.Time), Forced: in.Body.Force})
	}
	if _, err := c.Replay(ctx); err != nil {
		return out, err
	}
	_, n, seen, err := readNode(ctx, c, in.Node, app.Local)
	if err != nil || c.Replayed {
		return serviceText(n), err
	}
	if n.Node != env.Self || !n.Drain.Given() {
		return out, app.NotOffered("node resume", "a master")
	}
	// This edit is in the outbox before any client's, so the masters see none of those while they
	// consider the node drained.
	if _, err := c.Commit(ctx, crm.Request{Intent: "node.resume", Ops: []crm.Op{n.Resumed(seen)}}); err != nil {
		return out, err
	}
	_, n, _, err = readNode(ctx, c, in.Node, app.Local)
	return serviceText(n), err
}

func change(ctx context.Context, c *app.Call, node Node, verb string, change discovery.Change) (out api.ServiceText, err error) {
	if !c.App.Env().Master {
		return out, app.NotOffered("node "+verb, "a master")
	}
	if _, err := c.Replay(ctx); err != nil {
		return out, err
	}
	fleet, n, seen, err := readNode(ctx, c, node, crm.Demand{Level: crm.Leader})
	if err != nil || c.Replayed {
		return serviceText(n), err
	}
	op, err := change.Op(n.Record, seen)
	if err != nil {
		return out, err
	}
	if err := fleet.Allows(n, change); err != nil {
		return out, err
	}
	receipt, err := c.Commit(ctx, crm.Request{Intent: "node." + verb, Ops: []crm.Op{op}})
	if err != nil {
		return out, err
	}
	if o := receipt.Outcome; o.Kind == crm.Parked {
		return out, &crm.Error{Code: o.Code, Op: "node " + verb, Message: o.Message}
	}
	_, n, _, err = readNode(ctx, c, node, app.Local)
	return serviceText(n), err
}

// readNode returns the fleet, one of its nodes, and the token of that node's record.
func readNode(ctx context.Context, c *app.Call, node Node, d crm.Demand) (fleet discovery.Fleet, n discovery.Node, seen crm.Token, err error) {
	err = c.ReadAt(ctx, d, func(rd *app.Reader) (err error) {
		if fleet, err = discovery.Read(rd.Reader); err != nil {
			return err
		}
		var known bool
		if n, known = fleet.Node(node.Node); !known {
			return &crm.Error{Code: crm.CodeNotFound, Item: fmt.Sprint(node.Node), Message: "no such node, or it is removed; tradepost node list shows them"}
		}
		seen, err = app.SeenNow(rd, rd.Schema().EntityByID(crm.EntityNode), n.Record)
		return err
	})
	return fleet, n, seen, err
}
