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
	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

func backupCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{
		Use:   "backup",
		Short: "Manage encrypted backups in a directory or S3 bucket",
		Long: `Manage backups. A backup contains a snapshot and a master's identity. It is encrypted
with age and stored in a backup target: a directory or an S3-compatible bucket.

The schedule and run commands contact the master at --addr. The other commands access
the target directly, so they work even if every master is lost. See docs/backup.md.`,
	}, backupSchedule(c), backupRun(c), backupList(c), backupVerify(c), backupDrill(c), backupRestore(c))
}

func backupSchedule(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "schedule",
		Short: "Show a master's backup schedule and status",
		Long: `Show the backup schedule of the master at --addr, with the last and next backup, the
last drill and the last error. The schedule is set in the master's config file:

  backup:
    target: /var/backups/tradepost   # or s3://bucket/prefix?endpoint=https://host
    recipients: [age1…]              # printed by: age-keygen -o backup.key
    every: 6h
    keep: {last: 4, daily: 7, weekly: 4, monthly: 0}

To change it, edit that file and run "tradepost node restart NODE".`,
		Example: `  tradepost backup schedule`,
		Args:    cli.Want(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			s, err := api.BackupSchedule(cmd.Context())
			if err != nil {
				return err
			}
			return c.Print(cli.One(s), func(w io.Writer) {
				backupScheduleGrid(s).Render(w)
				fmt.Fprintln(w, "\nTo change the schedule, edit `backup:` in this master's config file and run `tradepost node restart NODE`.")
			})
		},
	}
}

func backupScheduleGrid(s backupset.Schedule) *cli.Grid {
	g := cli.Columns("field", "value")
	g.Whole = true
	g.Add("target", s.Target)
	g.Add("interval", time.Duration(s.EverySeconds)*time.Second)
	g.Add("retention", s.Keep)
	g.Add("recipients", strings.Join(s.Recipients, ", "))
	if s.Backups == 0 {
		g.Add("backups", "none yet")
	} else {
		g.Add("backups", fmt.Sprintf("%d, oldest from %s", s.Backups, inUTC(s.Oldest)))
		g.Add("last backup", fmt.Sprintf("%s, rev %d, %s, by node %d", inUTC(s.Last.Taken), s.Last.Rev, cli.Size(s.Last.Size), s.Last.Node))
	}
	g.Add("next backup", inUTC(s.Next))
	if s.Drill.At.IsZero() {
		g.Add("last drill", "never (run tradepost backup drill)")
	} else {
		g.Add("last drill", inUTC(s.Drill.At)+", passed with backup "+s.Drill.Backup)
	}
	if s.Failure != nil {
		g.Add("last error", inUTC(s.Failure.At)+": "+s.Failure.Error)
	}
	return g
}

func backupRun(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "run",
		Short: "Create a backup now",
		Long: `Run the scheduled backup of the master at --addr now, and wait for it to finish. The
master takes a snapshot, verifies and encrypts it, writes it to the target and reads it
back. It then announces the backup to the replicas and deletes expired backups.`,
		Example: `  tradepost backup run`,
		Args:    cli.Want(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			made, err := withoutTimeout(api).RunBackup(cmd.Context())
			if err != nil {
				return err
			}
			if made.Warning != "" {
				c.Note("Backup succeeded with a warning: %s", made.Warning)
			}
			g := manifestGrid(made.Manifest)
			g.Add("target", made.Target)
			for _, name := range made.Removed {
				g.Add("expired", name)
			}
			return c.Print(cli.One(made), g.Render)
		},
	}
}

func manifestGrid(m backupset.Manifest) *cli.Grid {
	g := cli.Columns("field", "value")
	g.Whole = true
	g.Add("backup", m.Name)
	g.Add("position", fmt.Sprintf("rev %d of timeline %d", m.Rev, m.Timeline))
	g.Add("created", inUTC(m.Taken))
	g.Add("size", cli.Size(m.Size))
	return g
}

// backupFlags locate the backup target and the key that decrypts its backups.
type backupFlags struct {
	config, from, credentials string
	identity, scratch         string
}

func (bf *backupFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	if f.Lookup("config") == nil {
		f.StringVar(&bf.config, "config", "", "config file of a master (default: $TRADEPOST_CONFIG)")
	}
	f.StringVar(&bf.from, "from", "", "backup target: a directory or s3://bucket/prefix?endpoint=URL&region=NAME (default: backup.target in --config)")
	f.StringVar(&bf.credentials, "credentials-file", "", "S3 credentials file in the format of ~/.aws/credentials (default: backup.credentials_file in --config, or the AWS_* variables)")
}

const (
	backupIdentityHelp = "private key file created by age-keygen, or - for standard input"
	backupScratchHelp  = "temporary directory for the decrypted backup (default: $TMPDIR)"
	maxAgeIdentity     = 64 << 10 // bytes
)

