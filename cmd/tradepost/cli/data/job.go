package data

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func jobCommand(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "job", Short: "Manage imports, mass updates and other background jobs",
		Long: `List, cancel and retry background jobs. To revert one, run "tradepost undo JOB".

Users see their own imports and mass updates. Administrators see all jobs of the masters at
a master, and a branch's jobs at that branch. A job is kept for 14 days after it ends.`,
	}
	remove := &cobra.Command{
		Use:     "remove JOB",
		Short:   "Remove an inactive import or mass update, but keep its records",
		Args:    cli.WantArgs("JOB"),
		Example: "  tradepost job remove 7",
	}
	remove.RunE = func(cmd *cobra.Command, args []string) error {
		cl, id, err := parseJobArg(c, args[0])
		if err != nil {
			return err
		}
		return cl.Jobs().Remove(cmd.Context(), id)
	}
	failedRows := &cobra.Command{
		Use:     "failed JOB",
		Short:   "Print the failed rows of a job as CSV, or as ZIP for an archive",
		Args:    cli.WantArgs("JOB"),
		Example: "  tradepost job failed 7 > failed.csv",
	}
	failedRows.RunE = func(cmd *cobra.Command, args []string) error {
		cl, id, err := parseJobArg(c, args[0])
		if err != nil {
			return err
		}
		return cl.Jobs().FailedRows(cmd.Context(), id, c.Stdout)
	}
	return cli.CommandGroup(cmd, jobListCommand(c), jobShowCommand(c), jobCancelCommand(c), jobRetryCommand(c),
		remove, failedRows, jobQueueCommand(c))
}

// jobVerb returns a command that acts on one job.
func jobVerb(c *cli.Env, verb, short string, run func(context.Context, *client.Client, string) error) *cobra.Command {
	return &cobra.Command{
		Use: verb + " JOB", Short: short, Args: cli.WantArgs("JOB"), Example: "  tradepost job " + verb + " 7",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			return run(ctx, cl, args[0])
		}),
	}
}

func jobShowCommand(c *cli.Env) *cobra.Command {
	const short = "Show the status and failures of a job"
	return jobVerb(c, "show", short, func(ctx context.Context, cl *client.Client, id string) error {
		details, err := bulkDetails(ctx, cl, id)
		if err != nil {
			return err
		}
		if details != nil {
			return printJob(c, *details)
		}
		job, err := cl.Jobs().Status(ctx, id)
		if err != nil {
			return err
		}
		output := queuedJobOutput{cli.SchemaVersion, job}
		return c.Print(output, output.write)
	})
}

// bulkDetails returns nil if the job is not an import or mass update, or if the node cannot get its files.
func bulkDetails(ctx context.Context, cl *client.Client, id string) (*api.Job, error) {
	number, err := strconv.Atoi(id)
	if err != nil {
		return nil, nil
	}
	job, err := cl.Jobs().Await(ctx, number, 0)
	if code := crm.CodeOf(err); code == crm.CodeFileUnavailable || code == crm.CodeNotFound {
		return nil, nil
	}
	return &job, err
}

func jobCancelCommand(c *cli.Env) *cobra.Command {
	const short = "Stop a job without reverting its changes"
	return jobVerb(c, "cancel", short, func(ctx context.Context, cl *client.Client, id string) error {
		if err := cl.Jobs().Cancel(ctx, id); err != nil {
			return err
		}
		job, err := cl.Jobs().Status(ctx, id)
		if err != nil {
			return err
		}
		if job.Bulk == nil || job.State == api.QueuedCanceled && job.Bulk.State.Active() { // an old copy never ends
			return cli.PrintDone(c, "canceled", "job "+id)
		}
		return printWhenEnded(ctx, c, cl, *job.Bulk)
	})
}

func jobRetryCommand(c *cli.Env) *cobra.Command {
	const short = "Continue a failed, canceled or waiting job now"
	var takeOver bool
	cmd := jobVerb(c, "retry", short, func(ctx context.Context, cl *client.Client, id string) error {
		number, err := parseJobNumber(id)
		if !takeOver {
			err = cl.Jobs().Retry(ctx, id)
		} else if err == nil {
			err = cl.Jobs().TakeOver(ctx, number)
		}
		if err != nil {
			return err
		}
		job, err := bulkDetails(ctx, cl, id)
		if err != nil {
			return err
		}
		if job == nil { // there is no result to wait for
			return cli.PrintDone(c, "queued", "job "+id)
		}
		return printWhenEnded(ctx, c, cl, *job)
	})
	cmd.Flags().BoolVar(&takeOver, "take-over", false, "continue another user's import or mass update with your permissions")
	return cmd
}

func printWhenEnded(ctx context.Context, c *cli.Env, cl *client.Client, job api.Job) error {
	job, err := waitForJob(ctx, c, cl, job)
	if err != nil {
		return err
	}
	return printJob(c, job)
}

