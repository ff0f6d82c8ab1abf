package agent

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

type snapshotOutput struct {
	SchemaVersion int    `json:"schema_version"`
	File          string `json:"file"`
	Announced     bool   `json:"announced,omitempty"` // omitted if the snapshot was not announced
	master.BackupInfo
}

const announceHelp = "tell the cluster that FILE is stored safely, so that replicas may discard the edits that it contains"

// saveSnapshot downloads a backup to a new local file.
func saveSnapshot(ctx context.Context, c *cli.Env, cl *client.Client, file string, announce bool) error {
	info, err := server.SaveBackup(ctx, file, func(w io.Writer) error { return withoutTimeout(cl).Backups().Download(ctx, w) })
	if err != nil {
		return err
	}
	c.Note("%s is not encrypted and has no keys, so a restore also needs a master's data directory.", file)
	return cmp.Or(finishSnapshot(ctx, c, file, info, announce && !info.Stale), checkNotStale(file, info.Stale))
}

// checkNotStale fails for a new backup that is stale, so that a script does not rely on it.
func checkNotStale(name string, stale bool) error {
	if !stale {
		return nil
	}
	const message = "the backup was saved, but may lack recent edits, because this master is behind or has no quorum; " +
		"keep it, and back up again at another master or when this one has caught up"
	return &crm.Error{Code: crm.CodeStale, Item: name, Message: message}
}

func verifySnapshot(ctx context.Context, c *cli.Env, file string, announce bool) error {
	info, err := recovery.VerifySnapshot(ctx, file)
	if err != nil {
		return err
	}
	return finishSnapshot(ctx, c, file, info, announce)
}

func finishSnapshot(ctx context.Context, c *cli.Env, file string, info master.BackupInfo, announce bool) error {
	if announce {
		cl, err := c.Client()
		if err == nil {
			err = cl.Backups().Announce(ctx, info)
		}
		if err != nil {
			return fmt.Errorf("%s is valid, but was not announced (retry with `tradepost backup verify FILE --announce`): %w", file, err)
		}
	}
	return printSnapshot(c, file, info, announce)
}

// namesFile reports whether the argument of a command is a local file, instead of the name of a backup in a target.
func namesFile(args []string) bool {
	return len(args) == 1 && (datadir.PathExists(args[0]) || !backup.IsName(args[0]))
}

// withoutTimeout returns a copy of the client without a timeout, for requests whose duration depends on
// the size of the database.
func withoutTimeout(api *client.Client) *client.Client {
	httpClient := *api.HTTP
	httpClient.Timeout = 0
	return &client.Client{BaseURL: api.BaseURL, Token: api.Token, HTTP: &httpClient}
}

func printSnapshot(c *cli.Env, file string, b master.BackupInfo, announced bool) error {
	return c.Print(snapshotOutput{cli.SchemaVersion, file, announced, b}, func(w io.Writer) {
		g := cli.NewGrid("field", "value")
		g.NoTruncate = true
		g.Add("file", file)
		g.Add("cluster", b.Cluster)
		g.Add("position", fmt.Sprintf("rev %d of timeline %d, raft index %d", b.Rev, b.Timeline, b.RaftIndex))
		g.Add("created", formatCreated(b.CreatedAt, b.Stale))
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

func formatCreated(t time.Time, stale bool) string {
	if stale {
		return formatUTC(t) + " (stale)"
	}
	return formatUTC(t)
}

func formatFileCount(c backupset.FileCount) string {
	text := fmt.Sprintf("%d (%s)", c.Files, cli.FormatBytes(c.FileBytes))
	if c.MissingFiles > 0 {
		text += fmt.Sprintf("; %d more not included, because their content was still uploading or unavailable", c.MissingFiles)
	}
	return text
}
