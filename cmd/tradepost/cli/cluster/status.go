package cluster

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func statusCommand(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use:   "status [NODE]",
		Short: "Show the health and status of one node",
		Long: `Show the health of the node at --addr, each problem with its fix, and its replication
progress. A replica shows whether it is up to date, catching up, stalled or offline.

With NODE, show what the node at --addr knows about that node, which need not be
reachable from here: its health, services, drain or restart progress, last report and
traffic by day. NODE is a node number, site name or host name.`,
		Example: `  tradepost status
  tradepost status lisbon`,
		Args:              cli.WantArgs("[NODE]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
	}
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "the node is not healthy")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			_, n, err := lookUpNode(cmd.Context(), c, args[0])
			if err == nil {
				err = c.Print(cli.NewDetail(n), func(w io.Writer) { writeNodeStatus(w, n) })
			}
			return cmp.Or(err, cli.NeedsReviewIf(detailed && n.Health.State != api.Healthy))
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		var s clusterStatus
		if err := cl.Diagnostics().Status(cmd.Context(), &s.Status); err != nil {
			return err
		}
		if s.Role == api.RoleHost {
			orgs, err := cl.Orgs().List(cmd.Context())
			if err != nil {
				return err
			}
			return ReportFindings(c, HostFindings(s.Status, failedOrgs(orgs), c.Now()), detailed, "the host is unavailable")
		}
		if s.Nodes, err = cl.Nodes().List(cmd.Context()); err != nil { // a node that is not ready must still show its own status
			s.NodesError = err.Error()
		}
		s.JobQueue = JobQueueStatus(cmd.Context(), cl, s.Status)
		s.Nodes = withoutRemoved(s.Nodes)
		if err := c.Print(cli.NewDetail(s), func(w io.Writer) { statusGrid(s, c.Now()).Render(w) }); err != nil {
			return err
		}
		return cli.NeedsReviewIf(detailed && s.Health != api.Healthy)
	}
	return cmd
}

// A clusterStatus is a node's own status and its view of the other nodes.
type clusterStatus struct {
	api.Status
	Nodes      []api.Node       `json:"nodes,omitempty"`
	NodesError string           `json:"nodes_error,omitempty"` // why the nodes could not be listed
	JobQueue   *api.QueueStatus `json:"job_queue,omitempty"`
}

// statusGrid returns the status table of a node, with the most important rows first.
func statusGrid(status clusterStatus, now time.Time) *cli.Grid {
	now = cmp.Or(status.Time, now) // the node's clock may differ from this machine's
	s := status.Status
	g := cli.NewGrid("field", "value")
	g.NoTruncate = true
	location := s.Site
	if s.City != "" {
		location += ", " + s.City
	}
	g.Add("node", fmt.Sprintf("%s %d at %s", s.Role, s.Node, location))
	g.Add("cluster", s.Cluster)
	g.Add("version", "tradepost "+s.Version)
	g.Add("health", string(s.Health))
	for _, p := range s.Problems {
		g.Add("problem", p.Summary())
		g.Add("fix", p.Remedy)
	}
	addNodeRows(g, status)
	if lacksKeys(s) {
		g.Add("encrypted fields", "no keys yet: values cannot be entered or revealed until this node creates the keys (new cluster) or receives them")
	}
	if s.ReplicaStatus != nil && s.SealedKeys != (api.SealedKeys{}) {
		g.Add("offline unlock", strings.ReplaceAll(s.SealedKeys.Method(), "_", " "))
	}
	if !s.GossipKey.IsZero() {
		g.Add("gossip key", "active for "+formatSeconds(now.Sub(s.GossipKey).Seconds()))
	}
	if s.MasterStatus != nil {
		addMasterRows(g, s, now)
	}
	for _, f := range append(mailFindings(s), JobQueueFindings(status.JobQueue)...) {
		g.Add(f.Check, f.Detail+". "+f.Remedy)
	}
	if s.ReplicaStatus != nil {
		addReplicaRows(g, s, now)
	}
	for _, n := range status.Nodes {
		if n.Self && n.Report != nil {
			addResourceRows(n.Report, func(name, text string) { g.Add(name, text) })
		}
	}
	if !s.AsOf.IsZero() {
		g.Add("data", fmt.Sprintf("current as of %s, %s ago", s.AsOf.UTC().Format("2006-01-02 15:04:05 UTC"), formatSeconds(s.LagSeconds)))
	}
	return g
}

