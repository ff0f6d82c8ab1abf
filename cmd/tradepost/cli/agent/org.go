package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/cluster"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/host/transfer"
)

func orgCommand(c *cli.Env) *cobra.Command {
	org := cli.CommandGroup(&cobra.Command{Use: "org", Short: "Host and manage many organizations",
		Long: `Run a host, and manage its organizations. That needs the host's own address and the
admin.token in its directory. See docs/operations/hosting.md.`},
		orgServe(c), orgCreate(c), orgList(c), orgEdit(c), orgInvite(c), orgReplicate(c), orgExport(c), orgDelete(c),
		orgAction(c, "suspend", "Stop serving an organization, and keep its data", "suspended", client.Orgs.Suspend),
		orgAction(c, "resume", "Serve a suspended or failed organization again, or cancel its move", "resumed", client.Orgs.Resume),
		cli.CommandGroup(&cobra.Command{Use: "move", Short: "Move an organization between a host and its own server"}, orgMoveOut(c), orgMoveIn(c)))
	addHostConfigFlag(c, org)
	return org
}

// addHostConfigFlag adds --config to each command below cmd that does not define its own.
func addHostConfigFlag(c *cli.Env, cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		addHostConfigFlag(c, sub)
	}
	if !cmd.HasSubCommands() && cmd.Flags().Lookup("config") == nil {
		cmd.Flags().StringVar(&c.HostConfig, "config", "", "config file of the host (default: $TRADEPOST_CONFIG)")
	}
}

// withOrg returns a RunE function for a command whose first argument is an organization.
func withOrg(c *cli.Env, do func(ctx context.Context, host *client.Client, name string, rest []string) error) func(*cobra.Command, []string) error {
	return cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		if err := api.ValidateOrgName(args[0]); err != nil {
			return err
		}
		return do(ctx, cl, args[0], args[1:])
	})
}

// orgChangeFlags registers the flags for an organization's settings. A flag that is not given leaves its field nil.
func orgChangeFlags(f *pflag.FlagSet, change *api.OrgChange) {
	for _, quota := range []struct {
		field      **int
		name, help string
	}{
		{&change.Users, "users", "active users with a role"},
		{&change.StorageMB, "storage-mb", "MiB of records, history and attachments"},
		{&change.RequestsPerSecond, "requests-per-second", "HTTP requests per second"},
		{&change.Jobs, "jobs", "open imports, and of background jobs that run at once"},
	} {
		f.Func(quota.name, "maximum `number` of "+quota.help+"; 0 means no limit", func(text string) error {
			n, err := strconv.Atoi(text)
			if *quota.field = &n; err != nil {
				return errors.New("use a whole number")
			}
			return nil
		})
	}
}

func optionalString(f *pflag.FlagSet, field **string, name, help string) {
	f.Func(name, help, func(text string) error {
		*field = &text
		return nil
	})
}

func orgCreate(c *cli.Env) *cobra.Command {
	var in api.NewOrg
	cmd := &cobra.Command{Use: "create NAME --admin EMAIL", Short: "Create an organization and a setup link for its first admin", Args: cli.WantArgs("NAME"),
		Long:    `Create an organization. NAME becomes its subdomain. Quotas default to the host's settings.`,
		Example: `  tradepost org create acme --admin ana@example.com --users 25`,
		RunE: withOrg(c, func(ctx context.Context, host *client.Client, name string, _ []string) error {
			if in.Name = name; in.Admin == "" {
				return cli.UsageError("--admin", "give the email address of the first admin")
			}
			created, err := host.Orgs().Create(ctx, in)
			if err != nil {
				return err
			}
			c.Note("Created %s at %s", name, created.URL)
			return printInvitation(c, created)
		})}
	cmd.Flags().StringVar(&in.Admin, "admin", "", "email address of the first admin")
	orgChangeFlags(cmd.Flags(), &in.OrgChange)
	return cmd
}

func printInvitation(c *cli.Env, in api.OrgInvitation) error {
	if in.RecoveryKey != "" {
		c.Note("Recovery key: %s", in.RecoveryKey)
		c.Note(cli.RecoveryKeyAdvice)
	}
	c.Note("Send this link to the admin. It works once, until %s.", in.ExpiresAt.In(c.Location()).Format("2006-01-02 15:04 MST"))
	return c.Print(cli.NewDetail(in), func(w io.Writer) { fmt.Fprintln(w, in.Link) })
}

func orgInvite(c *cli.Env) *cobra.Command {
	var email string
	cmd := &cobra.Command{Use: "invite NAME", Short: "Create a new invitation link for an organization's admin", Args: cli.WantArgs("NAME"),
		Long: `Create a link that sets an admin's password, even if the admin already has one. The
organization's audit log records this. If it has no users yet, this creates a new setup link.`,
		Example: `  tradepost org invite acme`,
		RunE: withOrg(c, func(ctx context.Context, host *client.Client, name string, _ []string) error {
			in, err := host.Orgs().Invite(ctx, name, email)
			if err != nil {
				return err
			}
			return printInvitation(c, in)
		})}
	cmd.Flags().StringVar(&email, "admin", "", "email address of the admin (default: the first admin)")
	return cmd
}

