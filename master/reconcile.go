package master

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// reconcileInterval is how often the leader reconciles the Raft configuration with the masters' node
	// records.
	reconcileInterval = time.Second
	// maxVoterLag is how many revisions a master may lag and still become a voter.
	maxVoterLag = 1000
	// memberTimeout limits one reconciliation step.
	memberTimeout = 10 * time.Second
)

func (m *membership) reconcileMembers(ctx context.Context) error {
	servers, _, err := m.raftNode.Servers()
	if err != nil {
		return err
	}
	s, err := m.nodeStatus(m.node)
	if err != nil {
		return err
	}
	serversByNode := map[crm.NodeID]raft.Server{}
	for _, srv := range servers {
		serversByNode[raftnode.NodeOf(srv.ID)] = srv
	}
	isRemoved := func(n crm.NodeID) bool {
		info, listed := s.Membership.Nodes[n]
		return listed && !info.Active
	}
	for _, n := range sortedKeys(serversByNode) {
		if n != m.node && isRemoved(n) {
			return m.removeFromRaft(ctx, n)
		}
	}
	var health api.AutopilotState
	if len(servers) > 1 || !s.Info.Voter { // skip the health check for a single voter; this runs every second
		if health, err = m.LocalHealth(ctx); err != nil {
			return err
		}
	}
	for _, id := range sortedKeys(s.Membership.Nodes) {
		n := s.Membership.Nodes[id]
		if !n.Active || n.Role != auth.RoleMaster || n.RaftAddr == "" {
			continue
		}
		if changed, err := m.reconcilePeer(ctx, n, serversByNode[id], health); changed || err != nil {
			return err
		}
	}
	if isRemoved(m.node) && !isSoleVoter(servers, s.Membership, m.node) {
		return m.removeFromRaft(ctx, m.node)
	}
	return m.removeDeadVoter(ctx, health, s.Membership)
}

// removeFromRaft removes a master from the Raft configuration. To remove itself, the leader transfers
// leadership and leaves the removal to its successor.
func (m *membership) removeFromRaft(ctx context.Context, n crm.NodeID) error {
	m.log.Info("removing master from the Raft configuration", "peer", n)
	if n == m.node {
		return m.raftNode.TransferLeadership(ctx, "")
	}
	return m.raftNode.RemoveServer(ctx, raftnode.ServerID(n))
}

// reconcilePeer makes at most one change to the Raft configuration, to bring a master's address and voting
// status in line with its node record. It reports whether it attempted a change.
func (m *membership) reconcilePeer(ctx context.Context, n syncserver.NodeInfo, server raft.Server, health api.AutopilotState) (changed bool, err error) {
	switch {
	case server.ID != "" && server.Suffrage != raft.Voter && string(server.Address) != n.RaftAddr:
		m.log.Info("updating the address of a nonvoter", "peer", n.Node, "address", n.RaftAddr)
		return true, m.raftNode.AddNonvoter(ctx, raftnode.ServerID(n.Node), n.RaftAddr)
	case server.ID == "":
		askCtx, cancel := context.WithTimeout(ctx, 2*reconcileInterval)
		defer cancel()
		if _, err := m.liveness.askMaster(askCtx, n.Node); err != nil {
			return false, nil // not running yet; it may be fetching the database (see Seed)
		}
		m.log.Info("adding master as a nonvoter", "peer", n.Node, "address", n.RaftAddr)
		return true, m.raftNode.AddNonvoter(ctx, raftnode.ServerID(n.Node), n.RaftAddr)
	case server.Suffrage == raft.Voter && string(server.Address) != n.RaftAddr:
		m.log.Info("updating the address of a voter", "peer", n.Node, "address", n.RaftAddr)
		return true, m.raftNode.AddVoter(ctx, raftnode.ServerID(n.Node), n.RaftAddr)
	case server.Suffrage == raft.Voter && !n.Voter && health.CheckDemotion(n.Node) == nil:
		return true, m.demoteVoter(ctx, n.Node)
	case server.Suffrage != raft.Voter && n.Voter && health.CanPromote(n.Node):
		a, err := m.liveness.askMaster(ctx, n.Node)
		if err != nil || a.Rev+maxVoterLag < m.raftNode.Head() {
			return false, nil // not caught up yet; check again next time
		}
		m.log.Info("promoting master to voter", "peer", n.Node)
		return true, m.raftNode.AddVoter(ctx, raftnode.ServerID(n.Node), n.RaftAddr)
	}
	return false, nil
}

// demoteVoter demotes a voter whose node record says nonvoter. To demote itself, the leader transfers
// leadership and leaves the change to its successor.
func (m *membership) demoteVoter(ctx context.Context, n crm.NodeID) error {
	// A new leader may not have applied the master's promotion yet.
	if info, err := m.activeMaster(ctx, "demote", n); err != nil || info.Voter {
		return err
	}
	if n == m.node {
		return m.raftNode.TransferLeadership(ctx, "")
	}
	m.log.Info("demoting master to nonvoter", "peer", n)
	return m.raftNode.DemoteVoter(ctx, raftnode.ServerID(n))
}

// removeDeadVoter marks a dead voter as removed once another master has replaced it.
func (m *membership) removeDeadVoter(ctx context.Context, health api.AutopilotState, members *syncserver.Membership) error {
	n := health.RemovableVoter()
	if !members.Nodes[n].Active {
		return nil
	}
	m.log.Warn("removing a dead master that has been replaced", "peer", n, "last_contact", health.Server(n).LastContact)
	return m.setChoice(ctx, "remove", "cluster", members.Nodes[n], crm.NodeStatus, "removed")
}
