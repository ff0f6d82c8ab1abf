package channel

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func formCommand(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "form NAME", Short: "Print the HTML that puts a web form on a website", Args: cli.WantArgs("NAME"),
		Long:    "Print an iframe that shows a web form from this node. To define a form, run\n\"tradepost record create web_form\" against a master.",
		Example: "  tradepost channel form contact --html"}
	plain := cmd.Flags().Bool("html", false, "print an unstyled form element instead of an iframe")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		embed, err := cl.Channels().FormEmbed(ctx, args[0])
		if err != nil {
			return err
		}
		text := embed.IFrame
		if *plain {
			text = embed.HTML
		}
		return c.Print(cli.NewDetail(embed), func(w io.Writer) { fmt.Fprintln(w, text) })
	})
	return cmd
}
