package agent

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

type restoredText struct {
	SchemaVersion int    `json:"schema_version"`
	Dir           string `json:"dir"`
	datadir.Restored
}

const restoreHelp = `Stop all masters first. The restore is refused if any master responds, or if this master
has newer records than the snapshot. The master keeps its identity and becomes the only
master on its next start. The others must rejoin with new data directories. Existing
files are moved aside, not deleted. The data directory stores address flags such as
--sync; for a new directory, pass them to this command. If a restore is interrupted, run
the same command again.

The masters lose everything committed after the snapshot was taken. Replicas detect this
automatically: they keep serving, fetch the differences, and resend their own edits that
the snapshot lacks. Edits made directly on the masters since then are lost; each replica
logs the ones that it had received. See docs/restore.md for the procedure.`

// restoreFlags are the flags shared by backup restore and snapshot restore.
type restoreFlags struct {
	settingsFlags
	abandon, giveUp bool
}

func (rf *restoreFlags) register(cmd *cobra.Command) {
	rf.settingsFlags.register(cmd)
	cmd.Flags().BoolVar(&rf.abandon, cli.AbandonFlag, false, cli.AbandonHelp)
	cmd.Flags().BoolVar(&rf.giveUp, cli.GiveUpFlag, false, cli.GiveUpHelp)
}

func snapshotRestore(c *cli.Env) *cobra.Command {
	var rf restoreFlags
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a cluster from a snapshot",
		Long: `Replace the data of the master in --dir with a snapshot. Run this command on that
master's machine.

` + restoreHelp,
		Example: `  tradepost operator snapshot restore before-upgrade.db --dir /var/lib/tradepost
  tradepost serve --dir /var/lib/tradepost`,
		Args: cli.Want("FILE"),
	}
	rf.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := settings(c, &rf.settingsFlags, cmd.Flags())
		if err != nil {
			return err
		}
		return restoreInPlace(c, cmd, &rf, s, args[0])
	}
	return cmd
}

func restoreInPlace(c *cli.Env, cmd *cobra.Command, rf *restoreFlags, s config.Settings, snapshot string) error {
	if err := mayRestore(cmd.Context(), c, rf, s, snapshot, s.Dir); err != nil {
		return err
	}
	return restoreSnapshot(c, cmd, rf, s, snapshot)
}

// confirmRestore checks that no other master is running and that s.Dir has no newer records than the
// snapshot, unless flags skip these checks. It then prompts the user to confirm a restore into the given
// directory.
func mayRestore(ctx context.Context, c *cli.Env, rf *restoreFlags, s config.Settings, snapshot, into string) error {
	if !rf.abandon {
		if err := recovery.Alone(ctx, s, snapshot, config.Env{Now: c.Now}); err != nil {
			return err
		}
	}
	if !rf.giveUp {
		if err := recovery.NoNewer(s, snapshot); err != nil {
			return err
		}
	}
	return c.Confirm("restore the snapshot into " + into + " and make that node the only master")
}

func restoreSnapshot(c *cli.Env, cmd *cobra.Command, rf *restoreFlags, s config.Settings, snapshot string) error {
	done, err := recovery.Restore(cmd.Context(), s, snapshot, config.Env{Now: c.Now})
	if err != nil {
		return err
	}
	return finishRestore(c, s, done, rf.next(c, s.Dir, cmd.Flags()))
}

// votersLostFlag is the confirmation flag that raft recover requires.
const gone = "confirm-voters-lost"

// RaftRecoverCommand returns "operator raft recover".
func RaftRecoverCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var sure, abandon bool
	cmd := &cobra.Command{
		Use:   "recover --" + gone,
		Short: "Recover a cluster that has permanently lost quorum",
		Long: `Make the master in --dir the only master of its cluster, using the data that it has. Use
this when a majority of the voters is permanently lost and a voter or relay survives.
Stop that master first. It keeps its identity; pass the flags that it ran with to this
command and to "tradepost serve". An interrupted recovery has either changed nothing, or
is completed by the same command or by "tradepost serve".

Warning: if you can bring back a majority of the voters, do that instead. The command is
refused if any master responds, but it cannot detect masters that are running and
unreachable. If they are, you will have two clusters that accept writes independently. A
replica uses whichever it reaches first, and switches permanently to the recovered
cluster on first contact. It resends its own missing edits, but edits made directly on
the old masters in the meantime are lost. See docs/restore.md.`,
		Example: `  tradepost operator raft recover --confirm-voters-lost --dir /var/lib/tradepost
  tradepost serve --dir /var/lib/tradepost`,
		Args: cli.Want(),
	}
	sf.register(cmd)
	cmd.Flags().BoolVar(&sure, gone, false, "confirm that the voters are permanently lost and will never run again")
	cmd.Flags().BoolVar(&abandon, cli.AbandonFlag, false, cli.AbandonHelp)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !sure {
			return cli.Usage("--"+gone, "recovery creates two clusters if the old voters are running or start again; shut them down permanently, then pass --%s", gone)
		}
		s, err := settings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		if !abandon {
			if err := recovery.Alone(cmd.Context(), s, "", config.Env{Now: c.Now}); err != nil {
				return err
			}
		}
		done, err := recovery.Promote(cmd.Context(), s, config.Env{Now: c.Now})
		if err != nil {
			return err
		}
		return finishRestore(c, s, done, sf.next(c, s.Dir, cmd.Flags()))
	}
	return cmd
}

// finishRestore saves the master's addresses in the new cluster to node.json and prints the result.
func finishRestore(c *cli.Env, s config.Settings, done datadir.Restored, next string) error {
	if err := datadir.SaveNetwork(s); err != nil {
		return err
	}
	dir := s.Dir
	c.Note("Next: %s", next)
	return c.Print(restoredText{cli.SchemaVersion, dir, done}, func(w io.Writer) {
		g := cli.Columns("field", "value")
		g.Whole = true
		g.Add("position", fmt.Sprintf("rev %d of timeline %d; new timeline is %d", done.Rev, done.Parent, done.Timeline))
		if !done.Taken.IsZero() {
			g.Add("created", done.Taken.Format("2006-01-02 15:04:05 UTC")+"; later edits made on the masters are lost")
		}
		g.Add("masters", "this node only"+removedText(done))
		g.Add("join tokens", fmt.Sprintf("%d unused tokens invalidated", done.Tokens))
		if done.Again > 0 {
			g.Add("erasures reapplied", fmt.Sprintf("%d (people erased after the backup)", done.Again))
		}
		if done.Aside != "" {
			g.Add("previous data", done.Aside)
		}
		g.Render(w)
	})
}

func removedText(done datadir.Restored) string {
	if len(done.Removed) == 0 {
		return ""
	}
	var names []string
	for _, n := range done.Removed {
		names = append(names, fmt.Sprint(n))
	}
	return "; removed nodes that must rejoin: " + strings.Join(names, ", ")
}
