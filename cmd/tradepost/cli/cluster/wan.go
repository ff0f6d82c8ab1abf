package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func wanCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "wan", Short: "Measure the lines between sites; cut and heal those of tradepost dev"},
		wanProbe(c), wanMatrix(c), wanLinks(c), wanHistory(c), wanDemand(c), wanImport(c), wanExport(c),
		wanChange(c, "cut SITE", "Cut a site off the simulated WAN", cli.Want("SITE"), "cut", (*client.Client).CutWan),
		wanChange(c, "heal [SITE]", "Mend the simulated lines of a site, or all", cli.Want("[SITE]"), "healed", (*client.Client).HealWan),
		wanShow(c))
}

func wanChange(c *cli.Env, use, short string, args cobra.PositionalArgs, word string, change func(*client.Client, context.Context, string) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: args, ValidArgsFunction: c.Live(cli.Named("site", "name")), RunE: func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		site := ""
		if len(args) == 1 {
			site = args[0]
		}
		if err := change(api, cmd.Context(), site); err != nil {
			return err
		}
		return cli.PrintDone(c, word, site)
	}}
}

func wanShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "show", Short: "Show the simulated lines between the sites", Args: cli.Want(), RunE: func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		links, err := api.Wan(cmd.Context())
		if err != nil {
			return err
		}
		g := cli.Columns("from", "to", "round trip", "state", "bytes")
		g.Right = []int{2, 4}
		for _, l := range links {
			state := "up"
			if l.Cut {
				state = "cut"
			}
			g.Add(l.A, l.B, fmt.Sprintf("%.1f ms", l.RTTMillis), state, l.Bytes)
		}
		return c.Print(cli.List(links), g.Render)
	}}
}
