package data

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func jobQueueCommand(c *cli.Env) *cobra.Command {
	status := func(use, short string, call func(client.JobQueue, context.Context) (api.QueueStatus, error)) *cobra.Command {
		return &cobra.Command{Use: use, Short: short, Args: cli.WantArgs(), Example: "  tradepost job queue " + use,
			RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
				s, err := call(cl.JobQueue(), ctx)
				if err != nil {
					return err
				}
				return c.Print(cli.NewDetail(s), func(w io.Writer) { writeQueueStatus(w, s) })
			})}
	}
	change := func(use, short, done string, call func(client.JobQueue, context.Context, string) error) *cobra.Command {
		return &cobra.Command{
			Use:     use + " ID",
			Short:   short,
			Args:    cli.WantArgs("ID"),
			Example: "  tradepost job queue " + use + " 5d0c8a1e-42b7-8c3f-9a61-0123456789ab",
			RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
				if err := call(cl.JobQueue(), ctx, args[0]); err != nil {
					return err
				}
				return cli.PrintDone(c, done, "job "+args[0])
			}),
		}
	}
	list := &cobra.Command{Use: "list", Short: "List queued jobs, latest first", Args: cli.WantArgs(), Example: "  tradepost job queue list --state failed"}
	kind := list.Flags().String("kind", "", "list only this kind, such as webhook, report, retention, deadlines or reencrypt")
	return cli.CommandGroup(&cobra.Command{Use: "queue", Short: "Manage the queue of background jobs"},
		status("status", "Show whether jobs run, and how many are waiting or failed", client.JobQueue.Status),
		status("pause", "Stop starting outbound jobs, such as webhooks and emails", client.JobQueue.Pause),
		status("resume", "Run jobs again after a pause or a restore", client.JobQueue.Resume),
		listsQueuedJobs(c, list, func(ctx context.Context, cl *client.Client, _ []string, q client.JobQuery) (api.QueuedJobList, error) {
			q.Kind = *kind
			return cl.JobQueue().List(ctx, q)
		}),
		change("retry", "Run a job now", "queued", client.JobQueue.Retry),
		change("cancel", "Cancel a waiting, running or failed job", "canceled", client.JobQueue.Cancel))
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

// listsQueuedJobs makes cmd print the page of jobs that list returns.
func listsQueuedJobs(
	c *cli.Env, cmd *cobra.Command,
	list func(context.Context, *client.Client, []string, client.JobQuery) (api.QueuedJobList, error),
) *cobra.Command {
	var q client.JobQuery
	cmd.Flags().StringVar((*string)(&q.State), "state", "", "list only this state: waiting, done, failed or canceled")
	cmd.Flags().StringVar(&q.Cursor, "cursor", "", "continue after the previous page")
	cli.CompleteFlagChoices(cmd, "state", "waiting", "done", "failed", "canceled")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		page, err := list(ctx, cl, args, q)
		if err != nil {
			return err
		}
		output := queuedJobsOutput{cli.SchemaVersion, page}
		return c.Print(output, output.write)
	})
	return cmd
}

type queuedJobsOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.QueuedJobList
}

func (output queuedJobsOutput) write(w io.Writer) {
	g := cli.NewGrid("id", "kind", "name", "event", "state", "progress", "due or ended", "attempts", "last result")
	g.NoTruncate = true
	for _, j := range output.Items {
		result := ""
		if n := len(j.Attempts); n > 0 {
			result = cmp.Or(j.Attempts[n-1].Error, "ok")
		}
		var payload api.WebhookPayload
		_ = json.Unmarshal(j.Payload, &payload) // the cell stays empty for another kind of payload
		g.Add(j.ID, j.Kind, j.GroupName, payload.Type, j.State, formatQueuedProgress(j.Progress), j.Time.Local().Format(time.DateTime), len(j.Attempts), result)
	}
	if g.Render(w); output.Next != "" {
		fmt.Fprintf(w, "more jobs follow; continue with --cursor %s\n", output.Next)
	}
}

func formatQueuedProgress(p *api.QueuedJobProgress) string {
	switch {
	case p == nil:
		return ""
	case p.Total == 0:
		return fmt.Sprint(p.Done)
	}
	return fmt.Sprintf("%d of %d", p.Done, p.Total)
}
