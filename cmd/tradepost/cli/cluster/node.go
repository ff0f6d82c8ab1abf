package cluster

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func nodeCommand(c *cli.Env) *cobra.Command {
	listCmd := &cobra.Command{
		Use:     "list",
		Short:   "List the nodes in the cluster",
		Example: `  tradepost node list`,
		Args:    cli.Want(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			nodes, err := cl.Nodes(cmd.Context())
			if err != nil {
				return err
			}
			newest := slices.MaxFunc(append(nodes, api.NodeText{}), func(a, b api.NodeText) int { return cmp.Compare(a.Protocol, b.Protocol) }).Protocol
			for _, n := range nodes {
				if n.Protocol < newest && n.Status != "removed" {
					c.Note("Node %d at %s runs an older version than other nodes. Upgrade it.", n.Node, n.Site)
				}
				if n.Frozen != "" && n.Status != "removed" {
					c.Note("Node %d at %s is frozen and its edits are pending. Run `tradepost node thaw --help` for instructions.", n.Node, n.Site)
				}
			}
			return c.Print(cli.List(nodes), nodeGrid(nodes).Render)
		},
	}
	return cli.Grouped(&cobra.Command{Use: "node", Short: "Manage nodes"}, listCmd, nodeStatus(c), nodeDiscover(c), nodeSet(c), nodeDrain(c), nodeResume(c), nodeRestart(c),
		nodeRemove(c), nodePromote(c), nodeDemote(c), nodeThaw(c), nodeTop(c), nodeDecommission(c))
}

// nodeGrid returns the node table, as seen by the node that served the request.
func nodeGrid(nodes []api.NodeText) *cli.Grid {
	g := cli.Columns("node", "site", "role", "city", "status", "last seen", "rtt", "http")
	atMaster := slices.ContainsFunc(nodes, func(n api.NodeText) bool { return n.Self && n.Role == "master" })
	for _, n := range nodes {
		rtt := ""
		if n.RTTMillis > 0 {
			rtt = fmt.Sprintf("%.1f ms", n.RTTMillis)
		}
		g.Add(n.Node, n.Site, n.Role, n.City, standing(n), heard(n, atMaster), rtt, n.HTTP)
	}
	return g
}

// nodeState describes a node's membership, freeze, restart or drain state.
func standing(n api.NodeText) string {
	switch {
	case n.Status == "removed":
		return n.Status
	case n.Frozen != "" && n.FrozenSince == nil:
		return "frozen"
	case n.Frozen != "":
		return "frozen since " + n.FrozenSince.UTC().Format("2006-01-02 15:04 UTC")
	case n.Thawed != nil:
		return "thawed, waiting for a disk"
	case n.Restart.Pending():
		return "restarting"
	case n.Drain.Pending():
		return "draining"
	case n.Drain.Done():
		return "drained"
	case n.Drain.Given():
		return "resumed locally"
	}
	return n.Status
}

// lastSeen describes the last contact with a node. Masters track every replica, even through relays. A
// replica tracks only the nodes that it communicates with.
func heard(n api.NodeText, atMaster bool) string {
	switch {
	case n.Self:
		return "this node"
	case n.Status == "removed":
		return ""
	case n.HeardSeconds != nil && *n.HeardSeconds < 5:
		return "now"
	case n.HeardSeconds != nil:
		return ago(math.Round(*n.HeardSeconds)) + " ago"
	case atMaster && n.Role == "replica":
		return "never"
	}
	return "unknown"
}

func nodeThaw(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "thaw NODE",
		Short: "Allow a frozen node to sync again",
		Long: `Allow one copy of a frozen node's data directory to sync again. A node is frozen when
two disks have made edits under its identity, because a disk was cloned or restored and
both copies were used. Each disk keeps its edits, but the masters accept none of them.

After a thaw, the masters accept the next disk that connects and reject the others as
outdated copies, so stop the others first. Edits that the masters lack are applied once
each, after the edits that they already have.

To keep the edits from two disks:
  1. Thaw the node and start it with the disk that you will discard.
  2. Wait until "tradepost status" shows an empty outbox there, then stop it.
  3. Thaw the node again and start it with the disk that you will keep.

Run this command against the leader, which "tradepost status" shows.`,
		Example:           `  tradepost node thaw lisbon`,
		Args:              cli.Want("NODE"),
		ValidArgsFunction: c.Live(cli.NodeNames),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		number, err := cli.ResolveNode(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		if err := c.Confirm("accept the next disk of node " + args[0] + " that connects, and reject all other copies"); err != nil {
			return err
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		if err := api.Thaw(cmd.Context(), number); err != nil {
			return err
		}
		return cli.PrintDone(c, "thawed", "node "+args[0])
	}
	return cmd
}

func nodeRemove(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:   "remove NODE",
		Short: "Permanently remove a replica from the cluster",
		Long: `Permanently remove a replica so that its site can have a new one. Its certificate is no
longer accepted. Its pending edits are lost, so if the replica is still running, wait
until its outbox is empty.

Run this command against a master. To remove a master, use "tradepost operator raft
remove-peer".`,
		Example:           `  tradepost node remove lisbon`,
		Args:              cli.Want("NODE"),
		ValidArgsFunction: c.Live(cli.NodeNames),
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		number, err := cli.ResolveNode(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		if err := c.Confirm("permanently remove node " + args[0]); err != nil {
			return err
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			it, err := ReplicaRecord(ctx, cl, number)
			if err != nil {
				return client.Edited{}, err
			}
			return cl.Patch(ctx, "node", it.ID, it.Token, api.Fields{"status": "removed"}, w)
		})
	}
	return cmd
}

// ReplicaRecord returns the record of an active replica.
func ReplicaRecord(ctx context.Context, cl *client.Client, number crm.NodeID) (api.Item, error) {
	it, err := activeNode(ctx, cl, number)
	if err == nil && it.Text("role") == "master" {
		return it, cli.Usage(fmt.Sprint(number), "the node is a master; remove it with tradepost operator raft remove-peer node-%d", number)
	}
	return it, err
}

// activeNode returns the record of a node that was not removed.
func activeNode(ctx context.Context, cl *client.Client, number crm.NodeID) (api.Item, error) {
	item := strconv.FormatUint(uint64(number), 10)
	page, _, err := cl.Page(ctx, "node", client.Query{Filter: "number == " + item})
	switch {
	case err != nil:
		return api.Item{}, err
	case len(page.Items) == 0:
		return api.Item{}, &crm.Error{Code: crm.CodeNotFound, Item: item, Message: "no such node; run tradepost node list to see all nodes"}
	case page.Items[0].Text("status") == "removed":
		return page.Items[0], &crm.Error{Code: crm.CodeGuard, Item: item, Message: "the node was already removed"}
	}
	return page.Items[0], nil
}