// allNetworks is an allowlist that lets the CLI connect to any endpoint that the user specifies.
var everyNetwork = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

func backupInventory(ctx context.Context, c *cli.Env, bf *backupFlags) (t *backup.Target, inv backup.Inventory, err error) {
	s := config.Default()
	if path, _ := c.Lookup("TRADEPOST_CONFIG"); cmp.Or(bf.config, path) != "" {
		if err := s.LoadFile(cmp.Or(bf.config, path)); err != nil {
			return nil, inv, err
		}
	}
	at := backup.Settings{Target: cmp.Or(bf.from, s.Backup.Target), CredentialsFile: cmp.Or(bf.credentials, s.Backup.CredentialsFile)}
	if at.Target == "" {
		return nil, inv, cli.Usage("--from", "no backup target; pass a directory or bucket, or pass --config with a file that sets backup.target")
	}
	if abs, err := filepath.Abs(at.Target); err == nil && !strings.Contains(at.Target, "://") {
		at.Target = abs
	}
	if t, err = backup.Open(at, everyNetwork); err != nil {
		return nil, inv, err
	}
	ctx, cancel := cli.Deadline(ctx, c)
	defer cancel()
	inv, err = t.Inventory(ctx)
	return t, inv, err
}

// findBackup returns the backup named in args, or the latest backup if args is empty.
func findBackup(ctx context.Context, c *cli.Env, bf *backupFlags, args []string) (*backup.Target, backupset.Manifest, error) {
	t, inv, err := backupInventory(ctx, c, bf)
	if err != nil {
		return nil, backupset.Manifest{}, err
	}
	m, err := inv.Find(cmp.Or(args...))
	return t, m, err
}

// withUnpacked decrypts the backup into bf.scratch, calls use, and deletes the decrypted files.
func withUnpacked(ctx context.Context, c *cli.Env, bf *backupFlags, t *backup.Target, m backupset.Manifest, use func(*recovery.Unpacked) error) error {
	if bf.identity == "" {
		return cli.Usage("--identity", "pass the file that contains the private key for %s", strings.Join(m.Recipients, " or "))
	}
	identities, err := cli.Input(c, bf.identity, maxAgeIdentity)
	if err != nil {
		return err
	}
	c.Note("Downloading and verifying %s (%s).", m.Name, cli.Size(m.Size))
	u, err := recovery.Unpack(ctx, t, m, identities, bf.scratch, config.Env{Now: c.Now})
	if err != nil {
		return err
	}
	return cmp.Or(use(u), u.Close())
}

func backupList(c *cli.Env) *cobra.Command {
	var bf backupFlags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the backups in a target, newest first",
		Example: `  tradepost backup list --config /etc/tradepost/tradepost.yaml
  tradepost backup list --from 's3://backups/crm?endpoint=https://s3.example.com'`,
		Args: cli.Want(),
	}
	bf.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		_, inv, err := backupInventory(cmd.Context(), c, &bf)
		if err != nil {
			return err
		}
		for _, name := range inv.Unreadable {
			c.Note("Skipping %s: it is corrupt or was created by a newer version of Tradepost.", name)
		}
		g := cli.Columns("created", "timeline", "rev", "size", "drill", "name")
		g.Right, g.Whole = []int{2, 3}, true
		for _, m := range inv.Backups {
			drill := "-"
			if inv.Drills[m.Cluster].Backup == m.Name {
				drill = "passed"
			}
			g.Add(inUTC(m.Taken), m.Timeline, m.Rev, cli.Size(m.Size), drill, m.Name)
		}
		return c.Print(cli.List(inv.Backups), g.Render)
	}
	return cmd
}

type backupVerifiedText struct {
	backupset.Manifest
	Decrypted bool `json:"decrypted"` // if true, the data was fully verified too
}

func backupVerify(c *cli.Env) *cobra.Command {
	var bf backupFlags
	cmd := &cobra.Command{
		Use:   "verify [NAME]",
		Short: "Verify the integrity of a backup",
		Long: `Read a backup and verify its checksum. NAME defaults to the latest backup. With
--identity, also decrypt the backup and run all consistency checks on its data.`,
		Example: `  tradepost backup verify --from /var/backups/tradepost --identity backup.key`,
		Args:    cli.Want("[NAME]"),
	}
	bf.register(cmd)
	cmd.Flags().StringVar(&bf.identity, "identity", "", backupIdentityHelp)
	cmd.Flags().StringVar(&bf.scratch, "scratch", "", backupScratchHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t, m, err := findBackup(cmd.Context(), c, &bf, args)
		if err != nil {
			return err
		}
		g := manifestGrid(m)
		if bf.identity == "" {
			g.Add("verified", "checksum only (pass --identity to verify the contents)")
			err = t.Verify(cmd.Context(), m)
		} else {
			g.Add("verified", "decrypted; all consistency checks passed")
			err = withUnpacked(cmd.Context(), c, &bf, t, m, func(*recovery.Unpacked) error { return nil })
		}
		if err != nil {
			return err
		}
		return c.Print(cli.One(backupVerifiedText{m, bf.identity != ""}), g.Render)
	}
	return cmd
}

