package agent

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/host"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

func backupCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "backup",
		Short: "Create, verify and restore backups",
		Long: `Manage backups. A backup contains the records, files, audit logs, field encryption keys and
a master's node identity. It is encrypted for the recovery key that "tradepost init" printed,
and stored in a backup target: a directory or an S3-compatible bucket.

Set the target with "tradepost backup setup" on each master. To change the schedule too,
edit its tradepost.yaml, and reload the master:

  backup:
    target: /var/backups/tradepost   # or s3://bucket/prefix?endpoint=https://host
    every: 6h

Only run and import need a running master. See docs/operations/backup.md.`,
	}, backupSetup(c), backupRun(c), backupList(c), backupVerify(c), backupDrill(c), backupRestore(c), backupImport(c))
}

func backupScheduleGrid(s backupset.Schedule) *cli.Grid {
	g := cli.NewGrid("field", "value")
	g.NoTruncate = true
	g.Add("target", s.Target)
	g.Add("interval", time.Duration(s.EverySeconds)*time.Second)
	g.Add("retention", s.Keep)
	g.Add("recipients", strings.Join(s.Recipients, ", "))
	if s.Backups == 0 {
		g.Add("backups", "none yet")
	} else {
		g.Add("backups", fmt.Sprintf("%d, oldest from %s", s.Backups, formatUTC(s.Oldest)))
		g.Add("last backup", fmt.Sprintf("%s, rev %d, %s, by node %d", formatUTC(s.Last.CreatedAt), s.Last.Rev, cli.FormatBytes(s.Last.Size), s.Last.Node))
		g.Add("files", formatFileCount(s.Last.FileCount))
	}
	g.Add("next backup", formatUTC(s.Next))
	if s.Drill.At.IsZero() {
		g.Add("last drill", "never (run tradepost backup drill)")
	} else {
		g.Add("last drill", formatUTC(s.Drill.At)+", passed with backup "+s.Drill.Backup)
	}
	if s.Failure != nil {
		g.Add("last error", formatUTC(s.Failure.At)+": "+s.Failure.Error)
	}
	return g
}

func backupRun(c *cli.Env) *cobra.Command {
	var announce bool
	cmd := &cobra.Command{
		Use:   "run [FILE]",
		Short: "Create a backup now",
		Long: `Run the scheduled backup of the master at --addr now, and wait for it to finish. The
master takes a snapshot, verifies and encrypts it, writes it to the target and reads it
back. It then announces the backup, which lets replicas discard their copies of the edits
that it contains, and deletes expired backups.

With FILE, download the snapshot to a new local file instead, which needs no target. The
file has the records and attachments. It is not encrypted, and has no keys or node identity.

A master that is behind or has no quorum still saves the backup, but the command fails
with the code stale, because recent edits may be missing.`,
		Example: `  tradepost backup run
  tradepost backup run before-upgrade.db`,
		Args: cli.WantArgs("[FILE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				return saveSnapshot(cmd.Context(), c, api, args[0], announce)
			}
			result, err := withoutTimeout(api).Backups().Run(cmd.Context())
			if err != nil {
				return err
			}
			if result.Warning != "" {
				c.Note("The backup was saved with a warning: %s", result.Warning)
			}
			g := manifestGrid(result.Manifest)
			g.Add("target", result.Target)
			for _, name := range result.Removed {
				g.Add("expired", name)
			}
			return cmp.Or(c.Print(cli.NewDetail(result), g.Render), checkNotStale(result.Name, result.Stale))
		},
	}
	cmd.Flags().BoolVar(&announce, "announce", false, announceHelp)
	return cmd
}

func manifestGrid(m backupset.Manifest) *cli.Grid {
	g := cli.NewGrid("field", "value")
	g.NoTruncate = true
	g.Add("backup", m.Name)
	g.Add("position", fmt.Sprintf("rev %d of timeline %d", m.Rev, m.Timeline))
	g.Add("created", formatCreated(m.CreatedAt, m.Stale))
	g.Add("size", cli.FormatBytes(m.Size))
	g.Add("files", formatFileCount(m.FileCount))
	return g
}

// backupFlags locate the backup target and the key that decrypts its backups.
type backupFlags struct {
	config, dir, from, credentialsFile string
	identityFile, scratchDir           string
}

