package master

import (
	"context"
	"fmt"
	"net"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/peer"
)

// Suffrage maps each master in the Raft configuration to whether it votes.
func (m *Master) Suffrage() (map[crm.NodeID]bool, error) {
	servers, _, err := m.raftNode.servers()
	votes := map[crm.NodeID]bool{}
	for _, s := range servers {
		votes[nodeOf(s.ID)] = s.Suffrage == raft.Voter
	}
	return votes, err
}

// DialJobs opens a mutually authenticated [peer.Stream] to Config.ServeJobs of another master. It ends with ctx.
func (m *Master) DialJobs(ctx context.Context, n crm.NodeID) (net.Conn, error) {
	servers, _, err := m.raftNode.servers()
	if err != nil {
		return nil, err
	}
	for _, s := range servers {
		if nodeOf(s.ID) == n {
			return m.raftNode.stream.openResumable(ctx, string(s.Address), connJobs, peer.Timeout)
		}
	}
	return nil, fmt.Errorf("node %d is not a master", n)
}
