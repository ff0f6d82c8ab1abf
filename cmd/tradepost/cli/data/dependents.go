package data

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func dependentsCommand(c *cli.Env) *cobra.Command {
	var target api.DependencyTarget
	cmd := &cobra.Command{
		Use: "dependents ENTITY", Short: "List what uses an entity, field, option or record",
		Args: cli.WantArgs("ENTITY"), ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `List the workflows, rules, reports, views, forms, templates, plug-ins and other settings that
use an entity, field, option or record. For a record, also count the records that link to it.`,
		Example: `  tradepost schema dependents lead --field rating --option hot
  tradepost schema dependents queue --record 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) (err error) {
			target.Entity = args[0]
			if target.Record != "" {
				if target.Record, err = cli.FindRecord(ctx, cl, target.Entity, target.Record); err != nil {
					return err
				}
			}
			dependents, err := cl.Schema().Dependents(ctx, target)
			if err != nil {
				return err
			}
			g := cli.NewGrid("used by", "id")
			g.NoTruncate = true
			for _, d := range dependents {
				g.Add(cli.DescribeDependent(d), d.ID)
			}
			return c.Print(cli.NewListing(dependents), g.Render)
		}),
	}
	cmd.Flags().StringVar(&target.Field, "field", "", "field of the entity")
	cmd.Flags().StringVar(&target.Option, "option", "", "option of the field")
	cmd.Flags().StringVar(&target.Record, "record", "", "ID or name of a record, such as a user, queue or stage")
	return cmd
}
