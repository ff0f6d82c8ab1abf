package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func nodeLease(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "lease",
		Short: "Extend the lease of an offline replica",
		Long: `Extend the lease of an offline replica by phone. The branch reads out the lease ID from
"tradepost status" or the web app, head office issues a code for it, and the branch
enters the code. To change a site's normal lease, use "tradepost site update --lease".`,
	}, leaseIssueCode(c), leaseExtend(c))
}

func leaseIssueCode(c *cli.Env) *cobra.Command {
	var in api.ExtensionCodeRequest
	var reason string
	cmd := &cobra.Command{
		Use:   "issue-code NODE",
		Short: "Issue a code that extends the lease of an offline replica",
		Long: `Issue a code that lets an offline replica accept edits for more days. Run this command
against a master, with a role that has full access. The extension and its reason are
recorded in the audit log.

The code works once, and only for this node and lease. It cannot be revoked. Verify the
identity of the caller first: the branch still accepts users who lost access while it
was offline. A lease cannot be extended beyond 90 days in total.`,
		Example:           `  tradepost node lease issue-code lisbon --lease-id 000044-299981-412335 --days 7 --reason "WAN outage, requested by Ana"`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			n, err := cli.ResolveNode(ctx, c, args[0])
			if err != nil {
				return err
			}
			code, err := cl.Leases().ExtensionCode(ctx, n, in, reason)
			if err != nil {
				return err
			}
			c.Note("With this code, node %d at %s accepts edits until %s:", code.Node, code.Site, code.Until.Format(time.RFC3339))
			v := struct {
				SchemaVersion int `json:"schema_version"`
				api.ExtensionCode
			}{cli.SchemaVersion, code}
			return c.Print(v, func(w io.Writer) { fmt.Fprintln(w, strings.ReplaceAll(code.Code, "-", " ")) })
		}),
	}
	cmd.Flags().StringVar(&in.LeaseID, "lease-id", "", "lease ID that the branch reads out")
	cmd.Flags().IntVar(&in.Days, "days", 7, "minimum number of days from now for which the replica may accept edits, 1 to 30")
	cmd.Flags().StringVar(&reason, "reason", "", "name of the requester and reason for the request")
	for _, name := range []string{"lease-id", "reason"} {
		if err := cmd.MarkFlagRequired(name); err != nil {
			panic(err)
		}
	}
	return cmd
}

func leaseExtend(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "extend CODE",
		Short: "Enter an extension code at an offline replica",
		Long: `Enter the extension code from head office. Run this command against the replica. It also
works when the replica is read-only or locked. Spaces and hyphens in the code are
ignored. A wrong or used code changes nothing.`,
		Example: `  tradepost node lease extend 135795-597531-002871-440044-720885`,
		Args: func(cmd *cobra.Command, args []string) error { // the groups of the code may be separate arguments
			return cli.WantArgs("CODE")(cmd, args[:min(len(args), 1)])
		},
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			lease, err := cl.Leases().Extend(ctx, strings.Join(args, " "))
			if err != nil {
				return err
			}
			v := struct {
				SchemaVersion int `json:"schema_version"`
				api.LeaseStatus
			}{cli.SchemaVersion, lease}
			return c.Print(v, func(w io.Writer) {
				fmt.Fprintf(w, "extended the lease: users can edit for %s\n", formatSeconds(lease.RemainingSeconds))
			})
		}),
	}
}

// formatLease describes what users can do at a replica in the given lease state.
func formatLease(l *api.LeaseStatus) string {
	if l.Warning != "" {
		return l.Warning
	}
	return "users can edit for " + formatSeconds(l.RemainingSeconds) + " without contact with the masters"
}
