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
	status := &cobra.Command{Use: "status", Short: "Show which version is active, which each node knows, and what comes next", Args: cli.Want(), RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error { return upgradeStatus(ctx, c, api) })}
	return cli.Grouped(&cobra.Command{
		Use: "upgrade", Short: "Go from one release to the next, node by node",
		Long: `A cluster is upgraded node by node while it works. The masters go on deciding by the
old version until the upgrade is finalized, and until then it can be rolled back. That
happens by itself once every master has the new program, unless one holds it.
docs/operator.md has the steps.`,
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
		fmt.Fprintf(w, "%s: version %d is active%s\n", s.Phase(), s.Active, nextOfUpgrade(s))
	})
}

func nextOfUpgrade(s upgrade.Status) string {
	switch {
	case s.Phase() == upgrade.Ready && s.Held():
		return fmt.Sprintf("; `tradepost upgrade finalize` activates %d", s.Target())
	case s.Phase() == upgrade.Rolling && s.Held():
		return fmt.Sprintf("; %d can be finalized once every master knows it", s.Target())
	case s.Phase() != upgrade.Finalized:
		return fmt.Sprintf("; %d is finalized by itself once every master knows it, unless one holds it (`tradepost upgrade hold`)", s.Target())
	}
	for _, n := range s.Nodes {
		if !n.Master && n.Knows < s.Active {
			return fmt.Sprintf("; its new entities and fields wait for the program of node %d", n.Node)
		}
	}
	return ""
}

func versionGrid(nodes []upgrade.Node) *cli.Grid {
	g := cli.Columns("node", "site", "role", "program", "knows", "hold")
	for _, n := range nodes {
		role, knows, hold := "replica", "not told", ""
		if n.Master {
			role, knows = "master", "no answer"
		}
		if n.Leader {
			role = "leader"
		}
		if n.Knows > 0 {
			knows = fmt.Sprint(n.Knows)
		}
		if n.Holds {
			hold = "holds"
		}
		g.Add(n.Node, n.Site, role, cmp.Or(n.Program, "not told"), knows, hold)
	}
	return g
}

func upgradeCheck(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use: "check", Short: "Look whether the cluster can be upgraded to this program now",
		Long: `Run this with the new program, against a master, before any node gets it. It looks at
versions, the masters' health, the last backup and the way back. Nothing is changed.
The exit code is 1 if the upgrade should not begin.`,
		Args: cli.Want(),
	}
	cli.DetailedFlag(cmd, &detailed, "there is a warning")
	cmd.RunE = cli.AtNode(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		var s api.Status
		if err := cl.Status(ctx, &s); err != nil {
			return err
		}
		if s.MasterStatus == nil {
			return cli.Usage("--addr", "node %d is a replica; ask a master", s.Node)
		}
		active := s.Level
		found := append([]preflight.Finding{versionFinding(active), QuorumFinding(ctx, cl, preflight.Failure)}, Symptoms(s, c.Now())...)
		if versions, err := cl.Upgrade(ctx); active < syncproto.MaxVersion && (err != nil || !versions.Held()) {
			found = append(found, preflight.Finding{Check: "way back", Grade: preflight.Warning, Found: "no master is known to hold the upgrade: it is final once the last one has this program",
				Remedy: "tradepost upgrade hold --dir DIR, on the machine of a master."})
		}
		return Diagnose(c, found, detailed, "the upgrade should not begin")
	})
	return cmd
}

func versionFinding(active uint16) preflight.Finding {
	f := preflight.Finding{Check: "version", Grade: preflight.Good, Found: fmt.Sprintf("%d is active, and this program knows %d to %d", active, syncproto.MinVersion, syncproto.MaxVersion)}
	if active < syncproto.MinVersion || active > syncproto.MaxVersion {
		f.Grade, f.Remedy = preflight.Failure, "Take a release that knows the active version: a cluster does not go back."
	}
	return f
}

func upgradeHold(c *cli.Env) *cobra.Command {
	var dir string
	var release bool
	cmd := &cobra.Command{
		Use: "hold", Short: "Have upgrades finalized by hand only, so that they can be rolled back",
		Long: `Keep upgrades from being finalized by themselves, this one and later ones. One master
that holds is enough, and that one releases. With --dir no node is asked, so it works
while the master still runs a release that does not know of holds.`,
		Example: `  tradepost upgrade hold --dir /var/lib/tradepost`,
		Args:    cli.Want(),
	}
	cmd.Flags().StringVar(&dir, "dir", "", "directory of a master on this machine (default: ask the master at --addr)")
	cmd.Flags().BoolVar(&release, "release", false, "end this master's hold")
	cmd.RunE = cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) (err error) {
		what := "upgrades are held by"
		if release {
			what = "upgrades are not held by"
			if err := c.Confirm("let an upgrade that is ready become final"); err != nil {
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
		Use: "finalize", Short: "Activate the new version, for good",
		Long: `Have the masters decide by the version that all of them know now. The earlier program
does not run as a master afterwards. It is refused while a master is behind or away.
Replicas may be upgraded later; new entities and fields wait for them. Ask any master.`,
		Args: cli.Want(),
		RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error {
			s, err := api.Upgrade(ctx)
			if err != nil {
				return err
			}
			if s.Phase() != upgrade.Finalized {
				if err := s.MayFinalize(); err != nil {
					return err
				}
				if err := c.Confirm(fmt.Sprintf("activate version %d, with no way back to %d", s.Target(), s.Active)); err != nil {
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
		Use: "rollback", Short: "Stop an upgrade that is not final, and list the masters to take back",
		Long: `Hold the upgrade, so that it cannot become final, and list the masters that are to get
the earlier program again, in order. Programs are installed by whatever installed the
new one. It is refused once the upgrade is final. Ask a master with the new program.`,
		Args: cli.Want(),
		RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error {
			newest := client.Asked{Demand: crm.Demand{Level: crm.Leader}}
			if _, _, err := api.Page(ctx, "node", client.Query{Limit: 1, Asked: newest}); crm.CodeOf(err) == crm.CodeNoLeader || crm.CodeOf(err) == crm.CodeStale {
				c.Note("no leader confirms what this master knows: if the others have finalized the upgrade, the earlier program will not run")
			}
			if _, err := wayBack(ctx, api); err != nil {
				return err
			}
			if err := api.HoldUpgrade(ctx, true); err != nil {
				return err
			}
			back, err := wayBack(ctx, api) // it may have become final before the hold
			if err != nil {
				return err
			}
			c.Note("The upgrade is held. Install the earlier program at these masters and restart them, in this order, each when the one before is ready:")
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