func orgList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List organizations with their state and usage", Args: cli.WantArgs(), Example: `  tradepost org list`,
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			orgs, err := cl.Orgs().List(ctx)
			if err != nil {
				return err
			}
			g := cli.NewGrid("name", "state", "open", "users", "storage", "masters", "url", "note")
			g.NoTruncate = true
			for _, o := range orgs {
				users, storage := cli.FormatOrgUsage(o.Usage, o.Quota)
				g.Add(o.Name, string(o.State), o.Open, users, storage, o.Usage.Masters, o.URL, cluster.OrgNote(o))
			}
			return c.Print(cli.NewListing(orgs), g.Render)
		})}
}

// orgAction returns a command that changes an organization at one host.
func orgAction(c *cli.Env, verb, short, done string, do func(client.Orgs, context.Context, string) (api.Org, error)) *cobra.Command {
	return &cobra.Command{Use: verb + " NAME", Short: short, Args: cli.WantArgs("NAME"), Example: "  tradepost org " + verb + " acme",
		RunE: withOrg(c, func(ctx context.Context, host *client.Client, name string, _ []string) error {
			org, err := do(host.Orgs(), ctx, name)
			if err != nil {
				return err
			}
			if org.Usage.Masters > 1 && org.State != api.OrgFailed {
				c.Note("This changed only this host. The organization also has masters at other hosts.")
			}
			return c.Print(cli.NewDetail(org), func(w io.Writer) { fmt.Fprintln(w, done, name) })
		})}
}

func orgEdit(c *cli.Env) *cobra.Command {
	var change api.OrgChange
	edit := func(orgs client.Orgs, ctx context.Context, name string) (api.Org, error) {
		if change == (api.OrgChange{}) {
			return api.Org{}, cli.UsageError("", "nothing to change; give a flag such as --users")
		}
		return orgs.Edit(ctx, name, change)
	}
	cmd := orgAction(c, "edit", "Change an organization's quotas or company name, and restart it", "changed", edit)
	cmd.Example += " --users 50 --storage-mb 20480"
	orgChangeFlags(cmd.Flags(), &change)
	optionalString(cmd.Flags(), &change.MovedSync, "moved-sync", "after a move: sync `address` to forward replicas to")
	optionalString(cmd.Flags(), &change.MovedURL, "moved-url", "after a move: `URL` to redirect browsers to")
	return cmd
}

func orgDelete(c *cli.Env) *cobra.Command {
	confirmAndDelete := func(orgs client.Orgs, ctx context.Context, name string) (api.Org, error) {
		if err := c.Confirm("permanently delete all data and keys of " + name + " at this host"); err != nil {
			return api.Org{}, err
		}
		return orgs.Delete(ctx, name)
	}
	cmd := orgAction(c, "delete", "Delete a suspended, failed or moved organization", "deleted", confirmAndDelete)
	cmd.Long = `Delete an organization's data and keys at this host. Suspend it first. Its backups are kept.`
	return cmd
}

func orgReplicate(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "replicate NAME CONTEXT...",
		Short: "Run an organization at further hosts, for high availability",
		Args:  cli.WantArgs("NAME", "CONTEXT..."),
		Long: `Add a master of the organization at each host, given as a saved context. With three hosts,
it survives the loss of one. With two, it stops if either is lost.`,
		Example: `  tradepost org replicate acme host-2 host-3`,
		RunE: withOrg(c, func(ctx context.Context, host *client.Client, name string, hosts []string) error {
			var targets []client.Orgs
			for _, other := range hosts {
				cl, err := (&cli.Env{Process: c.Process, Context: other, Timeout: c.Timeout}).Client()
				if err != nil {
					return err
				}
				if _, err := cl.Orgs().Get(ctx, name); crm.CodeOf(err) != api.CodeOrgNotFound { // fail before any host has joined
					message := "this host already has " + name +
						"; leave it out or, if its master was removed, delete the organization there"
					return cmp.Or[error](err, &crm.Error{Code: crm.CodeExists, Item: other, Message: message})
				}
				cl.HTTP.Timeout = 0
				targets = append(targets, cl.Orgs())
			}
			for i, target := range targets {
				c.Note("Adding a master at %s", hosts[i])
				if _, err := host.Orgs().Replicate(ctx, name, target); err != nil {
					return err
				}
			}
			return cli.PrintDone(c, "replicated", name)
		})}
}

