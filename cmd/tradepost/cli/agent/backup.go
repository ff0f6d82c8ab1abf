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
		Use: "backup", Short: "Encrypted backups in a directory or an S3 bucket",
		Long: `A backup is a snapshot and a master's identity, encrypted with age, in a directory
or an S3-compatible bucket. schedule and run ask the master at --addr. The others
go to the target themselves, and work when no master is left. See docs/backup.md.`,
	}, backupSchedule(c), backupRun(c), backupList(c), backupVerify(c), backupDrill(c), backupRestore(c))
}

func backupSchedule(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "schedule", Short: "Show when a master backs up, where to, and how that goes", Args: cli.Want(),
		Long: `Show the schedule of the master at --addr: the last backup and the next, the last
drill, and what has failed. The schedule is part of the master's settings:

  backup:
    target: /var/backups/tradepost   # or s3://bucket/prefix?endpoint=https://host
    recipients: [age1…]              # printed by: age-keygen -o backup.key
    every: 6h
    keep: {last: 4, daily: 7, weekly: 4, monthly: 0}

To change it, edit that master's settings file and run tradepost node restart NODE.`,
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
				fmt.Fprintln(w, "\nTo change it, edit `backup:` in this master's settings and run `tradepost node restart NODE`.")
			})
		},
	}
}

func backupScheduleGrid(s backupset.Schedule) *cli.Grid {
	g := cli.Columns("what", "state")
	g.Whole = true
	g.Add("target", s.Target)
	g.Add("every", time.Duration(s.EverySeconds)*time.Second)
	g.Add("keeps", s.Keep)
	g.Add("encrypted for", strings.Join(s.Recipients, ", "))
	if s.Backups == 0 {
		g.Add("backups", "none yet")
	} else {
		g.Add("backups", fmt.Sprintf("%d, back to %s", s.Backups, inUTC(s.Oldest)))
		g.Add("last", fmt.Sprintf("%s, rev %d, %s, by node %d", inUTC(s.Last.Taken), s.Last.Rev, cli.Size(s.Last.Size), s.Last.Node))
	}
	g.Add("next", inUTC(s.Next))
	if s.Drill.At.IsZero() {
		g.Add("last drill", "never: run tradepost backup drill")
	} else {
		g.Add("last drill", inUTC(s.Drill.At)+", passed by "+s.Drill.Backup)
	}
	if s.Failure != nil {
		g.Add("failed", inUTC(s.Failure.At)+": "+s.Failure.Error)
	}
	return g
}

func backupRun(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "run", Short: "Have a master make a backup now", Args: cli.Want(),
		Long: `Have the master at --addr do now what it does on schedule: take a snapshot, check
it, encrypt it, write it to the target, read it back, announce it to the branches,
and remove the backups that have expired. The command waits for all of that.`,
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
				c.Note("The backup is good, but: %s", made.Warning)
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
	g := cli.Columns("what", "state")
	g.Whole = true
	g.Add("backup", m.Name)
	g.Add("holds", fmt.Sprintf("rev %d of timeline %d", m.Rev, m.Timeline))
	g.Add("taken", inUTC(m.Taken))
	g.Add("size", cli.Size(m.Size))
	return g
}

// backupFlags say where backups are, and what opens them.
type backupFlags struct {
	config, from, credentials string
	identity, scratch         string
}

func (bf *backupFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	if f.Lookup("config") == nil {
		f.StringVar(&bf.config, "config", "", "YAML file of a master's settings (default: $TRADEPOST_CONFIG, or none)")
	}
	f.StringVar(&bf.from, "from", "", "directory, or s3://bucket/prefix?endpoint=URL&region=NAME (default: backup.target of --config)")
	f.StringVar(&bf.credentials, "credentials-file", "", "keys for S3, as in ~/.aws/credentials (default: backup.credentials_file of --config, or the AWS_ variables)")
}

const (
	backupIdentityHelp = "file with a private key, as age-keygen has written it; - for standard input"
	backupScratchHelp  = "directory in which the backup lies decrypted meanwhile (default: $TMPDIR)"
	maxAgeIdentity     = 64 << 10 // bytes
)

// everyNetwork lets the command line call whatever its user names.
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
		return nil, inv, cli.Usage("--from", "name the directory or bucket of the backups, or with --config the settings that do")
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

// findBackup returns the backup that args name, or the latest.
func findBackup(ctx context.Context, c *cli.Env, bf *backupFlags, args []string) (*backup.Target, backupset.Manifest, error) {
	t, inv, err := backupInventory(ctx, c, bf)
	if err != nil {
		return nil, backupset.Manifest{}, err
	}
	m, err := inv.Find(cmp.Or(args...))
	return t, m, err
}

