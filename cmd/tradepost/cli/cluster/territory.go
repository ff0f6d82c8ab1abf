package cluster

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func territoryCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "territory",
		Short: "Manage territories",
		Long: `Manage territories. A territory is a set of records that are replicated together. Run
commands that change territories against a master.`,
	}, territoryAdd(c), territoryRename(c),
		cli.ListCommand(c, "territory", "List territories", "code", "name", "number"), territoryGrant(c), territoryRevoke(c))
}

func territoryAdd(c *cli.Env) *cobra.Command {
	var name string
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:     "add CODE",
		Short:   "Add a territory",
		Example: `  tradepost territory add iberia --name "Spain and Portugal"`,
		Args:    cli.WantArgs("CODE"),
	}
	cmd.Flags().StringVar(&name, "name", "", "display name (default: the code)")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if name == "" {
			name = args[0]
		}
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			return cl.Territories().Add(ctx, args[0], name, w)
		})
	}
	return cmd
}

func territoryRename(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "rename CODE NAME",
		Short:             "Change the display name of a territory",
		Example:           `  tradepost territory rename iberia "Spain and Portugal"`,
		Args:              cli.WantArgs("CODE", "NAME"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("territory", "code")),
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
				return cl.Territories().Rename(ctx, args[0], args[1], w)
			})
		},
	}
	wait.Register(cmd)
	return cmd
}

func territoryGrant(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "grant SITE CODE...",
		Short:             "Replicate territories to a site",
		Example:           `  tradepost territory grant lisbon iberia key-accounts`,
		Args:              cli.WantArgs("SITE", "CODE..."),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteSiteThenTerritories),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeGrants(c, cmd, &wait, args[0], api.SiteChange{Grant: args[1:]})
		},
	}
	wait.Register(cmd)
	return cmd
}

func territoryRevoke(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "revoke SITE CODE...",
		Short:             "Revoke territories from a site and purge its copy",
		Example:           `  tradepost territory revoke lisbon key-accounts`,
		Args:              cli.WantArgs("SITE", "CODE..."),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteSiteThenTerritories),
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := c.Confirm("purge " + strings.Join(args[1:], ", ") + " from the replicas of " + args[0]); err != nil {
			return err
		}
		return changeGrants(c, cmd, &wait, args[0], api.SiteChange{Revoke: args[1:]})
	}
	return cmd
}

func changeGrants(c *cli.Env, cmd *cobra.Command, wait *cli.WaitFlag, site string, change api.SiteChange) error {
	return cli.RunEdit(c, cmd, wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
		return cl.Sites().Update(ctx, site, change, w)
	})
}
