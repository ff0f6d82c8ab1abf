package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

// ImportOutput is the output of tradepost import.
type ImportOutput struct {
	SchemaVersion int  `json:"schema_version"`
	Job           int  `json:"job"`
	DryRun        bool `json:"dry_run"`
	api.JobCounts
	Seconds    float64          `json:"seconds"` // since the job was started
	Reasons    []api.JobReason  `json:"reasons"` // why rows failed or were skipped
	FailedFile string           `json:"failed_file,omitempty"`
	Failures   []api.RowProblem `json:"failures"` // the first failed rows

	Reconciliation []api.Reconciliation `json:"reconciliation"`
	Differences    []api.SkippedRecord  `json:"differences,omitempty"` // see api.Job.Skipped

	Preview []api.PreviewRow `json:"preview,omitempty"` // of a dry run: the first rows
}

func printImport(ctx context.Context, c *cli.Env, cl *client.Client, job api.Job, name string) error {
	counts := job.Counts
	if job.State == api.JobStopped {
		if !job.DryRun {
			c.Note("processed %d of %d rows; repeat the command with --resume to continue", counts.Rows(), totalRows(job))
		}
		writeImportUndo(c.Stderr, job)
		if err := job.Error.Err(); err != nil {
			return err
		}
		return &crm.Error{Code: crm.CodeTimeout, Op: "import", Message: cli.InterruptedMessage}
	}
	if job.State == api.JobPending && job.File.Archive {
		const format = "the branch went offline after %d of %d rows, and continues when it is online; run `tradepost job show %d` then"
		return &crm.Error{Code: crm.CodeUnavailable, Op: "import", Message: fmt.Sprintf(format, counts.Rows(), totalRows(job), job.ID)}
	}
	output := ImportOutput{
		SchemaVersion:  cli.SchemaVersion,
		Job:            job.ID,
		DryRun:         job.DryRun,
		JobCounts:      counts,
		Seconds:        job.Duration().Seconds(),
		Reasons:        append([]api.JobReason{}, job.Reasons...),
		Failures:       append([]api.RowProblem{}, job.Failures...),
		Reconciliation: job.Reconciliation,
		Differences:    job.Skipped,
	}
	if job.HasFailedRows && !job.DryRun {
		output.FailedFile = failedRowsPath(name, job)
		if err := downloadFailedRows(ctx, c, cl, job.ID, output.FailedFile); err != nil {
			return err
		}
	}
	if job.DryRun {
		preview, err := cl.Imports().Preview(ctx, job.ID, previewSpec(job))
		if err != nil {
			return err
		}
		output.Preview = preview.Items
	}
	var data any = output
	if job.File.Archive {
		data = jobOutput{cli.SchemaVersion, job}
	}
	write := func(w io.Writer) {
		output.write(w)
		writeImportUndo(w, job)
	}
	if err := c.Print(data, write); err != nil {
		return err
	}
	var problems []string
	if counts.Failed > 0 {
		problems = append(problems, fmt.Sprintf("%d of %d rows failed", counts.Failed, counts.Rows()))
	}
	if counts.Partial > 0 {
		problems = append(problems, fmt.Sprintf("%d of %d rows were imported with an invalid value omitted", counts.Partial, counts.Rows()))
	}
	switch {
	case problems == nil && linesChangedAmounts(job):
		problems = []string{"the stored amounts of opportunities differ from the file; check their lines"}
	case problems == nil:
		return nil
	case job.DryRun:
		problems = append(problems, "nothing was changed")
	default:
		problems = append(problems, "see "+output.FailedFile)
	}
	return &crm.Error{Code: cli.CodeRows, Op: "import", Message: strings.Join(problems, "; ")}
}

// writeImportUndo writes the command that undoes an import, if it has changed anything.
func writeImportUndo(w io.Writer, job api.Job) {
	if !job.DryRun && job.Counts.Created+job.Counts.Updated > 0 {
		fmt.Fprintf(w, "\nto undo this, run: tradepost undo %d\n", job.ID)
	}
}

