package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

func (c *cli) emergencyCommand() *cobra.Command {
	return grouped(&cobra.Command{
		Use: "emergency", Short: "A role for an hour, when somebody has to help at once",
		Long: `In an emergency somebody has another role besides his own, for an hour at most.
Somebody else approves it; where the line is down it is there at once. All that is
done then is marked in the record of who saw and did what, and somebody is asked to
look at it.`,
	}, c.emergencyAsk(), c.turnEmergency("approve", "Approve the emergency of somebody else"), c.turnEmergency("end", "End an emergency before its time"), c.emergencyList())
}

func (c *cli) emergencyAsk() *cobra.Command {
	var t api.EmergencyText
	var wait waitFlag
	cmd := &cobra.Command{
		Use: "ask ROLE REASON", Short: "Ask for a role", Args: want("ROLE", "REASON"), ValidArgsFunction: c.live(named("right", "role")),
		Example: `  tradepost emergency ask service "Ana is ill, and Acme's line is down" --ticket 4711 --minutes 30`,
	}
	cmd.Flags().StringVar(&t.Ticket, "ticket", "", "where the case is described")
	cmd.Flags().IntVar(&t.Minutes, "minutes", 60, "how long, 60 at most")
	wait.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t.Role, t.Reason = args[0], args[1]
		return c.edit(cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			return cl.AskEmergency(ctx, t, w)
		})
	}
	return cmd
}

func (c *cli) turnEmergency(verb, short string) *cobra.Command {
	var wait waitFlag
	cmd := &cobra.Command{Use: verb + " ID", Short: short, Args: want("ID")}
	wait.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return c.edit(cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			return api.TurnEmergency(ctx, args[0], verb, w)
		})
	}
	return cmd
}

func (c *cli) emergencyList() *cobra.Command {
	return &cobra.Command{Use: "list", Short: "The last emergencies, and those that wait to be approved", Args: want(), RunE: func(cmd *cobra.Command, _ []string) error {
		api, err := c.client()
		if err != nil {
			return err
		}
		page, _, err := api.Page(cmd.Context(), "emergency", client.Query{Sort: "-until", Limit: 50})
		if err != nil {
			return err
		}
		return c.print(list(page.Items), itemGrid(page.Items, []string{"id", "user", "role", "until", "approved_by", "alone", "reason", "ticket"}).render)
	}}
}
