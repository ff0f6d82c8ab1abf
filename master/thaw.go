package master

import (
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Thaw admits the next of the node's disks that connects, regardless of its history. That disk's pending
// edits are appended after the committed ones, and the node's other disks are fenced. On a follower it
// returns an error with code no_leader that names the leader.
func (m *Master) Thaw(ctx context.Context, actor string, n crm.NodeID) error {
	const op = "thaw node"
	item := fmt.Sprintf("node %d", n)
	if leader, _, self := m.raftNode.Leader(); !self {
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
	if _, _, err = m.raftNode.Propose(ctx, fsm.ThawEntry{Node: n, AtMillis: m.nowMillis(), Actor: actor}); err != nil {
		return err
	}
	return m.raftNode.WaitFor(ctx, "the node to be thawed", func(tx *store.Tx) (bool, error) {
		st, _, err := tx.Node(n)
		return st.FrozenReason == "", err
	})
}

// frozenNodes returns the active nodes that are frozen, sorted by ID.
func (m *Master) frozenNodes(tx *store.Tx) (out []api.FrozenNode, err error) {
	members, err := m.server.MembershipCache().At(tx)
	if err != nil {
		return nil, err
	}
	for st, err := range tx.Nodes() {
		if err != nil {
			return nil, err
		}
		n := members.Nodes[st.Node]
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
