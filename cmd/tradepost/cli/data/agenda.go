package data

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func agendaCommand(c *cli.Env) *cobra.Command {
	var user, queue string
	var days int
	cmd := &cobra.Command{
		Use: "agenda", Short: "What is to be done, and what is late", Args: cobra.NoArgs,
		Long: `Show tasks, reminders, and cases to answer and solve, the earliest first, as far as
this node knows. Cases have times to answer and to solve them where a service level
says so: see docs/service.md.`,
		Example: `  tradepost agenda --user ana@example.com
  tradepost agenda --queue Support --days 1`,
	}
	f := cmd.Flags()
	f.StringVar(&user, "user", "", "whose: e-mail address or id (default: everybody's)")
	f.StringVar(&queue, "queue", "", "of which queue: name or id")
	f.IntVar(&days, "days", 7, "how far ahead, up to 366")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if days < 1 || days > 366 {
			return cli.Usage("--days", "%d is not from 1 to 366", days)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		duties, err := api.Agenda(cmd.Context(), user, queue, days)
		if err != nil {
			return err
		}
		g := cli.Columns("by", "", "what", "title", "account", "id")
		for _, d := range duties {
			late := ""
			if d.Late {
				late = "late"
			}
			by := d.By
			if at, err := time.Parse(time.RFC3339, by); err == nil {
				by = at.Format("2006-01-02 15:04")
			}
			g.Add(by, late, d.What, d.Title, d.Account, d.ID)
		}
		return c.Print(cli.List(duties), g.Render)
	}
	return cmd
}
