package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

type restartedText struct {
	Node    crm.NodeID `json:"node"`
	Site    string     `json:"site"`
	Role    string     `json:"role"`
	Program string     `json:"program"` // that runs now
	Seconds float64    `json:"seconds"` // from the order to the node's answer
}

func nodeRestart(c *cli.Env) *cobra.Command {
	var all, force bool
	var deadline time.Duration
	cmd := &cobra.Command{
		Use: "restart [NODE...]", Short: "Restart nodes one after the other, into the program that is on their disks", Args: cli.Want("[NODE...]"),
		Long: `Restart nodes, each when the one before is back: masters that follow, the leader, then
replicas. A node sends its clients elsewhere, empties its outbox or hands over the lead,
and runs the program that is on its disk now. So this is also how a release that was
installed comes into use. Ask a master; it need not be able to dial the others.

A node refuses, and serves on, if that program or its settings would not start, or if
the masters would lose their quorum. The first refusal ends the command.`,
		Example: `  tradepost node restart 4
  tradepost node restart --all`,
	}
	cmd.Flags().BoolVar(&all, "all", false, "every node")
	cmd.Flags().BoolVar(&force, "force", false, "also if the quorum is lost meanwhile, as with a single master, or an outbox does not empty")
	cmd.Flags().DurationVar(&deadline, "deadline", orderDeadline, "how long to wait for each node")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if all == (len(args) > 0) {
			return cli.Usage("NODE", "name nodes, or say --all")
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		nodes, err := restartOrder(cmd.Context(), api, args)
		if err != nil {
			return err
		}
		var done []restartedText
		g := cli.Columns("node", "site", "role", "program", "took")
		for i, n := range nodes {
			c.Note("restarting node %d at %s (%d of %d)", n.Node, n.Site, i+1, len(nodes))
			r, err := restartNode(cmd.Context(), c, api, n, force, deadline)
			if err != nil {
				noteLeft(c, nodes[i+1:])
				return err
			}
			done = append(done, r)
			g.Add(r.Node, r.Site, r.Role, r.Program, ago(r.Seconds))
		}
		return c.Print(cli.List(done), g.Render)
	}
	return cmd
}

func noteLeft(c *cli.Env, nodes []api.NodeText) {
	var numbers []string
	for _, n := range nodes {
		numbers = append(numbers, fmt.Sprint(n.Node))
	}
	if numbers != nil {
		c.Note("the rest was not touched; `tradepost node restart %s` goes on", strings.Join(numbers, " "))
	}
}

func restartNode(ctx context.Context, c *cli.Env, cl *client.Client, n api.NodeText, force bool, deadline time.Duration) (_ restartedText, err error) {
	start := c.Now()
	if n.ServiceText, err = cl.Restart(ctx, n.Node, force); err == nil {
		n, err = awaitOrder(ctx, c, cl, n, deadline, func(n api.NodeText) discovery.Order { return n.Restart })
	}
	return restartedText{n.Node, n.Site, n.Role, n.Program, c.Now().Sub(start).Seconds()}, err
}

// restartOrder returns the nodes of those numbers, or all, so that the lead moves only once.
func restartOrder(ctx context.Context, cl *client.Client, numbers []string) ([]api.NodeText, error) {
	nodes, err := cl.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	nodes = slices.DeleteFunc(nodes, func(n api.NodeText) bool {
		return n.Status == "removed" || len(numbers) > 0 && !slices.Contains(numbers, fmt.Sprint(n.Node))
	})
	for _, number := range numbers {
		if !slices.ContainsFunc(nodes, func(n api.NodeText) bool { return fmt.Sprint(n.Node) == number }) {
			return nil, &crm.Error{Code: crm.CodeNotFound, Item: number, Message: "no such node, or it is removed; tradepost node list shows their numbers"}
		}
	}
	var status struct{ Leader crm.NodeID }
	err = cl.Status(ctx, &status)
	rank := func(n api.NodeText) int {
		switch {
		case n.Role != "master":
			return 2
		case n.Node == status.Leader:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(nodes, func(a, b api.NodeText) int { return cmp.Compare(rank(a), rank(b)) })
	return nodes, err
}
