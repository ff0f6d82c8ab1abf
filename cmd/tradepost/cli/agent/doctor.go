package agent

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/cluster"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

const checksFailedMessage = "node checks failed"

// preflightMachine returns the input of the preflight checks for a node with settings s. The node need not
// exist yet.
func preflightMachine(c *cli.Env, s config.Settings) preflight.Machine {
	id, err := readIdentity(s.Dir)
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

func readIdentity(dir string) (datadir.Identity, error) {
	return dirowner.With(dirowner.Owner(dir), func() (datadir.Identity, error) { return datadir.ReadIdentity(dir) })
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
		Short: "Check this machine and its node, running or not",
		Long: `Check the configuration, disk, clock, resource limits, certificates and links to the
masters. If the node is running, also show its health and, at a master, the problems of
the other nodes. Otherwise check that its ports are free. Each finding includes a fix.

The command changes nothing, and also works before "tradepost init" or "tradepost join".
The exit code is 1 if a check fails.`,
		Example: `  sudo tradepost doctor`,
		Args:    cli.WantArgs(),
	}
	sf.registerConfigAndDir(cmd)
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "there are warnings")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, invalid := loadSettings(c, &sf, cmd.Flags())
		running, err := loadLastGoodSettings(c, &sf, cmd.Flags())
		switch {
		case invalid != nil && err != nil:
			return invalid
		case invalid != nil:
			s = running
		case err != nil:
			running = s
		}
		m := preflightMachine(c, s)
		findings, err := runningFindings(cmd.Context(), c, running, &m)
		if err != nil {
			_, hasAddr := c.LookupEnv("TRADEPOST_ADDR")
			finding := noStatusFinding(s, err, hasAddr || cmd.Flags().Changed("addr"))
			if finding.Severity == preflight.Good || errors.Is(err, syscall.ECONNREFUSED) {
				id, _ := readIdentity(s.Dir) // without a node, check the ports of a master
				m.Listen, m.ListenUDP = listenAddresses(s, id.Role != auth.RoleReplica)
			}
			findings = append(findings, finding)
		}
		isReported := slices.ContainsFunc(findings, func(f preflight.Finding) bool { return f.Check == string(health.CodeProxyDown) })
		if url := s.ReverseProxyURL(); url != "" && !isReported {
			findings = append(findings, proxyFinding(cmd.Context(), url))
		}
		invalid = cmp.Or(invalid, dirowner.Owner(s.Dir)(s.CheckStart))
		findings = slices.Concat([]preflight.Finding{settingsFinding(invalid)}, m.Check(cmd.Context()), findings)
		return cluster.ReportFindings(c, findings, detailed, checksFailedMessage)
	}
	return cmd
}

func settingsFinding(err error) preflight.Finding {
	if err != nil {
		return preflight.Finding{Check: "settings", Severity: preflight.Failure, Detail: err.Error(),
			Remedy: "Fix the setting, or make its file readable by the user that runs the node."}
	}
	return preflight.Finding{Check: "settings", Severity: preflight.Good, Detail: "valid"}
}

// proxyFinding never fails, because users may reach a URL that this machine cannot.
func proxyFinding(ctx context.Context, url string) preflight.Finding {
	f := preflight.Finding{Check: "reverse proxy", Severity: preflight.Good, Detail: url + " responds"}
	err := monitor.ProbeProxy(ctx, config.Env{}.WithDefaults().Dial, url)
	if cause, ok := errors.AsType[monitor.ProxyError](err); ok {
		p := health.ProxyDown(url, cause)
		f.Severity, f.Detail, f.Remedy = preflight.Warning, "from this machine, "+p.Message, p.Remedy
	} else if err != nil {
		f.Detail = "cannot be checked from this machine: " + err.Error()
	}
	return f
}

// noStatusFinding explains why no node gave its status. That is expected on a machine that has none yet.
func noStatusFinding(s config.Settings, err error, hasAddr bool) preflight.Finding {
	if !hasAddr && datadir.Missing(s.Path("node.json")) && datadir.Missing(s.Path("admin.token")) {
		return preflight.Finding{Check: "node", Severity: preflight.Good, Detail: "none in " + s.Dir + " yet"}
	}
	const remedy = "Start the node. If it stopped or does not respond, check its log for the cause."
	return preflight.Finding{Check: "node", Severity: preflight.Failure, Detail: "unavailable: " + cli.ErrorCause(err),
		Remedy: cmp.Or(cli.HintsByCode[crm.CodeOf(err)], remedy)}
}

// runningFindings asks the running node or host. It replaces the saved addresses in m with those of the current masters.
func runningFindings(ctx context.Context, c *cli.Env, s config.Settings, m *preflight.Machine) ([]preflight.Finding, error) {
	cl, err := c.LocalClient(s)
	if err != nil {
		return nil, err
	}
	var status api.Status
	if err := cl.Diagnostics().Status(ctx, &status); err != nil {
		return nil, err
	}
	if status.Role == api.RoleHost {
		orgs, err := cl.Orgs().List(ctx)
		return cluster.HostFindings(status, orgs, c.Now()), err
	}
	findings := cluster.StatusFindings(status, c.Now())
	nodes, err := cl.Nodes().List(ctx)
	if err == nil {
		m.Masters, m.Peers = nil, nil
		for _, n := range nodes {
			if n.Role == "master" && n.Status != "removed" && !n.Self {
				m.Peers = append(m.Peers, n.Sync)
			}
		}
	}
	if r := status.ReplicaStatus; r != nil && r.Sync.State == api.SyncOffline { // its problem has the cause
		m.Masters, m.Peers = nil, nil
	}
	if status.MasterStatus == nil {
		return findings, nil
	}
	if status.Leader != 0 {
		findings = append(findings, cluster.QuorumFinding(ctx, cl))
	}
	if err != nil {
		findings = append(findings, preflight.Finding{Check: "other nodes", Severity: preflight.Warning,
			Detail: cli.ErrorCause(err), Remedy: "Run tradepost node list at another master."})
	}
	jobs := cluster.JobQueueFindings(cluster.JobQueueStatus(ctx, cl, status))
	return slices.Concat(findings, cluster.PeerFindings(nodes), jobs, cluster.MailboxFindings(ctx, cl)), nil
}
