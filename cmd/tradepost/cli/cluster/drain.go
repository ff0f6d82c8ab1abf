package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

const (
	// orderDeadline is how long a node is given to answer an order, unless somebody says otherwise.
	orderDeadline = 5 * time.Minute
	// orderPoll is the time between two looks for the answer.
	orderPoll = 200 * time.Millisecond
)

// namedNode returns the node of that number, as the one at --addr knows it.
func namedNode(ctx context.Context, c *cli.Env, number string) (cl *client.Client, n api.NodeText, err error) {
	if n.Node, err = NodeNumber(number); err != nil {
		return nil, n, err
	}
	if cl, err = c.Client(); err != nil {
		return nil, n, err
	}
	nodes, err := cl.Nodes(ctx)
	if i := slices.IndexFunc(nodes, func(o api.NodeText) bool { return o.Node == n.Node }); i >= 0 {
		return cl, nodes[i], nil
	}
	return cl, n, cmp.Or(err, error(&crm.Error{Code: crm.CodeNotFound, Item: number, Message: "no such node; tradepost node list shows them"}))
}

func nodeStatus(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "status NODE", Short: "Show what a node serves, and how far its drain or restart is", Args: cli.Want("NODE"),
		Long: `Show one node as the node at --addr knows it, by the number of node list: its roles,
its address for clients, how far a drain or restart is, and what it has said of itself.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			_, n, err := namedNode(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			return c.Print(cli.One(n), func(w io.Writer) { writeNodeStatus(w, n) })
		},
	}
}

func writeNodeStatus(w io.Writer, n api.NodeText) {
	line := func(name, text string) {
		if text != "" {
			fmt.Fprintf(w, "%-12s %s\n", name, cli.Visible(text))
		}
	}
	line("node", fmt.Sprintf("%d, a %s at %s", n.Node, n.Role, n.Site))
	line("status", standing(n))
	line("heard", heard(n, false))
	line("url", cmp.Or(n.URL, "none, so no clients are sent there"))
	for _, role := range discovery.Roles {
		line(string(role), n.Services[role].String())
	}
	line("drain", progressOf(n.Drain))
	line("restart", progressOf(n.Restart))
	v := n.Vitals
	if v == nil {
		return
	}
	if !n.Self && n.ToldSeconds != nil {
		fmt.Fprintf(w, "\nAs it said %s ago:\n", ago(*n.ToldSeconds))
	}
	line("program", v.Version)
	line("not ready", v.NotReady)
	line("drain waits", v.DrainWaits)
	if n.Role == "master" {
		line("raft", map[bool]string{true: "leads", false: "follows"}[v.Leads])
		return
	}
	line("line", map[bool]string{true: "connected to " + v.Above, false: "cut off " + v.Trouble}[v.Connected])
	line("outbox", cli.Count(v.Unsent, "edit"))
	line("digests", map[bool]string{true: "differ, and are being repaired", false: "no difference found"}[v.Differs])
}

func progressOf(o discovery.Order) string {
	asked := fmt.Sprintf(" (asked by %s, %s)", o.By, o.At.UTC().Format("2006-01-02 15:04 UTC"))
	switch {
	case !o.Given():
		return ""
	case o.Pending():
		return "not done yet" + asked
	case o.Done():
		return "done" + asked
	}
	return "refused" + asked + ": " + o.Refusal
}

func nodeDrain(c *cli.Env) *cobra.Command {
	var force, detach bool
	var deadline time.Duration
	cmd := &cobra.Command{
		Use: "drain NODE", Short: "Send a node's clients elsewhere, and wait until it holds nothing that others lack", Args: cli.Want("NODE"),
		Long: `Have a node send its clients to others until node resume, also over restarts. It is
drained when its requests and imports have ended, and a replica's outbox is empty and
its digests are the masters', or a master has handed over the lead. It goes on
replicating, and a master goes on voting. Ask a master.

Ending this command does not end the drain.`,
		Example: `  tradepost node drain 4 --deadline 10m`,
	}
	cmd.Flags().BoolVar(&force, "force", false, "also if its clients have no other node")
	cmd.Flags().BoolVar(&detach, "detach", false, "do not wait; node status shows how far it is")
	cmd.Flags().DurationVar(&deadline, "deadline", orderDeadline, "how long to wait")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		cl, n, err := namedNode(ctx, c, args[0])
		if err != nil {
			return err
		}
		if n.ServiceText, err = cl.Drain(ctx, n.Node, force); err != nil {
			return err
		}
		if detach {
			return cli.PrintDone(c, "draining", "node "+args[0])
		}
		if _, err := awaitOrder(ctx, c, cl, n, deadline, func(n api.NodeText) discovery.Order { return n.Drain }); err != nil {
			return err
		}
		return cli.PrintDone(c, "drained", "node "+args[0])
	}
	return cmd
}

func nodeResume(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "resume NODE", Short: "Let a drained node serve clients again", Args: cli.Want("NODE"),
		Long: `End the drain of a node, and withdraw a restart that it has not begun. It serves again
as soon as it hears of it. Ask a master.

A drained branch that is cut off can be asked itself. Tell head office: until the line
is back the masters take it for drained, and removing it would lose its new edits.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, n, err := namedNode(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if n.ServiceText, err = api.Resume(cmd.Context(), n.Node); err != nil {
				return err
			}
			if n.Drain.Given() {
				c.Note("at this branch only: tell head office not to remove it, and to run `tradepost node resume %d` at a master", n.Node)
			}
			return cli.PrintDone(c, "resumed", "node "+args[0])
		},
	}
}

// awaitOrder returns the node once it has carried the order out. The master that is asked may be
// away meanwhile: it may be that node.
func awaitOrder(ctx context.Context, c *cli.Env, cl *client.Client, n api.NodeText, deadline time.Duration, order func(api.NodeText) discovery.Order) (api.NodeText, error) {
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	item, said := fmt.Sprintf("node %d", n.Node), ""
	for order(n).Pending() {
		select {
		case <-ctx.Done():
			return n, &crm.Error{Code: cli.CodeUnanswered, Item: item, Message: fmt.Sprintf("%s; the order stands until `tradepost node resume %d`",
				cmp.Or(said, "it has not answered: it is down or cut off"), n.Node)}
		case <-time.After(orderPoll):
		}
		nodes, err := cl.Nodes(ctx)
		if cli.ExitCode(err) == cli.ExitDenied {
			return n, err
		}
		if i := slices.IndexFunc(nodes, func(o api.NodeText) bool { return o.Node == n.Node }); i >= 0 {
			n = nodes[i]
		}
		if v := n.Vitals; v != nil && n.Drain.Pending() && v.DrainWaits != "" && v.DrainWaits != said {
			said = v.DrainWaits
			c.Note("%s: %s", item, cli.Visible(said))
		}
	}
	if !order(n).Done() {
		return n, &crm.Error{Code: crm.CodeGuard, Item: item, Message: cmp.Or(cli.Visible(order(n).Refusal), "somebody has withdrawn the order")}
	}
	return n, nil
}
