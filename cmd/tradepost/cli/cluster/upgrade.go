package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/preflight"
	"github.com/tradepost-crm/tradepost/syncproto"
)

func upgradeCommand(c *cli.Env) *cobra.Command {
	status := &cobra.Command{
		Use:   "status",
		Short: "Show the cluster version and upgrade progress",
		Long: `Show the active cluster version, the highest cluster version that each node supports,
and the next step of the upgrade.`,
		Example: `  tradepost operator upgrade status`,
		Args:    cli.Want(),
		RunE:    cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error { return upgradeStatus(ctx, c, api) }),
	}
	return cli.Grouped(&cobra.Command{
		Use:   "upgrade",
		Short: "Manage rolling upgrades",
		Long: `Manage rolling upgrades. You upgrade a cluster one node at a time while it keeps
serving. The old cluster version stays active, and you can roll back, until the upgrade
is finalized. That happens automatically once every master runs the new binary, unless a
master has a hold. See docs/operator.md for the procedure.`,
	}, upgradeCheck(c), upgradeHold(c), status, upgradeFinalize(c), upgradeRollback(c))
}

type upgradeText struct {
	Phase  upgrade.Phase `json:"phase"`
	Target uint16        `json:"target"`
	Held   bool          `json:"held"`
	upgrade.Status
}

func upgradeStatus(ctx context.Context, c *cli.Env, api *client.Client) error {
	s, err := api.Upgrade(ctx)
	if err != nil {
		return err
	}
	return c.Print(cli.One(upgradeText{s.Phase(), s.Target(), s.Held(), s}), func(w io.Writer) {
		versionGrid(s.Nodes).Render(w)
		fmt.Fprintf(w, "%s: cluster version %d is active%s\n", s.Phase(), s.Active, nextOfUpgrade(s))
	})
}

func nextOfUpgrade(s upgrade.Status) string {
	switch {
	case s.Phase() == upgrade.Ready && s.Held():
		return fmt.Sprintf("; run `tradepost operator upgrade finalize` to activate version %d", s.Target())
	case s.Phase() == upgrade.Rolling && s.Held():
		return fmt.Sprintf("; version %d can be finalized once every master supports it", s.Target())
	case s.Phase() != upgrade.Finalized:
		return fmt.Sprintf("; version %d will be finalized automatically once every master supports it (to prevent this, run `tradepost operator upgrade hold`)", s.Target())
	}
	for _, n := range s.Nodes {
		if !n.Master && n.Knows < s.Active {
			return fmt.Sprintf("; its new entities and fields are unavailable until node %d is upgraded", n.Node)
		}
	}
	return ""
}

func versionGrid(nodes []upgrade.Node) *cli.Grid {
	g := cli.Columns("node", "site", "role", "version", "max cluster version", "hold")
	for _, n := range nodes {
		role, knows, hold := "replica", "unknown", ""
		if n.Master {
			role, knows = "master", "unreachable"
		}
		if n.Leader {
			role = "leader"
		}
		if n.Knows > 0 {
			knows = fmt.Sprint(n.Knows)
		}
		if n.Holds {
			hold = "yes"
		}
		g.Add(n.Node, n.Site, role, cmp.Or(n.Program, "unknown"), knows, hold)
	}
	return g
}

func upgradeCheck(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Check that the cluster is ready for an upgrade",
		Long: `Check that the cluster can be upgraded to the version of this binary. Run the new binary
against a master before you install it on any node.

The command checks version compatibility, the health of the masters, the last backup and
whether a rollback will be possible. It makes no changes. The exit code is 1 if you
should not start the upgrade.`,
		Example: `  tradepost operator upgrade check`,
		Args:    cli.Want(),
	}
	cli.DetailedFlag(cmd, &detailed, "there are warnings")
	cmd.RunE = cli.AtNode(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		var s api.Status
		if err := cl.Status(ctx, &s); err != nil {
			return err
		}
		if s.MasterStatus == nil {
			return cli.Usage("--addr", "node %d is a replica; run this command against a master", s.Node)
		}
		active := s.Level
		found := append([]preflight.Finding{versionFinding(active), QuorumFinding(ctx, cl, preflight.Failure)}, Symptoms(s, c.Now())...)
		if versions, err := cl.Upgrade(ctx); active < syncproto.MaxVersion && (err != nil || !versions.Held()) {
			found = append(found, preflight.Finding{Check: "rollback", Grade: preflight.Warning, Found: "no upgrade hold found, so the upgrade will be finalized as soon as the last master runs this version",
				Remedy: "Run tradepost operator upgrade hold --dir DIR on a master's machine."})
		}
		return Diagnose(c, found, detailed, "the cluster is not ready for an upgrade")
	})
	return cmd
}

