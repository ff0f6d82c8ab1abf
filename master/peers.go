package master

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
)

// A Peer is a server in the Raft configuration.
type Peer struct {
	ID       string `json:"id"` // node-<number>
	Address  string `json:"address"`
	Suffrage string `json:"suffrage"` // voter or nonvoter
	Leader   bool   `json:"leader"`
	Stale    bool   `json:"stale,omitempty"` // no leader is known, so the configuration may be outdated
}

// Node returns the ID of the master.
func (p Peer) Node() crm.NodeID { return raftnode.NodeOf(raft.ServerID(p.ID)) }

// ListPeers returns this master's view of the Raft configuration. It works without a leader.
func (m *membership) ListPeers(context.Context) ([]Peer, error) {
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
func (m *membership) TransferLeader(ctx context.Context, id string) error {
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

// Suffrage maps each master in the Raft configuration to whether it votes.
func (m *membership) Suffrage() (map[crm.NodeID]bool, error) {
	servers, _, err := m.raftNode.Servers()
	votes := map[crm.NodeID]bool{}
	for _, s := range servers {
		votes[raftnode.NodeOf(s.ID)] = s.Suffrage == raft.Voter
	}
	return votes, err
}

// DialJobs opens a mutually authenticated, resumable stream to Config.ServeJobs of another master. It ends with ctx.
func (m *membership) DialJobs(ctx context.Context, n crm.NodeID) (net.Conn, error) {
	return m.raftNode.DialJobs(ctx, n)
}

// awaitPeers blocks until ok is true for the Raft configuration.
func (m *membership) awaitPeers(ctx context.Context, ok func([]Peer) bool) error {
	tick := time.NewTicker(reconcileInterval / 4)
	defer tick.Stop()
	for {
		if peers, err := m.ListPeers(ctx); err != nil || ok(peers) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// Leading reports whether this master believes that it is the leader.
func (m *membership) Leading() bool {
	_, _, self := m.raftNode.Leader()
	return self
}