func parseJobNumber(text string) (int, error) {
	number, err := strconv.Atoi(text)
	if err != nil {
		return 0, cli.UsageError(text, "this applies only to an import or mass update, which has a number in "+
			"`tradepost job list`; other jobs can be shown, canceled and retried")
	}
	return number, nil
}

// parseJobArg parses a job number and returns it with a client for the node.
func parseJobArg(c *cli.Env, text string) (*client.Client, int, error) {
	id, err := parseJobNumber(text)
	if err != nil {
		return nil, 0, err
	}
	api, err := c.Client()
	return api, id, err
}

func bulkSource(j api.Job) (entity, source string) {
	if j.Mass != nil {
		return j.Mass.Entity, "(mass " + string(j.Mass.Verb) + ")"
	}
	return j.Spec.Entity, j.File.Name
}

func bulkState(j api.Job) string {
	state := string(j.State)
	if j.State == api.JobStopped && j.Error == nil {
		state = string(api.QueuedCanceled)
	}
	if j.DryRun {
		return state + " (dry run)"
	}
	return state
}

func writeJobSummary(w io.Writer, j api.Job) {
	g := cli.NewGrid("job", "state", "entity", "file", "rows", "failed", "pending", "started by", "updated")
	g.RightAligned = []int{0, 4, 5, 6}
	entity, source := bulkSource(j)
	n, updated := j.Counts, j.UpdatedAt.Format(time.DateTime)
	g.Add(j.ID, bulkState(j), entity, source, n.Rows(), n.Failed, n.Pending, j.Actor, updated)
	g.Render(w)
}

type jobOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.Job
}

func printJob(c *cli.Env, job api.Job) error {
	output := jobOutput{cli.SchemaVersion, job}
	return c.Print(output, output.write)
}

func (output jobOutput) write(w io.Writer) {
	writeJobSummary(w, output.Job)
	if output.Error != nil {
		state := "stopped"
		if !output.RetryAt.IsZero() {
			state = "retrying at " + output.RetryAt.Local().Format(time.DateTime)
		}
		fmt.Fprintf(w, "\n%s: %s [%s]\n", state, output.Error.Message, output.Error.Code)
	}
	if output.Mass != nil {
		fmt.Fprintln(w)
		output.writeMassUpdate(w)
		return
	}
	counts := output.Counts
	fmt.Fprintf(w, "\n%d created, %d updated, %d unchanged, %d failed, %d skipped\n",
		counts.Created, counts.Updated, counts.Unchanged, counts.Failed, counts.Skipped)
	writePending(w, output.ID, counts.Pending)
	writeReconciliation(w, output.Reconciliation, output.DryRun)
	writeReasons(w, output.Reasons)
	writeFailures(w, output.Failures)
	if output.Undo == nil {
		writeDifferences(w, output.Skipped)
		return
	}
	fmt.Fprintln(w)
	output.writeImportUndone(w)
}

func (output jobOutput) writeImportUndone(w io.Writer) {
	fmt.Fprintf(w, "reverted: %d deleted, %d restored, %d skipped\n", output.Undo.Deleted, output.Undo.Restored, output.Undo.Skipped)
	writeSkipped(w, output.Skipped)
}

// writeMassUpdate writes the result of a mass update.
func (output jobOutput) writeMassUpdate(w io.Writer) {
	counts, undo := output.Counts, output.Mass.Verb == api.MassUndo
	if undo {
		reverted := cli.FormatCount(counts.Updated, "record")
		skipped := cli.FormatCount(output.Mass.SkippedValues, "value")
		fmt.Fprintf(w, "%s reverted, %s skipped, %d failed\n", reverted, skipped, counts.Failed)
	} else {
		fmt.Fprintf(w, "%d changed, %d failed, %d skipped\n", counts.Updated, counts.Failed, counts.Skipped)
	}
	if n := min(output.Mass.Irreversible, counts.Updated); n > 0 {
		fmt.Fprintf(w, "the change of %s cannot be undone\n", cli.FormatCount(n, "record"))
	}
	if !undo && counts.Updated > output.Mass.Irreversible {
		fmt.Fprintf(w, "to undo this, run: tradepost undo %s\n", output.Mass.MassUpdate)
	}
	writePending(w, output.ID, counts.Pending)
	writeSkipped(w, output.Skipped)
}

func writeSkipped(w io.Writer, skipped []api.SkippedRecord) {
	if len(skipped) == 0 {
		return
	}
	g := cli.NewGrid("entity", "id", "title", "skip reason")
	g.NoTruncate = true
	for _, record := range skipped {
		if record.Field != "" {
			record.Reason = record.Field + ": " + record.Reason
		}
		g.Add(record.Entity, record.ID, record.Title, record.Reason)
	}
	g.Render(w)
}