func orgExport(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "export NAME FILE", Short: "Save a complete copy of an organization", Args: cli.WantArgs("NAME", "FILE"),
		Long: `Save a tar.gz archive with the organization's records, history, users, attachments, audit
log and keys. The file is not encrypted. Requests wait while the host writes it.

To use the copy, suspend the organization, extract the archive into an empty directory,
and restore its snapshot.db there with "tradepost backup restore".`,
		Example: `  tradepost org export acme acme.tar.gz`,
		RunE: withOrg(c, func(ctx context.Context, host *client.Client, name string, args []string) error {
			if datadir.PathExists(args[0]) {
				return &crm.Error{Code: crm.CodeExists, Op: "export", Item: args[0], Message: "the file already exists; choose another name"}
			}
			if org, err := host.Orgs().Get(ctx, name); err != nil {
				return err
			} else if org.State == api.OrgMoved {
				c.Note("Warning: %s has moved. This copy lacks all edits since the move.", name)
			}
			host.HTTP.Timeout = 0
			archive, err := host.Orgs().Export(ctx, name)
			if err != nil {
				return err
			}
			defer archive.Close()
			f, err := c.Create(args[0])
			if err != nil {
				return cli.LocalError("export", args[0], err)
			}
			_, err = io.Copy(f, archive)
			if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
				return errors.Join(cli.LocalError("export", args[0], err), c.Remove(args[0]))
			}
			return cli.PrintDone(c, "exported", name)
		})}
}

// settingsToSetAgain lists what stops working if a move leaves its setting behind.
const settingsToSetAgain = `  backup.target   without it, there are no backups
  egress_allow    without it, mail servers and webhooks at private addresses are refused
  sign_in         without it, there is no single sign-on
An organization that used the host's mail server needs its own, under Settings > Outgoing email.`

func orgMoveOut(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	cmd := &cobra.Command{
		Use:   "out NAME --dir DIR --sync ADDRESS",
		Short: "Move an organization from the host into a data directory on this machine",
		Args:  cli.WantArgs("NAME"),
		Long: `Stop the organization and download its data directory. Give the new master's addresses
as for "tradepost init". The host then forwards replicas to its sync address, and
redirects browsers to --url. If the move is interrupted, repeat the command.`,
		Example: `  tradepost org move out acme --dir /var/lib/tradepost --sync 203.0.113.7:7400`}
	sf.registerSettings(cmd, func(name string) bool { return name == "dir" || slices.Contains(addressFlags, name) })
	cmd.RunE = withOrg(c, func(ctx context.Context, host *client.Client, name string, _ []string) error {
		if !cmd.Flags().Changed("dir") {
			return cli.UsageError("--dir", "give an empty directory for the master")
		}
		if !cmd.Flags().Changed("sync") && !cmd.Flags().Changed("advertise-sync") {
			return cli.UsageError("--sync", "give the address at which replicas will reach the new master, such as 203.0.113.7:7400")
		}
		// --config and the environment select the host, whose settings must not become the new master's.
		flagsOnly := &cli.Env{Process: &cli.Process{LookupEnv: func(string) (string, bool) { return "", false }}}
		s, err := loadSettings(flagsOnly, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		host.HTTP.Timeout = 0
		org, err := transfer.Out(ctx, host, name, s)
		if err != nil {
			return err
		}
		c.Note("Warning: the host's settings are not copied. Set those that the organization needs in %s:", s.Path(config.FileName))
		for line := range strings.SplitSeq(settingsToSetAgain, "\n") {
			c.Note("%s", line)
		}
		c.Note("The host forwards replicas to %s. Start the master on its server, and then run `tradepost doctor` there:", org.Move.Sync)
		c.Note("  %s", startCommandLine(c, s))
		return c.Print(cli.NewDetail(org), func(w io.Writer) { fmt.Fprintln(w, "moved", name, "to the directory", s.Dir) })
	})
	return cmd
}

func orgMoveIn(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "in NAME --dir DIR", Short: "Move a stopped master on this machine to the host", Args: cli.WantArgs("NAME"),
		Long: `Upload the data directory of a cluster's only master, which must be stopped. The directory
is kept, but can no longer be started. If the move is interrupted, repeat the command.`,
		Example: `  tradepost org move in acme --dir /var/lib/tradepost`}
	dir := cmd.Flags().String("dir", "", "data directory of the master")
	cmd.RunE = withOrg(c, func(ctx context.Context, host *client.Client, name string, _ []string) error {
		if *dir == "" {
			return cli.UsageError("--dir", "give the data directory of the master")
		}
		host.HTTP.Timeout = 0
		org, err := transfer.In(ctx, host, name, *dir)
		if err != nil {
			return err
		}
		c.Note("Warning: the master's %s is not copied. Put the settings that it needs, such as egress_allow and sign_in, "+
			"in orgs/%s/settings.yaml, and reload the host.", config.FileName, name)
		c.Note("Change the quotas with `tradepost org edit`.")
		c.Note("At each replica that did not join at this host, add the host's sync address to the masters setting.")
		return c.Print(cli.NewDetail(org), func(w io.Writer) { fmt.Fprintln(w, "moved", name, "to", org.URL) })
	})
	return cmd
}
