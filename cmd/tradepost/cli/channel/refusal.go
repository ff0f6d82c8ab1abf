package channel

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func refusalsCommand(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "refusals", Short: "List the emails, call events and form submissions that a node refused", Args: cli.WantArgs(),
		Long: "List the input that a node has refused since it started. Earlier refusals are in its audit log.", Example: "  tradepost channel refusals",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			refusals, err := cl.Channels().Refusals(ctx)
			if err != nil {
				return err
			}
			return c.Print(cli.NewListing(refusals), func(w io.Writer) {
				g := cli.NewGrid("latest", "channel", "source", "count", "code", "reason")
				g.NoTruncate = true
				for _, r := range refusals {
					g.Add(r.Last.In(c.Location()).Format(time.DateTime), r.Channel, r.Source, fmt.Sprint(r.Count), string(r.Code), r.Message)
				}
				g.Render(w)
			})
		})}
}
