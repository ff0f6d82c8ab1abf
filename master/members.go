package master

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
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

// A Member is this master's view of a node in the cluster. Zero values mean unknown.
type Member struct {
	Node   crm.NodeID `json:"node"`
	Role   auth.Role  `json:"role"`
	Site   string     `json:"site"`
	City   string     `json:"city,omitempty"`
	Active bool       `json:"active"` // not removed
	Sync   string     `json:"sync,omitempty"`
	HTTP   string     `json:"http,omitempty"`

	Incarnation crm.Incarnation `json:"incarnation,omitempty"`
	LastSeq     crm.Seq         `json:"last_seq,omitempty"` // sequence number of its latest committed edit
	Frozen      string          `json:"frozen,omitempty"`   // the reason why the node is frozen; "" if it is not
	FrozenSince time.Time       `json:"frozen_since,omitzero"`
	Thawed      time.Time       `json:"thawed,omitzero"`    // when it was thawed; zero again once one of its disks has been admitted
	Cursor      crm.Rev         `json:"cursor,omitempty"`   // replicas only: the last revision applied
	LagRevs     crm.Rev         `json:"lag_revs,omitempty"` // replicas only: revisions between Cursor and this master's latest; 0 if its session is quiet
	LastSeen    time.Time       `json:"last_seen,omitzero"` // time of the last contact

	Session     bool          `json:"session"` // the node has a sync session with this master
	Since       time.Time     `json:"since,omitzero"`
	RTT         time.Duration `json:"rtt_ns,omitempty"`
	Offset      time.Duration `json:"offset_ns,omitempty"`    // how far this master's clock is ahead of the node's
	RecordsLeft int           `json:"records_left,omitempty"` // of a catch-up in that session
	Gossip      string        `json:"gossip,omitempty"`       // alive, suspect, dead or left

	Raft   string `json:"raft,omitempty"` // masters only: voter, nonvoter, or "" if not in the Raft configuration
	Leader bool   `json:"leader,omitempty"`
}

