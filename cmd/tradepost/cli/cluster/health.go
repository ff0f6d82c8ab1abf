package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

// QuorumFinding reports the health of the masters. The finding has the given severity if a master is
// unhealthy.
func QuorumFinding(ctx context.Context, api *client.Client, ill preflight.Grade) preflight.Finding {
	s, err := api.Autopilot(ctx)
	f := preflight.Finding{Check: "quorum", Grade: preflight.Good, Found: quorumText(s)}
	switch {
	case err != nil:
		f.Grade, f.Found, f.Remedy = preflight.Warning, "could not get the health of the masters", "This check requires admin permission. Run tradepost status against each master."
	case !s.Healthy:
		f.Grade, f.Remedy = ill, "Start or replace the unhealthy master. Run tradepost operator autopilot state for details."
		for _, x := range s.Servers {
			if !x.Healthy {
				f.Found += fmt.Sprintf("; node %d %s", x.Node, x.Trouble)
			}
		}
	case s.FailureTolerance == 0:
		f.Grade, f.Remedy = preflight.Warning, "No edits can be committed while a voter is down, although replicas keep working. Run three voters to tolerate one failure."
	}
	return f
}

// Diagnose prints the findings. If any is a failure, it returns an error that starts with summary.
func Diagnose(c *cli.Env, found []preflight.Finding, detailed bool, verdict string) error {
	if err := c.Print(cli.List(found), func(w io.Writer) {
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
		return &crm.Error{Code: cli.CodeUnfit, Message: verdict + ": see the findings marked as failures"}
	}
	return cli.Attention(detailed && worst == preflight.Warning)
}

const (
	mostOffset = time.Second      // clock offset between a replica and the masters that triggers a warning
	mostWait   = 10 * time.Minute // age of a pending edit on an online replica that triggers a warning
	mostBackup = 26 * time.Hour   // age of the last backup that triggers a warning: a day, plus time to run
)

// StatusFindings derives health findings from a node's status.
func Symptoms(s api.Status, now time.Time) []preflight.Finding {
	var out []preflight.Finding
	add := func(grade preflight.Grade, check, remedy, format string, args ...any) {
		out = append(out, preflight.Finding{Check: check, Grade: grade, Found: fmt.Sprintf(format, args...), Remedy: remedy})
	}
	if s.Ready {
		add(preflight.Good, "node", "", "%s at %s is ready", s.Role, s.Site)
	} else {
		add(preflight.Failure, "node", "Check the node's log and see docs/alerts.md.", "not ready: %s", s.NotReady)
	}
	if s.Ready && !s.Sealing {
		add(preflight.Warning, "encrypted fields", "Nodes get the keys from a master. On a restored master, run tradepost operator key import.", "no encryption keys, so values cannot be entered or revealed")
	}
	if r := s.ReplicaStatus; r != nil {
		switch {
		case r.Connected:
		case slices.Contains([]crm.Code{crm.CodeFrozen, crm.CodeFenced, crm.CodeRemoved}, r.Code):
			add(preflight.Failure, "connection to masters", "Edits stay pending until an admin intervenes. See NodeRejected in docs/alerts.md.", "rejected by the masters: %s", r.Trouble)
		default:
			add(preflight.Warning, "connection to masters", "Users can keep working until the lease expires. Check the WAN connection and the masters' firewall.", "offline: %s", r.Trouble)
		}
		if r.Lease != nil && r.Lease.State != auth.Open.String() {
			add(preflight.Failure, "lease", "Restore the WAN connection. If the node is online, check that the cluster has a leader.", "%s", leaseText(r.Lease))
		}
		if off := time.Duration(r.OffsetMillis * float64(time.Millisecond)); off.Abs() > mostOffset {
			add(preflight.Warning, "clock", "Start chrony or systemd-timesyncd.", "offset from the masters is %v", off.Round(time.Millisecond))
		}
		if old := r.Outbox.Oldest; r.Connected && !old.IsZero() && now.Sub(old) > mostWait {
			add(preflight.Warning, "pending edits", "Run tradepost node outbox list to see them, and check the node's log for the cause.", "%d pending, oldest from %s", r.Outbox.Entries, old.Format(time.DateTime))
		}
		if r.Stuck || r.Damage != "" {
			add(preflight.Failure, "data", "See docs/alerts.md for how to handle corruption.", "corrupt, and automatic repair has not fixed it: %s", r.Damage)
		} else if len(r.Suspect) > 0 {
			add(preflight.Warning, "data", "The node repairs itself when it reaches a master. To find the cause, see StateDiverged in docs/alerts.md.", "digests do not match the masters")
		}
	}
	if m := s.MasterStatus; m != nil {
		for _, f := range m.Frozen {
			add(preflight.Warning, fmt.Sprintf("node %d", f.Node), "Run tradepost node thaw --help for instructions.", "frozen; its edits are pending at %s", f.Site)
		}
		switch {
		case m.Leader == 0:
			add(preflight.Failure, "masters", "Start the other masters. A majority of the voters must be running.", "no cluster leader")
		case m.BackupAt.IsZero() || now.Sub(m.BackupAt) > mostBackup:
			add(preflight.Warning, "backup", "Run tradepost backup schedule to see the last error or how to set up backups.", "no backup in the last day")
		}
	}
	return out
}
