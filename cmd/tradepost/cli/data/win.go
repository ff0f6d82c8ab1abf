package data

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func quoteWin(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "win QUOTE", Short: "Mark the opportunity of an accepted quote as won", Args: cli.WantArgs("QUOTE"),
		Long: `Mark the opportunity of an accepted quote as won. It gets the first won stage of its
pipeline, today's date, and the quote's total without tax.`,
		Example: `  tradepost sales quote win QUO-LISBON-000042`,
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			id, err := resolveID(ctx, cl, "quote", "number", args[0])
			if err != nil {
				return client.EditResult{}, err
			}
			return cl.Sales().Win(ctx, id.String(), w)
		})
	}
	return cmd
}

// noteWinOffer prints a hint if r, which may be nil, is an accepted quote with an open opportunity.
func noteWinOffer(ctx context.Context, c *cli.Env, cl *client.Client, r *api.Record) {
	if r == nil || r.Entity != "quote" {
		return
	}
	if offer, err := cl.Sales().WinOffer(ctx, r.ID); err != nil {
		c.Note("warning: cannot check the quote's opportunity: %v", err)
	} else if offer.Opportunity != nil {
		c.Note("The opportunity %q is still open. To mark it as won: tradepost sales quote win %s", offer.Opportunity.Title, r.ID)
	}
}
