package cluster

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func wanCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "wan",
		Short: "Measure WAN links and simulate outages",
		Long: `Measure the network links between sites. The cut, satellite and heal commands
control the simulated WAN of "tradepost dev".`,
	},
		wanProbe(c), wanMatrix(c), wanLinks(c), wanDemand(c), wanImport(c),
		simulatedWANCommand(c, "cut SITE", "Disconnect a site from the simulated WAN",
			"  tradepost wan cut lagos", cli.WantArgs("SITE"), "cut", client.SimulatedWAN.Cut),
		simulatedWANCommand(c, "satellite SITE", "Simulate a link of 64 kbit/s and 700 ms that resets every 20 to 40 s",
			"  tradepost wan satellite lagos", cli.WantArgs("SITE"), "slowed", client.SimulatedWAN.Satellite),
		simulatedWANCommand(c, "heal [SITE]", "Restore the simulated links of one or all sites",
			"  tradepost wan heal lagos\n  tradepost wan heal", cli.WantArgs("[SITE]"), "healed", client.SimulatedWAN.Heal))
}

func simulatedWANCommand(
	c *cli.Env, use, short, example string, args cobra.PositionalArgs, doneMessage string,
	change func(client.SimulatedWAN, context.Context, string) error,
) *cobra.Command {
	return &cobra.Command{
		Use:               use,
		Short:             short,
		Example:           example,
		Args:              args,
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("site", "name")),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			site := ""
			if len(args) == 1 {
				site = args[0]
			}
			if err := change(api.SimulatedWAN(), cmd.Context(), site); err != nil {
				return err
			}
			return cli.PrintDone(c, doneMessage, site)
		},
	}
}

func showSimulatedLinks(w io.Writer, links []api.SimulatedLink) {
	g := cli.NewGrid("from", "to", "simulated rtt", "state", "bytes")
	g.RightAligned = []int{2, 4}
	for _, l := range links {
		state := "online"
		if l.Cut {
			state = "offline"
		} else if l.Satellite {
			state = "satellite"
		}
		g.Add(l.A, l.B, fmt.Sprintf("%.1f ms", l.RTTMillis), state, l.Bytes)
	}
	g.Render(w)
}
