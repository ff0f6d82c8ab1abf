package data

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func jobQueueCommand(c *cli.Env) *cobra.Command {
	status := func(use, short string, call func(client.Jobs, context.Context) (api.QueueStatus, error)) *cobra.Command {
		return &cobra.Command{Use: use, Short: short, Args: cli.WantArgs(), Example: "  tradepost job queue " + use,
			RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
				s, err := call(cl.Jobs(), ctx)
				if err != nil {
					return err
				}
				return c.Print(cli.NewDetail(s), func(w io.Writer) { writeQueueStatus(w, s) })
			})}
	}
	return cli.CommandGroup(&cobra.Command{Use: "queue", Short: "Pause or resume the whole job queue",
		Long: `Pause or resume the whole job queue. "tradepost job list" shows whether it is running.`},
		status("pause", "Stop starting outbound jobs, such as webhooks and emails", client.Jobs.PauseQueue),
		status("resume", "Run jobs again after a pause or a restore", client.Jobs.ResumeQueue))
}

func writeQueueStatus(w io.Writer, s api.QueueStatus) {
	switch {
	case s.Paused != "":
		fmt.Fprintf(w, "the queue is paused: %s; run `tradepost job queue resume` to continue\n", s.Paused)
	case s.Node != 0:
		fmt.Fprintf(w, "the queue runs on node %d\n", s.Node)
	default:
		fmt.Fprintln(w, "the queue runs on the leader")
	}
	count := func(n int) string {
		if n == api.MaxJobsCounted {
			return fmt.Sprint("at least ", n)
		}
		return fmt.Sprint(n)
	}
	fmt.Fprintf(w, "%s waiting, %s failed\n", count(s.Waiting), count(s.Failed))
}
