package fleet

import (
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

// Remove permanently removes a node of any role, at a master, and reports the data on its disk. The error has
// crm.CodeGuard if the masters would have no healthy quorum, if a replica may have unsent edits, or if the node was
// already removed. A theft can also be reported after the removal.
func (s Service) Remove(ctx context.Context, c *app.Call, in Input[api.NodeRemoval]) (out api.NodeHoldings, err error) {
	if s.RemoveMaster == nil {
		return out, &crm.Error{Code: crm.CodeForbidden, Message: "a branch cannot remove nodes; run the command against a master"}
	}
	var rec *crm.Record
	var version crm.Version
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		if rec, err = findNode(rd, in.Node.Node); err == nil {
			version = rd.Version(rec)
		}
		return err
	})
	if err != nil {
		return out, err
	}
	n := discovery.NodeOf(rec)
	switch err = checkRemoval(c, n, in.Body); {
	case err != nil || n.Removed:
	case n.Master:
		err = s.RemoveMaster(ctx, c.Actor, n.Node)
	default:
		c.MembershipOperation = true
		_, err = c.Commit(ctx, replicaRemoval(rec, version, in.Body))
	}
	if err != nil {
		return out, err
	}
	return finishRemoval(ctx, c, n, in.Body.Stolen)
}

func checkRemoval(c *app.Call, n discovery.Node, how api.NodeRemoval) error {
	refusal := &crm.Error{Code: crm.CodeGuard, Item: fmt.Sprintf("node %d", n.Node)}
	switch {
	case n.Master && c.Tenant:
		return c.RequireProvider()
	case how.Stolen && n.Node == c.App.Env().Self:
		refusal.Message = "a stolen master must not create the new keys; run the command against another master"
	case n.Removed && !how.Stolen:
		refusal.Message = "the node was already removed"
	case !n.Master && how.NeedsDrain() && !n.Drain.Done():
		refusal.Message = fmt.Sprintf("the node is not drained, so it may have the only copy of some edits; connect it and "+
			"run `tradepost node drain %d`, or import its second copy with `tradepost backup import` and pass --force", n.Node)
	default:
		return nil
	}
	return refusal
}

// replicaRemoval returns the edit that removes a replica. If it relies on a drain, it fails if that has ended.
func replicaRemoval(node *crm.Record, version crm.Version, how api.NodeRemoval) crm.Request {
	op := opOn(node, crm.OpPatch, crm.Input{Field: crm.NodeStatus, Value: crm.ChoiceValue("removed")})
	op.BaseVersion = version
	unchanged := func(f crm.FieldID) crm.Guard {
		return crm.Guard{Kind: crm.GuardEquals, Entity: node.Entity, Record: node.ID, Field: f, Value: node.Value(f)}
	}
	req := crm.Request{Intent: "node.remove", Ops: []crm.Op{op}}
	if how.NeedsDrain() {
		req.Guards = []crm.Guard{unchanged(crm.NodeDrain), unchanged(crm.NodeDrainedRev)}
	}
	return req
}

// finishRemoval rotates the keys and blocks the URL of a stolen node, and counts the records of a replica.
func finishRemoval(ctx context.Context, c *app.Call, n discovery.Node, stolen bool) (out api.NodeHoldings, err error) {
	failed := func(what string, err error) error {
		cause := app.ErrorOf(err)
		return &crm.Error{Code: cause.Code, Message: "the node was removed, but " + what + ": " + cause.Message, Err: err}
	}
	if stolen {
		var keys RotateInput // a master has all keys
		if !n.Master {
			keys.Node = n.Node
		}
		if _, err := RotateKeys(ctx, c, keys); err != nil {
			return out, failed("its keys were not rotated, so run the command again", err)
		}
	}
	if n.Master {
		return api.NodeHoldings{Node: n.Node, Site: n.Site, Master: true, Territories: []string{}, Records: map[string]int{}}, nil
	}
	if stolen {
		if err := blockURL(ctx, c, n); err != nil {
			return out, failed("its URL was not blocked, so run the command again", err)
		}
	}
	out, err = app.Query(ctx, c, func(rd *app.Reader) (api.NodeHoldings, error) { return Holdings(rd, Node{n.Node}) })
	if err != nil {
		return out, failed("its data could not be listed", err)
	}
	return out, nil
}

// blockURL keeps the host of a stolen replica from other nodes, because its web certificate cannot be revoked.
func blockURL(ctx context.Context, c *app.Call, n discovery.Node) error {
	until := crm.Input{Field: crm.NodeBlockedUntil, Value: crm.InstantValue(c.App.Now().Add(webca.Lifetime))}
	op := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: n.Record, Cells: []crm.Input{until}}
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		op.BaseVersion, err = app.CurrentVersion(rd, rd.Schema().EntityByID(crm.EntityNode), n.Record)
		return err
	})
	if err == nil {
		c.MembershipOperation = true
		_, err = c.Commit(ctx, crm.Request{Intent: "node.block", Ops: []crm.Op{op}})
	}
	return err
}
