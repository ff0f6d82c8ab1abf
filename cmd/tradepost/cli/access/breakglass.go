package access

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func breakGlassCommand(c *cli.Env) *cobra.Command {
	group := &cobra.Command{
		Use: "break-glass", Short: "Manage temporary break-glass access",
		Long: `Manage break-glass access: an extra role for up to one hour. A second person must approve
it, unless the branch is offline, in which case it takes effect immediately. Access
that is granted at a branch is valid only at that branch. It can be ended at any node, and
never extended.

Everything done with break-glass access is flagged in the audit log, and the access is
submitted for review.

To list the requests, run "tradepost record list break_glass --sort -until".`,
	}
	approve := breakGlassAction(c, "approve", "Approve another user's break-glass request")
	end := breakGlassAction(c, "end", "End break-glass access early")
	return cli.CommandGroup(group, breakGlassRequest(c), approve, end)
}

func breakGlassRequest(c *cli.Env) *cobra.Command {
	var req api.BreakGlassRequest
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "request ROLE REASON",
		Short:             "Request break-glass access to a role",
		Args:              cli.WantArgs("ROLE", "REASON"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("permission", "role")),
		Example:           `  tradepost role break-glass request service "Acme outage, Ana is out sick" --ticket 4711 --minutes 30`,
	}
	cmd.Flags().StringVar(&req.Ticket, "ticket", "", "reference to the ticket that describes the incident")
	cmd.Flags().IntVar(&req.Minutes, "minutes", 60, "duration in minutes, at most 60")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		req.Role, req.Reason = args[0], args[1]
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			return cl.BreakGlass().Request(ctx, req, w)
		})
	}
	return cmd
}

func breakGlassAction(c *cli.Env, verb, short string) *cobra.Command {
	var wait cli.WaitFlag
	example := "  tradepost role break-glass " + verb + " 01890f3e-7c5a-7d2b-8e4f-0123456789ab"
	cmd := &cobra.Command{Use: verb + " ID", Short: short, Args: cli.WantArgs("ID"), Example: example}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			return api.BreakGlass().Update(ctx, args[0], verb, w)
		})
	}
	return cmd
}
