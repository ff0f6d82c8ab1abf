package master

import (
	"context"
	"fmt"
	"net"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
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

// DialJobs opens a mutually authenticated connection to Config.ServeJobs of another master.
func (m *Master) DialJobs(ctx context.Context, n crm.NodeID) (net.Conn, error) {
	servers, _, err := m.raftNode.servers()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	for _, s := range servers {
		if nodeOf(s.ID) == n {
			return m.raftNode.stream.open(ctx, string(s.Address), connJobs)
		}
	}
	return nil, fmt.Errorf("node %d is not a master", n)
}
