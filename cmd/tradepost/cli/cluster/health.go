package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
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
func QuorumFinding(ctx context.Context, api *client.Client, severity preflight.Severity) preflight.Finding {
	s, err := api.Raft().Autopilot(ctx)
	f := preflight.Finding{Check: "quorum", Severity: preflight.Good, Detail: formatQuorum(s)}
	switch {
	case err != nil:
		f.Severity, f.Detail = preflight.Warning, "could not get the health of the masters"
		f.Remedy = "This check requires admin permission. Run tradepost status against each master."
	case !s.Healthy:
		f.Severity, f.Remedy = severity, "Start or replace the unhealthy master. Run tradepost operator autopilot state for details."
		for _, x := range s.Servers {
			if !x.Healthy {
				f.Detail += fmt.Sprintf("; node %d %s", x.Node, x.LastError)
			}
		}
	case s.FailureTolerance == 0:
		f.Severity = preflight.Warning
		f.Remedy = "No edits can be committed while a voter is down, although replicas keep working. " +
			"Run three voters to tolerate one failure."
	}
	return f
}

// ReportFindings prints the findings. If any is a failure, it returns an error that starts with summary.
// If the worst is a warning and detailed (--detailed-exitcode) is set, it returns an error that exits with
// code 2.
func ReportFindings(c *cli.Env, findings []preflight.Finding, detailed bool, summary string) error {
	if err := c.Print(cli.NewListing(findings), func(w io.Writer) {
		for _, f := range findings {
			fmt.Fprintf(w, "%-7s  %s: %s\n", f.Severity, f.Check, f.Detail)
			if f.Remedy != "" {
				fmt.Fprintf(w, "         → %s\n", f.Remedy)
			}
		}
	}); err != nil {
		return err
	}
	worst := preflight.WorstSeverity(findings)
	if worst == preflight.Failure {
		return &crm.Error{Code: cli.CodePreflightFailed, Message: summary + ": see the findings marked as failures"}
	}
	return cli.NeedsReviewIf(detailed && worst == preflight.Warning)
}

const (
	clockOffsetWarnThreshold = time.Second      // between a replica's clock and the masters' clock
	pendingAgeWarnThreshold  = 10 * time.Minute // for the oldest pending edit of an online replica
	backupAgeWarnThreshold   = 26 * time.Hour   // one day, plus time for the backup to run
)

// StatusFindings derives health findings from a node's status.
func StatusFindings(s api.Status, now time.Time) []preflight.Finding {
	var out []preflight.Finding
	add := func(severity preflight.Severity, check, remedy, format string, args ...any) {
		out = append(out, preflight.Finding{Check: check, Severity: severity, Detail: fmt.Sprintf(format, args...), Remedy: remedy})
	}
	out = append(problemFindings(s), mailFindings(s)...)
	if s.Ready {
		add(preflight.Good, "node", "", "%s at %s is ready", s.Role, s.Site)
	} else {
		add(preflight.Failure, "node", "Check the node's log and see docs/operations/runbooks.md.", "not ready: %s", s.NotReady)
	}
	switch problem := encryptionProblem(s); {
	case problem != "":
		const remedy = "Run tradepost node check for details. " +
			"If a key is missing, stop a master and run tradepost backup restore --keys-only. See docs/operations/backup.md."
		add(preflight.Failure, "encrypted fields", remedy, "%s", problem)
	case s.Ready && !s.FieldEncryption:
		const remedy = "Nodes get the keys from a master. On a restored master, run tradepost backup restore --keys-only."
		add(preflight.Warning, "encrypted fields", remedy, "no encryption keys, so values cannot be entered or revealed")
	}
	if r := s.ReplicaStatus; r != nil {
		switch {
		case r.Sync.State == api.SyncStalled:
			add(preflight.Failure, "sync", stallRemedy, "%s", formatSync(r.Sync))
		case r.Sync.State != api.SyncOffline:
			add(preflight.Good, "sync", "", "%s", formatSync(r.Sync))
		case slices.Contains([]crm.Code{crm.CodeFrozen, crm.CodeFenced, crm.CodeRemoved, crm.CodeNodeUnknown}, r.Code):
			const remedy = "Edits stay pending until an admin intervenes. See NodeRejected in docs/operations/runbooks.md."
			add(preflight.Failure, "connection to masters", remedy, "rejected by the masters: %s", r.LastError)
		default:
			const remedy = "Users can keep working until the lease expires. " +
				"Check the WAN connection and the masters' firewall. " +
				"If a provider hosts your organization, ask whether it is suspended."
			add(preflight.Warning, "connection to masters", remedy, "offline: %s", r.LastError)
		}
		if r.Lease != nil && r.Lease.State != auth.LeaseOpen.String() {
			severity := preflight.Failure
			if r.Lease.State == auth.LeaseExpiring.String() {
				severity = preflight.Warning
			}
			const remedy = "Restore the WAN connection, or see tradepost node lease --help. " +
				"If the node is online, check that the cluster has a leader."
			add(severity, "lease", remedy, "%s", formatLease(r.Lease))
		}
		if offset := time.Duration(r.OffsetMillis * float64(time.Millisecond)); offset.Abs() > clockOffsetWarnThreshold {
			add(preflight.Warning, "clock", "Start chrony or systemd-timesyncd.", "offset from the masters is %v", offset.Round(time.Millisecond))
		}
		if oldest := r.Outbox.Oldest; r.Connected && !oldest.IsZero() && now.Sub(oldest) > pendingAgeWarnThreshold {
			const remedy = "Run tradepost node outbox list to see them, and check the node's log for the cause."
			add(preflight.Warning, "pending edits", remedy,
				"%d pending, oldest from %s", r.Outbox.Entries, oldest.Format(time.DateTime))
		}
		if r.RepairStuck || r.Corruption != "" {
			const remedy = "See docs/operations/runbooks.md for how to handle corruption."
			add(preflight.Failure, "data", remedy, "corrupt, and automatic repair has not fixed it: %s", r.Corruption)
		} else if len(r.Diverged) > 0 {
			const remedy = "The node repairs itself when it reaches a master. " +
				"To find the cause, see StateDiverged in docs/operations/runbooks.md."
			add(preflight.Warning, "data", remedy, "digests do not match the masters")
		}
	}
	if m := s.MasterStatus; m != nil {
		if m.NoRecoveryKey && s.FieldEncryption {
			const remedy = "Run tradepost operator key rotate --recovery-key, and keep the key away from the server."
			add(preflight.Warning, "recovery key", remedy, "the cluster has no key with which an admin can restore a backup")
		}
		for _, f := range m.Frozen {
			const remedy = "Run tradepost node thaw --help for instructions."
			add(preflight.Warning, fmt.Sprintf("node %d", f.Node), remedy, "frozen; its edits are pending at %s", f.Site)
		}
		switch {
		case m.Leader == 0:
			add(preflight.Failure, "masters", "Start the other masters. A majority of the voters must be running.", "no cluster leader")
		case m.BackupAt.IsZero() || now.Sub(m.BackupAt) > backupAgeWarnThreshold:
			add(preflight.Warning, "backup", "Run tradepost backup list to see the last error or how to set up backups.", "no backup in the last day")
		}
	}
	return out
}

