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
		Use: "undo [NODE SEQ]", Short: "Take an edit back", Args: cli.Want("[NODE]", "[SEQ]"),
		Long: `Take your last edit back, or the one that NODE and SEQ name, as the answer to it and
record history do. Fields get the values that they had, what was made is deleted, and
what was deleted comes back. What somebody has changed since stays as it is, and is
listed. An undo is an edit: a second one makes the first edit again.`,
		Example: `  tradepost undo --dry-run
  tradepost undo 3 1207`,
	}
	cmd.Flags().BoolVar(&dry, "dry-run", false, "only say what would be done")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t := api.UndoText{DryRun: dry}
		if len(args) == 1 {
			return cli.Usage(args[0], "name both the node and the seq of the edit")
		}
		if len(args) == 2 {
			node, err := strconv.ParseUint(args[0], 10, 32)
			if err != nil {
				return cli.Usage(args[0], "want the number of a node")
			}
			seq, err := strconv.ParseUint(args[1], 10, 63)
			if err != nil || node == 0 || seq == 0 {
				return cli.Usage(args[1], "want the seq of an edit")
			}
			t.Node, t.Seq = crm.NodeID(node), crm.Seq(seq)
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

// undoneText is what an undo prints.
type undoneText struct {
	SchemaVersion int  `json:"schema_version"`
	DryRun        bool `json:"dry_run"`
	api.Undone
}

// maxBackShown bounds the records that an undo names to people.
const maxBackShown = 20

func (t undoneText) write(w io.Writer) {
	if t.Seq != 0 {
		fmt.Fprintf(w, "the edit of %s at %s (node %d, seq %d)\n", cli.Cell(t.By), t.At.Local().Format(time.DateTime), t.Node, t.Seq)
	}
	verb := "put back"
	if t.DryRun {
		verb = "would be put back"
	}
	fmt.Fprintf(w, "%s %s, %s left alone\n", cli.Count(len(t.Back), "record"), verb, cli.Count(len(t.Left), "thing"))
	if len(t.Back) > 0 {
		g := cli.Columns("back", "title", "what", "id")
		for _, b := range t.Back[:min(len(t.Back), maxBackShown)] {
			g.Add(b.Entity, b.Title, doneBy(b.Ops), b.Record)
		}
		g.Render(w)
	}
	if more := len(t.Back) - maxBackShown; more > 0 {
		fmt.Fprintf(w, "and %d more; -o json shows all\n", more)
	}
	if len(t.Left) > 0 {
		g := cli.Columns("left", "title", "field", "id", "why")
		g.Whole = true
		for _, l := range t.Left {
			g.Add(l.Entity, l.Title, l.Field, l.Record, l.Message)
		}
		g.Render(w)
	}
}

// doneBy says what ops do to a record: the fields that they change, or deleted, restored
// or merged.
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