func (bf *backupFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	if f.Lookup("config") == nil {
		f.StringVar(&bf.config, "config", "", "config file of a master (default: $TRADEPOST_CONFIG)")
	}
	f.StringVar(&bf.from, "from", "", "backup target: a directory or s3://bucket/prefix?endpoint=URL&region=NAME (default: the local node's backup.target)")
	f.StringVar(&bf.credentialsFile, "credentials-file", "", "S3 credentials file in the format of ~/.aws/credentials "+
		"(default: backup.credentials_file, or the AWS_* variables)")
}

const (
	backupIdentityHelp   = "file with the recovery key, or - for standard input"
	backupScratchHelp    = "temporary directory for the decrypted backup (default: $TMPDIR)"
	maxIdentityFileBytes = 64 << 10 // size limit of the --recovery-key file
)

// allNetworks is an allowlist that lets the CLI connect to any endpoint that the user specifies.
var allNetworks = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

// override returns s with the target and the credentials of the flags.
func (bf *backupFlags) override(s backup.Settings) backup.Settings {
	s.Target, s.CredentialsFile = cmp.Or(bf.from, s.Target), cmp.Or(bf.credentialsFile, s.CredentialsFile)
	if abs, err := filepath.Abs(s.Target); err == nil && !strings.Contains(s.Target, "://") {
		s.Target = abs
	}
	return s
}

// rights returns the rights of whoever named the target's directory or credentials file: the admin or the settings s.
func (bf *backupFlags) rights(s config.Settings) dirowner.Rights {
	flag := bf.credentialsFile
	if filepath.IsAbs(bf.override(s.Backup).Target) {
		flag = bf.from
	}
	if flag != "" {
		return dirowner.Admin
	}
	return dirowner.Owner(s.Dir)
}

// checkTargetSource fails if neither the flags nor the local settings s name a target. A remote master's target is
// never used, because its path and credentials apply only at that machine.
func checkTargetSource(ctx context.Context, c *cli.Env, bf *backupFlags, s config.Settings) error {
	remote := c.RemoteAddr()
	switch {
	case bf.from != "" || s.Backup.Target != "" && remote == "":
		return nil
	case s.Backup.Target != "":
		c.Note("Using the backup target that is configured on this machine, not that of %s.", remote)
		return nil
	case remote == "":
		return cli.UsageError("--from", "no backup target; pass a directory or bucket, or set backup.target in tradepost.yaml")
	}
	target := "the target"
	if schedule, err := masterSchedule(ctx, c); err == nil {
		target += " " + schedule.Target
	}
	return cli.UsageError("--from", "this command reads %s directly, not through %s; "+
		"run it on a master, or pass the target as this machine reaches it", target, remote)
}

func openBackupTarget(ctx context.Context, c *cli.Env, bf *backupFlags) (t *backup.Target, inv backup.Inventory, err error) {
	s, err := c.NodeSettings(bf.config, bf.dir)
	if err != nil {
		s, err = c.RunningSettings(bf.config, bf.dir)
	}
	if err != nil {
		return nil, inv, err
	}
	if err := checkTargetSource(ctx, c, bf, s); err != nil {
		return nil, inv, err
	}
	if t, err = backup.OpenAs(bf.rights(s), bf.override(s.Backup), allNetworks); err != nil {
		return nil, inv, err
	}
	ctx, cancel := cli.WithTimeout(ctx, c)
	defer cancel()
	inv, err = t.Inventory(ctx)
	return t, inv, err
}

// findBackup returns the backup named in args, or the latest backup if args is empty.
func findBackup(ctx context.Context, c *cli.Env, bf *backupFlags, args []string) (*backup.Target, backupset.Manifest, error) {
	t, inv, err := openBackupTarget(ctx, c, bf)
	if err != nil {
		return nil, backupset.Manifest{}, err
	}
	m, err := inv.Find(cmp.Or(args...))
	return t, m, err
}

