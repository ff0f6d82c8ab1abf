package data

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func tasksCommand(c *cli.Env) *cobra.Command {
	var user, queue string
	var days int
	cmd := &cobra.Command{
		Use: "tasks", Short: "List upcoming and overdue tasks", Args: cobra.NoArgs,
		Long: `List the tasks, reminders and case deadlines on this node, earliest first. A case has
response and resolution deadlines if an SLA applies to it. See docs/user-guide/service.md.`,
		Example: `  tradepost user tasks --user ana@example.com
  tradepost user tasks --queue Support --days 1`,
	}
	f := cmd.Flags()
	f.StringVar(&user, "user", "", "filter by user email address or ID (default: all users)")
	f.StringVar(&queue, "queue", "", "filter by queue name or ID")
	f.IntVar(&days, "days", 7, "number of days to look ahead, at most 366")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if days < 1 || days > 366 {
			return cli.UsageError("--days", "must be between 1 and 366, got %d", days)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		tasks, err := api.Records().Agenda(cmd.Context(), user, queue, days)
		if err != nil {
			return err
		}
		g := cli.NewGrid("due", "", "kind", "title", "account", "id")
		for _, task := range tasks {
			overdue := ""
			if task.Overdue {
				overdue = "overdue"
			}
			due := task.Due
			if at, err := time.Parse(time.RFC3339, due); err == nil {
				due = at.Format("2006-01-02 15:04")
			}
			g.Add(due, overdue, task.Kind, task.Title, task.Account, task.ID)
		}
		return c.Print(cli.NewListing(tasks), g.Render)
	}
	return cmd
}