// encryptionProblem describes the encrypted values that are unreadable or about to become so. It returns ""
// if there are none.
func encryptionProblem(s api.Status) string {
	var problems []string
	if s.UnreadableValues > 0 {
		problems = append(problems, fmt.Sprintf("values that cannot be decrypted: %d", s.UnreadableValues))
	}
	if s.OrphanedValues > 0 {
		problems = append(problems, fmt.Sprintf("values whose key the masters lack: %d; "+
			"do not remove this node, which may have the last copy", s.OrphanedValues))
	}
	return strings.Join(problems, "; ")
}

// JobQueueStatus returns the status of the job queue, or nil if the node does not report it, as at a branch or to a
// caller who is not an administrator.
func JobQueueStatus(ctx context.Context, cl *client.Client, s api.Status) *api.QueueStatus {
	if s.MasterStatus == nil {
		return nil
	}
	q, err := cl.Jobs().QueueStatus(ctx)
	if err != nil {
		return nil
	}
	return &q
}

// JobQueueFindings warns about a paused queue, and delayed and failed jobs. q may be nil.
func JobQueueFindings(q *api.QueueStatus) (out []preflight.Finding) {
	if q != nil && q.Paused != "" {
		out = append(out, preflight.Finding{
			Check:    "job queue",
			Severity: preflight.Warning,
			Detail:   "outbound jobs are paused: " + q.Paused,
			Remedy:   "Run tradepost job queue resume.",
		})
	}
	if q != nil && q.Retrying > 0 {
		out = append(out, preflight.Finding{
			Check:    "delayed jobs",
			Severity: preflight.Warning,
			Detail:   cli.FormatCount(q.Retrying, "job") + " will be tried again; " + q.RetryError,
			Remedy:   "Run tradepost job list --state waiting.",
		})
	}
	if q != nil && q.Failed > 0 {
		count := cli.FormatCount(q.Failed, "job")
		if q.Failed == api.MaxJobsCounted {
			count = "at least " + count
		}
		out = append(out, preflight.Finding{
			Check:    "failed jobs",
			Severity: preflight.Warning,
			Detail:   count + " failed",
			Remedy:   "Run tradepost job list --state failed, and retry or cancel each job.",
		})
	}
	return out
}

// mailFindings warns if the mail server is not accepting the node's email.
func mailFindings(s api.Status) []preflight.Finding {
	if s.MailError == "" {
		return nil
	}
	return []preflight.Finding{{
		Check:    "outgoing email",
		Severity: preflight.Warning,
		Detail:   fmt.Sprintf("since %s UTC: %s", s.MailErrorSince.UTC().Format(time.DateTime), s.MailError),
		Remedy:   "Check the mail server, and send a test under Settings > Outgoing email.",
	}}
}

// problemFindings returns the problems that the node reports about itself.
func problemFindings(s api.Status) (out []preflight.Finding) {
	for _, p := range s.Problems {
		f := preflight.Finding{Check: string(p.Code), Severity: preflight.Warning, Detail: p.Message, Remedy: p.Remedy}
		if p.Blocking {
			f.Severity = preflight.Failure
		}
		out = append(out, f)
	}
	return out
}
