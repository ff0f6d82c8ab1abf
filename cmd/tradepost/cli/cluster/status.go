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
	cmd := &cobra.Command{Use: "status", Short: "Show the state of the node on one page", Args: cli.Want()}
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

// statusGrid is the page of one node: what a person asks first comes first.
func statusGrid(s api.Status, now time.Time) *cli.Grid {
	g := cli.Columns("what", "state")
	g.Whole = true
	place := s.Site
	if s.City != "" {
		place += ", " + s.City
	}
	g.Add("node", fmt.Sprintf("%s %d at %s", s.Role, s.Node, place))
	g.Add("cluster", s.Cluster)
	g.Add("program", "tradepost "+s.Version)
	ready := "yes"
	if !s.Ready {
		ready = "no: " + s.NotReady
	}
	g.Add("ready", ready)
	if !s.Sealing {
		g.Add("sealed fields", "no keys: they can be neither entered nor revealed until another node gives some")
	}
	if !s.GossipKey.IsZero() {
		g.Add("key of gossip", "in force for "+ago(now.Sub(s.GossipKey).Seconds()))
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

// oldBackup is the age at which the last backup is called old.
const oldBackup = 36 * time.Hour

func backupState(s *api.MasterStatus, now time.Time) string {
	if s.BackupAt.IsZero() {
		return "none: make one with tradepost backup run"
	}
	age := now.Sub(s.BackupAt)
	text := fmt.Sprintf("rev %d, taken %s ago", s.Backup, ago(age.Seconds()))
	if age > oldBackup {
		text += ": old"
	}
	return text
}

func masterRows(g *cli.Grid, s api.Status, now time.Time) {
	leader := "none is known"
	switch {
	case s.Leads:
		leader = "this master"
	case s.Leader != 0:
		leader = fmt.Sprintf("master %d", s.Leader)
	}
	g.Add("leader", leader)
	g.Add("replicas", fmt.Sprintf("%d connected here", s.Sessions))
	for _, f := range s.Frozen {
		since := ""
		if !f.Since.IsZero() {
			since = ", for " + ago(now.Sub(f.Since).Seconds())
		}
		g.Add("frozen", fmt.Sprintf("node %d at %s%s: %s", f.Node, f.Site, since, f.Reason))
	}
	g.Add("position", fmt.Sprintf("rev %d", s.Head))
	raft := fmt.Sprintf("%s in term %s, log up to %s, applied up to %s", strings.ToLower(s.Raft.State), s.Raft.Term, s.Raft.Last, s.Raft.Applied)
	if !s.Leads && s.Raft.Contact != "" {
		raft += ", last heard from the leader: " + contact(s.Raft.Contact)
	}
	g.Add("raft", raft)
	g.Add("last backup", backupState(s.MasterStatus, now))
	st := s.Store
	g.Add("store", fmt.Sprintf("%s, %d commits, of %.1f ms each and %.1f ms at most", cli.Size(st.Bytes), st.Commits, st.MeanCommitMillis, st.MaxCommitMillis))
}

// contact words how long ago Raft heard from the leader: a duration, or "never".
func contact(raft string) string {
	d, err := time.ParseDuration(raft)
	if err != nil {
		return raft
	}
	return d.Round(time.Millisecond).String() + " ago"
}

func replicaRows(g *cli.Grid, s api.Status, now time.Time) {
	g.Add("masters", lineState(s.ReplicaStatus))
	if len(s.Candidates) > 1 {
		g.Add("nearest", candidatesText(s.Candidates))
	}
	if s.Relay != nil {
		g.Add("relay", relayText(s.Relay))
	}
	if s.Trouble != "" {
		g.Add("trouble", strings.ReplaceAll(s.Trouble, "\n", "; ")+" ["+string(s.Code)+"]")
	}
	if s.Vault != "" {
		g.Add("vault", "the data here are encrypted, lock "+s.Vault)
	}
	if s.Lease != nil {
		g.Add("lease", leaseText(s.Lease))
	}
	g.Add("position", positionText(s))
	outbox := "empty: all edits of this node are decided"
	if s.Outbox.Entries > 0 {
		outbox = fmt.Sprintf("%s on the way, %s", cli.Count(s.Outbox.Entries, "edit"), cli.Size(int64(s.Outbox.Bytes)))
		if !s.Outbox.Oldest.IsZero() {
			outbox += ", the oldest made " + ago(now.Sub(s.Outbox.Oldest).Seconds()) + " ago"
		}
	}
	if s.GivenUp > 0 {
		outbox += fmt.Sprintf("; %s damaged here: what no master had is on the attention list, to be made anew", cli.Count(s.GivenUp, "edit"))
	}
	g.Add("outbox", outbox)
	g.Add("digests", digestText(s.ReplicaStatus, now))
	if s.Damage != "" {
		g.Add("damage", s.Damage)
	}
}

// leaseText says what people may do at a branch by its lease.
func leaseText(l *api.LeaseStatus) string {
	switch l.State {
	case auth.ReadOnly.String():
		return "over for " + ago(-l.LeftSeconds) + ": people can read, and not edit, until the line is back"
	case auth.Locked.String():
		return "over for " + ago(-l.LeftSeconds) + ": people see nothing until the line is back"
	}
	return "people may edit for " + ago(l.LeftSeconds) + " without news from the masters"
}

// digestText says whether the node holds what the masters do.
func digestText(r *api.ReplicaStatus, now time.Time) string {
	out := fmt.Sprintf("equal to the masters' at rev %d", r.Verified)
	switch {
	case len(r.Suspect) > 0:
		out = fmt.Sprintf("suspect for %s: the territories %v", ago(now.Sub(r.SuspectSince).Seconds()), r.Suspect)
		if r.SuspectBuckets > 0 {
			out += fmt.Sprintf(", %d of their buckets", r.SuspectBuckets)
		}
		if out += "; what differs is fetched again"; r.Stuck {
			out += ", which does not cure it: run `tradepost check` at the master"
		}
	case r.Verified == 0:
		out = "not compared yet"
	}
	if r.Repaired > 0 {
		out += fmt.Sprintf("; %d territories repaired since the node started, %d records", r.Repaired, r.RepairedRecords)
	}
	if r.Overwritten > 0 {
		out += fmt.Sprintf("; %d damaged records were replaced before a repair: check the disk", r.Overwritten)
	}
	return out
}

// candidatesText lists who may serve the node, the nearest first.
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
			text = c.Address + " does not answer"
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
	text := fmt.Sprintf("serves %s at %s", cli.Count(r.Nodes, "node"), r.Address)
	if r.Trouble != "" {
		text = fmt.Sprintf("serves nobody at %s: %s", r.Address, r.Trouble)
	}
	return text
}

func lineState(r *api.ReplicaStatus) string {
	if !r.Connected {
		if r.Master == "" {
			return "not connected"
		}
		return "not connected; last tried or heard " + r.Master
	}
	out := "connected to " + r.Master
	if r.RTTMillis > 0 {
		out += fmt.Sprintf(", round trip %.1f ms", r.RTTMillis)
	}
	if r.OffsetMillis != 0 {
		out += fmt.Sprintf(", its clock is %+.1f ms off this one", r.OffsetMillis)
	}
	return out
}

func positionText(s api.Status) string {
	switch {
	case s.Moving:
		return fmt.Sprintf("moves to timeline %d of restored masters, the one before is shown; they have rev %d", s.Timeline, s.Head)
	case s.Target > s.Cursor:
		return fmt.Sprintf("rev %d; catching up, %d of %d fetched", s.Cursor, s.Staged, s.Target)
	case s.Head > s.Cursor:
		return fmt.Sprintf("rev %d, %d behind the masters", s.Cursor, s.Head-s.Cursor)
	}
	return fmt.Sprintf("rev %d, the newest known", s.Cursor)
}

// ago says a time in seconds for people.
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
