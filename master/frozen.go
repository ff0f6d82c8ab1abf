package master

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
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
	f.cfg.Logger.Error("node frozen; its edits stay queued at its site until an administrator runs tradepost node thaw", "node", n, "reason", reason)
	if f.cfg.Observe.Frozen != nil {
		f.cfg.Observe.Frozen(n, reason)
	}
}

// freeze blocks a node's mutations. If the reason is empty, it unblocks them instead. The node then continues
// with its current disk, whereas thaw admits the next disk that connects.
func (f *FSM) freeze(e FreezeEntry) (ApplyResult, error) {
	if e.Reason == "" {
		f.cfg.Logger.Warn("node unfrozen; its edits are accepted again", "node", e.Node)
	} else {
		f.reportFrozen(e.Node, e.Reason)
	}
	return f.setFrozen("freeze", e.Node, e.Reason, e.AtMillis)
}

func (f *FSM) thaw(e ThawEntry) (ApplyResult, error) {
	f.cfg.Logger.Warn("node thawed; the next of its disks to connect will be admitted", "node", e.Node, "actor", e.Actor)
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

// Freeze blocks a node's edits from now on. It must be called on the leader.
func (m *Master) Freeze(ctx context.Context, n crm.NodeID, reason string) error {
	_, _, err := m.raftNode.propose(ctx, FreezeEntry{Node: n, Reason: reason, AtMillis: m.nowMillis()})
	return err
}

// Thaw admits the next of the node's disks that connects, regardless of its history. That disk's pending
// edits are appended after the committed ones, and the node's other disks are fenced. On a follower it
// returns an error with code no_leader that names the leader.
func (m *Master) Thaw(ctx context.Context, actor string, n crm.NodeID) error {
	const op = "thaw node"
	item := fmt.Sprintf("node %d", n)
	if leader, _, self := m.raftNode.leader(); !self {
		return &crm.Error{Code: crm.CodeNoLeader, Op: op, Item: item, Message: notLeaderMessage(leader)}
	}
	s, err := m.nodeStatus(n)
	if err != nil {
		return err
	}
	switch {
	case !s.InMembership || !s.Info.Active || !s.Admitted:
		return &crm.Error{Code: crm.CodeNotFound, Op: op, Item: item, Message: "the node does not exist or has never connected; run `tradepost node list`"}
	case s.State.FrozenReason == "" && s.Info.Role == auth.RoleMaster:
		return &crm.Error{Code: crm.CodeGuard, Op: op, Item: item, Message: "the node is a master and is not frozen, so there is nothing to thaw"}
	}
	if _, _, err = m.raftNode.propose(ctx, ThawEntry{Node: n, AtMillis: m.nowMillis(), Actor: actor}); err != nil {
		return err
	}
	return m.waitFor(ctx, "the node to be thawed", func(tx *store.Tx) (bool, error) {
		st, _, err := tx.Node(n)
		return st.FrozenReason == "", err
	})
}

// frozenNodes returns the active nodes that are frozen, sorted by ID.
func (m *Master) frozenNodes(tx *store.Tx) (out []api.FrozenNode, err error) {
	membership, err := m.server.MembershipCache().At(tx)
	if err != nil {
		return nil, err
	}
	for st, err := range tx.Nodes() {
		if err != nil {
			return nil, err
		}
		n := membership.Nodes[st.Node]
		if st.FrozenReason == "" || !n.Active {
			continue
		}
		since, err := syncserver.FrozenOrThawedAt(tx, st.Node)
		if err != nil {
			return nil, err
		}
		out = append(out, api.FrozenNode{Node: st.Node, Site: n.Site, Reason: st.FrozenReason, Since: timeFromMillis(since)})
	}
	return out, nil
}

// timeFromMillis converts Unix milliseconds to a time. It returns the zero time for 0.
func timeFromMillis(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis).UTC()
}
