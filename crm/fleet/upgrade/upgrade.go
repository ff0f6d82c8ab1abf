// Package upgrade says where a rolling upgrade stands, and in which order it goes on or back.
//
// A node's program knows versions of the protocol up to some number. The masters decide by the active version, which
// is raised when the upgrade is finalized and never lowered. Until then the earlier program can be put back.
package upgrade

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Status is what a master knows of the versions in its cluster.
type Status struct {
	Active uint16 `json:"active"` // the version by which the masters decide
	Nodes  []Node `json:"nodes"`  // masters first; without those that were removed
}

// A Node is a master or a replica.
type Node struct {
	Node    crm.NodeID `json:"node"`
	Site    string     `json:"site"`
	Master  bool       `json:"master"`
	Leader  bool       `json:"leader,omitempty"`
	Program string     `json:"program,omitempty"` // as it has told last; absent: it has not
	// Knows is the newest version that it speaks. It is 0 for a master that does not answer now, and for a replica
	// that has not said yet.
	Knows uint16 `json:"knows,omitempty"`
	Holds bool   `json:"holds,omitempty"` // of a master: upgrades are finalized by hand only
}

// A Phase is how far an upgrade has come.
type Phase string

// The phases.
const (
	Rolling   Phase = "rolling"   // some masters know a newer version
	Ready     Phase = "ready"     // all do
	Finalized Phase = "finalized" // none does: the last upgrade is final
)

// Target returns the newest version that a master knows.
func (s Status) Target() uint16 {
	target := s.Active
	for _, n := range s.Nodes {
		if n.Master {
			target = max(target, n.Knows)
		}
	}
	return target
}

// Common returns the newest version that all masters know; 0 while one does not answer.
func (s Status) Common() uint16 {
	common := s.Target()
	for _, n := range s.Nodes {
		if n.Master {
			common = min(common, n.Knows)
		}
	}
	return common
}

// Held reports whether upgrades wait for an admin: one master that says so is enough.
func (s Status) Held() bool {
	return slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Holds })
}

// Phase returns how far the upgrade has come.
func (s Status) Phase() Phase {
	switch {
	case s.Target() == s.Active:
		return Finalized
	case s.Common() == s.Target():
		return Ready
	}
	return Rolling
}

// MayFinalize returns an error of code guard_failed that names a master which is in the way.
func (s Status) MayFinalize() error {
	for _, n := range s.Nodes {
		if !n.Master || n.Knows >= s.Target() {
			continue
		}
		message := fmt.Sprintf("it knows version %d, and others %d: upgrade its program", n.Knows, s.Target())
		if n.Knows == 0 {
			message = "it does not answer, so nobody knows which program it has: start it, or remove it"
		}
		return &crm.Error{Code: crm.CodeGuard, Op: "finalize upgrade", Item: fmt.Sprintf("node %d", n.Node), Message: message}
	}
	return nil
}

// Back returns the masters that are to get the earlier program again, in order: the leader is last, so that there is
// one election. The error is of code guard_failed once the upgrade is final.
func (s Status) Back() ([]Node, error) {
	if s.Phase() == Finalized {
		return nil, &crm.Error{Code: crm.CodeGuard, Op: "roll back upgrade", Item: fmt.Sprintf("version %d", s.Active),
			Message: "it is final: any program that knows it can be put back node by node, an older one only with a backup from before the upgrade"}
	}
	back := slices.DeleteFunc(slices.Clone(s.Nodes), func(n Node) bool { return !n.Master || n.Knows == s.Active })
	rank := map[bool]int{true: 1}
	slices.SortStableFunc(back, func(a, b Node) int { return cmp.Compare(rank[a.Leader], rank[b.Leader]) })
	return back, nil
}
