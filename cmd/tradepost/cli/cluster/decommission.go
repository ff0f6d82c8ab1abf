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

type decommissionOutput struct {
	SchemaVersion int  `json:"schema_version"`
	Stolen        bool `json:"stolen"`
	api.NodeHoldings
}

func nodeDecommission(c *cli.Env) *cobra.Command {
	var stolen, force bool
	cmd := &cobra.Command{
		Use:   "decommission NODE",
		Short: "Remove a replica and report the data on its disk",
		Long: `Permanently remove a replica and list the data on its disk: territories, records and
password hashes. Drain the replica first. An undrained replica may have edits that no
master has received, so removing it requires --force or --stolen.

With --stolen, the command also rotates the field encryption keys that the replica had,
and all values in its territories are re-encrypted. An attacker who extracted the old
keys from the machine's memory cannot read values that are entered afterward.

Run this command against a master.`,
		Example: `  tradepost node decommission lisbon
  tradepost node decommission lisbon --stolen`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
	}
	cmd.Flags().BoolVar(&stolen, "stolen", false, "treat the machine as stolen: rotate its keys and print the next steps")
	cmd.Flags().BoolVar(&force, "force", false, "remove the node even if it is not drained, discarding its pending edits")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		cl, n, err := lookUpNode(ctx, c, args[0])
		if err != nil {
			return err
		}
		number := n.Node
		_, err = ReplicaRecord(ctx, cl, number)
		// The node may have been removed before the theft was discovered, or by an interrupted run of this command.
		alreadyRemoved := stolen && crm.CodeOf(err) == crm.CodeGuard
		if err != nil && !alreadyRemoved {
			return err
		}
		if !n.Drain.Done() && !force && !stolen {
			message := fmt.Sprintf("the node is not drained, so its pending edits would be lost; "+
				"run `tradepost node drain %d` first, or pass --force to discard them", number)
			return &crm.Error{Code: crm.CodeGuard, Item: "node " + args[0], Message: message}
		}
		if err := c.Confirm("permanently remove node " + args[0]); err != nil {
			return err
		}
		if !alreadyRemoved {
			if _, err := cl.Nodes().RemoveReplica(ctx, number, client.Wait(api.MaxWait)); err != nil {
				return err
			}
			c.Note("%s", removalEffects)
		}
		if stolen {
			if _, err := cl.Keys().Rotate(ctx, number); err != nil {
				return fmt.Errorf("the node was removed, but key rotation failed; run the command again: %w", err)
			}
		}
		return printDataOnDisk(ctx, c, cl, decommissionOutput{SchemaVersion: cli.SchemaVersion, Stolen: stolen, NodeHoldings: api.NodeHoldings{Node: number}})
	}
	return cmd
}

func printDataOnDisk(ctx context.Context, c *cli.Env, api *client.Client, output decommissionOutput) (err error) {
	if output.NodeHoldings, err = api.Nodes().Holdings(ctx, output.Node); err != nil {
		return fmt.Errorf("the node was removed, but its data could not be listed: %w", err)
	}
	return c.Print(output, func(w io.Writer) {
		fmt.Fprintf(w, "Removed node %d at %s. Its certificate is no longer accepted.\n\n", output.Node, output.Site)
		fmt.Fprintf(w, "Its disk contains shared data and these territories: %s\n", cmp.Or(strings.Join(output.Territories, ", "), "(none)"))
		g := cli.NewGrid("entity", "records")
		for _, name := range slices.Sorted(maps.Keys(output.Records)) {
			g.Add(name, output.Records[name])
		}
		g.Render(w)
		fmt.Fprintf(w, "\nEncrypted values: %d (the keys were never stored on the disk)\nPassword hashes: %d\n", output.EncryptedValues, output.Users)
		if output.Stolen {
			fmt.Fprint(w, `
The keys of these territories were rotated. Values will be re-encrypted within an hour. Next steps:
  1. Have all users set a new password. The hashes on the disk can be cracked offline.
  2. Send this list to your data protection officer. A breach report may be due within 72 hours.
  3. Review the activity that preceded the theft: run tradepost audit query --node NUMBER on a master.
`)
		}
	})
}
