package access

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func emergencyCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{
		Use: "emergency", Short: "A role for an hour, when somebody has to help at once",
		Long: `In an emergency somebody has another role besides his own, for an hour at most.
Somebody else approves it; where the line is down it is there at once. All that is
done then is marked in the record of who saw and did what, and somebody is asked to
look at it.`,
	}, emergencyAsk(c), turnEmergency(c, "approve", "Approve the emergency of somebody else"), turnEmergency(c, "end", "End an emergency before its time"), emergencyList(c))
}

func emergencyAsk(c *cli.Env) *cobra.Command {
	var t api.EmergencyText
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "ask ROLE REASON", Short: "Ask for a role", Args: cli.Want("ROLE", "REASON"), ValidArgsFunction: c.Live(cli.Named("right", "role")),
		Example: `  tradepost emergency ask service "Ana is ill, and Acme's line is down" --ticket 4711 --minutes 30`,
	}
	cmd.Flags().StringVar(&t.Ticket, "ticket", "", "where the case is described")
	cmd.Flags().IntVar(&t.Minutes, "minutes", 60, "how long, 60 at most")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t.Role, t.Reason = args[0], args[1]
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			return cl.AskEmergency(ctx, t, w)
		})
	}
	return cmd
}

func turnEmergency(c *cli.Env, verb, short string) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{Use: verb + " ID", Short: short, Args: cli.Want("ID")}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			return api.TurnEmergency(ctx, args[0], verb, w)
		})
	}
	return cmd
}

func emergencyList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "The last emergencies, and those that wait to be approved", Args: cli.Want(), RunE: func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		page, _, err := api.Page(cmd.Context(), "emergency", client.Query{Sort: "-until", Limit: 50})
		if err != nil {
			return err
		}
		return c.Print(cli.List(page.Items), cli.ItemGrid(page.Items, []string{"id", "user", "role", "until", "approved_by", "alone", "reason", "ticket"}).Render)
	}}
}