// Members returns the nodes sorted by ID. It uses this master's local state, so it works without a leader.
func (m *Master) Members(ctx context.Context) ([]Member, error) {
	var out []Member
	err := m.raftNode.DB().View(func(tx *store.Tx) error {
		membership, err := m.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		for _, id := range sortedKeys(membership.Nodes) {
			s, err := m.server.MembershipCache().NodeStatus(tx, id)
			if err != nil {
				return err
			}
			out = append(out, memberOf(s))
		}
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	if err := m.addRaftStatus(ctx, out); err != nil {
		return nil, err
	}
	m.addSessionStatus(out)
	m.addGossipStatus(out)
	return out, nil
}

func memberOf(s syncserver.NodeStatus) Member {
	n, st := s.Info, s.State
	out := Member{Node: n.Node, Role: n.Role, Site: n.Site, City: n.City, Active: n.Active, Sync: n.SyncAddr, HTTP: n.HTTPAddr,
		Incarnation: st.Incarnation, LastSeq: st.LastSeq, Frozen: st.FrozenReason, Cursor: st.Cursor}
	out.LastSeen = timeFromMillis(st.LastContactMillis)
	if s.ThawPending() {
		out.Thawed = timeFromMillis(s.FrozenOrThawedAt)
	} else {
		out.FrozenSince = timeFromMillis(s.FrozenOrThawedAt)
	}
	return out
}

func (m *Master) addRaftStatus(ctx context.Context, list []Member) error {
	peers, err := m.ListPeers(ctx)
	for i := range list {
		for _, p := range peers {
			if p.ID == string(raftnode.ServerID(list[i].Node)) {
				list[i].Raft, list[i].Leader = p.Suffrage, p.Leader
			}
		}
	}
	return err
}

func (m *Master) addSessionStatus(list []Member) {
	head, contacts := m.raftNode.Head(), m.lastContacts.All()
	live := map[crm.NodeID]syncserver.SessionStatus{}
	for _, s := range m.server.Sessions() {
		live[s.Node] = s
	}
	for i := range list {
		if s, ok := live[list[i].Node]; ok {
			applySession(&list[i], s)
		}
		if at := contacts[list[i].Node]; at.After(list[i].LastSeen) {
			list[i].LastSeen = at.UTC()
		}
		if list[i].Role == auth.RoleReplica && !live[list[i].Node].Quiet {
			list[i].LagRevs = head - min(head, list[i].Cursor)
		}
	}
}

// applySession fills in the fields for which a live session is more current than the committed state.
func applySession(dst *Member, s syncserver.SessionStatus) {
	if s.RTT != 0 || s.Offset != 0 {
		dst.RTT, dst.Offset = s.RTT, s.Offset
	}
	dst.Session, dst.Since, dst.Cursor, dst.LastSeen = true, s.Since, s.Applied, s.LastSeen
	dst.RecordsLeft = s.RecordsLeft
}

func (m *Master) addGossipStatus(list []Member) {
	if m.gossip == nil {
		return
	}
	for _, g := range m.gossip.Members() {
		for i := range list {
			if uint32(list[i].Node) != g.Node {
				continue
			}
			list[i].Gossip = g.State.String()
			if g.RTTKnown && list[i].RTT == 0 {
				list[i].RTT = g.RTT
			}
		}
	}
}

// Gossip returns this master's gossip agent, or nil if gossip is disabled.
func (m *Master) Gossip() *gossip.Gossip { return m.gossip }

// GossipMembers returns the nodes known to gossip, or nil if gossip is disabled.
func (m *Master) GossipMembers() []gossip.Member {
	if m.gossip == nil {
		return nil
	}
	return m.gossip.Members()
}

// UseGossipKeys replaces the gossip encryption keys, if gossip is enabled; see [gossip.Gossip.SetKeys].
func (m *Master) UseGossipKeys(keys ...[]byte) error {
	if m.gossip == nil {
		return nil
	}
	return m.gossip.SetKeys(keys...)
}

// Leading reports whether this master believes that it is the leader.
func (m *Master) Leading() bool {
	_, _, self := m.raftNode.Leader()
	return self
}

// A Peer is a server in the Raft configuration.
type Peer struct {
	ID       string `json:"id"` // node-<number>
	Address  string `json:"address"`
	Suffrage string `json:"suffrage"` // voter or nonvoter
	Leader   bool   `json:"leader"`
	Stale    bool   `json:"stale,omitempty"` // no leader is known, so the configuration may be outdated
}

// ListPeers returns this master's view of the Raft configuration. It works without a leader.
func (m *Master) ListPeers(context.Context) ([]Peer, error) {
	servers, stale, err := m.raftNode.Servers()
	leader, _, _ := m.raftNode.Leader()
	var peers []Peer
	for _, s := range servers {
		p := Peer{ID: string(s.ID), Address: string(s.Address), Suffrage: "nonvoter", Leader: s.ID == leader, Stale: stale}
		if s.Suffrage == raft.Voter {
			p.Suffrage = "voter"
		}
		peers = append(peers, p)
	}
	return peers, err
}

// parsePeer parses a peer ID such as "node-3", or a bare node ID such as "3".
func parsePeer(op, id string) (crm.NodeID, error) {
	if n := raftnode.NodeOf(raft.ServerID(id)); n != 0 {
		return n, nil
	}
	if n := raftnode.NodeOf(raft.ServerID("node-" + id)); n != 0 {
		return n, nil
	}
	return 0, &crm.Error{Code: crm.CodeInvalid, Op: op, Item: truncateInput(id), Message: "invalid master ID; use the form node-3 or 3"}
}

// notLeaderMessage returns the error message for a leader-only command that was run on a follower.
func notLeaderMessage(leader raft.ServerID) string {
	if leader == "" {
		return "this command requires the leader, and there is no cluster leader"
	}
	return fmt.Sprintf("run the command on the leader, master %d", raftnode.NodeOf(leader))
}

// TransferLeader transfers leadership to the voter with the given ID, or to any voter if id is "". On a
// follower it returns an error with code no_leader that names the leader.
func (m *Master) TransferLeader(ctx context.Context, id string) error {
	if leader, _, self := m.raftNode.Leader(); !self {
		return &crm.Error{Code: crm.CodeNoLeader, Op: "transfer leadership", Message: notLeaderMessage(leader)}
	}
	if id == "" {
		return m.raftNode.TransferLeadership(ctx, "")
	}
	n, err := parsePeer("transfer leadership", id)
	if err != nil {
		return err
	}
	return m.raftNode.TransferLeadership(ctx, raftnode.ServerID(n))
}

// RemovePeer calls RemoveNode for the master with the given ID. The error has code guard_failed if no
// healthy quorum would remain. Without a leader it returns the error from Health.
func (m *Master) RemovePeer(ctx context.Context, id string) error {
	n, err := parsePeer("remove master", id)
	if err != nil {
		return err
	}
	if info, ok := m.nodeInfo(n); ok && info.Role != auth.RoleMaster {
		return &crm.Error{Code: crm.CodeInvalid, Op: "remove master", Item: id, Message: "the node is a replica; use `tradepost node remove`"}
	}
	if _, err := m.checkRemovable(n); err != nil {
		return err
	}
	if err := m.checkCanLeave(ctx, n); err != nil {
		return err
	}
	return m.RemoveNode(ctx, "admin", n)
}

// checkCanLeave checks that the cluster keeps a healthy quorum without n. It waits for a leader, as the
// removal itself would.
func (m *Master) checkCanLeave(ctx context.Context, n crm.NodeID) error {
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
func (m *Master) RemoveNode(ctx context.Context, actor string, n crm.NodeID) error {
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
func (m *Master) checkRemovable(n crm.NodeID) (syncserver.NodeInfo, error) {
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
func isSoleVoter(servers []raft.Server, membership *syncserver.Membership, n crm.NodeID) bool {
	isVoter := false
	for _, s := range servers {
		id := raftnode.NodeOf(s.ID)
		switch {
		case s.Suffrage != raft.Voter:
		case id == n:
			isVoter = true
		case membership.Nodes[id].Active:
			return false
		}
	}
	return isVoter
}

func (m *Master) awaitRemoval(ctx context.Context, n crm.NodeID) error {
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

// memberLoop reconciles the Raft configuration with the masters' node records, one step at a time, while
// this master is the leader. Each step is derived from the current state, so it does not matter which
// master was the leader when a node joined or was removed.
func (m *Master) memberLoop(ctx context.Context) error {
	return runEvery(ctx, reconcileInterval, func() {
		if err := m.updateOwnNodeRecord(ctx); err != nil {
			m.log.Debug("failed to update this master's node record", "error", err)
		}
		if _, _, self := m.raftNode.Leader(); !self {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, memberTimeout)
		defer cancel()
		if err := m.reconcileMembers(ctx); err != nil {
			m.log.Debug("failed to reconcile the Raft configuration", "error", err)
		}
		if err := m.reconcileClusterVersion(ctx); err != nil {
			m.log.Debug("failed to raise the cluster version", "error", err)
		}
		if err := m.reconcileBuiltins(ctx); err != nil {
			m.log.Debug("failed to update the built-in catalog", "error", err)
		}
		if err := m.reconcileLease(ctx); err != nil {
			m.log.Debug("failed to sign a lease", "error", err)
		}
	})
}

func (m *Master) reconcileMembers(ctx context.Context) error {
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
func (m *Master) removeFromRaft(ctx context.Context, n crm.NodeID) error {
	m.log.Info("removing master from the Raft configuration", "node", n)
	if n == m.node {
		return m.raftNode.TransferLeadership(ctx, "")
	}
	return m.raftNode.RemoveServer(ctx, raftnode.ServerID(n))
}

// reconcilePeer makes at most one change to the Raft configuration, to bring a master's address and voting
// status in line with its node record. It reports whether it attempted a change.
func (m *Master) reconcilePeer(ctx context.Context, n syncserver.NodeInfo, server raft.Server, health api.AutopilotState) (changed bool, err error) {
	switch {
	case server.ID != "" && server.Suffrage != raft.Voter && string(server.Address) != n.RaftAddr:
		m.log.Info("updating the address of a nonvoter", "node", n.Node, "address", n.RaftAddr)
		return true, m.raftNode.AddNonvoter(ctx, raftnode.ServerID(n.Node), n.RaftAddr)
	case server.ID == "":
		askCtx, cancel := context.WithTimeout(ctx, 2*reconcileInterval)
		defer cancel()
		if _, err := m.askMaster(askCtx, n.Node); err != nil {
			return false, nil // not running yet; it may be fetching the database (see Seed)
		}
		m.log.Info("adding master as a nonvoter", "node", n.Node, "address", n.RaftAddr)
		return true, m.raftNode.AddNonvoter(ctx, raftnode.ServerID(n.Node), n.RaftAddr)
	case server.Suffrage == raft.Voter && string(server.Address) != n.RaftAddr:
		m.log.Info("updating the address of a voter", "node", n.Node, "address", n.RaftAddr)
		return true, m.raftNode.AddVoter(ctx, raftnode.ServerID(n.Node), n.RaftAddr)
	case server.Suffrage == raft.Voter && !n.Voter && health.CheckDemotion(n.Node) == nil:
		return true, m.demoteVoter(ctx, n.Node)
	case server.Suffrage != raft.Voter && n.Voter && health.CanPromote(n.Node):
		a, err := m.askMaster(ctx, n.Node)
		if err != nil || a.Rev+maxVoterLag < m.raftNode.Head() {
			return false, nil // not caught up yet; check again next time
		}
		m.log.Info("promoting master to voter", "node", n.Node)
		return true, m.raftNode.AddVoter(ctx, raftnode.ServerID(n.Node), n.RaftAddr)
	}
	return false, nil
}

// Node returns the ID of the master.
func (p Peer) Node() crm.NodeID { return raftnode.NodeOf(raft.ServerID(p.ID)) }

// Membership returns the cluster membership as this master knows it.
func (m *Master) Membership() (*syncserver.Membership, error) {
	s, err := m.nodeStatus(m.node)
	return s.Membership, err
}
