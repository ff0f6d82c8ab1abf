package agent

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

type identityOutput struct {
	SchemaVersion int      `json:"schema_version"`
	Cluster       string   `json:"cluster"`
	Role          string   `json:"role"`
	Site          string   `json:"site"`
	Node          uint32   `json:"node"`
	Masters       []string `json:"masters,omitempty"`
	Dir           string   `json:"dir"`
	RecoveryKey   string   `json:"recovery_key,omitempty"`
}

func printIdentity(c *cli.Env, id datadir.Identity, dir, recoveryKey string) error {
	output := identityOutput{cli.SchemaVersion, id.Cluster, string(id.Role), id.Site, uint32(id.Node), id.Masters, dir, recoveryKey}
	return c.Print(output, func(w io.Writer) {
		fmt.Fprintf(w, "Initialized %s %d at site %s of cluster %s in %s\n", output.Role, output.Node, output.Site, output.Cluster, output.Dir)
		if recoveryKey != "" {
			fmt.Fprintf(w, "\nRecovery key: %s\n%s\n", recoveryKey, cli.RecoveryKeyAdvice)
		}
	})
}

func initCommand(c *cli.Env) *cobra.Command {
	var sf startFlags
	var o server.InitOptions
	cmd := &cobra.Command{
		Use:   "init --site NAME",
		Short: "Create a new cluster and its first master",
		Long: `Initialize the data directory of a new cluster's first master. This creates the cluster
CA, the node certificate, a gossip key and the first API token (admin.token). When the master
starts, it prints the link that creates the first admin.

The command prints the recovery key once. You need it to restore a backup, so keep it
away from the server.`,
		Example: `  sudo tradepost init --site hq --city London --url https://hq1.example.com --start
  tradepost init --site hq`,
		Args: cli.WantArgs(),
	}
	sf.register(cmd, "relay")
	cmd.Flags().StringVar(&o.Site, "site", "", "site of the first master, such as hq")
	cmd.Flags().StringVar(&o.Cluster, "cluster", "", "cluster ID (default: random)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if o.Site == "" {
			return cli.UsageError("--site", "flag is required; pass the site of the first master, such as --site hq")
		}
		var err error
		if o.Settings, err = sf.prepare(c, cmd); err != nil {
			return err
		}
		err = asDirOwner(o.Settings, func() error {
			if sf.start && datadir.HasNode(o.Settings.Dir) {
				return continueInit(c, o)
			}
			return initCluster(cmd.Context(), c, o)
		})
		if err != nil {
			return err
		}
		return sf.finish(cmd.Context(), c, o.Settings, true)
	}
	return cmd
}

// checkBackupDirectory rejects a backup target that is a missing directory. Creating it would put the backups on this
// disk if a share is not mounted.
func checkBackupDirectory(c *cli.Env, target string) error {
	if !filepath.IsAbs(target) {
		return nil
	}
	if info, err := fs.Stat(c.DirFS(target), "."); err != nil || !info.IsDir() {
		return cli.UsageError("--backup-target", "the directory does not exist or is not accessible; mount its disk, and create it")
	}
	return nil
}

func initCluster(ctx context.Context, c *cli.Env, o server.InitOptions) (err error) {
	if err := checkBackupDirectory(c, o.Settings.Backup.Target); err != nil {
		return err
	}
	var secret string
	if secret, o.RecoveryKey, err = keyring.NewRecoveryKey(); err != nil {
		return err
	}
	id, err := server.Init(ctx, o, config.Env{Now: c.Now, Logger: newLogger(c, o.Settings)})
	if err != nil {
		return err
	}
	return printIdentity(c, id, o.Settings.Dir, secret)
}

// continueInit saves the settings of a master that the same command has created before.
func continueInit(c *cli.Env, o server.InitOptions) error {
	dir := o.Settings.Dir
	id, err := datadir.ReadIdentity(dir)
	if err != nil {
		return err
	}
	if id.Node != 1 || id.Site != o.Site || id.Cluster != cmp.Or(o.Cluster, id.Cluster) {
		return datadir.Errorf("init", dir, "the directory contains %s %d at site %s; start it with `%s`, or choose another directory",
			id.Role, id.Node, id.Site, startCommandLine(c, o.Settings))
	}
	c.Note("Continuing with the cluster in %s. If you do not have its recovery key, create a new one in Settings > Company.", dir)
	return datadir.SaveSettings(o.Settings)
}
