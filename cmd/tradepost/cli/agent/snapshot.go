package agent

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
)

type snapshotText struct {
	SchemaVersion int    `json:"schema_version"`
	File          string `json:"file"`
	Announced     bool   `json:"announced,omitempty"` // left out where nobody was told
	master.BackupInfo
}

func snapshotCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{
		Use: "snapshot", Short: "The masters' data of one moment, in a file",
		Long: `A snapshot is the masters' data of one moment in one file, not encrypted and
without keys. Take one before an upgrade, or for a backup system of your own.
tradepost backup keeps encrypted ones on a schedule.`,
	}, snapshotSave(c), snapshotInspect(c), snapshotAnnounce(c), snapshotRestore(c))
}

func snapshotSave(c *cli.Env) *cobra.Command {
	var announce bool
	cmd := &cobra.Command{
		Use: "save FILE", Short: "Write a snapshot to a file on this machine", Args: cli.Want("FILE"),
		Long: `Write the masters' data, as the master at --addr holds it, to a file on this
machine: the cluster goes on meanwhile. The file is written under another name,
synced and checked whole, and gets its name only then; a file that exists is not
replaced.

Ask a follower rather than the leader, and one that is near: while the file is
on its way, the master keeps what changes meanwhile beside it.`,
		Example: `  tradepost snapshot save before-upgrade.db`,
	}
	cmd.Flags().BoolVar(&announce, "announce", false, "the file is your backup: do what snapshot announce does")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		info, err := server.SaveBackup(cmd.Context(), args[0], func(w io.Writer) error { return withoutTimeout(api).Backup(cmd.Context(), w) })
		if err != nil {
			return err
		}
		if announce {
			if err := api.AnnounceBackup(cmd.Context(), info); err != nil {
				return fmt.Errorf("%s is a good snapshot, but branches do not know of it (`tradepost snapshot announce` tells them): %w", args[0], err)
			}
		}
		return printSnapshot(c, args[0], info, announce)
	}
	return cmd
}

// withoutTimeout returns a client for what takes as long as the database is large.
func withoutTimeout(api *client.Client) *client.Client {
	unlimited := *api.HTTP
	unlimited.Timeout = 0
	return &client.Client{BaseURL: api.BaseURL, Token: api.Token, HTTP: &unlimited}
}

func snapshotInspect(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "inspect FILE", Short: "Check a snapshot whole and say what it holds", Args: cli.Want("FILE"),
		Long: `Read a snapshot on this machine whole: its checksum, its structure, every
invariant of its data, and that it holds what it says. The file is only read.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			info, err := server.VerifyBackup(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return printSnapshot(c, args[0], info, false)
		},
	}
}

func snapshotAnnounce(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "announce FILE", Short: "Tell the cluster that a snapshot is kept safe as a backup", Args: cli.Want("FILE"),
		Long: `Check a snapshot whole and tell the cluster, through the master at --addr, that it
is safe: branches may then forget the edits that it holds. So keep the file, and keep
it elsewhere: after a restore of anything older a branch may lack edits to send
again. Scheduled backups are announced by themselves.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			info, err := server.VerifyBackup(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			api, err := c.Client()
			if err != nil {
				return err
			}
			if err := api.AnnounceBackup(cmd.Context(), info); err != nil {
				return err
			}
			return printSnapshot(c, args[0], info, true)
		},
	}
}

func printSnapshot(c *cli.Env, file string, b master.BackupInfo, announced bool) error {
	return c.Print(snapshotText{cli.SchemaVersion, file, announced, b}, func(w io.Writer) {
		g := cli.Columns("what", "state")
		g.Whole = true
		g.Add("file", file)
		g.Add("cluster", b.Cluster)
		g.Add("holds", fmt.Sprintf("rev %d of timeline %d, raft index %d", b.Rev, b.Timeline, b.RaftIndex))
		g.Add("taken", inUTC(b.Taken))
		g.Add("database", cli.Size(b.Size))
		g.Add("sha256 of it", b.SHA256)
		g.Add("checked", "whole: every invariant holds")
		if announced {
			g.Add("announced", "branches may forget the edits that it holds")
		}
		g.Render(w)
	})
}

func inUTC(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
