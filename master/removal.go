package master

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// RemoveMaster calls RemoveNode for a master. The error has code guard_failed if no
// healthy quorum would remain. Without a leader it returns the error from Health.
func (m *membership) RemoveMaster(ctx context.Context, actor string, n crm.NodeID) error {
	if _, err := m.checkRemovable(n); err != nil {
		return err
	}
	if err := m.checkCanLeave(ctx, n); err != nil {
		return err
	}
	return m.RemoveNode(ctx, actor, n)
}

// checkCanLeave checks that the cluster keeps a healthy quorum without n. It waits for a leader, as the
// removal itself would.
func (m *membership) checkCanLeave(ctx context.Context, n crm.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	return m.raftNode.Retry(ctx, func() error {
		health, err := m.Health(ctx)
		if err != nil {
			return err
		}
		return health.CheckDemotion(n)
	})
}

// RemoveNode removes a node from the cluster. A replica's session ends immediately, and the cluster never
// receives its unsent edits. For a master, RemoveNode returns once it has left the Raft configuration.
func (m *membership) RemoveNode(ctx context.Context, actor string, n crm.NodeID) error {
	info, err := m.checkRemovable(n)
	if err != nil {
		return err
	}
	err = m.setChoice(ctx, "remove", actor, info, crm.NodeStatus, "removed")
	if err != nil || info.Role != auth.RoleMaster {
		return err
	}
	return m.awaitRemoval(ctx, n)
}

// checkRemovable returns the node's record, or an error if the node cannot be removed.
func (m *membership) checkRemovable(n crm.NodeID) (syncserver.NodeInfo, error) {
	s, err := m.nodeStatus(n)
	if err != nil {
		return syncserver.NodeInfo{}, err
	}
	item := fmt.Sprintf("node %d", n)
	if !s.InMembership || !s.Info.Active {
		return syncserver.NodeInfo{}, &crm.Error{Code: crm.CodeNotFound, Op: "remove node", Item: item, Message: "the cluster has no such node"}
	}
	if s.Info.Role != auth.RoleMaster {
		return s.Info, nil
	}
	servers, _, err := m.raftNode.Servers()
	if err != nil {
		return syncserver.NodeInfo{}, err
	}
	if isSoleVoter(servers, s.Membership, n) {
		const message = "the node is the only voter; " +
			"first join another master and wait until it is a voter, or promote a non-voting master"
		return syncserver.NodeInfo{}, &crm.Error{Code: crm.CodeForbidden, Op: "remove node", Item: item, Message: message}
	}
	return s.Info, nil
}

// isSoleVoter reports whether n is a voter and no other active master is. It checks the Raft configuration
// rather than the node records, because a master that has joined may not be running yet.
func isSoleVoter(servers []raft.Server, members *syncserver.Membership, n crm.NodeID) bool {
	isVoter := false
	for _, s := range servers {
		id := raftnode.NodeOf(s.ID)
		switch {
		case s.Suffrage != raft.Voter:
		case id == n:
			isVoter = true
		case members.Nodes[id].Active:
			return false
		}
	}
	return isVoter
}

func (m *membership) awaitRemoval(ctx context.Context, n crm.NodeID) error {
	err := m.awaitPeers(ctx, func(peers []Peer) bool {
		return !slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == string(raftnode.ServerID(n)) })
	})
	if err != nil {
		const message = "the node is marked as removed " +
			"and will leave the Raft configuration once a quorum of masters is available"
		item := fmt.Sprintf("node %d", n)
		return &crm.Error{Code: crm.CodeTimeout, Op: "remove node", Item: item, Message: message, Err: err}
	}
	return nil
}
