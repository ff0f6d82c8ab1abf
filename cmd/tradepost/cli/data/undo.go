package data

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func undoCommand(c *cli.Env) *cobra.Command {
	var dryRun bool
	var since, until string
	changes := api.MassUpdate{Verb: api.MassUndo}
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:   "undo [NODE SEQ | JOB | ID]",
		Short: "Undo an edit, merge, import, mass update or review decision",
		Args:  cli.WantArgs("[ID]", "[SEQ]"),
		Long: `Undo a change. Pass what the command that made it printed:

  (nothing)   your last edit
  NODE SEQ    an edit or a merge; see "tradepost record history"
  JOB         an import or a mass update; see "tradepost job list"
  ID          a mass update or a review decision, at any node that holds its records

Fields get their previous values, created records are deleted, deleted and merged records
are restored, and review items are reopened. Anything that was changed since is skipped and
listed. The undo of an edit is itself an edit, so undoing it reapplies the original.

The undo of an import keeps the records that newer ones link to, and the users, pipelines,
stages, options and fields that it created for another CRM's export.

With --by and --since, undo everything that a user or API key changed in a period. The
command shows a preview, asks for confirmation and runs as a job. It is safe to repeat.
Settings, changes of access, erasures, issued documents and sent email are not undone.`,
		Example: `  tradepost undo --dry-run
  tradepost undo 3 1207
  tradepost undo 7
  tradepost undo 01890f3e-7c5a-7d2b-8e4f-0123456789ab
  tradepost undo --by ben@example.com --since 2h --dry-run
  tradepost undo --by webshop --since "2026-03-02 09:00" --until "2026-03-02 11:30"`,
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be reverted without changing any records")
	cmd.Flags().StringVar(&changes.By, "by", "", "undo the changes of this user (email address) or API key (name)")
	cmd.Flags().StringVar(&since, "since", "", "with --by: start of the period, as a date, a time or a duration such as 2h")
	cmd.Flags().StringVar(&until, "until", "", "with --by: undo only the changes before this date or time")
	cmd.Flags().StringVar(&changes.Entity, "entity", "", "with --by: undo only the changes to records of this entity")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if changes.By+changes.Entity+since+until != "" {
			if len(args) > 0 || changes.By == "" || since == "" {
				return cli.UsageError("--by", "to undo a period, pass both --by and --since, and no arguments")
			}
			return undoUserChanges(cmd.Context(), c, changes, since, until, dryRun)
		}
		if len(args) == 1 {
			if wait != "" {
				return cli.UsageError("--wait", "applies only to the undo of one edit")
			}
			return undoBulkChange(cmd.Context(), c, args[0], dryRun)
		}
		t := api.UndoRequest{DryRun: dryRun}
		if len(args) == 2 {
			node, err := cli.ResolveNode(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			seq, err := strconv.ParseUint(args[1], 10, 63)
			if err != nil || node == 0 || seq == 0 {
				return cli.UsageError(args[1], "NODE and SEQ must be positive numbers; see `tradepost record history`")
			}
			t.Node, t.Seq = node, crm.Seq(seq)
		}
		w, err := wait.Duration(c.Timeout)
		if err != nil {
			return err
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		result, err := cl.Records().Undo(cmd.Context(), t, w)
		if err != nil {
			return err
		}
		output := undoOutput{cli.SchemaVersion, dryRun, result}
		if err := c.Print(output, output.write); err != nil || len(result.Edits) == 0 {
			return err
		}
		return cli.CheckOutcomeReceived(w, result.Edits[len(result.Edits)-1].Outcome)
	}
	return cmd
}

// undoUserChanges previews the undo of a period, and runs it once it is confirmed.
func undoUserChanges(ctx context.Context, c *cli.Env, m api.MassUpdate, since, until string, dryRun bool) (err error) {
	if m.Since, err = c.ParseTime("--since", since); err != nil {
		return err
	}
	if m.Until, err = c.ParseTime("--until", until); err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	preview, err := cl.MassUpdates().Preview(ctx, m)
	if err != nil {
		return err
	}
	start := m.Since.Format("2006-01-02 15:04:05 MST")
	if preview.Matched+preview.SkippedValues == 0 {
		c.Note("%s has no changes to undo in the period from %s; check the name and the period", m.By, start)
	}
	output := massPreviewOutput{cli.SchemaVersion, dryRun, preview}
	if dryRun || preview.Matched == 0 {
		return c.Print(output, output.writeUndo)
	}
	output.writeUndo(c.Stderr)
	records := cli.FormatCount(preview.Matched, "record")
	if err := c.Confirm(fmt.Sprintf("revert %s that %s changed in the period from %s", records, m.By, start)); err != nil {
		return err
	}
	return runMassUpdate(ctx, c, cl, m)
}

// undoOutput is the output of "tradepost undo".
type undoOutput struct {
	SchemaVersion int  `json:"schema_version"`
	DryRun        bool `json:"dry_run"`
	api.UndoResult
}

// maxRevertedRows limits the number of reverted records in table output.
const maxRevertedRows = 20

func (t undoOutput) write(w io.Writer) {
	if t.Seq != 0 {
		fmt.Fprintf(w, "edit by %s at %s (node %d, seq %d)\n", cli.Cell(t.By), t.At.Local().Format(time.DateTime), t.Node, t.Seq)
	}
	verb := "reverted"
	if t.DryRun {
		verb = "would be reverted"
	}
	fmt.Fprintf(w, "%s %s, %s skipped\n", cli.FormatCount(len(t.Reverted), "record"), verb, cli.FormatCount(len(t.Skipped), "change"))
	if len(t.Reverted) > 0 {
		g := cli.NewGrid("reverted", "title", "changes", "id")
		for _, reverted := range t.Reverted[:min(len(t.Reverted), maxRevertedRows)] {
			g.Add(reverted.Entity, reverted.Title, summarizeOps(reverted.Ops), reverted.Record)
		}
		g.Render(w)
	}
	if omitted := len(t.Reverted) - maxRevertedRows; omitted > 0 {
		fmt.Fprintf(w, "and %d more; pass -o json to see all\n", omitted)
	}
	if len(t.Skipped) > 0 {
		g := cli.NewGrid("skipped", "title", "field", "id", "reason")
		g.NoTruncate = true
		for _, skipped := range t.Skipped {
			g.Add(skipped.Entity, skipped.Title, skipped.Field, skipped.Record, skipped.Message)
		}
		g.Render(w)
	}
}

// summarizeOps lists the fields that ops change, or "deleted", "restored" or "merged".
func summarizeOps(ops []crm.OpJSON) string {
	var changes []string
	for _, op := range ops {
		switch {
		case op.Into != "":
			changes = append(changes, "merged")
		case len(op.Fields) == 0:
			changes = append(changes, op.Op+"d") // "deleted" or "restored"
		}
		changes = slices.AppendSeq(changes, maps.Keys(op.Fields))
	}
	slices.Sort(changes)
	return strings.Join(slices.Compact(changes), ", ")
}
