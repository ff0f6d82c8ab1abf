package agent

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

type snapshotOutput struct {
	SchemaVersion int    `json:"schema_version"`
	File          string `json:"file"`
	Announced     bool   `json:"announced,omitempty"` // omitted if the snapshot was not announced
	master.BackupInfo
}

func snapshotCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "snapshot",
		Short: "Manage snapshots of the cluster's data",
		Long: `Manage snapshots. A snapshot is a point-in-time copy of the masters' records and
attachments in a single file. It is not encrypted and contains no keys. Take one before an
upgrade, or for your own backup system.
For scheduled, encrypted backups, use "tradepost backup".`,
	}, snapshotSave(c), snapshotInspect(c), snapshotAnnounce(c), snapshotRestore(c))
}

func snapshotSave(c *cli.Env) *cobra.Command {
	var announce bool
	cmd := &cobra.Command{
		Use:   "save FILE",
		Short: "Save a snapshot to a local file",
		Long: `Download a snapshot from the master at --addr. The cluster keeps running. The snapshot
is written to a temporary file, synced to disk, verified, and then renamed to FILE. An
existing file is never overwritten.

If possible, download from a nearby follower instead of the leader. The download adds
load, because the master must keep both the snapshot's data and all changes made in the
meantime.`,
		Example: `  tradepost operator snapshot save before-upgrade.db`,
		Args:    cli.WantArgs("FILE"),
	}
	cmd.Flags().BoolVar(&announce, "announce", false, "also register the file as a backup, like snapshot announce")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		info, err := server.SaveBackup(cmd.Context(), args[0], func(w io.Writer) error { return withoutTimeout(api).Backups().Download(cmd.Context(), w) })
		if err != nil {
			return err
		}
		if announce {
			if err := api.Backups().Announce(cmd.Context(), info); err != nil {
				return fmt.Errorf("saved %s, but could not announce it (retry with `tradepost operator snapshot announce`): %w", args[0], err)
			}
		}
		return printSnapshot(c, args[0], info, announce)
	}
	return cmd
}

// withoutTimeout returns a copy of the client without a timeout, for requests whose duration depends on
// the size of the database.
func withoutTimeout(api *client.Client) *client.Client {
	httpClient := *api.HTTP
	httpClient.Timeout = 0
	return &client.Client{BaseURL: api.BaseURL, Token: api.Token, HTTP: &httpClient}
}

func snapshotInspect(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "inspect FILE",
		Short: "Verify a snapshot and show its metadata",
		Long: `Read a local snapshot and verify its checksum, its structure, the consistency of its
data, and that the data matches its metadata. The file is not modified.`,
		Example: `  tradepost operator snapshot inspect before-upgrade.db`,
		Args:    cli.WantArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			info, err := recovery.VerifySnapshot(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return printSnapshot(c, args[0], info, false)
		},
	}
}

func snapshotAnnounce(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "announce FILE",
		Short: "Register a snapshot as a backup",
		Long: `Verify a snapshot and announce it: register it as a backup with the master at --addr.
Replicas may then discard their copies of the edits that it contains.

Keep the file, and store it on another machine. If you restore an older snapshot,
replicas may no longer have the edits that they need to resend. Scheduled backups are
announced automatically.`,
		Example: `  tradepost operator snapshot announce nightly.db`,
		Args:    cli.WantArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			info, err := recovery.VerifySnapshot(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			api, err := c.Client()
			if err != nil {
				return err
			}
			if err := api.Backups().Announce(cmd.Context(), info); err != nil {
				return err
			}
			return printSnapshot(c, args[0], info, true)
		},
	}
}

func printSnapshot(c *cli.Env, file string, b master.BackupInfo, announced bool) error {
	return c.Print(snapshotOutput{cli.SchemaVersion, file, announced, b}, func(w io.Writer) {
		g := cli.NewGrid("field", "value")
		g.NoTruncate = true
		g.Add("file", file)
		g.Add("cluster", b.Cluster)
		g.Add("position", fmt.Sprintf("rev %d of timeline %d, raft index %d", b.Rev, b.Timeline, b.RaftIndex))
		g.Add("created", formatUTC(b.CreatedAt))
		g.Add("database size", cli.FormatBytes(b.Size))
		g.Add("database sha256", b.SHA256)
		g.Add("files", formatFileCount(b.FileCount))
		g.Add("verified", "all consistency checks passed")
		if announced {
			g.Add("announced", "yes; replicas may discard the edits that it contains")
		}
		g.Render(w)
	})
}

func formatUTC(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

func formatFileCount(c backupset.FileCount) string {
	text := fmt.Sprintf("%d (%s)", c.Files, cli.FormatBytes(c.FileBytes))
	if c.MissingFiles > 0 {
		text += fmt.Sprintf("; %d more not included, because their content was still uploading or unavailable", c.MissingFiles)
	}
	return text
}
