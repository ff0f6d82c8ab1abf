package cluster

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func nodeCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "node", Short: "Manage nodes"},
		nodeList(c), nodeSet(c), nodeDrain(c), nodeResume(c), nodeRestart(c),
		nodeAdd(c), nodeRemove(c), nodePromote(c), nodeDemote(c), nodeThaw(c), nodeLease(c), nodeApprove(c))
}

// nodeNotes returns advice on the nodes that need attention.
func nodeNotes(nodes []api.Node) (notes []string) {
	nodes = withoutRemoved(nodes)
	maxProtocol := slices.MaxFunc(append(nodes, api.Node{}), func(a, b api.Node) int { return cmp.Compare(a.Protocol, b.Protocol) }).Protocol
	for _, n := range nodes {
		if n.Protocol != 0 && n.Protocol < maxProtocol { // 0: a new node has not reported its version yet
			notes = append(notes, fmt.Sprintf("Node %d at %s runs an older version than other nodes. Upgrade it.", n.Node, n.Site))
		}
		if n.RequestedURL != "" {
			notes = append(notes, fmt.Sprintf("Node %d at %s has requested the URL %s. If that is correct, run `tradepost node approve %[1]d`.",
				n.Node, n.Site, n.RequestedURL))
		}
		if e := n.Enrollment; e != nil {
			notes = append(notes, fmt.Sprintf("%s is waiting for approval. If the branch shows the same code, "+
				"run `tradepost node approve %d %s`.", n.Site, n.Node, e.Code))
		}
	}
	if slices.ContainsFunc(nodes, hasProblems) {
		notes = append(notes, "Run `tradepost status NODE` to see what a problem means and how to fix it.")
	}
	if unknown := withReachability(nodes, api.ReachabilityUnknown); len(unknown) > 0 {
		notes = append(notes, fmt.Sprintf("The status of %s is unknown: %s.", cli.FormatCount(len(unknown), "node"), whyUnknown(nodes)))
	}
	return notes
}

// whyUnknown explains why the responding node does not know whether other nodes are reachable.
func whyUnknown(nodes []api.Node) string {
	if slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Role == "master" && n.Reachability == api.Reachable }) {
		return "the master has just started"
	}
	return "this node cannot reach a master"
}

func withoutRemoved(nodes []api.Node) []api.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n api.Node) bool { return n.Status == "removed" })
}

func withReachability(nodes []api.Node, r api.Reachability) []api.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n api.Node) bool { return n.Reachability != r })
}

// formatLastSeen describes the last contact with n. The masters log their contacts with replicas, so only
// there does no recorded contact mean "never".
func formatLastSeen(n api.Node) string {
	switch {
	case n.Self:
		return "this node"
	case n.Status == "removed":
		return ""
	case n.LastSeenSeconds != nil && *n.LastSeenSeconds < 5:
		return "now"
	case n.LastSeenSeconds != nil:
		return formatSeconds(math.Round(*n.LastSeenSeconds)) + " ago"
	case n.Reachability == api.Unreachable && n.Role == "replica":
		return "never"
	}
	return "unknown"
}

func nodeThaw(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "thaw NODE",
		Short: "Unblock a node that was frozen because its disk was cloned",
		Long: `Thaw (unblock) a frozen node, so that one copy of its data directory can sync again. The
masters freeze a node, which blocks its sync, when two disks have made edits under the
same node identity, because a disk was cloned or restored and both copies were used. Each
disk keeps its edits, but the masters accept none of them.

After a thaw, the masters accept the next disk that connects and reject the others as
outdated copies, so stop the others first. Edits that the masters lack are applied once
each, after the edits that they already have.

To keep the edits from two disks:
  1. Thaw the node and start it with the disk that you will discard.
  2. Wait until "tradepost status" shows an empty outbox there, then stop it.
  3. Thaw the node again and start it with the disk that you will keep.

Run this command against the leader, which "tradepost status" shows.`,
		Example:           `  tradepost node thaw lisbon`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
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
		if err := api.Nodes().Thaw(cmd.Context(), number); err != nil {
			return err
		}
		return cli.PrintDone(c, "thawed", "node "+args[0])
	}
	return cmd
}
