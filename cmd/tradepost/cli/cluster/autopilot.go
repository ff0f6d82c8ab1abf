package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func autopilotCommand(c *cli.Env) *cobra.Command {
	get := &cobra.Command{Use: "get", Short: "Show when a master is healthy, gets a vote and is removed", Args: cli.Want()}
	get.RunE = cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error {
		p, err := api.AutopilotPolicy(ctx)
		if err != nil {
			return err
		}
		return printPolicy(c, p)
	})
	return cli.Grouped(&cobra.Command{Use: "autopilot", Short: "The health of the masters, and what the leader does about it"}, get, autopilotSet(c), autopilotState(c))
}

// policyFlags are the members of a policy, each by a pointer to it.
var policyFlags = []struct {
	name, help string
	of         func(*api.AutopilotPolicy) any
}{
	{"last-contact", "a healthy master is silent so long at most, plus four round trips", func(p *api.AutopilotPolicy) any { return &p.LastContact }},
	{"max-trailing", "entries of the log that a healthy master may lack", func(p *api.AutopilotPolicy) any { return &p.MaxTrailing }},
	{"stabilization", "a master is healthy so long before it gets a vote", func(p *api.AutopilotPolicy) any { return &p.Stabilization }},
	{"dead-after", "a voter that is silent so long is removed, once replaced; 0s: never", func(p *api.AutopilotPolicy) any { return &p.DeadAfter }},
	{"min-quorum", "healthy voters that such a removal must leave", func(p *api.AutopilotPolicy) any { return &p.MinQuorum }},
}

func printPolicy(c *cli.Env, p api.AutopilotPolicy) error {
	g := cli.Columns("setting", "value", "meaning")
	g.Whole = true
	for _, f := range policyFlags {
		value := f.of(&p)
		if n, ok := value.(*int); ok {
			value = *n
		}
		g.Add(f.name, value, f.help)
	}
	return c.Print(cli.One(p), g.Render)
}

func autopilotSet(c *cli.Env) *cobra.Command {
	var given api.AutopilotPolicy
	cmd := &cobra.Command{
		Use: "set", Short: "Change the autopilot's policy at all masters",
		Long:    `Change what the flags name, and leave the rest. Ask any master.`,
		Example: `  tradepost operator autopilot set --stabilization 30s --dead-after 24h`,
		Args:    cli.Want(),
	}
	for _, f := range policyFlags {
		switch into := f.of(&given).(type) {
		case *int:
			cmd.Flags().IntVar(into, f.name, 0, f.help)
		case *api.Duration:
			cmd.Flags().DurationVar((*time.Duration)(into), f.name, 0, f.help)
		}
	}
	cmd.RunE = cli.AtNode(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		changes := map[string]any{}
		for _, f := range policyFlags {
			if cmd.Flags().Changed(f.name) {
				changes[strings.ReplaceAll(f.name, "-", "_")] = f.of(&given)
			}
		}
		if len(changes) == 0 {
			return cli.Usage("", "say what is to change, such as --stabilization 30s")
		}
		p, err := cl.SetAutopilotPolicy(ctx, changes)
		if err != nil {
			return err
		}
		return printPolicy(c, p)
	})
	return cmd
}

func autopilotState(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use: "state", Short: "Show how each master is, and how many may still fail",
		Long: `Show the masters as their leader sees them. Ask any master. While none leads,
tradepost operator raft list-peers still answers.`,
		Args: cli.Want(),
	}
	cli.DetailedFlag(cmd, &detailed, "a master is not healthy")
	cmd.RunE = cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error {
		s, err := api.Autopilot(ctx)
		if err != nil {
			return err
		}
		return cmp.Or(c.Print(cli.One(s), func(w io.Writer) { showHealth(w, s) }), cli.Attention(detailed && !s.Healthy))
	})
	return cmd
}

func showHealth(w io.Writer, s api.AutopilotState) {
	round := func(d api.Duration, to time.Duration) string { return time.Duration(d).Round(to).String() }
	g := cli.Columns("node", "site", "state", "last contact", "round trip", "trailing", "stable for", "health")
	g.Right = []int{3, 4, 5, 6}
	for _, x := range s.Servers {
		state, contact, rtt := "nonvoter", round(x.LastContact, time.Millisecond), "unmeasured"
		if x.RoundTrip > 0 {
			rtt = round(x.RoundTrip, 10*time.Microsecond)
		}
		if x.Node == s.Leader {
			state, contact, rtt = "leader", "", ""
		} else if x.Voter {
			state = "voter"
		}
		g.Add(x.Node, x.Site, state, contact, rtt, x.Trailing, round(x.Stable, time.Second), cmp.Or(x.Trouble, "healthy"))
	}
	g.Render(w)
	fmt.Fprintf(w, "%s; contact limit %s\n", quorumText(s), round(s.ContactLimit, time.Millisecond))
}

func quorumText(s api.AutopilotState) string {
	voters, healthy := s.VotersWithout(0)
	return fmt.Sprintf("%d of %s healthy, failure tolerance %d", healthy, cli.Count(voters, "voter"), s.FailureTolerance)
}
