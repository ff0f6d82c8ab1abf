package cluster

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

func statusCommand(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the status of a node",
		Long: `Show the status of the node at --addr, including its role, readiness and replication
progress.`,
		Example: `  tradepost status
  tradepost status --addr https://lisbon.example.com -o json`,
		Args: cli.Want(),
	}
	cli.DetailedFlag(cmd, &detailed, "the node is not ready")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		var s api.Status
		if err := cl.Status(cmd.Context(), &s); err != nil {
			return err
		}
		if err := c.Print(cli.One(s), func(w io.Writer) { statusGrid(s, c.Now()).Render(w) }); err != nil {
			return err
		}
		return cli.Attention(detailed && !s.Ready)
	}
	return cmd
}

// statusGrid returns the status table of a node, with the most important rows first.
func statusGrid(s api.Status, now time.Time) *cli.Grid {
	g := cli.Columns("field", "value")
	g.Whole = true
	place := s.Site
	if s.City != "" {
		place += ", " + s.City
	}
	g.Add("node", fmt.Sprintf("%s %d at %s", s.Role, s.Node, place))
	g.Add("cluster", s.Cluster)
	g.Add("version", "tradepost "+s.Version)
	ready := "yes"
	if !s.Ready {
		ready = "no: " + s.NotReady
	}
	g.Add("ready", ready)
	if !s.Sealing {
		g.Add("encrypted fields", "no keys: values cannot be entered or revealed until another node provides the keys")
	}
	if !s.GossipKey.IsZero() {
		g.Add("gossip key", "active for "+ago(now.Sub(s.GossipKey).Seconds()))
	}
	if s.MasterStatus != nil {
		masterRows(g, s, now)
	}
	if s.ReplicaStatus != nil {
		replicaRows(g, s, now)
	}
	if !s.AsOf.IsZero() {
		g.Add("up to date", fmt.Sprintf("as of %s, %s ago", s.AsOf.UTC().Format("2006-01-02 15:04:05 UTC"), ago(s.LagSeconds)))
	}
	return g
}

// overdueBackupAge is the age at which the last backup is shown as overdue.
const oldBackup = 36 * time.Hour

func backupState(s *api.MasterStatus, now time.Time) string {
	if s.BackupAt.IsZero() {
		return "none (run tradepost backup run)"
	}
	age := now.Sub(s.BackupAt)
	text := fmt.Sprintf("rev %d, created %s ago", s.Backup, ago(age.Seconds()))
	if age > oldBackup {
		text += " (overdue)"
	}
	return text
}

func masterRows(g *cli.Grid, s api.Status, now time.Time) {
	leader := "none"
	switch {
	case s.Leads:
		leader = "this master"
	case s.Leader != 0:
		leader = fmt.Sprintf("master %d", s.Leader)
	}
	g.Add("leader", leader)
	g.Add("replicas", fmt.Sprintf("%d connected to this master", s.Sessions))
	for _, f := range s.Frozen {
		since := ""
		if !f.Since.IsZero() {
			since = ", for " + ago(now.Sub(f.Since).Seconds())
		}
		g.Add("frozen", fmt.Sprintf("node %d at %s%s: %s", f.Node, f.Site, since, f.Reason))
	}
	g.Add("position", fmt.Sprintf("rev %d", s.Head))
	raft := fmt.Sprintf("%s, term %s, last index %s, applied index %s", strings.ToLower(s.Raft.State), s.Raft.Term, s.Raft.Last, s.Raft.Applied)
	if !s.Leads && s.Raft.Contact != "" {
		raft += ", last leader contact: " + contact(s.Raft.Contact)
	}
	g.Add("raft", raft)
	g.Add("last backup", backupState(s.MasterStatus, now))
	st := s.Store
	g.Add("store", fmt.Sprintf("%s, %d commits (mean %.1f ms, max %.1f ms)", cli.Size(st.Bytes), st.Commits, st.MeanCommitMillis, st.MaxCommitMillis))
}

// contactText formats Raft's last leader contact, which is a duration or "never".
func contact(raft string) string {
	d, err := time.ParseDuration(raft)
	if err != nil {
		return raft
	}
	return d.Round(time.Millisecond).String() + " ago"
}

