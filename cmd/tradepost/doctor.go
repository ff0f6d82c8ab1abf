package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func (c *cli) preflightCommand() *cobra.Command {
	var sf settingsFlags
	var detailed bool
	cmd := &cobra.Command{
		Use: "preflight", Short: "Look whether this machine is fit for a node, before one starts",
		Long: `Look at the disk, its speed and room, the clock, limits, ports, certificates and the
lines to the masters, with the flags or the file that the node will be given. Nothing
is changed. The exit code is 1 if a node would not work here.`,
		Example: `  tradepost preflight --dir /var/lib/tradepost --http 127.0.0.1:8400
  tradepost preflight --config /etc/tradepost/tradepost.yaml`,
		Args: want(),
	}
	sf.register(cmd)
	role := cmd.Flags().String("role", "", "master or replica, which needs fewer ports (default: as the node in --dir, or master)")
	complete(cmd, "role", "master", "replica")
	detailedFlag(cmd, &detailed, "there is a warning")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := c.settings(&sf, cmd.Flags())
		if err != nil {
			return err
		}
		if !slices.Contains([]string{"", "master", "replica"}, *role) {
			return usage("--role", "%q is not master or replica", *role)
		}
		if id, err := server.ReadIdentity(s.Dir); err == nil && *role == "" {
			*role = string(id.Role)
		}
		m := c.machine(s)
		m.Listen, m.Packets = portsOf(s, *role != "replica")
		found := m.Examine(cmd.Context())
		if err := s.CheckStart(); err != nil {
			found = append(found, preflight.Finding{Check: "settings", Grade: preflight.Failure, Found: err.Error(), Remedy: "Mend that setting, or let the node's user read its file."})
		}
		return c.diagnose(found, detailed, unfitHere)
	}
	return cmd
}

const unfitHere = "a node does not work here"

// machine is what is looked at for a node of these settings, which need not have been made yet.
func (c *cli) machine(s server.Settings) preflight.Machine {
	m := preflight.Machine{Dir: s.Dir, Masters: s.Masters, Now: c.now(), Dial: new(net.Dialer).DialContext}
	if id, err := server.ReadIdentity(s.Dir); err == nil {
		m.Peers = slices.DeleteFunc(id.Masters, func(a string) bool { return id.Role == auth.RoleMaster && a == cmp.Or(s.Advertise.Sync, s.Listen.Sync) })
		m.Certificates = []string{filepath.Join(s.Dir, "ca.crt"), filepath.Join(s.Dir, "node.crt")}
	}
	if s.WebCert != "" {
		m.Certificates = append(m.Certificates, s.WebCert)
	}
	return m
}

// portsOf returns where a node listens.
func portsOf(s server.Settings, master bool) (tcp, udp []string) {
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
func (c *cli) localClient(cmd *cobra.Command, s server.Settings) (*client.Client, error) {
	if _, err := server.ReadAdminToken(s.Dir); err == nil && c.tokenFile == "" {
		c.tokenFile = filepath.Join(s.Dir, "admin.token")
	}
	if c.addr != defaultAddr || cmd.Flags().Changed("addr") {
		return c.client()
	}
	if c.addr = s.Listen.HTTP; s.WebCert == "" {
		return c.client()
	}
	c.addr = "https://" + c.addr
	api, err := c.client()
	if err == nil {
		api.HTTP.Transport = &http.Transport{TLSClientConfig: c.trustOnly(s.WebCert), DisableKeepAlives: true}
	}
	return api, err
}

// trustOnly knows a server by the certificate in a file, not by a name: the address at which a node listens is
// rarely in its certificate, and the names that are may lead to another node.
func (c *cli) trustOnly(file string) *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(shown tls.ConnectionState) error {
		text, err := c.readFile(file)
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if bytes.Equal(block.Bytes, shown.PeerCertificates[0].Raw) {
				return nil
			}
		}
		return cmp.Or(err, fmt.Errorf("it shows another certificate than %s", file))
	}}
}

func (c *cli) doctorCommand() *cobra.Command {
	var sf settingsFlags
	var detailed bool
	cmd := &cobra.Command{
		Use: "doctor", Short: "Look what is wrong with the node on this machine, and say what to do",
		Long: `Look at the machine as preflight does, at what the node says of itself, and at a master
at the health of the others. Address and token are those of its settings, unless others
are named. Each finding says what to do. The exit code is 1 if the node does not work,
or soon will not.`,
		Example: `  tradepost doctor --dir /var/lib/tradepost`,
		Args:    want(),
	}
	sf.registerPlace(cmd)
	detailedFlag(cmd, &detailed, "there is a warning")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := c.settings(&sf, cmd.Flags())
		if err != nil {
			return err
		}
		api, err := c.localClient(cmd, s)
		if err != nil {
			return err
		}
		m := c.machine(s)
		if nodes, err := api.Nodes(cmd.Context()); err == nil { // else those that it knew when it joined
			m.Peers = nil
			for _, n := range nodes {
				if n.Role == "master" && n.Status != "removed" && !n.Self {
					m.Peers = append(m.Peers, n.Sync)
				}
			}
		}
		return c.diagnose(append(m.Examine(cmd.Context()), c.examineNode(cmd.Context(), api)...), detailed, unfitHere)
	}
	return cmd
}

