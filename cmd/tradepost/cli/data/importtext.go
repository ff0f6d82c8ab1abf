package data

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

// ImportText is the output of tradepost import.
type ImportText struct {
	SchemaVersion int  `json:"schema_version"`
	Job           int  `json:"job"`
	DryRun        bool `json:"dry_run"`
	api.Counts
	Seconds    float64          `json:"seconds"` // since the job was started
	Reasons    []api.JobReason  `json:"reasons"` // why rows failed or were skipped
	FailedFile string           `json:"failed_file,omitempty"`
	Failures   []api.RowProblem `json:"failures"` // the first failed rows
}

func printImport(ctx context.Context, c *cli.Env, cl *client.Client, job api.Job, name string) error {
	n := job.Counts
	if job.State == api.JobStopped {
		if !job.DryRun && job.Found != nil {
			c.Note("processed %d of %d rows; repeat the command with --resume to continue, or run `tradepost job undo %d` to revert", n.Rows(), job.Found.Rows, job.ID)
		}
		if err := job.Error.Err(); err != nil {
			return err
		}
		return &crm.Error{Code: crm.CodeTimeout, Op: "import", Message: cli.Interrupted}
	}
	t := ImportText{SchemaVersion: cli.SchemaVersion, Job: job.ID, DryRun: job.DryRun, Counts: n, Seconds: job.Took().Seconds(), Reasons: append([]api.JobReason{}, job.Reasons...), Failures: append([]api.RowProblem{}, job.First...)}
	if job.Failed && !job.DryRun {
		t.FailedFile = failedName(name)
		if err := fetchFailed(ctx, c, cl, job.ID, t.FailedFile); err != nil {
			return err
		}
	}
	if err := c.Print(t, t.write); err != nil {
		return err
	}
	var what []string
	if n.Failed > 0 {
		what = append(what, fmt.Sprintf("%d of %d rows failed", n.Failed, n.Rows()))
	}
	if n.Partial > 0 {
		what = append(what, fmt.Sprintf("%d of %d rows were imported with an invalid value omitted", n.Partial, n.Rows()))
	}
	switch {
	case what == nil:
		return nil
	case job.DryRun:
		what = append(what, "nothing was changed")
	default:
		what = append(what, "see "+t.FailedFile)
	}
	return &crm.Error{Code: cli.CodeRows, Op: "import", Message: strings.Join(what, "; ")}
}

func fetchFailed(ctx context.Context, c *cli.Env, api *client.Client, id int, name string) error {
	f, err := c.Create(name)
	if err != nil {
		return cli.Failed("import", name, err)
	}
	return errors.Join(api.FailedRows(ctx, id, f), f.Close())
}

func (t ImportText) write(w io.Writer) {
	g := cli.Columns("created", "updated", "unchanged", "failed", "skipped")
	if t.DryRun {
		g = cli.Columns("to create", "to update", "unchanged", "failed", "skipped")
	}
	g.Right = []int{0, 1, 2, 3, 4}
	g.Add(t.Created, t.Updated, t.Unchanged, t.Failed, t.Skipped)
	g.Render(w)
	writePending(w, t.Job, t.Pending)
	if t.Alike > 0 {
		fmt.Fprintf(w, "\npossible duplicates among the new records: %d; run `tradepost duplicate list`\n", t.Alike)
	}
	if t.Linked > 0 {
		fmt.Fprintf(w, "\nadditional linked records: %d\n", t.Linked)
	}
	writeReasons(w, t.Reasons)
	writeFailures(w, t.Failures)
}

// writePending says how many rows the masters have yet to confirm.
func writePending(w io.Writer, job, rows int) {
	if rows > 0 {
		fmt.Fprintf(w, "\npending rows (saved on this node, not yet confirmed by the masters): %d; run `tradepost job show %d` later for the outcome\n", rows, job)
	}
}

func writeFailures(w io.Writer, failures []api.RowProblem) {
	if len(failures) == 0 {
		return
	}
	fmt.Fprintln(w)
	g := cli.Columns("line", "code", "error")
	g.Whole = true
	for _, f := range failures {
		g.Add(f.Line, f.Code, f.Error)
	}
	g.Render(w)
}

// writeReasons writes the number of failed or skipped rows for each reason.
func writeReasons(w io.Writer, reasons []api.JobReason) {
	if len(reasons) == 0 {
		return
	}
	fmt.Fprintln(w)
	g := cli.Columns("rows", "reason", "subject")
	g.Right = []int{0}
	for _, r := range reasons {
		why := string(r.Code)
		if why == "" {
			why = "skipped"
		}
		g.Add(r.Rows, why, r.Of)
	}
	g.Render(w)
}
