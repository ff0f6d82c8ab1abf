package master

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A membership lists and changes the members of the cluster. The node records say what is wanted: a command only
// edits them, and the leader then changes the Raft configuration to match; see reconcile.go.
type membership struct {
	*base
	committer   *committer
	reader      *reader
	liveness    *liveness
	runOnLeader func(context.Context, operation) (operationResult, error)

	assessment assessment
}

// A Member is this master's view of a node in the cluster. Zero values mean unknown.
type Member struct {
	Node   crm.NodeID `json:"node"`
	Role   auth.Role  `json:"role"`
	Site   string     `json:"site"`
	City   string     `json:"city,omitempty"`
	Active bool       `json:"active"` // not removed
	Sync   string     `json:"sync,omitempty"`
	URL    string     `json:"url,omitempty"`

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
func (m *membership) Members(ctx context.Context) ([]Member, error) {
	var out []Member
	err := m.raftNode.DB().View(func(tx *store.Tx) error {
		members, err := m.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		for _, id := range sortedKeys(members.Nodes) {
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
	out := Member{Node: n.Node, Role: n.Role, Site: n.Site, City: n.City, Active: n.Active, Sync: n.SyncAddr, URL: n.URL,
		Incarnation: st.Incarnation, LastSeq: st.LastSeq, Frozen: st.FrozenReason, Cursor: st.Cursor}
	out.LastSeen = timeFromMillis(st.LastContactMillis)
	if s.ThawPending() {
		out.Thawed = timeFromMillis(s.FrozenOrThawedAt)
	} else {
		out.FrozenSince = timeFromMillis(s.FrozenOrThawedAt)
	}
	return out
}

func (m *membership) addRaftStatus(ctx context.Context, list []Member) error {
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

func (m *membership) addSessionStatus(list []Member) {
	head, contacts := m.raftNode.Head(), m.liveness.lastContacts.All()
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

func (m *membership) addGossipStatus(list []Member) {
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

// Membership returns the cluster membership as this master knows it.
func (m *membership) Membership() (*syncserver.Membership, error) {
	s, err := m.nodeStatus(m.node)
	return s.Membership, err
}
