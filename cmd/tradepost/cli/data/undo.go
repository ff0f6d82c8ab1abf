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
	var dry bool
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "undo [NODE SEQ]", Short: "Undo an edit", Args: cli.Want("[NODE]", "[SEQ]"),
		Long: `Undo your last edit, or the edit identified by NODE and SEQ. Both appear in the output of
an edit and in "tradepost record history".

Fields get their previous values, created records are deleted, and deleted records are
restored. Anything that was changed since is skipped and listed. An undo is itself an
edit, so undoing it reapplies the original edit.`,
		Example: `  tradepost undo --dry-run
  tradepost undo 3 1207`,
	}
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show what would be reverted without changing any records")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t := api.UndoText{DryRun: dry}
		if len(args) == 1 {
			return cli.Usage(args[0], "pass both NODE and SEQ, or neither")
		}
		if len(args) == 2 {
			node, err := cli.ResolveNode(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			seq, err := strconv.ParseUint(args[1], 10, 63)
			if err != nil || node == 0 || seq == 0 {
				return cli.Usage(args[1], "NODE and SEQ must be positive numbers; see `tradepost record history`")
			}
			t.Node, t.Seq = node, crm.Seq(seq)
		}
		w, err := wait.Time(c.Timeout)
		if err != nil {
			return err
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		done, err := cl.Undo(cmd.Context(), t, w)
		if err != nil {
			return err
		}
		text := undoneText{cli.SchemaVersion, dry, done}
		if err := c.Print(text, text.write); err != nil || len(done.Edits) == 0 {
			return err
		}
		return cli.Undecided(w, done.Edits[len(done.Edits)-1].Outcome)
	}
	return cmd
}

// undoneText is the output of "tradepost undo".
type undoneText struct {
	SchemaVersion int  `json:"schema_version"`
	DryRun        bool `json:"dry_run"`
	api.Undone
}

// maxRevertedRows limits the number of reverted records in table output.
const maxBackShown = 20

func (t undoneText) write(w io.Writer) {
	if t.Seq != 0 {
		fmt.Fprintf(w, "edit by %s at %s (node %d, seq %d)\n", cli.Cell(t.By), t.At.Local().Format(time.DateTime), t.Node, t.Seq)
	}
	verb := "reverted"
	if t.DryRun {
		verb = "would be reverted"
	}
	fmt.Fprintf(w, "%s %s, %s skipped\n", cli.Count(len(t.Back), "record"), verb, cli.Count(len(t.Left), "change"))
	if len(t.Back) > 0 {
		g := cli.Columns("reverted", "title", "changes", "id")
		for _, b := range t.Back[:min(len(t.Back), maxBackShown)] {
			g.Add(b.Entity, b.Title, doneBy(b.Ops), b.Record)
		}
		g.Render(w)
	}
	if more := len(t.Back) - maxBackShown; more > 0 {
		fmt.Fprintf(w, "and %d more; pass -o json to see all\n", more)
	}
	if len(t.Left) > 0 {
		g := cli.Columns("skipped", "title", "field", "id", "reason")
		g.Whole = true
		for _, l := range t.Left {
			g.Add(l.Entity, l.Title, l.Field, l.Record, l.Message)
		}
		g.Render(w)
	}
}

// summarizeOps lists the fields that ops change, or "deleted", "restored" or "merged".
func doneBy(ops []crm.OpText) string {
	var what []string
	for _, op := range ops {
		switch {
		case op.Into != "":
			what = append(what, "merged")
		case len(op.Fields) == 0:
			what = append(what, op.Op+"d") // delete, restore
		}
		what = slices.AppendSeq(what, maps.Keys(op.Fields))
	}
	slices.Sort(what)
	return strings.Join(slices.Compact(what), ", ")
}
