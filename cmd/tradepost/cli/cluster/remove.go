package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

const (
	replicaRemovalEffects = `Removing a branch stops the scheduled reports, calendar links, campaigns, queued email and
mailboxes that were set up there. Its personal API tokens and portal passwords are lost.`
	masterRemovalEffects = `Removing a master breaks the links that only its URL serves, such as embedded forms and
calendar and unsubscribe links. Its personal API tokens and portal passwords are lost.`
)

func nodeRemove(c *cli.Env) *cobra.Command {
	var how api.NodeRemoval
	var deadline time.Duration
	cmd := &cobra.Command{
		Use:   "remove NODE",
		Short: "Permanently remove a node and report the data on its disk",
		Long: `Permanently remove a node of any role. Run this command against a master. For a node that is
waiting to join, it revokes the join token.

A master is removed only if a healthy majority remains. A connected branch is drained
first, so that the masters have all of its edits and files. For a branch that cannot
connect, import its second copy with "tradepost backup import", and then pass --force.
After a restore, name a branch that joined after the backup by its number.

` + replicaRemovalEffects + "\n\n" + masterRemovalEffects,
		Example: `  tradepost node remove lisbon
  tradepost node remove lisbon --stolen`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
	}
	f := cmd.Flags()
	f.BoolVar(&how.Stolen, "stolen", false, "remove the node at once and rotate its encryption keys; also works after a removal")
	f.BoolVar(&how.Force, "force", false, "remove a branch without waiting for its unsent edits")
	f.DurationVar(&deadline, "deadline", defaultCommandTimeout, "maximum time to wait for a branch's unsent edits")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		if !how.Stolen { // a stolen node's replacement may already be waiting
			if found, err := removeWaitingNode(ctx, c, args[0]); found || err != nil {
				return err
			}
		}
		cl, n, err := lookUpNodeOrRefused(ctx, c, args[0])
		if err != nil {
			return err
		}
		how.Force = how.Force || n.Status == statusRefused // it cannot be drained
		warnOfRollout(ctx, c, cl)
		if err := confirmRemoval(c, n, how); err != nil {
			return err
		}
		if how.NeedsDrain() {
			if err := drainForRemoval(ctx, c, cl, n, deadline); err != nil {
				return err
			}
		}
		held, err := cl.Nodes().Remove(ctx, n.Node, how)
		if err != nil {
			return err
		}
		return c.Print(cli.NewDetail(held), func(w io.Writer) { writeRemoval(w, held, how.Stolen) })
	}
	return cmd
}

func confirmRemoval(c *cli.Env, n api.Node, how api.NodeRemoval) error {
	action := fmt.Sprintf("permanently remove node %d, a %s at %s", n.Node, n.Role, n.Site)
	switch {
	case n.Status == "removed":
		return nil
	case n.Role == "master":
		c.Note("%s", masterRemovalEffects)
	default:
		c.Note("%s", replicaRemovalEffects)
		if !how.NeedsDrain() && !n.Drain.Done() {
			c.Note("Warning: %s may have edits and files that the masters lack. Keep its disk and its second copy. "+
				"Unless you have already imported that copy, run `tradepost backup import` before you remove the site.", n.Site)
			action += ", without its unsent edits"
		}
	}
	return c.Confirm(action)
}

// drainForRemoval drains a connected replica. The masters decide whether any other node can be removed.
// If the replica does not finish, it cancels the drain that it requested, so that the branch can keep working.
func drainForRemoval(ctx context.Context, c *cli.Env, cl *client.Client, n api.Node, deadline time.Duration) (err error) {
	if n.Role == "master" || n.Status == "removed" || n.Reachability != api.Reachable {
		return nil
	}
	wasDraining := n.Drain.Issued()
	if !wasDraining {
		c.Note("Waiting until the masters have all edits and files of %s.", n.Site)
		if n.NodeServices, err = cl.Nodes().Drain(ctx, n.Node, true); err != nil {
			return err
		}
	}
	whileConnected, stop := context.WithCancel(ctx)
	defer stop()
	_, err = awaitCommand(whileConnected, c, cl, n, deadline, func(n api.Node) discovery.Command {
		if n.Reachability == api.Unreachable {
			stop()
		}
		return n.Drain
	})
	if crm.CodeOf(err) != cli.CodeCommandPending {
		return err
	}
	message := "the node was not removed, because it has not confirmed that the masters have all of its edits and files; " +
		"repeat the command when it is connected, with a longer --deadline on a slow link, " +
		"or import its second copy with `tradepost backup import` and pass --force"
	if !wasDraining {
		ctx, cancel := cli.WithTimeout(context.WithoutCancel(ctx), c) // also after Ctrl-C
		defer cancel()
		if _, err := cl.Nodes().Resume(ctx, n.Node); err != nil {
			message += fmt.Sprintf("; its drain could not be canceled (%v), so run `tradepost node resume %d`", err, n.Node)
		}
	}
	return &crm.Error{Code: crm.CodeGuard, Item: fmt.Sprintf("node %d", n.Node), Message: message}
}

func writeRemoval(w io.Writer, held api.NodeHoldings, stolen bool) {
	fmt.Fprintf(w, "Removed node %d at %s. Its certificate is no longer accepted.\n\n", held.Node, held.Site)
	if held.Master {
		fmt.Fprintln(w, "Its disk contains all records, all password hashes, the encryption keys and the key of the cluster's CA.")
		fmt.Fprintln(w, "Anyone with that key can impersonate any node. Erase the disk, or see docs/administration/security.md.")
	} else {
		territories := cmp.Or(strings.Join(held.Territories, ", "), "(none)")
		fmt.Fprintf(w, "Its disk contains shared data and these territories: %s\n", territories)
		g := cli.NewGrid("entity", "records")
		for _, name := range slices.Sorted(maps.Keys(held.Records)) {
			g.Add(name, held.Records[name])
		}
		g.Render(w)
		fmt.Fprintf(w, "\nEncrypted values: %d\nPassword hashes: at most %d\n", held.EncryptedValues, held.Users)
	}
	if stolen {
		fmt.Fprintf(w, `
Its encryption keys were rotated. Values will be re-encrypted within an hour. Next steps:
  1. Have all users set a new password. The hashes on the disk can be cracked offline.
  2. Send this list to your data protection officer. A breach report may be due within 72 hours.
  3. Review the activity that preceded the theft: run tradepost audit query --node %d on a master.
  4. Give its replacement another URL. Its web certificate stays valid until it expires.
`, held.Node)
	}
}
