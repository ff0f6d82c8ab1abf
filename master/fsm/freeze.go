package fsm

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A node is frozen when it uses one sequence number for two different mutations, which means that two
// disks claim to be that node. The freeze is part of the replicated state, so every master rejects the
// node's edits until an administrator thaws it for one of the disks.

// freezeOnFork freezes a node that used one sequence number for two mutations. Its disk was cloned, or
// rolled back without detection.
func (f *FSM) freezeOnFork(n *store.NodeState, m *mutation, atMillis int64) (MutationResult, error) {
	n.FrozenReason = fmt.Sprintf("edit %d differs from the committed edit with that sequence number: two disks claim to be this node", m.Seq)
	f.reportFrozen(n.Node, n.FrozenReason)
	return MutationResult{Outcome: crm.Outcome{Node: m.Node, Seq: m.Seq}, Fork: true}, syncserver.SetFrozenOrThawedAt(f.tx, n.Node, atMillis)
}

func (f *FSM) reportFrozen(n crm.NodeID, reason string) {
	f.cfg.Logger.Error("node frozen; its edits stay queued at its site until an administrator runs tradepost node thaw", "peer", n, "reason", reason)
	if f.cfg.Observe.Frozen != nil {
		f.cfg.Observe.Frozen(n, reason)
	}
}

// freeze blocks a node's mutations. If the reason is empty, it unblocks them instead. The node then continues
// with its current disk, whereas thaw admits the next disk that connects.
func (f *FSM) freeze(e FreezeEntry) (ApplyResult, error) {
	if e.Reason == "" {
		f.cfg.Logger.Warn("node unfrozen; its edits are accepted again", "peer", e.Node)
	} else {
		f.reportFrozen(e.Node, e.Reason)
	}
	return f.setFrozen("freeze", e.Node, e.Reason, e.AtMillis)
}

func (f *FSM) thaw(e ThawEntry) (ApplyResult, error) {
	f.cfg.Logger.Warn("node thawed; the next of its disks to connect will be admitted", "peer", e.Node, "actor", e.Actor)
	return f.setFrozen("thaw", e.Node, "", e.AtMillis)
}

func (f *FSM) setFrozen(op string, node crm.NodeID, reason string, atMillis int64) (ApplyResult, error) {
	n, known, err := f.tx.Node(node)
	if err != nil {
		return ApplyResult{}, err
	}
	if !known {
		return refusalResult(crm.CodeNotFound, op, node, "no such node"), nil
	}
	n.FrozenReason = reason
	if err := syncserver.SetFrozenOrThawedAt(f.tx, node, atMillis); err != nil {
		return ApplyResult{}, err
	}
	return ApplyResult{}, f.tx.SetNode(n)
}
