package cluster

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func siteCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "site", Short: "The places where people work", Long: "The places where people work. Only a master changes them."}, siteAdd(c), siteLease(c),
		cli.ListCommand(c, "site", "List the sites", "name", "city", "country", "home_territory", "territories", "lease_hours"))
}

func siteAdd(c *cli.Env) *cobra.Command {
	var city, country, home string
	var territories []string
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add a site",
		Example: `  tradepost site add lisbon --city Lisbon --country Portugal --territories iberia --home iberia`, Args: cli.Want("NAME"),
	}
	f := cmd.Flags()
	f.StringVar(&city, "city", "", "where it is")
	f.StringVar(&country, "country", "", "in which country")
	f.StringVar(&home, "home", "", "code of the territory of records made there that belong to no account")
	f.StringSliceVar(&territories, "territories", nil, "codes of the territories it holds")
	wait.Register(cmd)
	c.CompleteFlag(cmd, "home", cli.Named("territory", "code"))
	c.CompleteFlag(cmd, "territories", cli.Named("territory", "code"))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		fields := api.Fields{"name": args[0]}
		for name, value := range map[string]string{"city": city, "country": country, "home_territory": home} {
			if value != "" {
				fields[name] = value
			}
		}
		if len(territories) > 0 {
			fields["territories"] = territories
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			return cl.Create(ctx, "site", fields, w)
		})
	}
	return cmd
}

func siteLease(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{Use: "lease SITE HOURS", Short: "Say for how long people at a site may edit while it is cut off", Args: cli.Want("SITE", "HOURS"), ValidArgsFunction: c.Live(cli.Named("site", "name")),
		Long: `Say for how many hours people at a site may edit while it is cut off: 1 to 72, and 24
if nothing is said. After that they can read for as long again, and then see
nothing until the line is back. docs/rights.md explains why.`,
		Example: `  tradepost site lease lisbon 72`}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		hours, err := strconv.Atoi(args[1])
		if err != nil {
			return cli.Usage("site lease", "say a number of hours, as 72")
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			it, err := siteID(ctx, cl, args[0])
			if err != nil {
				return client.Edited{}, err
			}
			return cl.Patch(ctx, "site", it.ID, it.Token, api.Fields{"lease_hours": hours}, w)
		})
	}
	return cmd
}

// siteID finds a site by its name.
func siteID(ctx context.Context, cl *client.Client, name string) (api.Item, error) {
	page, _, err := cl.Page(ctx, "site", client.Query{Filter: "name == " + query.Literal(crm.TextValue(name))})
	if err != nil {
		return api.Item{}, err
	}
	if len(page.Items) == 0 {
		return api.Item{}, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no such site; tradepost site list shows them"}
	}
	return page.Items[0], nil
}
