// Package upgrade reports the progress of a rolling upgrade and the order in which to continue or roll it
// back.
//
// Each node's binary supports cluster versions up to some maximum. The masters apply mutations under the
// active version, which is raised when an upgrade is finalized and is never lowered. Until then the
// previous binary can be restored.
package upgrade

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// HoldFile is the name of a file in a master's directory that prevents upgrades from being finalized
// automatically. It is a file rather than a setting or a log entry, because an older binary would reject an
// unknown setting or entry.
const HoldFile = "upgrade.hold"

// A Status is a master's view of the versions in its cluster.
type Status struct {
	Active uint16 `json:"active"` // the cluster version under which the masters apply mutations
	Nodes  []Node `json:"nodes"`  // masters first; excludes removed nodes
}

// A Node is a master or a replica.
type Node struct {
	Node    crm.NodeID `json:"node"`
	Site    string     `json:"site"`
	Master  bool       `json:"master"`
	Leader  bool       `json:"leader,omitempty"`
	Version string     `json:"version,omitempty"` // the binary version it last reported, if any
	// MaxProtocol is the highest cluster version that the node supports. It is 0 for an unreachable master and for a
	// replica that has not reported yet.
	MaxProtocol    uint16 `json:"max_protocol,omitempty"`
	ManualFinalize bool   `json:"manual_finalize,omitempty"` // masters only: upgrades must be finalized manually
}

// A Phase is a stage of an upgrade.
type Phase string

// The phases.
const (
	Rolling   Phase = "rolling"   // some masters support a newer version
	Ready     Phase = "ready"     // all masters support the newer version, so the upgrade can be finalized
	Finalized Phase = "finalized" // no master supports a newer version: the last upgrade is final
)

// TargetVersion returns the highest version that any master supports.
func (s Status) TargetVersion() uint16 {
	target := s.Active
	for _, n := range s.Nodes {
		if n.Master {
			target = max(target, n.MaxProtocol)
		}
	}
	return target
}

// CommonVersion returns the highest version that all masters support, or 0 while one is unreachable.
func (s Status) CommonVersion() uint16 {
	common := s.TargetVersion()
	for _, n := range s.Nodes {
		if n.Master {
			common = min(common, n.MaxProtocol)
		}
	}
	return common
}

// RequiresManualFinalize reports whether upgrades must be finalized by an admin. It is true if any master
// is configured that way.
func (s Status) RequiresManualFinalize() bool {
	return slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.ManualFinalize })
}

// Phase returns the current phase of the upgrade.
func (s Status) Phase() Phase {
	switch {
	case s.TargetVersion() == s.Active:
		return Finalized
	case s.CommonVersion() == s.TargetVersion():
		return Ready
	}
	return Rolling
}

// CheckFinalize returns an error with code guard_failed if a master blocks finalization. The error names
// that master.
func (s Status) CheckFinalize() error {
	for _, n := range s.Nodes {
		if !n.Master || n.MaxProtocol >= s.TargetVersion() {
			continue
		}
		message := fmt.Sprintf("the master supports cluster version %d, but others support %d: upgrade its binary", n.MaxProtocol, s.TargetVersion())
		if n.MaxProtocol == 0 {
			message = "the master is unreachable, so its version is unknown: start it or remove it"
		}
		return &crm.Error{Code: crm.CodeGuard, Op: "finalize upgrade", Item: fmt.Sprintf("node %d", n.Node), Message: message}
	}
	return nil
}

// RollbackOrder returns the masters to downgrade, with the leader last so that only one election is
// needed. It returns an error with code guard_failed once the upgrade is finalized.
func (s Status) RollbackOrder() ([]Node, error) {
	if s.Phase() == Finalized {
		return nil, &crm.Error{
			Code: crm.CodeGuard,
			Op:   "roll back upgrade",
			Item: fmt.Sprintf("version %d", s.Active),
			Message: "the upgrade is finalized: you can install any binary that supports this version node by node, " +
				"but an older one requires a backup from before the upgrade",
		}
	}
	masters := slices.DeleteFunc(slices.Clone(s.Nodes), func(n Node) bool { return !n.Master || n.MaxProtocol == s.Active })
	rank := map[bool]int{true: 1}
	slices.SortStableFunc(masters, func(a, b Node) int { return cmp.Compare(rank[a.Leader], rank[b.Leader]) })
	return masters, nil
}
