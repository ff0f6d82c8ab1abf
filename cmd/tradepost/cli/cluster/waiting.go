package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// waitingNodes returns the open join tokens. Only an admin at a master can see any.
func waitingNodes(ctx context.Context, cl *client.Client, nodes []api.Node) ([]api.JoinTokenInfo, error) {
	if !slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Self && n.Role == "master" }) {
		return nil, nil
	}
	tokens, err := cl.JoinTokens().List(ctx)
	if crm.CodeOf(err) == crm.CodeForbidden {
		return nil, nil
	}
	return slices.DeleteFunc(tokens, func(t api.JoinTokenInfo) bool { return t.Status != "open" }), err
}

func writeWaitingNodes(w io.Writer, waiting []api.JoinTokenInfo) {
	if len(waiting) == 0 {
		return
	}
	g := cli.NewGrid("token", "site", "role", "status", "url")
	for _, t := range waiting {
		g.Add(t.ID, t.Site, t.Role, "waiting to join until "+formatExpiry(t), t.URL)
	}
	fmt.Fprintln(w)
	g.Render(w)
}

func formatExpiry(t api.JoinTokenInfo) string {
	return t.ExpiresAt.UTC().Format("2006-01-02 15:04 UTC")
}

// removeWaitingNode revokes the join token that arg names, if there is one.
func removeWaitingNode(ctx context.Context, c *cli.Env, arg string) (found bool, err error) {
	cl, err := c.Client()
	if err != nil {
		return false, err
	}
	id, err := findWaitingNode(ctx, cl, arg)
	if err != nil || id == "" {
		return false, err
	}
	if err := cl.JoinTokens().Revoke(ctx, id); err != nil {
		return true, err
	}
	return true, cli.PrintDone(c, "revoked join token", id)
}

// findWaitingNode returns the ID of a join token, given the token itself, its ID, its site, its URL or its host name.
func findWaitingNode(ctx context.Context, cl *client.Client, arg string) (id string, err error) {
	if j, err := auth.ParseJoinString(auth.TrimJoinCommand(arg)); auth.CodeOf(err) != auth.CodeJoinStringUnrecognized {
		return j.Token.ID, err
	}
	nodes, err := cl.Nodes().List(ctx)
	if err != nil {
		return "", err
	}
	waiting, err := waitingNodes(ctx, cl, nodes)
	var choices []string
	for _, t := range waiting {
		if arg == t.ID || arg == t.URL || cli.HasName(api.Node{Site: t.Site, NodeServices: api.NodeServices{URL: t.URL}}, arg) {
			id, choices = t.ID, append(choices, fmt.Sprintf("%s (waiting %s at %s)", t.ID, t.Role, cmp.Or(t.URL, t.Site)))
		}
	}
	for _, n := range nodes {
		if n.Status != "removed" && cli.HasName(n, arg) {
			choices = append(choices, cli.DescribeNode(n))
		}
	}
	if id != "" && len(choices) > 1 {
		return "", cli.UsageError(arg, "the name is ambiguous; use one of: %s", strings.Join(choices, ", "))
	}
	return id, err
}