// withUnpacked calls use while the backup lies decrypted in bf.scratch.
func withUnpacked(ctx context.Context, c *cli.Env, bf *backupFlags, t *backup.Target, m backupset.Manifest, use func(*recovery.Unpacked) error) error {
	if bf.identity == "" {
		return cli.Usage("--identity", "name the file with the private key of %s", strings.Join(m.Recipients, " or "))
	}
	identities, err := cli.Input(c, bf.identity, maxAgeIdentity)
	if err != nil {
		return err
	}
	c.Note("Fetching and checking %s (%s).", m.Name, cli.Size(m.Size))
	u, err := recovery.Unpack(ctx, t, m, identities, bf.scratch, config.Env{Now: c.Now})
	if err != nil {
		return err
	}
	return cmp.Or(use(u), u.Close())
}

func backupList(c *cli.Env) *cobra.Command {
	var bf backupFlags
	cmd := &cobra.Command{
		Use: "list", Short: "List the backups of a target, newest first", Args: cli.Want(),
		Example: `  tradepost backup list --config /etc/tradepost/tradepost.yaml
  tradepost backup list --from 's3://backups/crm?endpoint=https://s3.example.com'`,
	}
	bf.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		_, inv, err := backupInventory(cmd.Context(), c, &bf)
		if err != nil {
			return err
		}
		for _, name := range inv.Unreadable {
			c.Note("%s is left out: it is damaged, or of a newer tradepost.", name)
		}
		g := cli.Columns("taken", "timeline", "rev", "size", "drill", "name")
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
	Decrypted bool `json:"decrypted"` // and its data checked whole
}

func backupVerify(c *cli.Env) *cobra.Command {
	var bf backupFlags
	cmd := &cobra.Command{
		Use: "verify [NAME]", Short: "Check that a backup is intact", Args: cli.Want("[NAME]"),
		Long: `Read a backup, the latest unless one is named, and compare its checksum. With
--identity it is also decrypted, and every invariant of its data is checked.`,
		Example: `  tradepost backup verify --from /var/backups/tradepost --identity backup.key`,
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
			g.Add("checked", "its checksum; --identity checks what is in it")
			err = t.Verify(cmd.Context(), m)
		} else {
			g.Add("checked", "decrypted and whole: every invariant holds")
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
		Use: "drill [NAME] --identity FILE", Short: "Restore a backup into a scratch cluster and compare digests", Args: cli.Want("[NAME]"),
		Long: `Prove that a backup, the latest unless one is named, brings the cluster back: it is
restored into a scratch cluster of one master, which must elect itself, decide an
edit, and serve every territory with the digest that it has in the backup.

The scratch master has no network and is removed afterwards, so a drill is safe
beside the real cluster. It needs room for the database twice. A drill that has
passed is recorded in the target, where the masters find it for their metrics.`,
		Example: `  tradepost backup drill --from /var/backups/tradepost --identity backup.key`,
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
				c.Note("The drill has passed, but the masters will not know: %v", err)
			}
			d := drillText{m, rows, c.Now().Sub(began).Seconds()}
			return c.Print(cli.One(d), d.render)
		})
	}
	return cmd
}

func (d drillText) render(w io.Writer) {
	g := cli.Columns("territory", "records", "digest in backup", "digest restored")
	g.Right = []int{1}
	for _, r := range d.Territories {
		g.Add(r.Territory, r.Records, fmt.Sprintf("%.16s", r.Backup), fmt.Sprintf("%.16s", r.Restored))
	}
	g.Render(w)
	fmt.Fprintf(w, "\nPassed in %.1f s: rev %d was restored, the scratch cluster decided an edit, and all %d digests are equal.\n", d.Seconds, d.Rev, len(d.Territories))
}

func backupRestore(c *cli.Env) *cobra.Command {
	var rf restoreFlags
	var bf backupFlags
	cmd := &cobra.Command{
		Use: "restore [NAME] --identity FILE", Short: "Begin a cluster anew from a backup", Args: cli.Want("[NAME]"),
		Long: `Fetch a backup, the latest unless one is named, and restore its snapshot. If --dir
holds no node, as on a new machine, it becomes that of the master that made the
backup; it must then be reached at an address that one of the masters had.

` + restoreHelp,
		Example: `  tradepost backup restore --config /etc/tradepost/tradepost.yaml --identity backup.key`,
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
			// A refusal must not leave the identity of a living master where it could be run.
			unpacked := s
			unpacked.Dir = u.Dir
			if err := mayRestore(cmd.Context(), c, &rf, unpacked, u.Snapshot, s.Dir); err != nil {
				return err
			}
			if err := u.GiveIdentity(s.Dir); err != nil {
				return err
			}
			c.Note("A backup holds no keys of sealed fields: bring them back with `tradepost key import` before the master runs.")
			return restoreSnapshot(c, cmd, &rf, s, u.Snapshot)
		})
	}
	return cmd
}
