package cluster

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

func nodeSet(c *cli.Env) *cobra.Command {
	var start, stop []string
	change := api.NodeChange{Services: map[discovery.Role]discovery.Service{}}
	cmd := &cobra.Command{
		Use:   "set NODE",
		Short: "Start or stop a node's services",
		Long: `Start or stop a node's services without a restart. The application service serves the web
app and the customer portal, and the platform service serves the API. Run this command
against a master.`,
		Example:           `  tradepost node set 2 --stop application`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
	}
	f := cmd.Flags()
	f.StringSliceVar(&start, "start", nil, "service to start: application (the web app and customer portal) or platform (the API)")
	f.StringSliceVar(&stop, "stop", nil, "service to stop: application (the web app and customer portal) or platform (the API)")
	f.BoolVar(&change.Force, "force", false, "stop a service even if no other node can serve its clients")
	cmd.MarkFlagsOneRequired("start", "stop")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, role := range start {
			change.Services[discovery.Role(role)] = discovery.Service{State: discovery.On}
		}
		for _, role := range stop {
			if slices.Contains(start, role) {
				return cli.UsageError(role, "cannot start and stop the same role")
			}
			change.Services[discovery.Role(role)] = discovery.Service{State: discovery.Off}
		}
		cl, n, err := lookUpNode(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		if _, err := cl.Nodes().Update(cmd.Context(), n.Node, change); err != nil {
			return err
		}
		return cli.PrintDone(c, "updated", "node "+args[0])
	}
	return cmd
}
