package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

const (
	// defaultCommandTimeout is the default for --deadline: how long to wait for a node to complete a drain or
	// restart.
	defaultCommandTimeout = 5 * time.Minute
	// commandPollInterval is how often the CLI checks whether a drain or restart has completed.
	commandPollInterval = 200 * time.Millisecond
)

// ReplicaID returns the record ID of the replica that a NODE argument names.
func ReplicaID(ctx context.Context, c *cli.Env, nodeArg string) (string, error) {
	_, n, err := lookUpNode(ctx, c, nodeArg)
	if err == nil && n.Role == "master" {
		err = cli.UsageError(nodeArg, "the node is a master; name a branch")
	}
	return n.ID, err
}

// lookUpNode resolves a NODE argument and returns that node's status as reported by the node at --addr.
func lookUpNode(ctx context.Context, c *cli.Env, nodeArg string) (cl *client.Client, n api.Node, err error) {
	if n.Node, err = cli.ResolveNode(ctx, c, nodeArg); err != nil {
		return nil, n, err
	}
	if cl, err = c.Client(); err != nil {
		return nil, n, err
	}
	nodes, err := cl.Nodes().List(ctx)
	if i := slices.IndexFunc(nodes, func(o api.Node) bool { return o.Node == n.Node }); i >= 0 {
		return cl, nodes[i], nil
	}
	return cl, n, cmp.Or(err, error(&crm.Error{Code: crm.CodeNotFound, Item: nodeArg, Message: "no such node; run tradepost node list to see all nodes"}))
}

func formatCommandProgress(o discovery.Command) string {
	requested := fmt.Sprintf(" (requested by %s, %s)", o.By, o.At.UTC().Format("2006-01-02 15:04 UTC"))
	switch {
	case !o.Issued():
		return ""
	case o.Pending():
		return "pending" + requested
	case o.Done():
		return "done" + requested
	}
	return "refused" + requested + ": " + o.Refusal
}

func nodeDrain(c *cli.Env) *cobra.Command {
	var force, detach bool
	var deadline time.Duration
	cmd := &cobra.Command{
		Use:   "drain NODE",
		Short: "Move clients off a node and wait for its work to finish",
		Long: `Redirect a node's clients to other nodes until you run "tradepost node resume". The
drain persists across restarts, and continues if you exit this command.

A node is drained when its requests and imports have finished. In addition, a replica must
have no pending edits in its outbox and the same data digests (checksums) as the masters,
and a leader must have transferred leadership. A drained node still replicates, and a
drained master still votes.

Run this command against a master.`,
		Example:           `  tradepost node drain 4 --deadline 10m`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
	}
	cmd.Flags().BoolVar(&force, "force", false, "drain even if no other node can serve its clients")
	cmd.Flags().BoolVar(&detach, "detach", false, "exit without waiting; check progress with tradepost status NODE")
	cmd.Flags().DurationVar(&deadline, "deadline", defaultCommandTimeout, "maximum time to wait")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		cl, n, err := lookUpNode(ctx, c, args[0])
		if err != nil {
			return err
		}
		if n.NodeServices, err = cl.Nodes().Drain(ctx, n.Node, force); err != nil {
			return err
		}
		if detach {
			return cli.PrintDone(c, "draining", "node "+args[0])
		}
		if _, err := awaitCommand(ctx, c, cl, n, deadline, func(n api.Node) discovery.Command { return n.Drain }); err != nil {
			return err
		}
		return cli.PrintDone(c, "drained", "node "+args[0])
	}
	return cmd
}

func nodeResume(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "resume NODE",
		Short: "Return a drained node to service",
		Long: `End a node's drain and cancel any restart that has not started. The node serves clients
again as soon as it receives the command. Run this command against a master.

If a drained replica is offline, you can run this command against the replica itself. In
that case, notify the cluster admins: the masters consider it drained until it is back
online, and removing it would lose its new edits.`,
		Example:           `  tradepost node resume lisbon`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, n, err := lookUpNode(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if n.NodeServices, err = api.Nodes().Resume(cmd.Context(), n.Node); err != nil {
				return err
			}
			if n.Drain.Issued() {
				c.Note("Resumed locally only. Ask the cluster admins not to remove this node, and to run `tradepost node resume %d` against a master.", n.Node)
			}
			return cli.PrintDone(c, "resumed", "node "+args[0])
		},
	}
}

// awaitCommand waits for a node to complete a drain or restart, and returns its status. It tolerates
// errors while polling, because the master being polled may be the node that is restarting.
func awaitCommand(
	ctx context.Context, c *cli.Env, cl *client.Client, n api.Node, deadline time.Duration,
	command func(api.Node) discovery.Command,
) (api.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	item, lastBlocker := fmt.Sprintf("node %d", n.Node), ""
	for command(n).Pending() {
		select {
		case <-ctx.Done():
			reason := cmp.Or(lastBlocker, "the node did not respond and may be down or offline")
			message := fmt.Sprintf("%s; the request stays pending until you run `tradepost node resume %d`", reason, n.Node)
			return n, &crm.Error{Code: cli.CodeCommandPending, Item: item, Message: message}
		case <-time.After(commandPollInterval):
		}
		nodes, err := cl.Nodes().List(ctx)
		if cli.ExitCode(err) == cli.ExitDenied {
			return n, err
		}
		if i := slices.IndexFunc(nodes, func(o api.Node) bool { return o.Node == n.Node }); i >= 0 {
			n = nodes[i]
		}
		if r := n.Report; r != nil && n.Drain.Pending() && r.DrainBlockers != "" && r.DrainBlockers != lastBlocker {
			lastBlocker = r.DrainBlockers
			c.Note("%s: %s", item, cli.Sanitize(lastBlocker))
		}
	}
	if !command(n).Done() {
		return n, &crm.Error{Code: crm.CodeGuard, Item: item, Message: cmp.Or(cli.Sanitize(command(n).Refusal), "the request was canceled")}
	}
	return n, nil
}
