package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

type decommissionedText struct {
	SchemaVersion int  `json:"schema_version"`
	Stolen        bool `json:"stolen"`
	api.Held
}

func nodeDecommission(c *cli.Env) *cobra.Command {
	var stolen, force bool
	cmd := &cobra.Command{
		Use: "decommission NODE", Short: "Remove a replica, and say what lies on its disk",
		Long: `Remove a replica for good, and list what it held: the territories, the records, and
the people whose passwords lie there, hashed. Drain it first: one that is not drained
may have edits that no master has, and is removed only with --force or --stolen.

With --stolen the keys of sealed fields that it held are made anew too, and all values
in its territories are sealed under the new ones: whoever has read the old keys from the memory of the machine reads
nothing that is entered from then on. Ask a master.`,
		Args: cli.Want("NODE"),
	}
	cmd.Flags().BoolVar(&stolen, "stolen", false, "somebody else has the machine: make new keys, and say what to do")
	cmd.Flags().BoolVar(&force, "force", false, "also if it is not drained: edits that only it has are given up")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		cl, n, err := namedNode(ctx, c, args[0])
		if err != nil {
			return err
		}
		number := n.Node
		it, err := ReplicaRecord(ctx, cl, number)
		removed := stolen && crm.CodeOf(err) == crm.CodeGuard // before anybody knew who has it, or by this command, which was interrupted
		if err != nil && !removed {
			return err
		}
		if !n.Drain.Done() && !force && !stolen {
			return &crm.Error{Code: crm.CodeGuard, Item: "node " + args[0], Message: fmt.Sprintf("it is not drained, and edits that only it has would be lost: "+
				"run `tradepost node drain %d` first, or say --force to give them up", number)}
		}
		if err := c.Confirm("remove node " + args[0] + " for good"); err != nil {
			return err
		}
		if !removed {
			if _, err := cl.Patch(ctx, "node", it.ID, it.Token, api.Fields{"status": "removed"}, client.Wait(api.MaxWait)); err != nil {
				return err
			}
		}
		if stolen {
			if _, err := cl.RotateKeys(ctx, number); err != nil {
				return fmt.Errorf("the node is removed, but the keys are the old ones; do the same again: %w", err)
			}
		}
		return printHeld(ctx, c, cl, decommissionedText{SchemaVersion: cli.SchemaVersion, Stolen: stolen, Held: api.Held{Node: number}})
	}
	return cmd
}

func printHeld(ctx context.Context, c *cli.Env, api *client.Client, t decommissionedText) (err error) {
	if t.Held, err = api.Held(ctx, t.Node); err != nil {
		return fmt.Errorf("the node is removed; what it held could not be listed: %w", err)
	}
	return c.Print(t, func(w io.Writer) {
		fmt.Fprintf(w, "Node %d of %s is removed: its certificate is refused from now on.\n\n", t.Node, t.Site)
		fmt.Fprintf(w, "Its disk holds the territories %s, and what all branches share:\n", cmp.Or(strings.Join(t.Territories, ", "), "(none)"))
		g := cli.Columns("entity", "records")
		for _, name := range slices.Sorted(maps.Keys(t.Records)) {
			g.Add(name, t.Records[name])
		}
		g.Render(w)
		fmt.Fprintf(w, "\nSealed values: %d. Their keys were never on the disk.\nPeople whose passwords lie there, hashed: %d\n", t.Sealed, t.Users)
		if t.Stolen {
			fmt.Fprint(w, `
New keys are made for these territories, and their sealed values will be under them within the hour. Now:
  1. Have everybody choose a new password: those on the disk can be guessed at leisure.
  2. Tell your data-protection officer what is listed here: a report may be due in 72 hours.
  3. See what was looked at there before it was stolen: tradepost audit query at other nodes, and the last head of its log.
  4. Export the keys again: tradepost key export.
`)
		}
	})
}
