package master

import (
	"context"
	"net"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
)

// Suffrage maps each master in the Raft configuration to whether it votes.
func (m *Master) Suffrage() (map[crm.NodeID]bool, error) {
	servers, _, err := m.raftNode.Servers()
	votes := map[crm.NodeID]bool{}
	for _, s := range servers {
		votes[raftnode.NodeOf(s.ID)] = s.Suffrage == raft.Voter
	}
	return votes, err
}

// DialJobs opens a mutually authenticated, resumable stream to Config.ServeJobs of another master. It ends with ctx.
func (m *Master) DialJobs(ctx context.Context, n crm.NodeID) (net.Conn, error) {
	return m.raftNode.DialJobs(ctx, n)
}