// withUnpackedBackup decrypts the backup into bf.scratchDir, calls use, and deletes the decrypted files.
func withUnpackedBackup(
	ctx context.Context, c *cli.Env, bf *backupFlags, t *backup.Target, m backupset.Manifest,
	use func(*recovery.UnpackedBackup) error,
) error {
	if bf.identityFile == "" {
		return cli.UsageError("--recovery-key", "pass a file that contains the recovery key from the setup, or - to read it from standard input")
	}
	decryptionKeys, err := dirowner.With(dirowner.Admin, func() ([]byte, error) {
		return cli.ReadInput(c, bf.identityFile, maxIdentityFileBytes)
	})
	if err != nil {
		return err
	}
	c.Note("Downloading and verifying %s (%s).", m.Name, cli.FormatBytes(m.Size))
	u, err := recovery.Unpack(ctx, t, m, decryptionKeys, bf.scratchDir, config.Env{Now: c.Now})
	if err != nil {
		return err
	}
	if len(u.UnreadableKeys) > 0 {
		c.Note("Warning: cannot read the keys and erasures made after this backup (%s). If the recovery key was replaced, "+
			"put both keys in the file, one on each line.", strings.Join(u.UnreadableKeys, ", "))
	}
	return cmp.Or(use(u), u.Close())
}

type backupListOutput struct {
	cli.Listing[backupset.Manifest]
	Schedule *backupset.Schedule `json:"schedule,omitempty"` // nil unless a master was asked

	drills map[string]backupset.Drill // by cluster
}

func backupList(c *cli.Env) *cobra.Command {
	var bf backupFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the backups, with the schedule and the last error",
		Long: `List the backups of the master at --addr, newest first, followed by its schedule, the last
drill (test restore) and the last error. With --from or --config, or if the local master
does not respond, read the target directly and list everything in it.`,
		Example: `  tradepost backup list
  tradepost backup list --from 's3://backups/crm?endpoint=https://s3.example.com'`,
		Args: cli.WantArgs(),
	}
	bf.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if bf.from == "" && bf.config == "" {
			err := listMasterBackups(cmd.Context(), c)
			local, _ := c.NodeSettings("", "")
			if crm.CodeOf(err) != crm.CodeUnavailable || c.RemoteAddr() != "" || local.Backup.Target == "" {
				return err
			}
			c.Note("The master is not responding; reading the backup target of the local node.")
		}
		_, inv, err := openBackupTarget(cmd.Context(), c, &bf)
		if err != nil {
			return err
		}
		for _, name := range inv.Unreadable {
			c.Note("Skipping %s: it is corrupt or was created by another version of Tradepost.", name)
		}
		out := backupListOutput{Listing: cli.NewListing(inv.Backups), drills: inv.Drills}
		return c.Print(out, out.render)
	}
	return cmd
}

func masterSchedule(ctx context.Context, c *cli.Env) (backupset.Schedule, error) {
	cl, err := c.Client()
	if err != nil {
		return backupset.Schedule{}, err
	}
	return cl.Backups().Schedule(ctx)
}

func listMasterBackups(ctx context.Context, c *cli.Env) error {
	s, err := masterSchedule(ctx, c)
	if err != nil {
		return err
	}
	out := backupListOutput{cli.NewListing(s.Items), &s, map[string]backupset.Drill{s.Last.Cluster: s.Drill}}
	s.Items = nil // they are listed once
	return c.Print(out, out.render)
}

func (out backupListOutput) render(w io.Writer) {
	g := cli.NewGrid("created", "timeline", "rev", "size", "drill", "name")
	g.RightAligned, g.NoTruncate = []int{2, 3}, true
	for _, m := range out.Items {
		drill := "-"
		if out.drills[m.Cluster].Backup == m.Name {
			drill = "passed"
		}
		g.Add(formatCreated(m.CreatedAt, m.Stale), m.Timeline, m.Rev, cli.FormatBytes(m.Size), drill, m.Name)
	}
	g.Render(w)
	if out.Schedule != nil {
		fmt.Fprintln(w)
		backupScheduleGrid(*out.Schedule).Render(w)
	}
}

type backupVerifyOutput struct {
	backupset.Manifest
	Decrypted bool `json:"decrypted"` // whether the contents were decrypted and verified, in addition to the checksum
}

