package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func (c *cli) viewCommand() *cobra.Command {
	return grouped(&cobra.Command{
		Use: "view", Short: "Lists kept under a name",
		Long: `Keep a list under a name: record list ENTITY --view NAME shows it again. A view is
yours, or everybody's with --shared. Nobody else sees yours but an administrator.`,
	}, c.viewList(), c.viewSave(), c.viewRemove())
}

func (c *cli) viewList() *cobra.Command {
	return &cobra.Command{
		Use: "list [ENTITY]", Short: "Your views and the shared ones", Args: want("[ENTITY]"), ValidArgsFunction: c.live(entityNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.client()
			if err != nil {
				return err
			}
			views, err := api.Views(cmd.Context(), append(args, "")[0])
			if err != nil {
				return err
			}
			g := columns("entity", "name", "by", "shared", "filter", "columns", "sort", "group")
			for _, v := range views {
				shared := ""
				if v.Shared {
					shared = "yes"
				}
				g.add(v.Entity, v.Name, v.By, shared, v.Filter, v.Fields, v.Sort, v.Group)
			}
			return c.print(list(views), g.render)
		},
	}
}

func (c *cli) viewSave() *cobra.Command {
	var v api.View
	var wait waitFlag
	cmd := &cobra.Command{
		Use: "save ENTITY NAME", Short: "Keep a list under a name; one of that name is replaced", Args: want("ENTITY", "NAME"), ValidArgsFunction: c.live(entityNames),
		Example: `  tradepost view save opportunity "Closing soon" --filter 'probability >= 0.5' --fields name,amount,close_date --sort close_date --group stage --shared`,
	}
	f := cmd.Flags()
	f.StringVar(&v.Filter, "filter", "", "which records")
	f.StringVar(&v.Fields, "fields", "", "columns, such as name,stage")
	f.StringVar(&v.Sort, "sort", "", "fields to sort by, a minus before those that descend")
	f.StringVar(&v.Group, "group", "", "field by whose values the records stand together")
	f.BoolVar(&v.Shared, "shared", false, "everybody sees it")
	c.completeFlag(cmd, "fields", fieldList)
	wait.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		v.Entity, v.Name = args[0], args[1]
		return c.edit(cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			return cl.SaveView(ctx, v, w)
		})
	}
	return cmd
}

func (c *cli) viewRemove() *cobra.Command {
	var wait waitFlag
	cmd := &cobra.Command{Use: "remove ENTITY NAME", Short: "Forget a view; the records stay", Args: want("ENTITY", "NAME"), ValidArgsFunction: c.live(entityNames)}
	wait.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return c.edit(cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			v, err := findView(ctx, api, args[0], args[1])
			if err != nil {
				return client.Edited{}, err
			}
			return api.Delete(ctx, "saved_view", v.ID, "", w)
		})
	}
	return cmd
}

// findView returns the view that a name or an id stands for.
func findView(ctx context.Context, cl *client.Client, entity, name string) (api.View, error) {
	views, err := cl.Views(ctx, entity)
	var known []string
	for _, v := range views {
		if v.ID == name || crm.FoldText(v.Name) == crm.FoldText(name) {
			return v, nil
		}
		known = append(known, v.Name)
	}
	if err == nil {
		err = &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "you have no such view of " + entity + query.Suggest(name, known)}
	}
	return api.View{}, err
}

func (c *cli) favouriteCommand() *cobra.Command {
	var add, remove waitFlag
	adding := &cobra.Command{
		Use: "add ENTITY ID", Short: "Keep a record at hand", Args: want("ENTITY", "ID"), ValidArgsFunction: c.live(entityNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.edit(cmd, &add, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
				return api.AddFavourite(ctx, args[0], args[1], w)
			})
		},
	}
	removing := &cobra.Command{
		Use: "remove ID", Short: "Make a record no favourite any more", Args: want("ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.edit(cmd, &remove, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
				return api.RemoveFavourite(ctx, args[0], w)
			})
		},
	}
	add.register(adding)
	remove.register(removing)
	listing := &cobra.Command{
		Use: "list", Short: "Your favourites", Args: want(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.client()
			if err != nil {
				return err
			}
			hits, err := api.Favourites(cmd.Context())
			if err != nil {
				return err
			}
			g := columns("entity", "title", "id")
			for _, h := range hits {
				g.add(h.Entity, h.Title, h.ID)
			}
			return c.print(list(hits), g.render)
		},
	}
	return grouped(&cobra.Command{Use: "favourite", Short: "Records that you want at hand"}, listing, adding, removing)
}

func (c *cli) tagCommand() *cobra.Command {
	var field string
	cmd := &cobra.Command{
		Use: "list ENTITY", Short: "Tags in use, the most frequent first", Args: want("ENTITY"), ValidArgsFunction: c.live(entityNames),
		Long: `Show which tags the records of an entity have, and how many records have each.
record update and mass update change them.`,
	}
	cmd.Flags().StringVar(&field, "field", "tags", "another field that holds a set")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.client()
		if err != nil {
			return err
		}
		tags, err := api.Tags(cmd.Context(), args[0], field)
		if err != nil {
			return err
		}
		g := columns("tag", "records")
		g.right = []int{1}
		for _, t := range tags {
			g.add(t.Tag, t.Count)
		}
		return c.print(list(tags), g.render)
	}
	return grouped(&cobra.Command{Use: "tag", Short: "Tags of records"}, cmd)
}