type drillText struct {
	backupset.Manifest
	Territories []recovery.DrillRow `json:"territories"`
	Seconds     float64             `json:"seconds"`
}

func backupDrill(c *cli.Env) *cobra.Command {
	var bf backupFlags
	cmd := &cobra.Command{
		Use:   "drill [NAME] --identity FILE",
		Short: "Test a backup by restoring it to a temporary cluster",
		Long: `Test that a backup can be restored. NAME defaults to the latest backup. The backup is
restored to a temporary single-master cluster, which must elect a leader, commit an
edit, and report the same digest as the backup for every territory.

The temporary master has no network access and is deleted afterward, so a drill is safe
to run next to the real cluster. It needs free disk space of twice the database size. A
successful drill is recorded in the target, and the masters report it in their metrics.`,
		Example: `  tradepost backup drill --from /var/backups/tradepost --identity backup.key`,
		Args:    cli.Want("[NAME]"),
	}
	bf.register(cmd)
	cmd.Flags().StringVar(&bf.identity, "identity", "", backupIdentityHelp)
	cmd.Flags().StringVar(&bf.scratch, "scratch", "", backupScratchHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, began := cmd.Context(), c.Now()
		t, m, err := findBackup(ctx, c, &bf, args)
		if err != nil {
			return err
		}
		return withUnpacked(ctx, c, &bf, t, m, func(u *recovery.Unpacked) error {
			rows, err := u.Drill(ctx, config.Env{Now: c.Now})
			if err != nil {
				return err
			}
			if err := t.RecordDrill(ctx, m, c.Now()); err != nil {
				c.Note("The drill passed, but the result could not be recorded in the target: %v", err)
			}
			d := drillText{m, rows, c.Now().Sub(began).Seconds()}
			return c.Print(cli.One(d), d.render)
		})
	}
	return cmd
}

func (d drillText) render(w io.Writer) {
	g := cli.Columns("territory", "records", "backup digest", "restored digest")
	g.Right = []int{1}
	for _, r := range d.Territories {
		g.Add(r.Territory, r.Records, fmt.Sprintf("%.16s", r.Backup), fmt.Sprintf("%.16s", r.Restored))
	}
	g.Render(w)
	fmt.Fprintf(w, "\nDrill passed in %.1f s: restored rev %d, committed a test edit, and all %d digests match.\n", d.Seconds, d.Rev, len(d.Territories))
}

func backupRestore(c *cli.Env) *cobra.Command {
	var rf restoreFlags
	var bf backupFlags
	cmd := &cobra.Command{
		Use:   "restore [NAME] --identity FILE",
		Short: "Restore a cluster from a backup",
		Long: `Download a backup and restore its snapshot. NAME defaults to the latest backup. If --dir
does not contain a node, as on a new machine, it takes the identity of the master that
created the backup. It must then be reachable at the address of one of the former
masters.

` + restoreHelp,
		Example: `  tradepost backup restore --config /etc/tradepost/tradepost.yaml --identity backup.key`,
		Args:    cli.Want("[NAME]"),
	}
	rf.register(cmd)
	bf.register(cmd)
	cmd.Flags().StringVar(&bf.identity, "identity", "", backupIdentityHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := settings(c, &rf.settingsFlags, cmd.Flags())
		if err != nil {
			return err
		}
		bf.config, bf.scratch = rf.config, s.Dir
		t, m, err := findBackup(cmd.Context(), c, &bf, args)
		if err != nil {
			return err
		}
		return withUnpacked(cmd.Context(), c, &bf, t, m, func(u *recovery.Unpacked) error {
			if datadir.Exists(s.Dir) {
				return restoreInPlace(c, cmd, &rf, s, u.Snapshot)
			}
			// Check before copying the identity into s.Dir. Otherwise a refused restore would leave a startable copy
			// of a master that may still be running.
			unpacked := s
			unpacked.Dir = u.Dir
			if err := mayRestore(cmd.Context(), c, &rf, unpacked, u.Snapshot, s.Dir); err != nil {
				return err
			}
			if err := u.GiveIdentity(s.Dir); err != nil {
				return err
			}
			c.Note("Backups do not contain field encryption keys. Restore them with `tradepost operator key import` before you start the master.")
			return restoreSnapshot(c, cmd, &rf, s, u.Snapshot)
		})
	}
	return cmd
}
