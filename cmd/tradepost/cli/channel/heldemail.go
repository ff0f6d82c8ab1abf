package channel

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/field"
)

func heldList(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "held [ADDRESS]",
		Short:   "List the email that was not stored or opened no case",
		Args:    cli.WantArgs("[ADDRESS]"),
		Example: "  tradepost channel mailbox held support@example.com",
	}
	all := cmd.Flags().Bool("all", false, "include dismissed email")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		var held []api.Record
		g := cli.NewGrid("id", "arrived", "mailbox", "from", "subject", "status", "reason", "details")
		g.NoTruncate = true
		for r, err := range cl.Mailboxes().Held(ctx, cmp.Or(args...), *all) {
			if err != nil {
				return err
			}
			held = append(held, r)
			g.Add(r.ID, r.Text(field.At), r.Text(field.Mailbox), r.Text(field.Sender), r.Text(field.Subject),
				r.Text(field.Status), r.Text(field.Reason), r.Text(field.Description))
		}
		return c.Print(cli.NewListing(held), g.Render)
	})
	return cmd
}

func heldAction(c *cli.Env, use, done, short string, call func(client.Mailboxes, context.Context, string) error) *cobra.Command {
	return &cobra.Command{
		Use:     use + " ID",
		Short:   short,
		Args:    cli.WantArgs("ID"),
		Example: "  tradepost channel mailbox " + use + " 5f0c1b9e-7a42-8d13-9c6e-2b8f4a7d0e31",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			if err := call(cl.Mailboxes(), ctx, args[0]); err != nil {
				return err
			}
			return cli.PrintDone(c, done, "held email "+args[0])
		})}
}
