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
	listCmd := &cobra.Command{Use: "list", Short: "List the nodes of the cluster and what this node hears of them", Args: cli.Want(), RunE: func(cmd *cobra.Command, _ []string) error {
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
				c.Note("node %d at %s has an earlier program than others: upgrade it", n.Node, n.Site)
			}
			if n.Frozen != "" && n.Status != "removed" {
				c.Note("node %d at %s is frozen, its edits wait there; `tradepost node thaw --help` has the way out", n.Node, n.Site)
			}
		}
		return c.Print(cli.List(nodes), nodeGrid(nodes).Render)
	}}
	return cli.Grouped(&cobra.Command{Use: "node", Short: "The nodes of the cluster"}, listCmd, nodeStatus(c), nodeDiscover(c), nodeSet(c), nodeDrain(c), nodeResume(c), nodeRestart(c),
		nodeRemove(c), nodePromote(c), nodeDemote(c), nodeThaw(c), nodeTop(c), nodeDecommission(c))
}

// nodeGrid says of each node what the one that answers knows.
func nodeGrid(nodes []api.NodeText) *cli.Grid {
	g := cli.Columns("node", "site", "role", "city", "status", "heard", "rtt", "http")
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

// standing says whether the node has a part in the cluster, and its edits.
func standing(n api.NodeText) string {
	switch {
	case n.Status == "removed":
		return n.Status
	case n.Frozen != "" && n.FrozenSince == nil:
		return "frozen"
	case n.Frozen != "":
		return "frozen since " + n.FrozenSince.UTC().Format("2006-01-02 15:04 UTC")
	case n.Thawed != nil:
		return "thawed, awaits a disk"
	case n.Restart.Pending():
		return "restarting"
	case n.Drain.Pending():
		return "draining"
	case n.Drain.Done():
		return "drained"
	case n.Drain.Given():
		return "resumed at the branch"
	}
	return n.Status
}

// heard says when a sign of life came last. Masters hear of every replica, through
// whomever it comes; a replica hears of those that it talks to.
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
		return "not yet"
	}
	return "not from here"
}

func nodeThaw(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "thaw NODE", Short: "Let a disk of a frozen node go on",
		Long: `Let one disk of a node go on, by the number that node list shows. A node is frozen
when two disks have made edits under its number: one was copied or put back, and
both have been in use. Both keep their edits, and the masters take none.

The next disk that comes goes on. What it has edited and the masters lack is decided
after what they have, each edit once; the node's other disks are turned away as old
copies. So stop all of them but the one that is meant. For the edits of two disks,
begin with the one that is to be given up: thaw, start it, wait until tradepost status
shows an empty outbox there, stop it; thaw again and start the one that stays.

Ask the master that leads; tradepost status names it.`,
		Args: cli.Want("NODE"),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		number, err := NodeNumber(args[0])
		if err != nil {
			return err
		}
		if err := c.Confirm("let the next disk of node " + args[0] + " that comes go on, and turn away all others"); err != nil {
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

// NodeNumber reads the number of a node.
func NodeNumber(text string) (crm.NodeID, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0, cli.Usage(text, "want the number of a node; tradepost node list shows them")
	}
	return crm.NodeID(n), nil
}

func nodeRemove(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "remove NODE", Short: "Remove a replica from the cluster for good",
		Long: `Remove a replica, by the number that node list shows, so that its site can have
another: its certificate is refused from then on. What it has saved and no master
has decided is lost with it, so let its outbox run empty first if it still runs.
Ask a master. A master is removed with tradepost operator raft remove-peer.`,
		Args: cli.Want("NODE"),
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		number, err := NodeNumber(args[0])
		if err != nil {
			return err
		}
		if err := c.Confirm("remove node " + args[0] + " for good"); err != nil {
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
		return it, cli.Usage(fmt.Sprint(number), "it is a master; remove it with tradepost operator raft remove-peer node-%d", number)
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
		return api.Item{}, &crm.Error{Code: crm.CodeNotFound, Item: item, Message: "no such node; tradepost node list shows them"}
	case page.Items[0].Text("status") == "removed":
		return page.Items[0], &crm.Error{Code: crm.CodeGuard, Item: item, Message: "the node is removed already"}
	}
	return page.Items[0], nil
}
