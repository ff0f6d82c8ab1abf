package records

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/revocation"
	"github.com/tradepost-crm/tradepost/store"
)

// Unknown returns the replicas that this master refuses because they joined after the restored backup, by number. It omits
// those that were removed since. rd must be unscoped.
func (r *Recovery) Unknown(rd *store.Reader) ([]api.UnknownNode, error) { return r.refusedWith(rd, "") }

// displaced is the status of a replica whose number rolled-back masters have given to another node.
const displaced = "displaced"

func (r *Recovery) refusedWith(rd *store.Reader, want string) (out []api.UnknownNode, _ error) {
	sites := r.Refused()
	for _, n := range slices.Sorted(maps.Keys(sites)) {
		status, err := nodeStatus(rd, n, sites[n])
		if err != nil {
			return nil, err
		}
		if status == want {
			out = append(out, api.UnknownNode{Node: n, Site: sites[n]})
		}
	}
	return out, nil
}

// nodeStatus returns active, removed or displaced, or "" if the masters have neither a record of the node nor proof of
// its removal. site is that of the replica's certificate, or "" if it has not been refused.
func nodeStatus(rd *store.Reader, n crm.NodeID, site string) (string, error) {
	nodes := rd.Schema().EntityByID(crm.EntityNode)
	node, err := rd.RecordByKey(nodes, nodes.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(n)))
	if err != nil {
		return "", err
	}
	if node != nil {
		if site != "" && (node.Value(crm.NodeSite).Str() != site || node.Value(crm.NodeRole).Str() != "replica") {
			return displaced, nil
		}
		return node.Value(crm.NodeStatus).Str(), nil
	}
	removals, err := revocation.About(rd, crm.LostNodeID(n))
	if len(removals) > 0 {
		return "removed", nil
	}
	return "", err
}

// IsUnknown reports whether n is a node of [Recovery.Unknown].
func (r *Recovery) IsUnknown(ctx context.Context, c *app.Call, n crm.NodeID) (bool, error) {
	return app.Query(ctx, c, func(rd *app.Reader) (bool, error) {
		unknown, err := r.Unknown(rd.Unscoped())
		return slices.ContainsFunc(unknown, func(u api.UnknownNode) bool { return u.Node == n }), err
	})
}

// WasLost reports whether this master has refused n as unknown, or a master has created its record again.
func (r *Recovery) WasLost(ctx context.Context, c *app.Call, n crm.NodeID) (bool, error) {
	return app.Query(ctx, c, func(rd *app.Reader) (bool, error) {
		nodes := rd.Schema().EntityByID(crm.EntityNode)
		node, err := rd.Unscoped().RecordByKey(nodes, nodes.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(n)))
		return r.Refused()[n] != "" || node != nil && crm.IsLostNode(node), err
	})
}

// Readmit makes a node of [Recovery.Unknown] a member again, under its own number. It then recovers like any other
// branch. Repeating it changes nothing.
//
// The error has crm.CodeNotFound if the node has not connected to this master or its site does not exist, and
// crm.CodeGuard if the node was removed or its site has another replica.
func (r *Recovery) Readmit(ctx context.Context, c *app.Call, n crm.NodeID) error {
	return r.recordUnknown(ctx, c, n, "node.readmit", "active")
}

// Reject records a node of [Recovery.Unknown] as removed. Repeating it changes nothing.
//
// The error has crm.CodeNotFound if the node has not connected to this master, and crm.CodeGuard if it is a member.
func (r *Recovery) Reject(ctx context.Context, c *app.Call, n crm.NodeID) error {
	return r.recordUnknown(ctx, c, n, "node.reject", "removed")
}

func (r *Recovery) recordUnknown(ctx context.Context, c *app.Call, n crm.NodeID, intent, status string) error {
	site, req := r.Refused()[n], crm.Request{Intent: intent}
	refuse := func(code crm.Code, message string) error {
		return &crm.Error{Code: code, Item: fmt.Sprint("node ", n), Message: message}
	}
	err := c.ReadAt(ctx, crm.Consistency{Level: crm.Leader}, func(rd *app.Reader) error {
		switch current, err := nodeStatus(rd.Unscoped(), n, site); {
		case err != nil || current == status:
			return err
		case current == "removed":
			return refuse(crm.CodeGuard, "the node was removed, so it cannot be approved; if you trust it, import its second copy")
		case current == displaced:
			return refuse(crm.CodeGuard, "another node has its number now; see `tradepost operator recovery list`")
		case current != "":
			return refuse(crm.CodeGuard, "the node is a member of the cluster; remove it with `tradepost node remove`")
		case site == "":
			return refuse(crm.CodeNotFound, "no such node has tried to connect to this master; see `tradepost operator recovery list`")
		}
		req.Ops = []crm.Op{crm.LostNodeOp(n, site, status)}
		if status == "removed" {
			return nil
		}
		return checkSiteHasNoReplica(rd.Unscoped(), site)
	})
	if err != nil || req.Ops == nil {
		return err
	}
	c.MembershipOperation = true
	_, err = c.Commit(ctx, req)
	return err
}

// checkSiteHasNoReplica returns an error unless the site exists and has no replica.
func checkSiteHasNoReplica(rd *store.Reader, name string) error {
	if site, err := crm.SiteByName(rd, name); err != nil {
		return err
	} else if site == nil {
		const message = "the restored backup lacks the site; first add its territories, the site and its users again, " +
			"with the same codes and names, because the node deletes the records of territories that its site does not hold"
		return &crm.Error{Code: crm.CodeNotFound, Item: name, Message: message}
	}
	nodes := rd.Schema().EntityByID(crm.EntityNode)
	for node, err := range rd.Having(nodes, nodes.FieldByID(crm.NodeSite), crm.TextValue(name)) {
		if err != nil {
			return err
		}
		if node.Value(crm.NodeRole).Str() == "replica" && node.Value(crm.NodeStatus).Str() != "removed" {
			message := fmt.Sprintf("the site has another replica, and can have only one; if that one is no longer in use, "+
				"run `tradepost node remove %d --force` first", node.Value(crm.NodeNumber).Int())
			return &crm.Error{Code: crm.CodeGuard, Item: name, Message: message}
		}
	}
	return nil
}
