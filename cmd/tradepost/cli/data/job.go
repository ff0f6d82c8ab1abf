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
		Use: "job", Short: "Manage imports and mass updates",
		Long: `List, cancel and resume imports and mass updates, and undo imports.

A job belongs to the node on which it was started. The node keeps it for 14 days after it
ends.`,
	}
	list := &cobra.Command{
		Use: "list", Short: "List the node's jobs, newest first", Args: cli.Want(),
		Example: `  tradepost job list`,
	}
	list.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		items, err := cl.Jobs(cmd.Context())
		if err != nil {
			return err
		}
		t := jobsText{SchemaVersion: cli.SchemaVersion, Jobs: append([]api.Job{}, items...)}
		return c.Print(t, t.write)
	}
	remove := &cobra.Command{Use: "remove JOB", Short: "Remove an inactive job and its files, but keep its records", Args: cli.Want("JOB"), Example: "  tradepost job remove 7"}
	remove.RunE = func(cmd *cobra.Command, args []string) error {
		cl, id, err := jobOf(c, args[0])
		if err != nil {
			return err
		}
		return cl.RemoveJob(cmd.Context(), id)
	}
	failedRows := &cobra.Command{Use: "failed JOB", Short: "Print the failed rows of a job as CSV", Args: cli.Want("JOB"), Example: "  tradepost job failed 7 > failed.csv"}
	failedRows.RunE = func(cmd *cobra.Command, args []string) error {
		cl, id, err := jobOf(c, args[0])
		if err != nil {
			return err
		}
		return cl.FailedRows(cmd.Context(), id, c.Stdout)
	}
	cli.Grouped(cmd, list, remove, failedRows,
		turnCommand(c, "show", "Show the status and failures of a job", "", false),
		turnCommand(c, "cancel", "Stop a job without reverting its changes", "", true),
		turnCommand(c, "resume", "Resume a stopped job", "", true),
		turnCommand(c, "undo", "Revert an import", `Revert an import. Records that it created are deleted, and records that it updated get
their previous values. Records that were changed since, or that newer records link to, are
skipped and listed.`, true))
	return cmd
}

// jobActionCommand returns a command that performs action on a job and waits for the job to end. If
// mutates is false, the command only shows the job.
func turnCommand(c *cli.Env, action, short, long string, turns bool) *cobra.Command {
	cmd := &cobra.Command{Use: action + " JOB", Short: short, Long: long, Args: cli.Want("JOB"), Example: "  tradepost job " + action + " 7"}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, id, err := jobOf(c, args[0])
		if err != nil {
			return err
		}
		if action == "undo" {
			if err := c.Confirm(fmt.Sprintf("revert all changes made by job %d", id)); err != nil {
				return err
			}
		}
		job, err := turned(cmd.Context(), c, api, id, action, turns)
		if err != nil {
			return err
		}
		return printJob(c, job)
	}
	return cmd
}

// parseJobArg parses a job number and returns it with a client for the node.
func jobOf(c *cli.Env, text string) (*client.Client, int, error) {
	id, err := strconv.Atoi(text)
	if err != nil {
		return nil, 0, cli.Usage(text, "invalid job number; run `tradepost job list`")
	}
	api, err := c.Client()
	return api, id, err
}

func turned(ctx context.Context, c *cli.Env, cl *client.Client, id int, action string, turns bool) (api.Job, error) {
	if !turns {
		return cl.Job(ctx, id, 0)
	}
	job, err := cl.TurnJob(ctx, id, action)
	if err != nil {
		return job, err
	}
	return follow(ctx, c, cl, job)
}

type jobsText struct {
	SchemaVersion int       `json:"schema_version"`
	Jobs          []api.Job `json:"jobs"`
}

func (t jobsText) write(w io.Writer) {
	g := cli.Columns("job", "state", "entity", "file", "rows", "failed", "pending", "started by", "updated")
	g.Right = []int{0, 4, 5, 6}
	for _, j := range t.Jobs {
		entity, source := j.Spec.Entity, j.File.Name
		if j.Mass != nil {
			entity, source = j.Mass.Entity, "(mass "+string(j.Mass.Verb)+")"
		}
		g.Add(j.ID, j.State, entity, source, j.Counts.Rows(), j.Counts.Failed, j.Counts.Pending, j.Actor, j.Changed.Format(time.DateTime))
	}
	g.Render(w)
}

type jobText struct {
	SchemaVersion int `json:"schema_version"`
	api.Job
}

func printJob(c *cli.Env, job api.Job) error {
	t := jobText{cli.SchemaVersion, job}
	return c.Print(t, t.write)
}

func (t jobText) write(w io.Writer) {
	jobsText{Jobs: []api.Job{t.Job}}.write(w)
	if t.Error != nil {
		fmt.Fprintf(w, "\nstopped: %s [%s]\n", t.Error.Message, t.Error.Code)
	}
	if t.Mass != nil {
		fmt.Fprintln(w)
		t.writeMass(w)
		return
	}
	fmt.Fprintf(w, "\n%d created, %d updated, %d unchanged, %d failed, %d skipped\n", t.Counts.Created, t.Counts.Updated, t.Counts.Unchanged, t.Counts.Failed, t.Counts.Skipped)
	writePending(w, t.ID, t.Counts.Pending)
	writeReasons(w, t.Reasons)
	writeFailures(w, t.First)
	if t.Undo == nil {
		return
	}
	fmt.Fprintf(w, "\nreverted: %d deleted, %d restored, %d skipped\n", t.Undo.Deleted, t.Undo.Restored, t.Undo.Left)
	writeLeft(w, t.Left)
}

// writeMass writes the result of a mass update.
func (t jobText) writeMass(w io.Writer) {
	n, undo := t.Counts, t.Mass.Verb == api.MassUndo
	if undo {
		fmt.Fprintf(w, "%s reverted, %s skipped, %d failed\n", cli.Count(n.Updated, "record"), cli.Count(t.Mass.Kept, "value"), n.Failed)
	} else {
		fmt.Fprintf(w, "%d changed, %d failed, %d skipped\n", n.Updated, n.Failed, n.Skipped)
	}
	if !undo && n.Updated > 0 {
		fmt.Fprintf(w, "to revert, run: tradepost record mass undo %s\n", t.Mass.MassUpdate)
	}
	writePending(w, t.ID, n.Pending)
	writeLeft(w, t.Left)
}

func writeLeft(w io.Writer, left []api.JobLeft) {
	if len(left) == 0 {
		return
	}
	g := cli.Columns("entity", "id", "title", "skip reason")
	g.Whole = true
	for _, l := range left {
		if l.Field != "" {
			l.Why = l.Field + ": " + l.Why
		}
		g.Add(l.Entity, l.ID, l.Title, l.Why)
	}
	g.Render(w)
}
