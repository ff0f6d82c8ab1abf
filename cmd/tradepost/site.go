package main

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func (c *cli) siteCommand() *cobra.Command {
	return grouped(&cobra.Command{Use: "site", Short: "The places where people work", Long: "The places where people work. Only a master changes them."}, c.siteAdd(), c.siteLease(),
		c.recordsOf("site", "List the sites", "name", "city", "country", "home_territory", "territories", "lease_hours"))
}

func (c *cli) siteAdd() *cobra.Command {
	var city, country, home string
	var territories []string
	var wait waitFlag
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add a site",
		Example: `  tradepost site add lisbon --city Lisbon --country Portugal --territories iberia --home iberia`, Args: want("NAME"),
	}
	f := cmd.Flags()
	f.StringVar(&city, "city", "", "where it is")
	f.StringVar(&country, "country", "", "in which country")
	f.StringVar(&home, "home", "", "code of the territory of records made there that belong to no account")
	f.StringSliceVar(&territories, "territories", nil, "codes of the territories it holds")
	wait.register(cmd)
	c.completeFlag(cmd, "home", named("territory", "code"))
	c.completeFlag(cmd, "territories", named("territory", "code"))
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
		return c.edit(cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			return cl.Create(ctx, "site", fields, w)
		})
	}
	return cmd
}

func (c *cli) siteLease() *cobra.Command {
	var wait waitFlag
	cmd := &cobra.Command{Use: "lease SITE HOURS", Short: "Say for how long people at a site may edit while it is cut off", Args: want("SITE", "HOURS"), ValidArgsFunction: c.live(named("site", "name")),
		Long: `Say for how many hours people at a site may edit while it is cut off: 1 to 72, and 24
if nothing is said. After that they can read for as long again, and then see
nothing until the line is back. docs/rights.md explains why.`,
		Example: `  tradepost site lease lisbon 72`}
	wait.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		hours, err := strconv.Atoi(args[1])
		if err != nil {
			return usage("site lease", "say a number of hours, as 72")
		}
		return c.edit(cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			it, err := siteID(ctx, cl, args[0])
			if err != nil {
				return client.Edited{}, err
			}
			return cl.Patch(ctx, "site", it.ID, it.Token, api.Fields{"lease_hours": hours}, w)
		})
	}
	return cmd
}

// recordsOf lists all records of a system entity with the fields as columns.
func (c *cli) recordsOf(entity, short string, fields ...string) *cobra.Command {
	return &cobra.Command{Use: "list", Short: short, Args: want(), RunE: func(cmd *cobra.Command, _ []string) error {
		cl, err := c.client()
		if err != nil {
			return err
		}
		var items []api.Item
		for it, err := range cl.List(cmd.Context(), entity, client.Query{Sort: fields[0]}) {
			if err != nil {
				return err
			}
			items = append(items, it)
		}
		return c.print(list(items), itemGrid(items, fields).render)
	}}
}

// itemGrid shows fields of records; "id" is the record's own.
func itemGrid(items []api.Item, fields []string) *grid {
	g := columns(fields...)
	for i := range items {
		row := make([]any, len(fields))
		for j, f := range fields {
			if row[j] = items[i].Text(f); f == "id" {
				row[j] = items[i].ID
			}
		}
		g.add(row...)
	}
	return g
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
