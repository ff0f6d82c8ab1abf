package cluster

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func nodeApprove(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "approve NODE [CODE]",
		Short: "Approve a branch's new URL or certificate, or its return after a restore",
		Long: `Approve what a branch has requested. Call the branch first, because a stolen computer can
make the same requests. Run this command against a master.

After a change of a branch's url setting or IP address, approve the URL. Links, discovery
and the branch's web certificate then use it.

If a branch's certificate has expired, pass the CODE on its sign-in page. The branch
reconnects within a few minutes, and sends its unsent edits.

After a restore, approve a branch that joined after the backup by the number that
"tradepost operator recovery list" shows. It then syncs and offers the lost records.`,
		Example: `  tradepost node approve lisbon
  tradepost node approve lisbon 4821-0937`,
		Args:              cli.WantArgs("NODE", "[CODE]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, n, err := lookUpNodeOrRefused(cmd.Context(), c, args[0])
		var approval api.NodeApproval
		item := "node " + args[0]
		switch {
		case err != nil:
		case len(args) == 2:
			approval.Code = args[1]
		case n.Status == statusRefused:
			err = c.Confirm(fmt.Sprintf("readmit node %d, and send it the data of %s", n.Node, n.Site))
		case n.Enrollment != nil:
			err = cli.UsageError("CODE", "the branch's certificate has expired; call it, and pass the code on its sign-in page")
		case n.RequestedURL == "":
			const message = "the node has no request; to change its URL, change its url setting, restart it, and let it sync"
			err = &crm.Error{Code: crm.CodeNotFound, Item: item, Message: message}
		default:
			approval.URL, item = n.RequestedURL, n.RequestedURL+" for "+item
			err = c.Confirm(fmt.Sprintf("send the users of %s and their passwords to %s", n.Site, n.RequestedURL))
		}
		if err != nil {
			return err
		}
		if err := cl.Nodes().Approve(cmd.Context(), n.Node, approval); err != nil {
			return err
		}
		return cli.PrintDone(c, "approved", item)
	}
	return cmd
}