// addNodeRows counts the other nodes by health.
func addNodeRows(g *cli.Grid, s clusterStatus) {
	if s.NodesError != "" {
		g.Add("other nodes", "unknown: "+s.NodesError)
		return
	}
	var counts []string
	hint := ""
	for _, state := range []api.HealthState{api.Healthy, api.Degraded, api.Unavailable, api.HealthUnknown} {
		nodes := slices.DeleteFunc(slices.Clone(s.Nodes), func(n api.Node) bool { return n.Self || n.Health.State != state })
		if len(nodes) == 0 {
			continue
		}
		if counts = append(counts, fmt.Sprintf("%d %s", len(nodes), state)); state != api.Healthy {
			hint = " (run tradepost node list)"
		}
	}
	g.Add("other nodes", cmp.Or(strings.Join(counts, ", "), "none")+hint)
}

// overdueBackupAge is the age at which the last backup is shown as overdue.
const overdueBackupAge = 36 * time.Hour

func formatLastBackup(s *api.MasterStatus, now time.Time) string {
	if s.BackupAt.IsZero() {
		return "none (run tradepost backup run)"
	}
	age := now.Sub(s.BackupAt)
	text := fmt.Sprintf("rev %d, created %s ago", s.Backup, formatSeconds(age.Seconds()))
	if age > overdueBackupAge {
		text += " (overdue)"
	}
	return text
}

func addMasterRows(g *cli.Grid, s api.Status, now time.Time) {
	leader := "none"
	switch {
	case s.IsLeader:
		leader = "this master"
	case s.Leader != 0:
		leader = fmt.Sprintf("master %d", s.Leader)
	}
	g.Add("leader", leader)
	g.Add("replicas", fmt.Sprintf("%d connected to this master", s.Sessions))
	for _, f := range s.Frozen {
		since := ""
		if !f.Since.IsZero() {
			since = ", for " + formatSeconds(now.Sub(f.Since).Seconds())
		}
		g.Add("frozen", fmt.Sprintf("node %d at %s%s: %s", f.Node, f.Site, since, f.Reason))
	}
	g.Add("position", fmt.Sprintf("rev %d", s.Revision))
	raft := fmt.Sprintf("%s, term %s, last index %s, applied index %s", strings.ToLower(s.Raft.State), s.Raft.Term, s.Raft.Last, s.Raft.Applied)
	if !s.IsLeader && s.Raft.LastContact != "" {
		raft += ", last leader contact: " + formatLeaderContact(s.Raft.LastContact)
	}
	g.Add("raft", raft)
	g.Add("last backup", formatLastBackup(s.MasterStatus, now))
	if s.NoBackupTarget {
		g.Add("backups", "not scheduled at this master (set backup.target in tradepost.yaml)")
	}
	if s.Quota != nil {
		users, storage := cli.FormatOrgUsage(*s.Usage, *s.Quota)
		g.Add("quota", "users: "+users+", storage: "+storage)
	}
	st := s.Store
	g.Add("store", fmt.Sprintf("%s, %d commits (mean %.1f ms, max %.1f ms)", cli.FormatBytes(st.Bytes), st.Commits, st.MeanCommitMillis, st.MaxCommitMillis))
}

// formatLeaderContact formats the time since the last contact with the leader, which Raft reports as a
// duration or "never".
func formatLeaderContact(raft string) string {
	d, err := time.ParseDuration(raft)
	if err != nil {
		return raft
	}
	return d.Round(time.Millisecond).String() + " ago"
}

func hasProblem(s api.Status, code crm.Code) bool { return api.Health{Problems: s.Problems}.Has(code) }

