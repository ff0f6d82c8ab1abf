package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/syncstate"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// A Peer is what a node knows about another node.
type Peer struct {
	Now              time.Time
	Removed, Drained bool // according to its record
	Frozen           bool
	Reachability     api.Reachability
	LastSeen         time.Time       // zero if unknown
	Sync             *api.SyncStatus // nil if unknown
	Report           *api.NodeReport // nil unless this node would have received a later one
	ReportedAt       time.Time
	minLag           time.Duration // see [Peer.WithoutLeader]
}

// observedCodes are the problems about which the observer knows more than a node's last report.
var observedCodes = []crm.Code{CodeOffline, CodeUnreachable, CodeSyncStalled, CodeDrained}

// OfPeer returns the health of another node: what it reported, if it is still reachable.
func OfPeer(p Peer) api.Health {
	if p.Removed {
		return Of(removed()...)
	}
	problems := slices.Concat(p.reported(), p.observed())
	if len(problems) == 0 && (p.Reachability != api.Reachable || p.Report == nil) {
		return api.Health{State: api.HealthUnknown}
	}
	return Of(problems...)
}

func (p Peer) reported() (problems []api.NodeProblem) {
	if p.Report == nil || p.Reachability == api.ReachabilityUnknown {
		return nil
	}
	for _, problem := range p.Report.Problems {
		// A storage failure may be why a node is silent.
		if isStorageFailure(problem) || p.Reachability == api.Reachable && !slices.Contains(observedCodes, problem.Code) {
			problem.Message = fmt.Sprintf("%.500s", problem.Message)
			problem.Remedy = fmt.Sprintf("That node suggests: %.500s", problem.Remedy) // it may have been stolen
			problems = append(problems, problem)
		}
	}
	return problems
}

func (p Peer) observed() (problems []api.NodeProblem) {
	if p.Reachability == api.Unreachable {
		problems = failure(CodeUnreachable, "the masters have no contact with the node",
			"Check its power and network, and run `tradepost doctor` there.")
		if r := p.Report; r != nil && !r.CertificateExpiresAt.IsZero() && p.Now.After(r.CertificateExpiresAt) {
			problems = append(problems, failure(auth.CodeCertExpired, "the node certificate has expired",
				"A master renews its own. When a branch is back online, run `tradepost node approve`.")...)
		}
	}
	if p.Drained {
		problems = append(problems, drained()...)
	}
	if p.Frozen {
		problems = append(problems, refusal(crm.CodeFrozen)...)
	}
	if p.Sync != nil && p.Sync.State == api.SyncStalled {
		problems = append(problems, stalled(*p.Sync)...)
	}
	return problems
}

// WithoutLeader returns p as seen from a master that has no leader, and whose data has the given age. The nodes that it
// can reach get nothing newer, whatever they last reported.
func (p Peer) WithoutLeader(lag time.Duration) Peer {
	if p.minLag = lag; lag > syncstate.MaxLag && p.Sync != nil && p.Sync.State == api.SyncUpToDate {
		p.Sync = &api.SyncStatus{State: api.SyncCatchingUp}
	}
	return p
}

// LagSeconds estimates the age of the node's data. It returns nil if that is unknown.
func (p Peer) LagSeconds() *float64 {
	switch {
	case p.Reachability == api.Unreachable && !p.LastSeen.IsZero() && !p.Removed:
		return new(max(p.Now.Sub(p.LastSeen), p.minLag).Seconds())
	case p.Reachability != api.Reachable || p.Report == nil || p.Removed:
		return nil
	case p.minLag.Seconds() > p.Report.LagSeconds && p.Report.Sync.Records == 0:
		return new(p.minLag.Seconds())
	case p.Report.Sync.Records > 0 || p.Report.LagSeconds > syncstate.MaxLag.Seconds(): // it reports again when it has caught up
		return new(p.Report.LagSeconds + max(0, p.Now.Sub(p.ReportedAt).Seconds()))
	}
	return &p.Report.LagSeconds
}
