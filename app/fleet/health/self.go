package health

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/syncstate"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

const (
	// A disk is full, or low, below these sizes. On a small disk, the limits are 5% and 10% of it.
	fullDiskBytes = 64 << 20
	lowDiskBytes  = 2 << 30
	// certNotice is far shorter than the four months in which a node tries to renew its certificate.
	certNotice = 30 * 24 * time.Hour
	// maxLag is long, so that an ordinary catch-up on a slow link is not a problem.
	maxLag        = 15 * time.Minute
	maxAuditDelay = 30 * time.Second
)

// Self is what a node knows about itself. The zero value is healthy.
type Self struct {
	Now        time.Time
	NotReady   error // why the master or replica cannot serve
	Drained    bool
	Disk       platform.Disk
	AuditDelay time.Duration // age of the oldest audit entry that is not on disk
	CertExpiry time.Time     // of the node certificate
	Lag        time.Duration // age of its data

	UnreadableValues, OrphanedValues int // see [api.Status]

	// Only at a replica:
	Sync           api.SyncStatus
	CaughtUp       bool     // it has a session, and every change that its upstream has announced
	Refusal        crm.Code // why it has no session
	ConnectErr     error    // of its last attempt, joined for all upstreams
	Lease          *api.LeaseStatus
	Damaged        bool // its records differ from the masters'
	RepairStuck    bool
	JournalCorrupt bool
	SyncFailed     bool // its last fsync failed

	Other []api.NodeProblem // found by the node's components
}

// OfSelf returns a node's own health. A replica that cannot sync is only degraded, because its users can work.
func OfSelf(s Self) api.Health {
	if crm.CodeOf(s.NotReady) == crm.CodeRemoved {
		return Of(slices.Concat(removed(), s.Other)...)
	}
	return Of(slices.Concat(DiskProblems(s.Disk), s.serving(), s.data(), s.lease(), s.Other, s.encryption(), s.certificate(),
		refusal(s.Refusal), s.upstream(), s.sync())...)
}

// DiskProblems returns the problem of a data directory's disk, if it has one.
func DiskProblems(d platform.Disk) []api.NodeProblem {
	const remedy = "Free up space or grow the volume. Never delete files from the data directory."
	switch {
	case platform.IsDiskFull(d.Err) || d.Err == nil && d.Free < min(fullDiskBytes, d.Total/20):
		return failure(crm.CodeDiskFull, "the disk is full", remedy+" A master exits when a write fails; check that it restarts.")
	case d.Err != nil:
		return failure(CodeDiskFailed, "the data directory cannot be written: "+d.Err.Error(),
			"Check the disk and the kernel log, and that the directory is mounted read-write and belongs to the node's user.")
	case d.Free < min(lowDiskBytes, d.Total/10):
		return warning(CodeDiskLow, "the disk is almost full", remedy)
	}
	return nil
}

// IsAboutDisk reports whether [DiskProblems] can return the code.
func IsAboutDisk(code crm.Code) bool {
	return code == crm.CodeDiskFull || code == CodeDiskFailed || code == CodeDiskLow
}

// ProxyDown returns the problem of a server whose reverse proxy does not work. The server stays ready, because
// a proxy that checks its readiness might otherwise never accept connections again.
func ProxyDown(url string, cause error) api.NodeProblem {
	return failure(CodeProxyDown, url+" "+cause.Error(),
		"Check that the reverse proxy is running and can reach the node, and read its log.")[0]
}

// RolledBack returns the problem of a master whose cluster went back to an earlier state.
func RolledBack() api.NodeProblem {
	return warning(crm.CodeRolledBack, "the masters went back to an earlier state, and the branches may have the only copy of lost records",
		"Run `tradepost operator recovery list`, follow \"Roll back a master\" in docs/operations/backup.md, "+
			"and then dismiss the alert in Needs review.")[0]
}

// RecoveryPending returns the problem of a restored master, or nil if all three lists are empty.
func RecoveryPending(offering, unreported []string, unknown []api.UnknownNode) *api.NodeProblem {
	var causes []string
	if len(offering) > 0 {
		causes = append(causes, "these branches offer records that the restore lost: "+strings.Join(offering, ", "))
	}
	if len(unreported) > 0 {
		causes = append(causes, "these branches have not yet reported what the restore lost: "+strings.Join(unreported, ", "))
	}
	for _, n := range unknown {
		causes = append(causes, fmt.Sprintf("node %d of %s joined after the backup, and is refused until you approve it", n.Node, n.Site))
	}
	if causes == nil {
		return nil
	}
	return &warning(CodeRecoveryPending, strings.Join(causes, "; "),
		"Run `tradepost operator recovery list` when the branches have connected, and confirm the list. "+
			"To decline what is left, run `tradepost operator recovery confirm --finish`.")[0]
}

// AwaitingRecovery returns the problem of a replica that may have records which the restored masters lack.
func AwaitingRecovery() *api.NodeProblem {
	return &warning(CodeRecoveryPending, "head office was restored, and some records may be waiting to be recovered",
		"Do not enter them again. Run `tradepost operator recovery list` at a master.")[0]
}

func removed() []api.NodeProblem {
	return failure(crm.CodeRemoved, "head office has removed this node, so it no longer syncs or serves users",
		"Use another node; "+crm.ReplaceNodeAdvice+".")
}

func drained() []api.NodeProblem {
	return failure(CodeDrained, "the node is drained", "When the maintenance is finished, run `tradepost node resume`.")
}

