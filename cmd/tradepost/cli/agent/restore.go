package agent

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/host"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

type restoreOutput struct {
	SchemaVersion int    `json:"schema_version"`
	Dir           string `json:"dir"`
	datadir.Restored
}

const restoreHelp = `Stop all masters first. The restore is refused if any master responds, or if this master
has newer records than the backup. The master keeps its node identity and becomes the
only master on its next start. The others must rejoin with new data directories. Existing
files are moved aside, not deleted. Address flags such as --url are saved in its
configuration; a new directory needs them. If a restore is interrupted, run the same
command again.

A backup in a target contains the field encryption keys and the audit logs, but a FILE does not.
The restore is refused if neither the backup nor the data directory has the keys.

The masters lose everything committed after the backup was taken. Replicas detect this
automatically: they keep serving, fetch the differences, and resend their own edits that
the backup lacks. Edits made directly on the masters since then are lost, except for the
data that "tradepost operator recovery" recovers from the replicas.

Invoice and other document numbers skip ahead by thousands, because lost documents may
have used some. If a series must have no gaps, pass --last-number.
See docs/operations/backup.md for the procedure.`

// restoreFlags are the flags of backup restore.
type restoreFlags struct {
	startFlags
	ignoreRunningMasters, discardNewer, keysLost bool
	lastNumbers                                  []string
}

func registerLastNumbers(cmd *cobra.Command, lastNumbers *[]string) {
	cmd.Flags().StringArrayVar(lastNumbers, "last-number", nil,
		"last number that head office issued, as in invoice=INV-000123, to continue that series without a gap (repeatable)")
}

func (rf *restoreFlags) register(cmd *cobra.Command) {
	rf.registerConfigAndDir(cmd, addressFlags...)
	rf.registerStart(cmd)
	registerLastNumbers(cmd, &rf.lastNumbers)
	cmd.Flags().BoolVar(&rf.keysLost, cli.KeysLostFlag, false, "restore although field encryption keys are missing; their values stay unreadable")
	cmd.Flags().BoolVar(&rf.ignoreRunningMasters, cli.IgnoreMastersFlag, false, cli.IgnoreMastersHelp)
	cmd.Flags().BoolVar(&rf.discardNewer, cli.DiscardNewerFlag, false, cli.DiscardNewerHelp)
}

// A restoreFunc restores one snapshot or backup.
type restoreFunc func(ctx context.Context, s config.Settings, env config.Env, lastNumbers ...string) (datadir.Restored, error)

// restoreFile restores a local file. If only the admin can read it, the directory's owner gets a temporary copy.
func restoreFile(c *cli.Env, cmd *cobra.Command, rf *restoreFlags, s config.Settings, file string) error {
	readable, remove, err := recovery.ReadableFile(s.Dir, file)
	if err != nil {
		return cli.LocalError("copy", file, err)
	}
	defer remove()
	restore := func(ctx context.Context, s config.Settings, env config.Env, lastNumbers ...string) (datadir.Restored, error) {
		return recovery.Restore(ctx, s, readable, env, lastNumbers...)
	}
	return confirmAndRestore(c, cmd, rf, s, readable, restore, nil)
}

func confirmAndRestore(c *cli.Env, cmd *cobra.Command, rf *restoreFlags, s config.Settings, snapshot string, restore restoreFunc, keys *fieldcrypt.Ring) error {
	if err := checkAndConfirmRestore(cmd.Context(), c, rf, s, snapshot, keys, s.Dir); err != nil {
		return err
	}
	return restoreSnapshot(c, cmd, rf, s, restore)
}

// checkAndConfirmRestore checks that no other master is running, that s.Dir has no newer records than the
// snapshot, and that no keys are missing, unless flags skip these checks. It then prompts the user to
// confirm a restore into targetDir.
func checkAndConfirmRestore(
	ctx context.Context, c *cli.Env, rf *restoreFlags, s config.Settings,
	snapshot string, keys *fieldcrypt.Ring, targetDir string,
) error {
	if !rf.ignoreRunningMasters {
		if err := recovery.CheckNoLiveMasters(ctx, s, snapshot, config.Env{Now: c.Now}); err != nil {
			return err
		}
	}
	if !rf.discardNewer {
		if err := recovery.CheckNoNewerData(s, snapshot); err != nil {
			return err
		}
	}
	switch err := recovery.CheckKeys(ctx, s, snapshot, keys); {
	case crm.CodeOf(err) == recovery.CodeBackupKeysMissing && rf.keysLost:
		c.Note("Warning: field encryption keys are missing. Do not restart any branch: it may have the last copy. " +
			"See \"If the keys are lost\" in docs/operations/backup.md.")
	case crm.CodeOf(err) == recovery.CodeBackupKeysMissing:
		c.Note("Nothing was restored. If the keys are permanently lost, pass --%s to restore without the encrypted values.", cli.KeysLostFlag)
		return err
	case err != nil:
		return err
	}
	if len(rf.lastNumbers) == 0 {
		c.Note("The restore leaves a gap in the numbers of invoices and other documents. To continue a series without a gap, " +
			"give the last number that head office issued, as in --last-number invoice=INV-000123.")
	}
	return c.Confirm("restore the backup into " + targetDir + " and make that node the only master")
}

func restoreSnapshot(c *cli.Env, cmd *cobra.Command, rf *restoreFlags, s config.Settings, restore restoreFunc) error {
	result, err := restore(cmd.Context(), s, config.Env{Now: c.Now}, rf.lastNumbers...)
	if err != nil {
		return err
	}
	return finishRestore(c, s, result, rf.start)
}