func backupVerify(c *cli.Env) *cobra.Command {
	var bf backupFlags
	cmd := &cobra.Command{
		Use:   "verify [NAME | FILE]",
		Short: "Verify the integrity of a backup",
		Long: `Read a backup and verify its checksum. NAME defaults to the latest backup. With
--recovery-key, also decrypt the backup and run all consistency checks on its data.
A FILE from "tradepost backup run" gets all checks without a key.`,
		Example: `  tradepost backup verify --from /var/backups/tradepost --recovery-key recovery.key`,
		Args:    cli.WantArgs("[NAME]"),
	}
	bf.register(cmd)
	cmd.Flags().StringVar(&bf.identityFile, "recovery-key", "", backupIdentityHelp)
	cmd.Flags().StringVar(&bf.scratchDir, "scratch", "", backupScratchHelp)
	announce := cmd.Flags().Bool("announce", false, announceHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if bf.from == "" && namesFile(args) {
			return verifySnapshot(cmd.Context(), c, args[0], *announce)
		}
		if *announce {
			return cli.UsageError("--announce", "pass a FILE; the masters announce the backups in a target themselves")
		}
		t, m, err := findBackup(cmd.Context(), c, &bf, args)
		if err != nil {
			return err
		}
		g := manifestGrid(m)
		if bf.identityFile == "" {
			g.Add("verified", "checksum only (pass --recovery-key to verify the contents)")
			err = t.Verify(cmd.Context(), m)
		} else {
			g.Add("verified", "decrypted; all consistency checks passed")
			err = withUnpackedBackup(cmd.Context(), c, &bf, t, m, func(u *recovery.UnpackedBackup) error { return u.VerifyFiles(cmd.Context()) })
		}
		if err != nil {
			return err
		}
		return c.Print(cli.NewDetail(backupVerifyOutput{m, bf.identityFile != ""}), g.Render)
	}
	return cmd
}

type drillOutput struct {
	backupset.Manifest
	recovery.DrillResult
	Seconds float64 `json:"seconds"`
}

func backupDrill(c *cli.Env) *cobra.Command {
	var bf backupFlags
	cmd := &cobra.Command{
		Use:   "drill [NAME] --recovery-key FILE",
		Short: "Test a backup by restoring it to a temporary cluster",
		Long: `Run a drill: a test restore that shows whether a backup is usable. NAME defaults to the
latest backup. The backup is restored to a temporary single-master cluster, which must
elect a leader, commit an edit, and report the same digest (checksum of the data) as the
backup for every territory. Every encrypted value must decrypt with the backup's keys.

The temporary master has no network access and is deleted afterward, so a drill is safe
to run next to the real cluster. It needs free disk space of twice the database size. A
successful drill is recorded in the target, and the masters report it in their metrics.`,
		Example: `  tradepost backup drill --from /var/backups/tradepost --recovery-key recovery.key`,
		Args:    cli.WantArgs("[NAME]"),
	}
	bf.register(cmd)
	cmd.Flags().StringVar(&bf.identityFile, "recovery-key", "", backupIdentityHelp)
	cmd.Flags().StringVar(&bf.scratchDir, "scratch", "", backupScratchHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, start := cmd.Context(), c.Now()
		t, m, err := findBackup(ctx, c, &bf, args)
		if err != nil {
			return err
		}
		return withUnpackedBackup(ctx, c, &bf, t, m, func(u *recovery.UnpackedBackup) error {
			result, err := u.Drill(ctx, config.Env{Now: c.Now})
			if err != nil {
				return err
			}
			if err := t.RecordDrill(ctx, m, c.Now()); err != nil {
				c.Note("The drill passed, but the result could not be recorded in the target: %v", err)
			}
			d := drillOutput{m, result, c.Now().Sub(start).Seconds()}
			return c.Print(cli.NewDetail(d), d.render)
		})
	}
	return cmd
}

func (d drillOutput) render(w io.Writer) {
	g := cli.NewGrid("territory", "records", "backup digest", "restored digest")
	g.RightAligned = []int{1}
	for _, r := range d.Territories {
		g.Add(r.Territory, r.Records, fmt.Sprintf("%.16s", r.BackupDigest), fmt.Sprintf("%.16s", r.RestoredDigest))
	}
	g.Render(w)
	fmt.Fprintf(w, "\nDrill passed in %.1f s: restored rev %d, committed a test edit, and all %d digests match.\n", d.Seconds, d.Rev, len(d.Territories))
	fmt.Fprintf(w, "Files decrypted and verified: %s\n", formatFileCount(d.FileCount))
	fmt.Fprintf(w, "Encrypted values decrypted: %d\n", d.DecryptedValues)
}

