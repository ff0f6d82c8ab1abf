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
)

func jobCommand(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "job", Short: "Manage imports, mass updates and the job queue",
		Long: `List, cancel and resume imports and mass updates, and undo imports.

A job belongs to the node on which it was started. The node keeps it for 14 days after it
ends.`,
	}
	list := &cobra.Command{
		Use: "list", Short: "List the node's jobs, newest first", Args: cli.WantArgs(),
		Example: `  tradepost job list`,
	}
	list.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		items, err := cl.Jobs().List(cmd.Context())
		if err != nil {
			return err
		}
		output := jobListOutput{SchemaVersion: cli.SchemaVersion, Jobs: append([]api.Job{}, items...)}
		return c.Print(output, output.write)
	}
	remove := &cobra.Command{
		Use:     "remove JOB",
		Short:   "Remove an inactive job and its files, but keep its records",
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
	cli.CommandGroup(cmd, list, remove, failedRows, jobQueueCommand(c),
		jobActionCommand(c, "show", "Show the status and failures of a job", "", false),
		jobActionCommand(c, "cancel", "Stop a job without reverting its changes", "", true),
		jobActionCommand(c, "resume", "Resume a stopped job", "", true),
		jobActionCommand(c, "undo", "Revert an import", `Revert an import. Records that it created are deleted, and records that it updated get
their previous values. Records that were changed since, or that newer records link to, are
skipped and listed. The users, pipelines, stages, options and fields that the import of
another CRM's export created are kept.`, true))
	return cmd
}

// jobActionCommand returns a command that performs action on a job and waits for the job to end. If
// mutates is false, the command only shows the job.
func jobActionCommand(c *cli.Env, action, short, long string, mutates bool) *cobra.Command {
	cmd := &cobra.Command{Use: action + " JOB", Short: short, Long: long, Args: cli.WantArgs("JOB"), Example: "  tradepost job " + action + " 7"}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, id, err := parseJobArg(c, args[0])
		if err != nil {
			return err
		}
		if action == "undo" {
			if err := c.Confirm(fmt.Sprintf("revert all changes made by job %d", id)); err != nil {
				return err
			}
		}
		job, err := runJobAction(cmd.Context(), c, api, id, action, mutates)
		if err != nil {
			return err
		}
		return printJob(c, job)
	}
	return cmd
}

// parseJobArg parses a job number and returns it with a client for the node.
func parseJobArg(c *cli.Env, text string) (*client.Client, int, error) {
	id, err := strconv.Atoi(text)
	if err != nil {
		return nil, 0, cli.UsageError(text, "invalid job number; run `tradepost job list`")
	}
	api, err := c.Client()
	return api, id, err
}

func runJobAction(ctx context.Context, c *cli.Env, cl *client.Client, id int, action string, mutates bool) (api.Job, error) {
	if !mutates {
		return cl.Jobs().Await(ctx, id, 0)
	}
	job, err := cl.Jobs().Control(ctx, id, action)
	if err != nil {
		return job, err
	}
	return waitForJob(ctx, c, cl, job)
}

type jobListOutput struct {
	SchemaVersion int       `json:"schema_version"`
	Jobs          []api.Job `json:"jobs"`
}

func (output jobListOutput) write(w io.Writer) {
	g := cli.NewGrid("job", "state", "entity", "file", "rows", "failed", "pending", "started by", "updated")
	g.RightAligned = []int{0, 4, 5, 6}
	for _, j := range output.Jobs {
		entity, source := j.Spec.Entity, j.File.Name
		if j.Mass != nil {
			entity, source = j.Mass.Entity, "(mass "+string(j.Mass.Verb)+")"
		}
		state := string(j.State)
		if j.DryRun {
			state += " (dry run)"
		}
		g.Add(j.ID, state, entity, source, j.Counts.Rows(), j.Counts.Failed, j.Counts.Pending, j.Actor, j.UpdatedAt.Format(time.DateTime))
	}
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
	jobListOutput{Jobs: []api.Job{output.Job}}.write(w)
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
	fmt.Fprintf(w, "\nreverted: %d deleted, %d restored, %d skipped\n", output.Undo.Deleted, output.Undo.Restored, output.Undo.Skipped)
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
	if !undo && counts.Updated > 0 {
		fmt.Fprintf(w, "to revert, run: tradepost record mass undo %s\n", output.Mass.MassUpdate)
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
