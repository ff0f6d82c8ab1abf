package data

import (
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
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "undo [NODE SEQ]", Short: "Undo an edit", Args: cli.WantArgs("[NODE]", "[SEQ]"),
		Long: `Undo your last edit, or the edit identified by NODE and SEQ. Both appear in the output of
an edit and in "tradepost record history".

Fields get their previous values, created records are deleted, and deleted records are
restored. Anything that was changed since is skipped and listed. An undo is itself an
edit, so undoing it reapplies the original edit.`,
		Example: `  tradepost undo --dry-run
  tradepost undo 3 1207`,
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be reverted without changing any records")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t := api.UndoRequest{DryRun: dryRun}
		if len(args) == 1 {
			return cli.UsageError(args[0], "pass both NODE and SEQ, or neither")
		}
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
