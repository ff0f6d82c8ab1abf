package data

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func viewCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use: "view", Short: "Manage saved views",
		Long: `Manage saved views. To show a view, run "tradepost record list ENTITY --view NAME". A view
is visible only to you and to administrators, unless you save it with --shared.`,
	}, viewList(c), viewSave(c), viewRemove(c))
}

func viewList(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "list [ENTITY]",
		Short:             "List your views and shared views",
		Args:              cli.WantArgs("[ENTITY]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost record view list opportunity`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			views, err := api.Views().List(cmd.Context(), append(args, "")[0])
			if err != nil {
				return err
			}
			g := cli.NewGrid("entity", "name", "owner", "shared", "filter", "columns", "sort", "group")
			for _, v := range views {
				shared := ""
				if v.Shared {
					shared = "yes"
				}
				g.Add(v.Entity, v.Name, v.Owner, shared, v.Filter, v.Fields, v.Sort, v.Group)
			}
			return c.Print(cli.NewListing(views), g.Render)
		},
	}
}

func viewSave(c *cli.Env) *cobra.Command {
	var v api.View
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "save ENTITY NAME",
		Short:             "Save a view, replacing any view of the same name",
		Args:              cli.WantArgs("ENTITY", "NAME"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example: `  tradepost record view save opportunity "Closing soon" --filter 'probability >= 0.5'` +
			` --fields name,amount,close_date --sort close_date --group stage --shared`,
	}
	f := cmd.Flags()
	f.StringVar(&v.Filter, "filter", "", "filter expression")
	f.StringVar(&v.Fields, "fields", "", "columns to show, such as name,stage")
	f.StringVar(&v.Sort, "sort", "", "fields to sort by; prefix a field with - for descending order")
	f.StringVar(&v.Group, "group", "", "field to group by")
	f.BoolVar(&v.Shared, "shared", false, "share the view with all users")
	c.CompleteFlagFromNode(cmd, "fields", cli.CompleteFieldNames)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		v.Entity, v.Name = args[0], args[1]
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			return cl.Views().Save(ctx, v, w)
		})
	}
	return cmd
}

func viewRemove(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "remove ENTITY NAME",
		Short:             "Remove a saved view",
		Args:              cli.WantArgs("ENTITY", "NAME"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost record view remove opportunity "Closing soon"`,
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			v, err := findView(ctx, api, args[0], args[1])
			if err != nil {
				return client.EditResult{}, err
			}
			return api.Records().Delete(ctx, "saved_view", v.ID, "", w)
		})
	}
	return cmd
}

// findView returns the saved view with the given name or ID.
func findView(ctx context.Context, cl *client.Client, entity, name string) (api.View, error) {
	views, err := cl.Views().List(ctx, entity)
	var names []string
	for _, v := range views {
		if v.ID == name || crm.FoldText(v.Name) == crm.FoldText(name) {
			return v, nil
		}
		names = append(names, v.Name)
	}
	if err == nil {
		err = &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no such saved view for " + entity + query.Suggest(name, names)}
	}
	return api.View{}, err
}

func favoriteCommand(c *cli.Env) *cobra.Command {
	var addWait, removeWait cli.WaitFlag
	addCmd := &cobra.Command{
		Use:               "add ENTITY ID",
		Short:             "Add a record to your favorites",
		Args:              cli.WantArgs("ENTITY", "ID"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost record favorite add account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.RunEdit(c, cmd, &addWait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
				return api.Favorites().Add(ctx, args[0], args[1], w)
			})
		},
	}
	removeCmd := &cobra.Command{
		Use:               "remove ENTITY ID",
		Short:             "Remove a record from your favorites",
		Args:              cli.WantArgs("ENTITY", "ID"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost record favorite remove account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.RunEdit(c, cmd, &removeWait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
				return api.Favorites().Remove(ctx, args[0], args[1], w)
			})
		},
	}
	addWait.Register(addCmd)
	removeWait.Register(removeCmd)
	listCmd := &cobra.Command{
		Use: "list", Short: "List your favorites", Args: cli.WantArgs(),
		Example: `  tradepost record favorite list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			hits, err := api.Favorites().List(cmd.Context())
			if err != nil {
				return err
			}
			g := cli.NewGrid("entity", "title", "id")
			for _, h := range hits {
				g.Add(h.Entity, h.Title, h.ID)
			}
			return c.Print(cli.NewListing(hits), g.Render)
		},
	}
	return cli.CommandGroup(&cobra.Command{Use: "favorite", Short: "Manage your favorite records"}, listCmd, addCmd, removeCmd)
}

func tagCommand(c *cli.Env) *cobra.Command {
	var field string
	cmd := &cobra.Command{
		Use:               "list ENTITY",
		Short:             "List the tags in use, most frequent first",
		Args:              cli.WantArgs("ENTITY"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost record tag list account`,
		Long: `List the tags of an entity's records and how many records have each tag. To change tags,
use "tradepost record update" or "tradepost record mass update".`,
	}
	cmd.Flags().StringVar(&field, "field", "tags", "multi-value field whose values to count")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		tags, err := cl.Records().Tags(cmd.Context(), args[0], field)
		if err != nil {
			return err
		}
		g := cli.NewGrid("tag", "records")
		g.RightAligned = []int{1}
		for _, t := range tags.Items {
			g.Add(t.Tag, t.Count)
		}
		cli.NoteBasis(c, tags)
		return c.Print(tagsOutput{cli.SchemaVersion, tags}, g.Render)
	}
	return cli.CommandGroup(&cobra.Command{Use: "tag", Short: "Inspect record tags"}, cmd)
}

type tagsOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.TagCounts
}