func downloadFailedRows(ctx context.Context, c *cli.Env, api *client.Client, id int, name string) error {
	f, err := c.Create(name)
	if err != nil {
		return cli.LocalError("import", name, err)
	}
	return errors.Join(api.Jobs().FailedRows(ctx, id, f), f.Close())
}

func (output ImportOutput) write(w io.Writer) {
	g := cli.NewGrid("created", "updated", "unchanged", "failed", "skipped")
	if output.DryRun {
		g = cli.NewGrid("to create", "to update", "unchanged", "failed", "skipped")
	}
	g.RightAligned = []int{0, 1, 2, 3, 4}
	g.Add(output.Created, output.Updated, output.Unchanged, output.Failed, output.Skipped)
	g.Render(w)
	writePending(w, output.Job, output.Pending)
	if output.PossibleDuplicates > 0 {
		fmt.Fprintf(w, "\npossible duplicates among the new records: %d; run `tradepost record duplicate list`\n", output.PossibleDuplicates)
	}
	if output.Linked > 0 {
		fmt.Fprintf(w, "\nadditional linked records: %d\n", output.Linked)
	}
	writeReconciliation(w, output.Reconciliation, output.DryRun)
	writePreview(w, output.Preview)
	writeReasons(w, output.Reasons)
	writeFailures(w, output.Failures)
	writeDifferences(w, output.Differences)
}

// previewSpec returns the job's spec with the formats of the whole file, which the first rows may not show.
func previewSpec(job api.Job) api.ImportSpec {
	spec := job.Spec
	if p := job.Profile; p != nil {
		spec.Dates, spec.Decimals = cmp.Or(spec.Dates, p.Dates), cmp.Or(spec.Decimals, p.Decimals)
	}
	return spec
}

// writePreview writes the owners and the new linked records of the first rows, if there are any.
func writePreview(w io.Writer, rows []api.PreviewRow) {
	if !slices.ContainsFunc(rows, func(row api.PreviewRow) bool { return row.Owner != nil || row.Creates != nil }) {
		return
	}
	name := func(owner *api.RecordRef) string {
		if owner == nil {
			return "none"
		}
		return cmp.Or(owner.Title, owner.ID)
	}
	fmt.Fprintln(w)
	g := cli.NewGrid("line", "result", "owner", "new linked records")
	g.NoTruncate = true
	for _, row := range rows {
		var created []string
		for _, l := range row.Creates {
			created = append(created, fmt.Sprintf("%s %s (owner: %s)", l.Entity, strings.Join(append([]string{l.Title}, l.Details...), ", "), name(l.Owner)))
		}
		g.Add(row.Line, row.Outcome, name(row.Owner), strings.Join(created, ", "))
	}
	g.Render(w)
}

// writePending writes the number of rows that the masters have not confirmed yet.
func writePending(w io.Writer, job, rows int) {
	if rows > 0 {
		fmt.Fprintf(w, "\npending rows (saved on this node, not yet confirmed by the masters): %d; "+
			"run `tradepost job show %d` later for the outcome\n",
			rows, job)
	}
}

func writeFailures(w io.Writer, failures []api.RowProblem) {
	if len(failures) == 0 {
		return
	}
	fmt.Fprintln(w)
	g := cli.NewGrid("line", "code", "error")
	g.NoTruncate = true
	for _, f := range failures {
		g.Add(strings.TrimPrefix(fmt.Sprint(f.File, ":", f.Line), ":"), f.Code, f.Error)
	}
	g.Render(w)
}

// writeReasons writes the number of failed or skipped rows for each reason.
func writeReasons(w io.Writer, reasons []api.JobReason) {
	if len(reasons) == 0 {
		return
	}
	fmt.Fprintln(w)
	g := cli.NewGrid("rows", "reason", "subject")
	g.RightAligned = []int{0}
	for _, r := range reasons {
		reason := string(r.Code)
		if reason == "" {
			reason = "skipped"
		}
		g.Add(r.Rows, reason, r.Subject)
	}
	g.Render(w)
}