// votersLostFlag is the confirmation flag that raft recover requires.
const votersLostFlag = "confirm-voters-lost"

// RaftRecoverCommand returns "operator raft recover".
func RaftRecoverCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var confirmed, ignoreRunningMasters bool
	var lastNumbers []string
	cmd := &cobra.Command{
		Use:   "recover --" + votersLostFlag,
		Short: "Recover a cluster that has permanently lost quorum",
		Long: `Make the master in --dir the only master of its cluster, using the data that it has. Use
this when a majority of the voters is permanently lost and a voter or a non-voting master
survives. Stop that master first. It keeps its node identity and its settings,
unless you pass new addresses. An interrupted recovery has either changed
nothing, or is completed by the same command or by "tradepost serve".

Warning: if you can bring back a majority of the voters, do that instead. The command is
refused if any master responds, but it cannot detect masters that are running and
unreachable. If they are, you will have two clusters that accept writes independently. A
replica uses whichever it reaches first, and switches permanently to the recovered
cluster on first contact. It resends its own missing edits, but edits made directly on
the old masters in the meantime are lost. See docs/operations/backup.md.`,
		Example: `  tradepost operator raft recover --confirm-voters-lost --dir /var/lib/tradepost
  tradepost serve --dir /var/lib/tradepost`,
		Args: cli.WantArgs(),
	}
	sf.registerConfigAndDir(cmd, addressFlags...)
	registerLastNumbers(cmd, &lastNumbers)
	cmd.Flags().BoolVar(&confirmed, votersLostFlag, false, "confirm that the voters are permanently lost and will never run again")
	cmd.Flags().BoolVar(&ignoreRunningMasters, cli.IgnoreMastersFlag, false, cli.IgnoreMastersHelp)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !confirmed {
			return cli.UsageError("--"+votersLostFlag,
				"recovery creates two clusters if the old voters are running or start again; "+
					"shut them down permanently, then pass --%s", votersLostFlag)
		}
		s, err := loadSettings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		return asDirOwner(s, func() error {
			if !ignoreRunningMasters {
				if err := recovery.CheckNoLiveMasters(cmd.Context(), s, "", config.Env{Now: c.Now}); err != nil {
					return err
				}
			}
			result, err := recovery.Promote(cmd.Context(), s, config.Env{Now: c.Now}, lastNumbers...)
			if err != nil {
				return err
			}
			return finishRestore(c, s, result, false)
		})
	}
	return cmd
}

// finishRestore saves the master's settings unless it is hosted, and prints the result. It names the next command,
// unless the caller starts the master.
func finishRestore(c *cli.Env, s config.Settings, result datadir.Restored, starts bool) error {
	dir, nextCommand := s.Dir, startCommandLine(c, s)
	name, isHosted := host.OrgOfDir(dir)
	if isHosted {
		nextCommand = "tradepost org resume " + name
	} else if err := datadir.SaveSettings(s); err != nil {
		return err
	}
	if !isHosted && s.Backup.Target == "" {
		c.Note("Warning: this master will make no backups. Unless it is a test copy, set backup.target and backup.keep in %s.",
			s.Path(config.FileName))
	} else if !isHosted {
		c.Note("This master will back up to its backup.target every %v, and delete the backups there that backup.keep (%v) does not select. "+
			"If it is a test copy, remove the target before you start it.", s.Backup.Every, s.Backup.Keep)
	}
	c.Note("Keep this output for your auditor. Document numbers skip ahead, because lost documents may have used some, " +
		"except in the series for which you passed --last-number.")
	if !starts {
		c.Note("Next: %s", nextCommand)
	}
	return c.Print(restoreOutput{cli.SchemaVersion, dir, result}, func(w io.Writer) {
		g := cli.NewGrid("field", "value")
		g.NoTruncate = true
		g.Add("position", fmt.Sprintf("rev %d of timeline %d; new timeline is %d", result.Rev, result.Parent, result.Timeline))
		if !result.CreatedAt.IsZero() {
			g.Add("created", result.CreatedAt.Format("2006-01-02 15:04:05 UTC")+"; later edits made on the masters are lost")
			g.Add("files", result.Files)
		}
		if n := len(result.MissingFiles); n > 0 {
			const shown = 5
			g.Add("files without content", fmt.Sprintf("%d, such as %v; branches resend those that they have", n, result.MissingFiles[:min(n, shown)]))
		}
		g.Add("masters", "this node only"+formatRemovedNodes(result))
		g.Add("join tokens", fmt.Sprintf("%d unused tokens invalidated", result.InvalidatedTokens))
		for _, r := range result.SkippedNumbers {
			g.Add("skipped "+r.Entity+" numbers", r.First+" to "+r.Last)
		}
		if result.ErasedAgain > 0 {
			g.Add("erasures reapplied", fmt.Sprintf("%d (people erased after the backup)", result.ErasedAgain))
		}
		if result.AuditError != "" {
			g.Add("audit entries", "some were not restored: "+result.AuditError)
		}
		if result.PreviousDir != "" {
			g.Add("previous data", result.PreviousDir)
		}
		g.Render(w)
	})
}

func formatRemovedNodes(result datadir.Restored) string {
	if len(result.Removed) == 0 {
		return ""
	}
	var names []string
	for _, n := range result.Removed {
		names = append(names, fmt.Sprint(n))
	}
	return "; removed nodes that must rejoin: " + strings.Join(names, ", ")
}