func backupRestore(c *cli.Env) *cobra.Command {
	var rf restoreFlags
	var bf backupFlags
	cmd := &cobra.Command{
		Use:   "restore [NAME | FILE]",
		Short: "Restore a cluster from a backup",
		Long: `Download a backup and restore its snapshot. NAME defaults to the latest backup. If --dir
does not contain a node, as on a new machine, it takes the node identity of the master
that created the backup. If its address is not that of a former master, add its URL to
"masters" in each branch's tradepost.yaml. A new directory makes no backups unless you pass
--resume-backups, so that a test restore leaves the target unchanged.
A FILE from "tradepost backup run" needs no recovery key, but a master's --dir.

` + restoreHelp,
		Example: `  tradepost backup restore --from /var/backups/tradepost --recovery-key recovery.key --url https://hq1.example.com
  tradepost backup restore before-upgrade.db`,
		Args: cli.WantArgs("[NAME]"),
	}
	rf.register(cmd)
	resume := cmd.Flags().Bool("resume-backups", false, "back up to --from, with the backup's interval and retention; not for a test restore")
	keysOnly := cmd.Flags().Bool("keys-only", false, "only add the backup's field encryption keys to a stopped master, and keep its data")
	bf.register(cmd)
	cmd.Flags().StringVar(&bf.identityFile, "recovery-key", "", backupIdentityHelp)
	cmd.MarkFlagsMutuallyExclusive("start", "keys-only")
	run := func(s config.Settings, args []string) error {
		resumeSchedule := *resume && s.Backup.Target == "" // a master with a target has its own schedule
		if *resume {
			if bf.from == "" || *keysOnly || rf.ignoreRunningMasters {
				return cli.UsageError("--resume-backups", "use it with --from, and without --keys-only and --%s", cli.IgnoreMastersFlag)
			}
			s.Backup = bf.override(s.Backup)
		}
		if bf.from == "" && !*keysOnly && namesFile(args) {
			return asDirOwner(s, func() error { return restoreFile(c, cmd, &rf, s, args[0]) })
		}
		bf.config, bf.dir, bf.scratchDir = rf.config, s.Dir, s.Dir
		t, m, err := findBackup(cmd.Context(), c, &bf, args)
		if err != nil {
			return err
		}
		restore := func(u *recovery.UnpackedBackup) error {
			if *keysOnly {
				if err := u.RestoreKeys(s.Dir); err != nil {
					return err
				}
				return cli.PrintDone(c, "restored", "the keys of "+m.Name)
			}
			if resumeSchedule {
				if s.Backup, err = u.ResumeSchedule(s.Backup); err != nil {
					return err
				}
			}
			if datadir.HasNode(s.Dir) {
				return confirmAndRestore(c, cmd, &rf, s, u.Snapshot, u.Restore, u.Keys)
			}
			// Run the checks before copying the node identity into s.Dir. Otherwise a refused restore would leave a
			// startable copy of a master that may still be running.
			unpacked := s
			unpacked.Dir = u.Dir
			if err := checkAndConfirmRestore(cmd.Context(), c, &rf, unpacked, u.Snapshot, u.Keys, s.Dir); err != nil {
				return err
			}
			if err := u.InstallIdentity(s.Dir); err != nil {
				return err
			}
			return restoreSnapshot(c, cmd, &rf, s, u.Restore)
		}
		return asDirOwner(s, func() error { return withUnpackedBackup(cmd.Context(), c, &bf, t, m, restore) })
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := rf.prepare(c, cmd)
		if err != nil {
			return err
		}
		if name, isHosted := host.OrgOfDir(s.Dir); isHosted && rf.start {
			return cli.UsageError("--start", "the host runs this master; omit the flag, and then run `tradepost org resume %s`", name)
		}
		if err := run(s, args); err != nil || !rf.start {
			return err
		}
		return rf.finish(cmd.Context(), c, s, false)
	}
	return cmd
}
