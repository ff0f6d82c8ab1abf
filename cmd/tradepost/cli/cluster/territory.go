package cluster

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func territoryCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "territory",
		Short: "Manage territories",
		Long: `Manage territories. A territory is a set of records that are replicated together. Run
commands that change territories against a master.`,
	}, territoryAdd(c),
		cli.ListCommand(c, "territory", "List territories", "code", "name", "number"), territoryGrant(c), territoryRevoke(c))
}

func territoryAdd(c *cli.Env) *cobra.Command {
	var name string
	var wait cli.WaitFlag
	cmd := &cobra.Command{Use: "add CODE", Short: "Add a territory", Example: `  tradepost territory add iberia --name "Spain and Portugal"`, Args: cli.WantArgs("CODE")}
	cmd.Flags().StringVar(&name, "name", "", "display name (default: the code)")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if name == "" {
			name = args[0]
		}
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			return cl.Create(ctx, "territory", api.Fields{"code": args[0], "name": name}, w)
		})
	}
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
			return changeGrants(c, cmd, &wait, "add", args[0], args[1:])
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
		return changeGrants(c, cmd, &wait, "remove", args[0], args[1:])
	}
	return cmd
}

// changeGrants adds territories to a site or removes them. verb is "add" or "remove".
func changeGrants(c *cli.Env, cmd *cobra.Command, wait *cli.WaitFlag, verb, site string, codes []string) error {
	return cli.RunEdit(c, cmd, wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
		for _, code := range codes {
			page, _, err := cl.Page(ctx, "territory", client.Query{Filter: "code == " + query.Literal(crm.TextValue(code))})
			if err != nil {
				return client.EditResult{}, err
			}
			if len(page.Items) == 0 && code != "shared" {
				return client.EditResult{}, &crm.Error{Code: crm.CodeNotFound, Item: code, Message: "no such territory; run tradepost territory list to see all territories"}
			}
		}
		siteRecord, err := findSite(ctx, cl, site)
		if err != nil {
			return client.EditResult{}, err
		}
		return cl.Patch(ctx, "site", siteRecord.ID, siteRecord.ETag, api.Fields{"territories": map[string][]string{verb: codes}}, w)
	})
}