func addReplicaRows(g *cli.Grid, s api.Status, now time.Time) {
	g.Add("sync", formatSync(s.Sync))
	g.Add("connection", formatConnection(s.ReplicaStatus))
	if len(s.Traffic) > 0 {
		g.Add("traffic", formatTraffic(s.Traffic, now))
	}
	if len(s.Candidates) > 1 {
		g.Add("upstreams", formatCandidates(s.Candidates))
	}
	if s.Relay != nil {
		g.Add("relay", formatRelay(s.Relay))
	}
	if s.LastError != "" && !hasProblem(s, health.CodeOffline) {
		g.Add("last error", strings.ReplaceAll(s.LastError, "\n", "; ")+" ["+string(s.Code)+"]")
	}
	if hasProblem(s, api.CodeCopySameDisk) {
		g.Add("second copy", fmt.Sprintf("not working: no second disk (%s on this computer's own disk)", s.SecondCopy))
	} else if s.SecondCopy != "" {
		g.Add("second copy", s.SecondCopy)
	}
	if s.DiskEncryption != "" {
		g.Add("disk encryption", "enabled, lock ID "+s.DiskEncryption)
	}
	if s.Lease != nil {
		g.Add("lease", formatLease(s.Lease))
		if !s.Connected || s.Lease.Warning != "" {
			g.Add("lease ID", s.Lease.ID)
		}
	}
	g.Add("position", formatPosition(s))
	outbox := "empty (all edits are committed)"
	if s.Outbox.Entries > 0 {
		outbox = fmt.Sprintf("%s pending, %s", cli.FormatCount(s.Outbox.Entries, "edit"), cli.FormatBytes(int64(s.Outbox.Bytes)))
		if !s.Outbox.Oldest.IsZero() {
			outbox += ", oldest created " + formatSeconds(now.Sub(s.Outbox.Oldest).Seconds()) + " ago"
		}
	}
	if s.Abandoned > 0 {
		outbox += fmt.Sprintf("; %s corrupted on disk: "+
			"any that no master received are in the review queue and must be re-entered",
			cli.FormatCount(s.Abandoned, "edit"))
	}
	g.Add("outbox", outbox)
	if s.WorkflowsWaiting {
		g.Add("workflows", "waiting: they act on the edits of this node after it reconnects")
	}
	g.Add("digests", formatDigestStatus(s.ReplicaStatus, now))
	if s.Corruption != "" {
		g.Add("corruption", s.Corruption)
	}
}

// formatDigestStatus describes whether the replica's data matches the masters' data.
func formatDigestStatus(r *api.ReplicaStatus, now time.Time) string {
	out := fmt.Sprintf("match the masters at rev %d", r.Verified)
	switch {
	case len(r.Diverged) > 0:
		out = fmt.Sprintf("mismatch for %s in territories %v", formatSeconds(now.Sub(r.DivergedSince).Seconds()), r.Diverged)
		if r.DivergedBuckets > 0 {
			out += fmt.Sprintf(" (%d buckets)", r.DivergedBuckets)
		}
		if out += "; repair in progress"; r.RepairStuck {
			out += " but not succeeding: run `tradepost node check` against the master"
		}
	case r.Verified == 0:
		out = "not verified yet"
	}
	if r.Repaired > 0 {
		out += fmt.Sprintf("; repaired %d territories (%d records) since startup", r.Repaired, r.RepairedRecords)
	}
	if r.DiscardedCorruptRecords > 0 {
		out += fmt.Sprintf("; %d corrupt records were overwritten before a repair: check the disk", r.DiscardedCorruptRecords)
	}
	return out
}

// formatCandidates lists the replica's possible upstream nodes, nearest first.
func formatCandidates(list []api.CandidateStatus) string {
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

func formatRelay(r *api.RelayStatus) string {
	text := fmt.Sprintf("serving %s at %s", cli.FormatCount(r.Nodes, "node"), r.Address)
	if r.LastError != "" {
		text = fmt.Sprintf("not serving at %s: %s", r.Address, r.LastError)
	}
	if len(r.NeedsSignInFor) > 0 {
		text += fmt.Sprintf("; cannot serve %s without their credentials (see `tradepost site update --signin-for`)", strings.Join(r.NeedsSignInFor, ", "))
	}
	return text
}

func formatConnection(r *api.ReplicaStatus) string {
	if !r.Connected {
		if r.Master == "" {
			return "offline"
		}
		if r.Sync.State != api.SyncOffline {
			return "reconnecting; last upstream was " + r.Master
		}
		return "offline; last upstream was " + r.Master
	}
	out := "online, connected to " + r.Master
	if r.Tunnel != "" {
		out = "online, connected over HTTPS to " + r.Tunnel
	}
	if r.RTTMillis > 0 {
		out += fmt.Sprintf(", RTT %.1f ms", r.RTTMillis)
	}
	if r.OffsetMillis != 0 {
		out += fmt.Sprintf(", clock offset %+.1f ms", r.OffsetMillis)
	}
	return out
}

func formatPosition(s api.Status) string {
	switch {
	case s.SwitchingTimeline:
		return fmt.Sprintf("switching to timeline %d of the restored masters (at rev %d); serving the previous timeline until then", s.Timeline, s.Revision)
	case s.Target > s.Cursor:
		return fmt.Sprintf("rev %d; catching up, %d of %d fetched", s.Cursor, s.Staged, s.Target)
	case s.Revision > s.Cursor:
		return fmt.Sprintf("rev %d, %d behind the masters", s.Cursor, s.Revision-s.Cursor)
	}
	return fmt.Sprintf("rev %d (latest known)", s.Cursor)
}

// formatSeconds formats a duration in seconds for display.
func formatSeconds(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	case d < 48*time.Hour:
		return d.Round(time.Second).String()
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}
