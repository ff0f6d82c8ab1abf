package data

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func outboxCommand(c *cli.Env) *cobra.Command {
	listCmd := &cobra.Command{
		Use: "list", Short: "List this node's pending edits", Args: cli.WantArgs(),
		Example: `  tradepost node outbox list`,
	}
	var detailed bool
	cli.AddDetailedExitCodeFlag(listCmd, &detailed, "there are pending edits")
	listCmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		entries, err := api.Diagnostics().Outbox(cmd.Context())
		if err != nil {
			return err
		}
		g := cli.NewGrid("seq", "age", "actor", "intent", "ops", "bytes")
		g.RightAligned = []int{0, 4, 5}
		for _, e := range entries {
			g.Add(e.Seq, c.Now().Sub(e.At).Round(time.Second), e.Actor, e.Intent, len(e.Ops), e.Bytes)
		}
		if err := c.Print(cli.NewListing(entries), g.Render); err != nil {
			return err
		}
		return cli.NeedsReviewIf(detailed && len(entries) > 0)
	}
	return cli.CommandGroup(&cobra.Command{Use: "outbox", Short: "Inspect edits that the masters have not yet confirmed"}, listCmd)
}
