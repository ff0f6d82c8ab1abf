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

const restoreHelp = `All masters must be stopped: while one answers nothing is done, nor where this one
has newer records than the snapshot. It keeps its identity, and is the only master
when it is run next; the others join anew, in new directories. What was in the
directory is moved aside, not deleted. Give the flags that the master was run with,
such as --sync, here and to serve: a directory does not keep them. A restore that was
interrupted is finished by the same command.

Everything decided after the snapshot was taken is gone from the masters. Branches
find that out by themselves: they keep serving, fetch what differs, and send again
every edit of theirs that it lacks. What head office edited since is lost; each
branch logs what it held of that. docs/restore.md has the steps.`

// restoreFlags are those of both ways to restore.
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
		Use: "restore FILE", Short: "Begin a cluster anew from a snapshot, on a master's host", Args: cli.Want("FILE"),
		Long: "Put a snapshot in place of what the master in --dir had.\n\n" + restoreHelp,
		Example: `  tradepost snapshot restore before-upgrade.db --dir /var/lib/tradepost
  tradepost serve --dir /var/lib/tradepost`,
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

// mayRestore asks the other masters, the data in s.Dir and the user whether anything speaks against
// restoring that master into a directory.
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
	return c.Confirm("make the master in " + into + " the only one, with what the snapshot holds")
}

func restoreSnapshot(c *cli.Env, cmd *cobra.Command, rf *restoreFlags, s config.Settings, snapshot string) error {
	done, err := recovery.Restore(cmd.Context(), s, snapshot, config.Env{Now: c.Now})
	if err != nil {
		return err
	}
	return printRestored(c, s.Dir, done, rf.next(s.Dir, cmd.Flags()))
}

// gone is the flag without which nothing is promoted.
const gone = "yes-the-voters-are-gone"

// RaftRecoverCommand returns "operator raft recover".
func RaftRecoverCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var sure, abandon bool
	cmd := &cobra.Command{
		Use: "recover --" + gone, Short: "Make a master the only one, when those that vote are lost for good",
		Long: `Make the master in --dir the only one of its cluster, with the data that it has:
when a majority of the voters is lost, and a voter or a relay is left. This is offline.
The master must be stopped. It keeps its identity; give the flags that it was run
with here and to serve. A recovery that was interrupted has changed nothing, or is
finished by the same command, or by serve.

Do this only if the masters that vote are gone for good. Nothing is done while a
master answers; but one that is only cut off does not. If they live there are two
clusters from now on, each of which decides for itself: a branch goes on with the
one that it reaches first, changes over to this one when it meets it, and never goes
back. It sends all its edits again that this one lacks, but what is edited at the
old masters meanwhile is lost. If a majority of them can be brought back, do that
instead. See docs/restore.md.`,
		Example: `  tradepost operator raft recover --yes-the-voters-are-gone --dir /var/lib/tradepost
  tradepost serve --dir /var/lib/tradepost`,
		Args: cli.Want(),
	}
	sf.register(cmd)
	cmd.Flags().BoolVar(&sure, gone, false, "the masters that vote are lost for good, or will never run again")
	cmd.Flags().BoolVar(&abandon, cli.AbandonFlag, false, cli.AbandonHelp)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !sure {
			return cli.Usage("--"+gone, "if the masters that vote still run, or will run again, there would be two clusters: stop them for good, and say --%s", gone)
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
		return printRestored(c, s.Dir, done, sf.next(s.Dir, cmd.Flags()))
	}
	return cmd
}

func printRestored(c *cli.Env, dir string, done datadir.Restored, next string) error {
	c.Note("Next: %s", next)
	return c.Print(restoredText{cli.SchemaVersion, dir, done}, func(w io.Writer) {
		g := cli.Columns("what", "state")
		g.Whole = true
		g.Add("holds", fmt.Sprintf("rev %d of timeline %d; timeline %d begins", done.Rev, done.Parent, done.Timeline))
		if !done.Taken.IsZero() {
			g.Add("taken", done.Taken.Format("2006-01-02 15:04:05 UTC")+"; what head office edited since is gone")
		}
		g.Add("masters", "this one alone"+removedText(done))
		g.Add("join tokens", fmt.Sprintf("%d had not been used, and cannot be now", done.Tokens))
		if done.Again > 0 {
			g.Add("erased again", fmt.Sprintf("%d who had been erased after the backup", done.Again))
		}
		if done.Aside != "" {
			g.Add("old files", done.Aside)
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
	return "; removed, to join anew: " + strings.Join(names, ", ")
}
