package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/server"
)

type restoredText struct {
	SchemaVersion int    `json:"schema_version"`
	Dir           string `json:"dir"`
	server.Restored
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
	cmd.Flags().BoolVar(&rf.abandon, abandonFlag, false, abandonHelp)
	cmd.Flags().BoolVar(&rf.giveUp, giveUpFlag, false, giveUpHelp)
}

func (c *cli) snapshotRestore() *cobra.Command {
	var rf restoreFlags
	cmd := &cobra.Command{
		Use: "restore FILE", Short: "Begin a cluster anew from a snapshot, on a master's host", Args: want("FILE"),
		Long: "Put a snapshot in place of what the master in --dir had.\n\n" + restoreHelp,
		Example: `  tradepost snapshot restore before-upgrade.db --dir /var/lib/tradepost
  tradepost serve --dir /var/lib/tradepost`,
	}
	rf.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := c.settings(&rf.settingsFlags, cmd.Flags())
		if err != nil {
			return err
		}
		return c.restoreInPlace(cmd, &rf, s, args[0])
	}
	return cmd
}

func (c *cli) restoreInPlace(cmd *cobra.Command, rf *restoreFlags, s server.Settings, snapshot string) error {
	if err := c.mayRestore(cmd.Context(), rf, s, snapshot, s.Dir); err != nil {
		return err
	}
	return c.restoreSnapshot(cmd, rf, s, snapshot)
}

// mayRestore asks the other masters, the data in s.Dir and the user whether anything speaks against
// restoring that master into a directory.
func (c *cli) mayRestore(ctx context.Context, rf *restoreFlags, s server.Settings, snapshot, into string) error {
	if !rf.abandon {
		if err := server.Alone(ctx, s, snapshot, server.Env{Now: c.now}); err != nil {
			return err
		}
	}
	if !rf.giveUp {
		if err := server.NoNewer(s, snapshot); err != nil {
			return err
		}
	}
	return c.confirm("make the master in " + into + " the only one, with what the snapshot holds")
}

func (c *cli) restoreSnapshot(cmd *cobra.Command, rf *restoreFlags, s server.Settings, snapshot string) error {
	done, err := server.Restore(cmd.Context(), s, snapshot, server.Env{Now: c.now})
	if err != nil {
		return err
	}
	return c.printRestored(s.Dir, done, rf.next(s.Dir, cmd.Flags()))
}

// abandonFlag has a master begin anew although others live.
const (
	abandonFlag = "abandon-living-masters"
	abandonHelp = "begin a second cluster although masters answer; what they decide from now on is lost to it"
)

// giveUpFlag has a backup put in place of newer records.
const (
	giveUpFlag = "give-up-newer-records"
	giveUpHelp = "go back to the backup although this master has newer records"
)

// gone is the flag without which nothing is promoted.
const gone = "yes-the-voters-are-gone"

func (c *cli) raftRecover() *cobra.Command {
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
		Args: want(),
	}
	sf.register(cmd)
	cmd.Flags().BoolVar(&sure, gone, false, "the masters that vote are lost for good, or will never run again")
	cmd.Flags().BoolVar(&abandon, abandonFlag, false, abandonHelp)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !sure {
			return usage("--"+gone, "if the masters that vote still run, or will run again, there would be two clusters: stop them for good, and say --%s", gone)
		}
		s, err := c.settings(&sf, cmd.Flags())
		if err != nil {
			return err
		}
		if !abandon {
			if err := server.Alone(cmd.Context(), s, "", server.Env{Now: c.now}); err != nil {
				return err
			}
		}
		done, err := server.Promote(cmd.Context(), s, server.Env{Now: c.now})
		if err != nil {
			return err
		}
		return c.printRestored(s.Dir, done, sf.next(s.Dir, cmd.Flags()))
	}
	return cmd
}

func (c *cli) printRestored(dir string, done server.Restored, next string) error {
	c.note("Next: %s", next)
	return c.print(restoredText{schemaVersion, dir, done}, func(w io.Writer) {
		g := columns("what", "state")
		g.whole = true
		g.add("holds", fmt.Sprintf("rev %d of timeline %d; timeline %d begins", done.Rev, done.Parent, done.Timeline))
		if !done.Taken.IsZero() {
			g.add("taken", done.Taken.Format("2006-01-02 15:04:05 UTC")+"; what head office edited since is gone")
		}
		g.add("masters", "this one alone"+removedText(done))
		g.add("join tokens", fmt.Sprintf("%d had not been used, and cannot be now", done.Tokens))
		if done.Again > 0 {
			g.add("erased again", fmt.Sprintf("%d who had been erased after the backup", done.Again))
		}
		if done.Aside != "" {
			g.add("old files", done.Aside)
		}
		g.render(w)
	})
}

func removedText(done server.Restored) string {
	if len(done.Removed) == 0 {
		return ""
	}
	var names []string
	for _, n := range done.Removed {
		names = append(names, fmt.Sprint(n))
	}
	return "; removed, to join anew: " + strings.Join(names, ", ")
}