func replicaRows(g *cli.Grid, s api.Status, now time.Time) {
	g.Add("connection", lineState(s.ReplicaStatus))
	if len(s.Candidates) > 1 {
		g.Add("upstreams", candidatesText(s.Candidates))
	}
	if s.Relay != nil {
		g.Add("relay", relayText(s.Relay))
	}
	if s.Trouble != "" {
		g.Add("last error", strings.ReplaceAll(s.Trouble, "\n", "; ")+" ["+string(s.Code)+"]")
	}
	if s.Vault != "" {
		g.Add("disk encryption", "enabled, lock ID "+s.Vault)
	}
	if s.Lease != nil {
		g.Add("lease", leaseText(s.Lease))
	}
	g.Add("position", positionText(s))
	outbox := "empty (all edits are committed)"
	if s.Outbox.Entries > 0 {
		outbox = fmt.Sprintf("%s pending, %s", cli.Count(s.Outbox.Entries, "edit"), cli.Size(int64(s.Outbox.Bytes)))
		if !s.Outbox.Oldest.IsZero() {
			outbox += ", oldest created " + ago(now.Sub(s.Outbox.Oldest).Seconds()) + " ago"
		}
	}
	if s.GivenUp > 0 {
		outbox += fmt.Sprintf("; %s corrupted on disk: any that no master received are in the review queue and must be re-entered", cli.Count(s.GivenUp, "edit"))
	}
	g.Add("outbox", outbox)
	g.Add("digests", digestText(s.ReplicaStatus, now))
	if s.Damage != "" {
		g.Add("corruption", s.Damage)
	}
}

// leaseText describes what users can do at a replica in the given lease state.
func leaseText(l *api.LeaseStatus) string {
	switch l.State {
	case auth.ReadOnly.String():
		return "expired " + ago(-l.LeftSeconds) + " ago: read-only until the node is back online"
	case auth.Locked.String():
		return "expired " + ago(-l.LeftSeconds) + " ago: locked until the node is back online"
	}
	return "users can edit for " + ago(l.LeftSeconds) + " without contact with the masters"
}

// digestText describes whether the replica's data matches the masters' data.
func digestText(r *api.ReplicaStatus, now time.Time) string {
	out := fmt.Sprintf("match the masters at rev %d", r.Verified)
	switch {
	case len(r.Suspect) > 0:
		out = fmt.Sprintf("mismatch for %s in territories %v", ago(now.Sub(r.SuspectSince).Seconds()), r.Suspect)
		if r.SuspectBuckets > 0 {
			out += fmt.Sprintf(" (%d buckets)", r.SuspectBuckets)
		}
		if out += "; repair in progress"; r.Stuck {
			out += " but not succeeding: run `tradepost node check` against the master"
		}
	case r.Verified == 0:
		out = "not verified yet"
	}
	if r.Repaired > 0 {
		out += fmt.Sprintf("; repaired %d territories (%d records) since startup", r.Repaired, r.RepairedRecords)
	}
	if r.Overwritten > 0 {
		out += fmt.Sprintf("; %d corrupt records were overwritten before a repair: check the disk", r.Overwritten)
	}
	return out
}

// candidatesText lists the replica's possible upstream nodes, nearest first.
func candidatesText(list []api.CandidateStatus) string {
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b api.CandidateStatus) int {
		unknown := func(c api.CandidateStatus) bool { return c.Down || c.RTTMillis == 0 }
		if unknown(a) != unknown(b) {
			return map[bool]int{false: -1, true: 1}[unknown(a)]
		}
		return cmp.Compare(a.RTTMillis, b.RTTMillis)
	})
	var out []string
	for _, c := range list {
		text := fmt.Sprintf("%s %.1f ms", c.Address, c.RTTMillis)
		switch {
		case c.Down:
			text = c.Address + " unreachable"
		case c.RTTMillis == 0:
			text = c.Address + " unmeasured"
		}
		if c.InUse {
			text += " (in use)"
		}
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

func relayText(r *api.RelayStatus) string {
	text := fmt.Sprintf("serving %s at %s", cli.Count(r.Nodes, "node"), r.Address)
	if r.Trouble != "" {
		text = fmt.Sprintf("not serving at %s: %s", r.Address, r.Trouble)
	}
	return text
}

func lineState(r *api.ReplicaStatus) string {
	if !r.Connected {
		if r.Master == "" {
			return "offline"
		}
		return "offline; last upstream was " + r.Master
	}
	out := "online, connected to " + r.Master
	if r.RTTMillis > 0 {
		out += fmt.Sprintf(", RTT %.1f ms", r.RTTMillis)
	}
	if r.OffsetMillis != 0 {
		out += fmt.Sprintf(", clock offset %+.1f ms", r.OffsetMillis)
	}
	return out
}

func positionText(s api.Status) string {
	switch {
	case s.Moving:
		return fmt.Sprintf("switching to timeline %d of the restored masters (at rev %d); serving the previous timeline until then", s.Timeline, s.Head)
	case s.Target > s.Cursor:
		return fmt.Sprintf("rev %d; catching up, %d of %d fetched", s.Cursor, s.Staged, s.Target)
	case s.Head > s.Cursor:
		return fmt.Sprintf("rev %d, %d behind the masters", s.Cursor, s.Head-s.Cursor)
	}
	return fmt.Sprintf("rev %d (latest known)", s.Cursor)
}

// formatSeconds formats a duration in seconds for display.
func ago(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	case d < 48*time.Hour:
		return d.Round(time.Second).String()
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}
