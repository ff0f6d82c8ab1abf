package cluster

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// policyFlags has one flag per policy field. The field function returns a pointer to that field.
var policyFlags = []struct {
	name, help string
	field      func(*api.AutopilotPolicy) any
}{
	{"last-contact", "time without contact after which a master is unhealthy; " +
		"four times its round-trip time is added to allow for distance",
		func(p *api.AutopilotPolicy) any { return &p.LastContact }},
	{"max-trailing", "maximum number of log entries that a healthy master may lag behind", func(p *api.AutopilotPolicy) any { return &p.MaxTrailing }},
	{"stabilization", "time that a master must be healthy before it becomes a voter", func(p *api.AutopilotPolicy) any { return &p.Stabilization }},
	{"dead-after", "time after which an unreachable voter is removed, once replaced; 0s disables removal",
		func(p *api.AutopilotPolicy) any { return &p.DeadAfter }},
	{"min-quorum", "minimum number of healthy voters that must remain after a removal", func(p *api.AutopilotPolicy) any { return &p.MinQuorum }},
}

func printPolicy(c *cli.Env, p api.AutopilotPolicy) error {
	g := cli.NewGrid("setting", "value", "description")
	g.NoTruncate = true
	for _, f := range policyFlags {
		value := f.field(&p)
		if n, ok := value.(*int); ok {
			value = *n
		}
		g.Add(f.name, value, f.help)
	}
	return c.Print(cli.NewDetail(p), g.Render)
}

func autopilotCommand(c *cli.Env) *cobra.Command {
	var policy api.AutopilotPolicy
	cmd := &cobra.Command{
		Use:   "autopilot",
		Short: "Show or change when masters are promoted and removed automatically",
		Long: `Show the policy that determines when a master is healthy, when it becomes a voter and
when it is removed. The settings that you pass are changed first, for all masters.
Run this command against any master.`,
		Example: `  tradepost operator autopilot --stabilization 30s --dead-after 24h`,
		Args:    cli.WantArgs(),
	}
	for _, f := range policyFlags {
		switch ptr := f.field(&policy).(type) {
		case *int:
			cmd.Flags().IntVar(ptr, f.name, 0, f.help)
		case *api.Duration:
			cmd.Flags().DurationVar((*time.Duration)(ptr), f.name, 0, f.help)
		}
	}
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		changes := map[string]any{}
		for _, f := range policyFlags {
			if cmd.Flags().Changed(f.name) {
				changes[strings.ReplaceAll(f.name, "-", "_")] = f.field(&policy)
			}
		}
		p, err := cl.Raft().AutopilotPolicy(ctx)
		if err == nil && len(changes) > 0 {
			p, err = cl.Raft().SetAutopilotPolicy(ctx, changes)
		}
		if err != nil {
			return err
		}
		return printPolicy(c, p)
	})
	return cmd
}
