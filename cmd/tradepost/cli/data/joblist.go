package data

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func jobListCommand(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "List jobs, and show whether the queue is running", Args: cli.WantArgs(),
		Example: "  tradepost job list\n  tradepost job list --state failed",
	}
	kind := cmd.Flags().String("kind", "", "list only this kind, such as import, mass_update, webhook or report")
	list := func(ctx context.Context, cl *client.Client, _ []string, q client.JobQuery) (api.QueuedJobList, error) {
		q.Kind = *kind
		return cl.Jobs().List(ctx, q)
	}
	return listsQueuedJobs(c, cmd, list)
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
	g := cli.NewGrid("job", "kind", "name", "state", "progress", "started by", "time", "attempts", "last result")
	g.NoTruncate = true
	for _, j := range output.Items {
		var payload api.WebhookPayload
		_ = json.Unmarshal(j.Payload, &payload) // another kind of payload has no event type
		name, state, actor, result := j.GroupName+" "+payload.Type, string(j.State), "", ""
		if n := len(j.Attempts); n > 0 {
			result = cmp.Or(j.Attempts[n-1].Error, "ok")
		}
		if j.Activity != "" {
			name = "activity " + j.Activity
		}
		if j.WaitsFor != "" {
			result = "waiting for the edits of " + j.WaitsFor
		}
		if b := j.Bulk; b != nil {
			entity, source := bulkSource(*b)
			name, actor = entity+" "+source, b.Actor
			if j.State == api.QueuedWaiting || j.State == api.QueuedDone {
				state = bulkState(*b)
			}
			if result == "ok" && b.Counts.Failed+b.Counts.Pending > 0 {
				result = fmt.Sprintf("%d failed, %d pending", b.Counts.Failed, b.Counts.Pending)
			}
		}
		progress, at := formatQueuedProgress(j.Progress), j.Time.Local().Format(time.DateTime)
		g.Add(j.ID, j.Kind, strings.TrimSpace(name), state, progress, actor, at, len(j.Attempts), result)
	}
	if g.Render(w); output.Next != "" {
		fmt.Fprintf(w, "more jobs follow; continue with --cursor %s\n", output.Next)
	}
	if output.Queue != nil {
		writeQueueStatus(w, *output.Queue)
	}
}

type queuedJobOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.QueuedJob
}

func (output queuedJobOutput) write(w io.Writer) {
	queuedJobsOutput{QueuedJobList: api.QueuedJobList{Items: []api.QueuedJob{output.QueuedJob}}}.write(w)
	for i, attempt := range output.Attempts {
		fmt.Fprintf(w, "attempt %d: %q\n", i+1, cmp.Or(attempt.Error, "ok"))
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
