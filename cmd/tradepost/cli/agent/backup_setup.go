package agent

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/systemd"
)

func backupSetup(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	cmd := &cobra.Command{
		Use:   "setup TARGET",
		Short: "Set where this machine's node keeps its backups or its second copy",
		Long: `Save TARGET as backup.target in the node's tradepost.yaml, and reload the service. A master
writes its backups there. A branch keeps a second copy of its unsent work there, so it needs
a directory on another disk. The service can write only to directories below /var/backups.`,
		Example: `  tradepost backup setup /var/backups/tradepost/usb`,
		Args:    cli.WantArgs("TARGET"),
	}
	sf.registerConfigAndDir(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if addr := c.RemoteAddr(); addr != "" && sf.config+sf.values.Dir+c.LocalNodeVariable() == "" {
			return cli.UsageError(addr, "this command changes only local files; run it on that node's machine, or pass --dir")
		}
		s, err := loadSettings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		if err := asDirOwner(s, func() error { return saveBackupTarget(s, args[0]) }); err != nil {
			return err
		}
		c.Note("Saved the target in %s.", s.Path(config.FileName))
		if c.IsRoot && isServiceDir(c, s.Dir) && systemd.Installed() {
			return systemd.Reload(cmd.Context())
		}
		c.Note("If the node is running, send it SIGHUP or restart it.")
		return nil
	}
	return cmd
}

// saveBackupTarget changes the target in the configuration file of the node that has the settings s.
func saveBackupTarget(s config.Settings, target string) error {
	id, err := datadir.ReadIdentity(s.Dir)
	if err != nil {
		return err
	}
	if id.Role.AssignedRole() != auth.RoleMaster && !filepath.IsAbs(target) {
		return cli.UsageError("TARGET", "a branch needs the absolute path of a directory on a second disk")
	}
	stored, err := config.Load(s.Dir, s.ExtraFile) // without the environment variables, which must not be saved
	if err != nil {
		return err
	}
	s.Backup.Target, stored.Backup.Target = target, target
	if err := s.Validate(); err != nil {
		return err
	}
	return datadir.SaveSettings(stored)
}
