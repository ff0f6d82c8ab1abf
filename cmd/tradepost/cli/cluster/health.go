package cluster

import (
	"cmp"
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
	"github.com/tradepost-crm/tradepost/server/preflight"
)

// QuorumFinding reports the health of the masters. The finding is a warning if a master is
// unhealthy.
func QuorumFinding(ctx context.Context, api *client.Client) preflight.Finding {
	s, err := api.Raft().Autopilot(ctx)
	f := preflight.Finding{Check: "quorum", Severity: preflight.Good, Detail: formatQuorum(s)}
	switch {
	case err != nil:
		f.Severity, f.Detail = preflight.Warning, "could not get the health of the masters"
		f.Remedy = "This check requires admin permission. Run tradepost status against each master."
	case !s.Healthy:
		f.Severity, f.Remedy = preflight.Warning, "Start or replace the unhealthy master. Run tradepost node list for details."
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
			fmt.Fprintf(w, "%-7s  %s: %s\n", f.Severity, f.Check, cli.Sanitize(f.Detail))
			if f.Remedy != "" {
				fmt.Fprintf(w, "         → %s\n", cli.Sanitize(f.Remedy))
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

// clockOffsetWarnThreshold applies to the difference between a replica's clock and the masters'.
const clockOffsetWarnThreshold = time.Second

// StatusFindings returns a node's health and problems, followed by advice on its setup.
func StatusFindings(s api.Status, now time.Time) []preflight.Finding {
	var problems []preflight.Finding
	for _, p := range s.Problems {
		problems = append(problems, preflight.FindingOf(p))
	}
	summary := preflight.Finding{Check: "node", Severity: preflight.WorstSeverity(problems),
		Detail: fmt.Sprintf("%s at %s is %s", s.Role, s.Site, s.Health)}
	return slices.Concat([]preflight.Finding{summary}, problems, mailFindings(s), setupFindings(s, now))
}

// lacksKeys reports whether a node has no field encryption keys, not even locked ones.
func lacksKeys(s api.Status) bool {
	return !s.FieldEncryption && s.Role != api.RoleHost && (s.ReplicaStatus == nil || !s.SealedKeys.Locked)
}

func setupFindings(s api.Status, now time.Time) (out []preflight.Finding) {
	warnIf := func(condition bool, check, detail, remedy string) {
		if condition && s.Ready {
			out = append(out, preflight.Finding{Check: check, Severity: preflight.Warning, Detail: detail, Remedy: remedy})
		}
	}
	keysRemedy := "The node gets the keys when it connects to a master that has them."
	if s.MasterStatus != nil {
		keysRemedy += " On a restored master, run tradepost backup restore --keys-only."
	}
	warnIf(lacksKeys(s), "encrypted fields", "no encryption keys, so values cannot be entered or revealed", keysRemedy)
	if r := s.ReplicaStatus; r != nil {
		offset := time.Duration(r.OffsetMillis) * time.Millisecond
		warnIf(offset.Abs() > clockOffsetWarnThreshold, "clock", "offset from the masters is "+offset.String(),
			"Start chrony or systemd-timesyncd.")
	}
	if m := s.MasterStatus; m != nil {
		warnIf(m.NoRecoveryKey && s.FieldEncryption, "recovery key", "the cluster has no key with which an admin can restore a backup",
			"Run tradepost operator key rotate --recovery-key, and keep the key away from the server.")
		warnIf(m.NoBackupTarget, "backup schedule", "this master makes no backups, because it has no target",
			"Set backup.target in tradepost.yaml at every master, and run systemctl reload tradepost.")
		warnIf(now.Sub(m.BackupAt) > overdueBackupAge, "backup", "no backup in the last 36 hours",
			"Run tradepost backup list to see the last error or how to set up backups.")
	}
	return out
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

// MailboxFindings reports at a master whether each shared and support mailbox can be read, and has a server for its replies.
// It returns nil if the caller is not an administrator.
func MailboxFindings(ctx context.Context, cl *client.Client) (out []preflight.Finding) {
	server, serverErr := cl.Company().MailServer(ctx)
	boxes, err := cl.Mailboxes().List(ctx)
	if err = cmp.Or(serverErr, err); crm.CodeOf(err) == crm.CodeForbidden {
		return nil
	} else if err != nil {
		return []preflight.Finding{{Check: "mailboxes", Severity: preflight.Warning, Detail: cli.ErrorCause(err),
			Remedy: "Run tradepost channel mailbox list."}}
	}
	for _, box := range boxes {
		if box.Kind == api.MailboxPersonal || box.Status == nil {
			continue
		}
		f := preflight.Finding{Check: "mailbox " + box.Address, Severity: preflight.Good, Detail: box.Status.State}
		if box.Status.Error != "" {
			f.Severity, f.Detail, f.Remedy = preflight.Warning, box.Status.Error, "Check its connection under Settings > Mailboxes."
		}
		out = append(out, f)
		if server.Server+server.Mailbox+box.Connection.SMTP == "" && !server.Provider {
			out = append(out, preflight.Finding{Check: "outgoing email", Severity: preflight.Warning,
				Detail: "there is no mail server, so replies from " + box.Address + " cannot be sent",
				Remedy: "Set one up under Settings > Outgoing email."})
		}
	}
	return out
}

// PeerFindings warns about each problem of another node.
func PeerFindings(nodes []api.Node) (out []preflight.Finding) {
	for _, n := range withoutRemoved(nodes) {
		for _, p := range n.Health.Problems {
			if !n.Self {
				check := fmt.Sprintf("node %d at %s", n.Node, n.Site)
				out = append(out, preflight.Finding{Check: check, Severity: preflight.Warning, Detail: p.Summary(), Remedy: p.Remedy})
			}
		}
	}
	return out
}

// OrgNote returns the reason for an organization's state, or its problems.
func OrgNote(o api.Org) string {
	if o.State == api.OrgMoved {
		return "to " + o.Move.Sync
	}
	return cmp.Or(o.Reason, strings.Join(o.Problems, "; "))
}

// HostFindings returns the health of a host, followed by the findings for the given organizations.
func HostFindings(s api.Status, orgs []api.Org, now time.Time) []preflight.Finding {
	findings := StatusFindings(s, now)
	if failed := len(failedOrgs(orgs)); failed > 0 && s.Health == api.Healthy {
		findings[0].Severity = preflight.Warning
		findings[0].Detail = fmt.Sprintf("host at %s has %s", s.Site, cli.FormatCount(failed, "failed organization"))
	}
	return append(findings, orgFindings(orgs, now)...)
}

func failedOrgs(orgs []api.Org) []api.Org {
	return slices.DeleteFunc(slices.Clone(orgs), func(o api.Org) bool { return o.State != api.OrgFailed })
}

// orgFindings warns about the problems and missing backups of a host's organizations.
func orgFindings(orgs []api.Org, now time.Time) (out []preflight.Finding) {
	var overdue []string
	for _, o := range orgs {
		if note := OrgNote(o); note != "" && o.State != api.OrgMoved {
			out = append(out, preflight.Finding{Check: "organization " + o.Name, Severity: preflight.Warning,
				Detail: fmt.Sprintf("%s; %s", o.State, note), Remedy: "See docs/operations/runbooks.md#runbooks-hosts."})
		}
		isNew := now.Sub(o.CreatedAt) <= overdueBackupAge
		if o.State == api.OrgActive && !isNew && !o.Usage.BackedUp && now.Sub(o.Usage.BackupAt) > overdueBackupAge {
			overdue = append(overdue, o.Name)
		}
	}
	if len(overdue) > 0 {
		names := overdue[0]
		if len(overdue) > 1 {
			names += " and " + cli.FormatCount(len(overdue)-1, "other organization")
		}
		out = append(out, preflight.Finding{Check: "backup", Severity: preflight.Warning,
			Detail: "no backup of " + names + " in the last 36 hours",
			Remedy: "Set backup.target in the host's settings. If it is set, check the host's log."})
	}
	return out
}