func versionFinding(active uint16) preflight.Finding {
	f := preflight.Finding{Check: "version", Grade: preflight.Good, Found: fmt.Sprintf("cluster version %d is active; this binary supports %d to %d", active, syncproto.MinVersion, syncproto.MaxVersion)}
	if active < syncproto.MinVersion || active > syncproto.MaxVersion {
		f.Grade, f.Remedy = preflight.Failure, "Use a release that supports the active cluster version. A cluster cannot be downgraded."
	}
	return f
}

func upgradeHold(c *cli.Env) *cobra.Command {
	var dir string
	var release bool
	cmd := &cobra.Command{
		Use:   "hold",
		Short: "Prevent upgrades from being finalized automatically",
		Long: `Prevent the current and future upgrades from being finalized automatically, so that you
can roll them back. A hold on one master is enough; release it on the same master.

With --dir, the command writes to the data directory instead of contacting the node.
This works even if the master runs a version that does not support holds.`,
		Example: `  tradepost operator upgrade hold --dir /var/lib/tradepost
  tradepost operator upgrade hold --release`,
		Args: cli.Want(),
	}
	cmd.Flags().StringVar(&dir, "dir", "", "data directory of a local master (default: contact the master at --addr)")
	cmd.Flags().BoolVar(&release, "release", false, "release this master's hold")
	cmd.RunE = cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) (err error) {
		what := "upgrades are held by"
		if release {
			what = "upgrades are not held by"
			if err := c.Confirm("release the hold, which finalizes any upgrade that is ready"); err != nil {
				return err
			}
		}
		if dir != "" {
			err = server.HoldUpgrade(dir, !release)
		} else {
			err = api.HoldUpgrade(ctx, !release)
		}
		if err != nil {
			return err
		}
		return cli.PrintDone(c, what, cmp.Or(dir, c.Asked))
	})
	return cmd
}

func upgradeFinalize(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "finalize",
		Short: "Activate the new cluster version permanently",
		Long: `Activate the highest cluster version that all masters support. This cannot be undone:
the previous binary can no longer run as a master. The command fails while a master runs
an older version or is unreachable.

You can upgrade replicas later, but new entities and fields are unavailable until you
do. Run this command against any master.`,
		Example: `  tradepost operator upgrade finalize`,
		Args:    cli.Want(),
		RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error {
			s, err := api.Upgrade(ctx)
			if err != nil {
				return err
			}
			if s.Phase() != upgrade.Finalized {
				if err := s.MayFinalize(); err != nil {
					return err
				}
				if err := c.Confirm(fmt.Sprintf("activate cluster version %d and make a rollback to %d impossible", s.Target(), s.Active)); err != nil {
					return err
				}
				if err := api.FinalizeUpgrade(ctx); err != nil {
					return err
				}
			}
			return upgradeStatus(ctx, c, api)
		}),
	}
}

func upgradeRollback(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "rollback",
		Short: "Stop an upgrade and list the masters to downgrade",
		Long: `Place a hold on the upgrade and list, in order, the masters on which to reinstall the
previous binary. The command does not install anything; use the method that you used for
the upgrade. It fails if the upgrade is already finalized. Run this command against a
master that runs the new binary.`,
		Example: `  tradepost operator upgrade rollback`,
		Args:    cli.Want(),
		RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error {
			newest := client.Asked{Demand: crm.Demand{Level: crm.Leader}}
			if _, _, err := api.Page(ctx, "node", client.Query{Limit: 1, Asked: newest}); crm.CodeOf(err) == crm.CodeNoLeader || crm.CodeOf(err) == crm.CodeStale {
				c.Note("No leader could confirm this master's state. If the other masters have finalized the upgrade, the previous binary will not start.")
			}
			if _, err := wayBack(ctx, api); err != nil {
				return err
			}
			if err := api.HoldUpgrade(ctx, true); err != nil {
				return err
			}
			back, err := wayBack(ctx, api) // the upgrade may have been finalized before the hold took effect
			if err != nil {
				return err
			}
			c.Note("The upgrade is on hold. Install the previous binary on these masters and restart them in this order, waiting for each to be ready:")
			return c.Print(cli.List(back), versionGrid(back).Render)
		}),
	}
}

func wayBack(ctx context.Context, api *client.Client) ([]upgrade.Node, error) {
	s, err := api.Upgrade(ctx)
	if err != nil {
		return nil, err
	}
	return s.Back()
}