func (c *cli) examineNode(ctx context.Context, api *client.Client) []preflight.Finding {
	var status server.Status
	if err := api.Status(ctx, &status); err != nil {
		remedy := cmp.Or(remedies[crm.CodeOf(err)], "Start it, or name its address with --addr; its log says why it stopped.")
		return []preflight.Finding{{Check: "node at " + c.asked, Grade: preflight.Failure, Found: reason(err), Remedy: remedy}}
	}
	found := symptoms(status, c.now())
	if status.MasterStatus != nil && status.Leader != 0 {
		found = append(found, quorumFinding(ctx, api, preflight.Warning))
	}
	return found
}

// quorumFinding says how the masters are; it is of grade ill if one is not healthy.
func quorumFinding(ctx context.Context, api *client.Client, ill preflight.Grade) preflight.Finding {
	s, err := api.Autopilot(ctx)
	f := preflight.Finding{Check: "quorum", Grade: preflight.Good, Found: quorumText(s)}
	switch {
	case err != nil:
		f.Grade, f.Found, f.Remedy = preflight.Warning, "the masters' health was not told", "Only admins are told: look at tradepost status of each master."
	case !s.Healthy:
		f.Grade, f.Remedy = ill, "Start or replace that master; tradepost operator autopilot state shows more."
		for _, x := range s.Servers {
			if !x.Healthy {
				f.Found += fmt.Sprintf("; node %d %s", x.Node, x.Trouble)
			}
		}
	case s.FailureTolerance == 0:
		f.Grade, f.Remedy = preflight.Warning, "Nothing is decided while a voter is down; branches work on. With three voters one may be."
	}
	return f
}

// diagnose prints the findings, and ends with the verdict if one is a failure.
func (c *cli) diagnose(found []preflight.Finding, detailed bool, verdict string) error {
	if err := c.print(list(found), func(w io.Writer) {
		for _, f := range found {
			fmt.Fprintf(w, "%-7s  %s: %s\n", f.Grade, f.Check, f.Found)
			if f.Remedy != "" {
				fmt.Fprintf(w, "         → %s\n", f.Remedy)
			}
		}
	}); err != nil {
		return err
	}
	worst := preflight.Worst(found)
	if worst == preflight.Failure {
		return &crm.Error{Code: codeUnfit, Message: verdict + ": see what is marked as a failure"}
	}
	return attention(detailed && worst == preflight.Warning)
}

const (
	mostOffset = time.Second      // between a branch's clock and the masters', before somebody should look
	mostWait   = 10 * time.Minute // of an edit in an outbox that has a line
	mostBackup = 26 * time.Hour   // since the last one: a day, and some time to make it
)

// symptoms are what a node's state says of its health.
func symptoms(s server.Status, now time.Time) []preflight.Finding {
	var out []preflight.Finding
	add := func(grade preflight.Grade, check, remedy, format string, args ...any) {
		out = append(out, preflight.Finding{Check: check, Grade: grade, Found: fmt.Sprintf(format, args...), Remedy: remedy})
	}
	if s.Ready {
		add(preflight.Good, "node", "", "%s of %s, ready", s.Role, s.Site)
	} else {
		add(preflight.Failure, "node", "Its log and docs/alerts.md say what to do.", "not ready: %s", s.NotReady)
	}
	if s.Ready && !s.Sealing {
		add(preflight.Warning, "sealed fields", "It gets them from a master; one that was restored needs tradepost key import.", "no keys, so none can be entered or revealed")
	}
	if r := s.ReplicaStatus; r != nil {
		switch {
		case r.Connected:
		case slices.Contains([]crm.Code{crm.CodeFrozen, crm.CodeFenced, crm.CodeRemoved}, r.Code):
			add(preflight.Failure, "line to head office", "Its edits wait until somebody acts: see NodeTurnedAway in docs/alerts.md.", "the masters turn it away: %s", r.Trouble)
		default:
			add(preflight.Warning, "line to head office", "People work on while the lease lasts. Look at the line, and at the firewall of the masters.", "cut: %s", r.Trouble)
		}
		if r.Lease != nil && r.Lease.State != auth.Open.String() {
			add(preflight.Failure, "lease", "Bring the line back; if it is up, see that a master leads.", "%s", leaseText(r.Lease))
		}
		if off := time.Duration(r.OffsetMillis * float64(time.Millisecond)); off.Abs() > mostOffset {
			add(preflight.Warning, "clock", "Start chrony or systemd-timesyncd.", "%v away from that of the masters", off.Round(time.Millisecond))
		}
		if old := r.Outbox.Oldest; r.Connected && !old.IsZero() && now.Sub(old) > mostWait {
			add(preflight.Warning, "edits to send", "tradepost outbox list shows them, and the node's log why they wait.", "%d wait, the oldest since %s", r.Outbox.Entries, old.Format(time.DateTime))
		}
		if r.Stuck || r.Damage != "" {
			add(preflight.Failure, "data", "docs/alerts.md says what to do about damage.", "damaged, and not mended by itself: %s", r.Damage)
		} else if len(r.Suspect) > 0 {
			add(preflight.Warning, "data", "It repairs itself once it reaches a master; find out why: see StateDiverged in docs/alerts.md.", "digests differ from the masters'")
		}
	}
	if m := s.MasterStatus; m != nil {
		for _, f := range m.Frozen {
			add(preflight.Warning, fmt.Sprintf("node %d", f.Node), "tradepost node thaw --help has the way out.", "frozen, its edits wait at %s", f.Site)
		}
		switch {
		case m.Leader == 0:
			add(preflight.Failure, "masters", "Start the other masters: most of them must run.", "nobody leads")
		case m.BackupAt.IsZero() || now.Sub(m.BackupAt) > mostBackup:
			add(preflight.Warning, "backup", "tradepost backup schedule says why, or how to set one up.", "none since yesterday")
		}
	}
	return out
}
