package agent

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/cluster"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func preflightCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var detailed bool
	cmd := &cobra.Command{
		Use:   "preflight",
		Short: "Run preflight checks before starting a node",
		Long: `Check that this machine can run a node: disk speed and free space, clock, resource
limits, ports, certificates and connectivity to the masters. Pass the flags or config
file that the node will use. The command makes no changes. The exit code is 1 if a check
fails.`,
		Example: `  tradepost node preflight --dir /var/lib/tradepost --http 127.0.0.1:8400
  tradepost node preflight`,
		Args: cli.WantArgs(),
	}
	sf.register(cmd)
	role := cmd.Flags().String("role", "", "node role: master or replica, which needs fewer ports (default: the role of the node in --dir, or master)")
	cli.CompleteFlagChoices(cmd, "role", "master", "replica")
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "there are warnings")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := loadSettings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		if !slices.Contains([]string{"", "master", "replica"}, *role) {
			return cli.UsageError("--role", "invalid role %q: must be master or replica", *role)
		}
		if id, err := datadir.ReadIdentity(s.Dir); err == nil && *role == "" {
			*role = string(id.Role)
		}
		m := preflightMachine(c, s)
		m.Listen, m.ListenUDP = listenAddresses(s, *role != "replica")
		findings := m.Check(cmd.Context())
		if err := s.CheckStart(); err != nil {
			findings = append(findings, preflight.Finding{
				Check:    "settings",
				Severity: preflight.Failure,
				Detail:   err.Error(),
				Remedy:   "Fix the setting, or make its file readable by the user that runs the node.",
			})
		}
		return cluster.ReportFindings(c, findings, detailed, checksFailedMessage)
	}
	return cmd
}

const checksFailedMessage = "node checks failed"

// preflightMachine returns the input of the preflight checks for a node with settings s. The node need not
// exist yet.
func preflightMachine(c *cli.Env, s config.Settings) preflight.Machine {
	id, err := datadir.ReadIdentity(s.Dir)
	m := preflight.Machine{Dir: s.Dir, Masters: s.Masters, Now: c.Now(), Dial: id.Dialer(s, config.Env{}.WithDefaults().Dial).Dial}
	if err == nil {
		m.Peers = slices.DeleteFunc(id.Upstreams(s), func(a string) bool { return id.Role == auth.RoleMaster && a == s.Advertised().Sync })
		m.Certificates = []string{filepath.Join(s.Dir, "node.crt")}
	}
	if s.WebCert != "" {
		m.Certificates = append(m.Certificates, s.WebCert)
	}
	return m
}

// listenAddresses returns the TCP and UDP addresses that a node listens on.
func listenAddresses(s config.Settings, master bool) (tcp, udp []string) {
	tcp = []string{s.Listeners().HTTP}
	if master || s.Relay {
		tcp = append(tcp, s.Listeners().Sync)
	}
	if master {
		tcp = append(tcp, s.Listeners().Raft)
	}
	if s.Listen.Gossip != "" {
		tcp, udp = append(tcp, s.Listen.Gossip), append(udp, s.Listen.Gossip)
	}
	return tcp, udp
}

func doctorCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var detailed bool
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose problems with the node on this machine",
		Long: `Run the preflight checks, check the node's status and, on a master, check the health of
the other masters. Each finding includes a suggested fix.

The address and token default to those in the node's configuration. The exit code is 1
if the node is not working or is about to fail.`,
		Example: `  tradepost doctor --dir /var/lib/tradepost`,
		Args:    cli.WantArgs(),
	}
	sf.registerConfigAndDir(cmd)
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "there are warnings")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := loadSettings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		api, err := c.LocalClient(s)
		if err != nil {
			return err
		}
		m := preflightMachine(c, s)
		if nodes, err := api.Nodes().List(cmd.Context()); err == nil { // if the request fails, keep the master addresses that were saved when the node joined
			m.Peers = nil
			for _, n := range nodes {
				if n.Role == "master" && n.Status != "removed" && !n.Self {
					m.Peers = append(m.Peers, n.Sync)
				}
			}
		}
		return cluster.ReportFindings(c, append(m.Check(cmd.Context()), nodeFindings(cmd.Context(), c, api)...), detailed, checksFailedMessage)
	}
	return cmd
}

func nodeFindings(ctx context.Context, c *cli.Env, cl *client.Client) []preflight.Finding {
	var status api.Status
	if err := cl.Diagnostics().Status(ctx, &status); err != nil {
		remedy := cmp.Or(cli.HintsByCode[crm.CodeOf(err)], "Start the node, or pass its address with --addr. If it stopped, check its log for the cause.")
		return []preflight.Finding{{Check: "node at " + c.SelectedURL, Severity: preflight.Failure, Detail: cli.ErrorCause(err), Remedy: remedy}}
	}
	findings := cluster.StatusFindings(status, c.Now())
	if status.MasterStatus != nil && status.Leader != 0 {
		findings = append(findings, cluster.QuorumFinding(ctx, cl, preflight.Warning))
	}
	if status.MasterStatus != nil && status.Ready {
		nodes, err := cl.Nodes().List(ctx)
		if err != nil {
			findings = append(findings, preflight.Finding{Check: "sync of other nodes", Severity: preflight.Warning,
				Detail: cli.ErrorCause(err), Remedy: "Run tradepost node list."})
		}
		findings = append(findings, cluster.StallFindings(nodes)...)
	}
	return append(findings, cluster.JobQueueFindings(cluster.JobQueueStatus(ctx, cl, status))...)
}