func (s Self) serving() (problems []api.NodeProblem) {
	if crm.CodeOf(s.NotReady) == crm.CodeNoLeader {
		problems = failure(crm.CodeNoLeader, "there is no cluster leader",
			"A majority of the voters must be running and able to reach each other. See `tradepost node list`.")
	} else if s.NotReady != nil {
		message := s.NotReady.Error()
		if e, ok := errors.AsType[*crm.Error](s.NotReady); ok {
			message = e.Message
		}
		problems = failure(CodeStarting, message, "Wait for the first sync. `tradepost status` shows its progress.")
		if seconds := s.Sync.RemainingSeconds; seconds > 0 {
			problems[0].Params = map[string]string{"minutes": strconv.FormatInt((seconds+59)/60, 10)}
		}
	}
	if s.AuditDelay > maxAuditDelay {
		problems = append(problems, failure(audit.CodeUnavailable, "the audit log cannot be written", "Check the disk.")...)
	}
	if s.Drained {
		problems = append(problems, drained()...)
	}
	return problems
}

func runbook(alert string) string { return "See " + alert + " in docs/operations/runbooks.md." }

func (s Self) data() []api.NodeProblem {
	switch {
	case s.JournalCorrupt:
		return failure(crm.CodeCorrupt, "the journal is damaged, so the node accepts no edits", runbook("CorruptionDetected"))
	case s.SyncFailed: // the node stays ready, because the next edit repeats the fsync
		return failure(crm.CodeUnsynced, "the disk did not confirm a write", runbook("SyncFailed"))
	case s.RepairStuck:
		return failure(CodeDataDamaged, "records still differ from the masters' after repeated repairs", runbook("RepairFailing"))
	case s.Damaged:
		return warning(CodeDataDamaged, "some records differ from the masters'",
			"The node repairs them when it reaches a master. "+runbook("StateDiverged"))
	}
	return nil
}

func (s Self) lease() []api.NodeProblem {
	if s.Lease == nil {
		return nil
	}
	const remedy = "See `tradepost node lease --help`. If the node is online, check that the cluster has a leader."
	switch s.Lease.State {
	case auth.LeaseExpiring.String():
		return warning(CodeLeaseExpiring, s.Lease.Warning, remedy)
	case auth.LeaseReadOnly.String():
		return failure(crm.CodeLeaseExpired, s.Lease.Warning, remedy)
	case auth.LeaseLocked.String():
		return failure(crm.CodeLeaseLocked, s.Lease.Warning, remedy)
	}
	return nil
}

func (s Self) encryption() []api.NodeProblem {
	var causes []string
	if s.UnreadableValues > 0 {
		causes = append(causes, fmt.Sprintf("values that cannot be decrypted: %d", s.UnreadableValues))
	}
	if s.OrphanedValues > 0 {
		causes = append(causes, fmt.Sprintf("values whose key the masters lack: %d; "+
			"do not remove this node, which may have the last copy", s.OrphanedValues))
	}
	if causes == nil {
		return nil
	}
	return failure(CodeUnreadableValues, strings.Join(causes, "; "), "Run `tradepost node check` for details. "+
		"If a key is missing, stop a master and run `tradepost backup restore --keys-only`.")
}

// certificate leaves an expired certificate to the renewer, which knows what it is waiting for.
func (s Self) certificate() []api.NodeProblem {
	if left := s.CertExpiry.Sub(s.Now); left <= 0 || left >= certNotice {
		return nil
	}
	return warning(CodeCertExpiring, "the node certificate expires on "+s.CertExpiry.UTC().Format(time.DateOnly),
		"Run `tradepost operator cert rotate` on the node to renew it, or to see why renewal fails.")
}

func refusal(code crm.Code) []api.NodeProblem {
	switch code {
	case crm.CodeFrozen, crm.CodeFenced:
		return failure(code, "the node cannot sync, because another copy of its disk has been in use",
			"Its edits are kept. See `tradepost node thaw --help`.")
	case crm.CodeEditsMissing:
		return failure(code, "the node cannot sync, because the masters went back to a state that is older than their latest backup",
			"Its unsent edits are kept. Restore the latest backup; otherwise "+crm.ReplaceNodeAdvice+".")
	case crm.CodeAbandoned:
		return failure(code, "the node cannot sync, because the master has a state from before a restore or a rollback",
			"If the restored masters are running, stop that master permanently. Otherwise, follow "+
				"\"Recover from a surviving master\" in docs/operations/backup.md.")
	case crm.CodeNodeUnknown: // it joined after a restored backup
		return failure(code, "the node cannot sync, because the masters do not recognize it",
			"Keep its data directory. Run `tradepost operator recovery list` at a master, and approve the node.")
	}
	return nil
}

func stalled(s api.SyncStatus) []api.NodeProblem {
	message := "the node connects, but its " + strings.Join(s.Stalled, " and ") + " make no progress"
	return failure(CodeSyncStalled, message, runbook("SyncStalled"))
}

// upstream infers a missing leader, because data ages without a backlog only if no leader confirms that it is current.
func (s Self) upstream() []api.NodeProblem {
	if !s.CaughtUp || s.Lag <= syncstate.MaxLag {
		return nil
	}
	return warning(CodeLagging, "the node is connected, but has not heard from a cluster leader for more than a minute",
		"Edits are saved here, and committed later. Run `tradepost status` at a master to check that the cluster has a leader.")
}

func (s Self) sync() []api.NodeProblem {
	switch {
	case s.Sync.State == api.SyncOffline:
		return offline(s.ConnectErr)
	case s.Sync.State == api.SyncStalled:
		return stalled(s.Sync)
	case s.Lag > maxLag && s.NotReady == nil:
		return warning(CodeLagging, "the node's data is more than 15 minutes old",
			"Let it catch up. If it does not, check that the cluster has a leader.")
	}
	return nil
}
