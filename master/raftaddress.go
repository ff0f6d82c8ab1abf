package master

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
)

// checkRaftAddress refuses a Raft address other than the one that the cluster has for this master.
// The leader would keep dialing the old address, and the master could never announce the new one.
func (m *Master) checkRaftAddress() error {
	servers, _, err := m.raftNode.servers()
	if err != nil {
		return err
	}
	addr := knownRaftAddress(servers, m.node, m.cfg.JoinedRaftAddress)
	if addr == "" || addr == m.cfg.RaftAddress {
		return nil
	}
	message := fmt.Sprintf("the cluster knows this master at %s, not %s; "+
		"start it with --raft %[1]s (or --advertise-raft %[1]s if it listens on another address). "+
		"To change the address, run `tradepost operator raft remove-peer %[3]s` and join again with a new data directory",
		addr, m.cfg.RaftAddress, serverID(m.node))
	return &crm.Error{Code: crm.CodeInvalid, Op: "open master", Item: "raft address", Message: message}
}

// knownRaftAddress returns the address that a leader dials to reach self. That is joinedAddr until self is in
// the Raft configuration. It returns "" if self is the only voter. A sole voter may use any address, because
// it elects itself and then announces its new address.
func knownRaftAddress(servers []raft.Server, self crm.NodeID, joinedAddr string) string {
	addr, isVoter, voters := joinedAddr, false, 0
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			voters++
		}
		if s.ID == serverID(self) {
			addr, isVoter = string(s.Address), s.Suffrage == raft.Voter
		}
	}
	if isVoter && voters == 1 {
		return ""
	}
	return addr
}
