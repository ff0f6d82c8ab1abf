package agent

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/cluster"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func preflightCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var detailed bool
	cmd := &cobra.Command{
		Use: "preflight", Short: "Look whether this machine is fit for a node, before one starts",
		Long: `Look at the disk, its speed and room, the clock, limits, ports, certificates and the
lines to the masters, with the flags or the file that the node will be given. Nothing
is changed. The exit code is 1 if a node would not work here.`,
		Example: `  tradepost preflight --dir /var/lib/tradepost --http 127.0.0.1:8400
  tradepost preflight --config /etc/tradepost/tradepost.yaml`,
		Args: cli.Want(),
	}
	sf.register(cmd)
	role := cmd.Flags().String("role", "", "master or replica, which needs fewer ports (default: as the node in --dir, or master)")
	cli.Complete(cmd, "role", "master", "replica")
	cli.DetailedFlag(cmd, &detailed, "there is a warning")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := settings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		if !slices.Contains([]string{"", "master", "replica"}, *role) {
			return cli.Usage("--role", "%q is not master or replica", *role)
		}
		if id, err := datadir.ReadIdentity(s.Dir); err == nil && *role == "" {
			*role = string(id.Role)
		}
		m := machine(c, s)
		m.Listen, m.Packets = portsOf(s, *role != "replica")
		found := m.Examine(cmd.Context())
		if err := s.CheckStart(); err != nil {
			found = append(found, preflight.Finding{Check: "settings", Grade: preflight.Failure, Found: err.Error(), Remedy: "Mend that setting, or let the node's user read its file."})
		}
		return cluster.Diagnose(c, found, detailed, unfitHere)
	}
	return cmd
}

const unfitHere = "a node does not work here"

// machine is what is looked at for a node of these settings, which need not have been made yet.
func machine(c *cli.Env, s config.Settings) preflight.Machine {
	m := preflight.Machine{Dir: s.Dir, Masters: s.Masters, Now: c.Now(), Dial: new(net.Dialer).DialContext}
	if id, err := datadir.ReadIdentity(s.Dir); err == nil {
		m.Peers = slices.DeleteFunc(id.Masters, func(a string) bool { return id.Role == auth.RoleMaster && a == cmp.Or(s.Advertise.Sync, s.Listen.Sync) })
		m.Certificates = []string{filepath.Join(s.Dir, "ca.crt"), filepath.Join(s.Dir, "node.crt")}
	}
	if s.WebCert != "" {
		m.Certificates = append(m.Certificates, s.WebCert)
	}
	return m
}

// portsOf returns where a node listens.
func portsOf(s config.Settings, master bool) (tcp, udp []string) {
	tcp = []string{s.Listen.HTTP}
	if master || s.Relay {
		tcp = append(tcp, s.Listen.Sync)
	}
	if master {
		tcp = append(tcp, s.Listen.Raft)
	}
	if s.Listen.Gossip != "" {
		tcp, udp = append(tcp, s.Listen.Gossip), append(udp, s.Listen.Gossip)
	}
	return tcp, udp
}

// localClient is client with address and token of the node of these settings, where no others are named.
func localClient(c *cli.Env, cmd *cobra.Command, s config.Settings) (*client.Client, error) {
	if _, err := server.ReadAdminToken(s.Dir); err == nil && c.TokenFile == "" {
		c.TokenFile = filepath.Join(s.Dir, "admin.token")
	}
	if c.Addr != cli.DefaultAddr || cmd.Flags().Changed("addr") {
		return c.Client()
	}
	if c.Addr = s.Listen.HTTP; s.WebCert == "" {
		return c.Client()
	}
	c.Addr = "https://" + c.Addr
	api, err := c.Client()
	if err == nil {
		api.HTTP.Transport = &http.Transport{TLSClientConfig: trustOnly(c, s.WebCert), DisableKeepAlives: true}
	}
	return api, err
}

// trustOnly knows a server by the certificate in a file, not by a name: the address at which a node listens is
// rarely in its certificate, and the names that are may lead to another node.
func trustOnly(c *cli.Env, file string) *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(shown tls.ConnectionState) error {
		text, err := c.ReadFile(file)
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if bytes.Equal(block.Bytes, shown.PeerCertificates[0].Raw) {
				return nil
			}
		}
		return cmp.Or(err, fmt.Errorf("it shows another certificate than %s", file))
	}}
}

func doctorCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var detailed bool
	cmd := &cobra.Command{
		Use: "doctor", Short: "Look what is wrong with the node on this machine, and say what to do",
		Long: `Look at the machine as preflight does, at what the node says of itself, and at a master
at the health of the others. Address and token are those of its settings, unless others
are named. Each finding says what to do. The exit code is 1 if the node does not work,
or soon will not.`,
		Example: `  tradepost doctor --dir /var/lib/tradepost`,
		Args:    cli.Want(),
	}
	sf.registerPlace(cmd)
	cli.DetailedFlag(cmd, &detailed, "there is a warning")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := settings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		api, err := localClient(c, cmd, s)
		if err != nil {
			return err
		}
		m := machine(c, s)
		if nodes, err := api.Nodes(cmd.Context()); err == nil { // else those that it knew when it joined
			m.Peers = nil
			for _, n := range nodes {
				if n.Role == "master" && n.Status != "removed" && !n.Self {
					m.Peers = append(m.Peers, n.Sync)
				}
			}
		}
		return cluster.Diagnose(c, append(m.Examine(cmd.Context()), examineNode(cmd.Context(), c, api)...), detailed, unfitHere)
	}
	return cmd
}

func examineNode(ctx context.Context, c *cli.Env, cl *client.Client) []preflight.Finding {
	var status api.Status
	if err := cl.Status(ctx, &status); err != nil {
		remedy := cmp.Or(cli.Remedies[crm.CodeOf(err)], "Start it, or name its address with --addr; its log says why it stopped.")
		return []preflight.Finding{{Check: "node at " + c.Asked, Grade: preflight.Failure, Found: cli.Reason(err), Remedy: remedy}}
	}
	found := cluster.Symptoms(status, c.Now())
	if status.MasterStatus != nil && status.Leader != 0 {
		found = append(found, cluster.QuorumFinding(ctx, cl, preflight.Warning))
	}
	return found
}
