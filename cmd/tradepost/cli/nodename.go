package cli

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

// ResolveNode returns the number of the node that an argument refers to: a number, a Raft ID such
// as node-3, a site name or a host name. For a number or a Raft ID it sends no request, and does
// not check that the node exists.
func ResolveNode(ctx context.Context, c *Env, arg string) (crm.NodeID, error) {
	if n, err := strconv.ParseUint(strings.TrimPrefix(arg, "node-"), 10, 32); err == nil {
		return crm.NodeID(n), nil
	}
	cl, err := c.Client()
	if err != nil {
		return 0, err
	}
	nodes, err := cl.Nodes().List(ctx)
	if err != nil {
		return 0, err
	}
	return findNode(nodes, arg)
}

// HasName reports whether name is the node's site or one of its host names.
func HasName(n api.Node, name string) bool { return slices.Contains(namesOf(n), strings.ToLower(name)) }

// nodesNamed returns the nodes with the name. A removed node matches only if no active one does.
func nodesNamed(nodes []api.Node, name string) []api.Node {
	matches := slices.DeleteFunc(slices.Clone(nodes), func(n api.Node) bool { return !HasName(n, name) })
	if active := slices.DeleteFunc(slices.Clone(matches), isRemoved); len(active) > 0 {
		return active
	}
	return matches
}

// findNode returns the only node with the name.
func findNode(nodes []api.Node, name string) (crm.NodeID, error) {
	matches := nodesNamed(nodes, name)
	switch len(matches) {
	case 0:
		return 0, UsageError(name, "no node has this number, site or host name; use one of: %s", strings.Join(knownNames(nodes), ", "))
	case 1:
		return matches[0].Node, nil
	}
	var choices []string
	for _, n := range matches {
		choices = append(choices, DescribeNode(n))
	}
	return 0, UsageError(name, "the name is ambiguous; use one of these numbers: %s", strings.Join(choices, ", "))
}

// DescribeNode returns a node's number, with the details that tell it from others of the same name.
func DescribeNode(n api.Node) string {
	state := string(n.Health.State)
	if isRemoved(n) {
		state = n.Status
	} else if n.Reachability == api.Unreachable {
		state = string(n.Reachability)
	}
	details := slices.DeleteFunc([]string{n.Role + " at " + n.Site, n.URL, state}, func(s string) bool { return s == "" })
	return fmt.Sprintf("%d (%s)", n.Node, strings.Join(details, ", "))
}

func isRemoved(n api.Node) bool { return n.Status == "removed" }

// namesOf returns a node's site and the host names in its addresses, with and without their
// domain, in lower case.
func namesOf(n api.Node) []string {
	names := []string{strings.ToLower(n.Site)}
	for _, addr := range []string{n.Sync, n.Raft, net.JoinHostPort(nodeurl.Host(n.URL), "")} {
		if host, _, _ := net.SplitHostPort(strings.ToLower(addr)); host != "" && host != "localhost" && net.ParseIP(host) == nil {
			short, _, _ := strings.Cut(host, ".")
			names = append(names, short, host)
		}
	}
	return names
}

// CompleteNodeNames completes with the number and the unambiguous names of each active node.
func CompleteNodeNames(ctx context.Context, cl *client.Client, _ []string) []string {
	nodes, _ := cl.Nodes().List(ctx) // completion reports no errors
	return knownNames(nodes)
}

// knownNames returns the number and the unambiguous names of each active node.
func knownNames(nodes []api.Node) (words []string) {
	for _, n := range slices.DeleteFunc(slices.Clone(nodes), isRemoved) {
		words = append(words, fmt.Sprint(n.Node))
		for _, name := range namesOf(n) {
			if len(nodesNamed(nodes, name)) == 1 && !slices.Contains(words, name) {
				words = append(words, name)
			}
		}
	}
	return words
}
