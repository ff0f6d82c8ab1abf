package sim

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
)

// clearFaults ends all faults and performs the recovery steps that an administrator would.
func (sim *simulation) clearFaults() {
	sim.history.FaultsClearedAt = sim.scheduler.now
	for _, a := range sim.nodes() {
		a.disk.full, a.disk.stall, a.disk.crashPoint, a.disk.failSyncFile = false, 0, nil, ""
		for _, b := range sim.nodes() {
			if a != b {
				sim.net.Heal(a.name, b.name)
			}
		}
	}
	sim.raftLog.faults = nil
	for _, m := range sim.masters {
		m.applyLag = 0
		sim.start(m.node)
	}
	sim.raftLog.ScheduleLeaderCheck()
	for _, b := range slices.Clone(sim.branches) {
		if b.up && b.disk.syncFailed {
			sim.crash(b.node, "a restart by an administrator", true)
		}
		if !b.retired {
			sim.start(b.node)
		}
		if b.isCorrupt() {
			b.resetSessions()
		}
	}
	sim.recoverNodes()
}

// resetSessions resets the node's connections so that it starts a new session, whose first batch verifies
// the digests of all territories. In a live cluster, an edit in each territory would trigger the same
// verification.
func (b *branchNode) resetSessions() {
	for _, v := range b.sim.servers() {
		b.sim.net.Reset(b.name, v.name)
	}
}

// recoverNodes recovers the nodes that have several disks or that the masters refuse. It repeats until the
// cluster has converged.
func (sim *simulation) recoverNodes() {
	seen := map[crm.NodeID]bool{}
	for _, b := range sim.branches {
		if !b.retired && !seen[b.id] {
			seen[b.id] = true
			sim.drainDisks(b.id)
		}
	}
	sim.scheduler.After(backoffMax, func() {
		if sim.failure == nil && sim.history.ConvergedAt == 0 {
			sim.recoverNodes()
		}
	})
}

// drainDisks gets the pending edits of all disks that share a node ID committed, following
// docs/operations/runbooks.md. Each disk in turn runs alone until its edits are committed, and is then
// decommissioned. The last remaining disk stays in service.
func (sim *simulation) drainDisks(n crm.NodeID) {
	var disks []*branchNode
	for _, b := range sim.branches {
		if b.id == n && !b.retired {
			disks = append(disks, b)
		}
	}
	b := disks[len(disks)-1]
	for _, other := range disks[:len(disks)-1] {
		if other.up {
			sim.crash(other.node, "a shutdown to admit another disk", true)
		}
	}
	sim.start(b.node)
	code := sim.refusalCode(b.diskID)
	if code == "" && len(disks) == 1 {
		return
	}
	sim.recoveryAttempts[b.diskID]++
	switch {
	case code == "" && b.session != nil && b.rep.Status().Outbox.Entries == 0:
		b.collectOutcomes()
		sim.crash(b.node, "a shutdown after draining its disk", true)
		b.retired = true
		sim.drainDisks(n)
	case code == crm.CodeRemoved || sim.recoveryAttempts[b.diskID] > maxRecoveryAttempts:
		sim.fail("the runbook does not recover the edits of %s (refusal: %q)", b.name, code)
	case code != "":
		sim.thaw(b)
	}
}

// maxRecoveryAttempts is how many times an administrator tries to recover a disk before the run fails.
const maxRecoveryAttempts = 10

// refusalCode returns why a disk is refused, or "" if it never was or the refusal was lifted.
func (sim *simulation) refusalCode(d DiskID) crm.Code {
	for _, r := range slices.Backward(sim.history.Refusals) {
		if r.Disk == d && r.LiftedAt == 0 {
			return r.Code
		}
	}
	return ""
}

// thaw makes the masters accept the node's edits again.
func (sim *simulation) thaw(b *branchNode) {
	m := sim.raftLog.leader
	if m == nil {
		return
	}
	for i := range sim.history.Refusals {
		if r := &sim.history.Refusals[i]; r.Disk == b.diskID && r.LiftedAt == 0 {
			r.LiftedAt = sim.scheduler.now
		}
	}
	sim.raftLog.Propose(m, fsm.ThawEntry{Node: b.id, AtMillis: m.now().UnixMilli(), Actor: "administrator"}, func(fsm.ApplyResult, uint64, error) {})
}
