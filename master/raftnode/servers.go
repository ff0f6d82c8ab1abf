package raftnode

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
)

// KnownAddress returns the Raft address that the cluster has for this master, or "" if it may use any.
// joinedAddr is the address with which it joined, or "" if that is unknown.
func (rn *Node) KnownAddress(joinedAddr string) (string, error) {
	servers, _, err := rn.Servers()
	return knownRaftAddress(servers, NodeOf(rn.cfg.ID), joinedAddr), err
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
		if s.ID == ServerID(self) {
			addr, isVoter = string(s.Address), s.Suffrage == raft.Voter
		}
	}
	if isVoter && voters == 1 {
		return ""
	}
	return addr
}

// ServerID returns the Raft server ID of a node.
func ServerID(n crm.NodeID) raft.ServerID { return raft.ServerID(fmt.Sprintf("node-%d", n)) }

// NodeOf returns the node ID in a Raft server ID, or 0 if it is malformed.
func NodeOf(id raft.ServerID) crm.NodeID {
	digits, ok := strings.CutPrefix(string(id), "node-")
	n, err := strconv.ParseUint(digits, 10, 32)
	if !ok || err != nil {
		return 0
	}
	return crm.NodeID(n)
}

// Bootstrap writes the initial Raft configuration. The error has code already_exists if there is already a
// log.
func (rn *Node) Bootstrap(servers []raft.Server) error {
	err := rn.raft.BootstrapCluster(raft.Configuration{Servers: servers}).Error()
	if errors.Is(err, raft.ErrCantBootstrap) {
		return &crm.Error{Code: crm.CodeExists, Op: "bootstrap cluster", Item: rn.cfg.Dir, Message: "the directory already contains a Raft log", Err: err}
	}
	if err == nil {
		err = rn.electIfAlone()
	}
	return rn.wrapError("bootstrap cluster", err)
}

// Servers returns this master's view of the Raft configuration. It works without a leader, in which case
// stale is true.
func (rn *Node) Servers() (servers []raft.Server, stale bool, err error) {
	f := rn.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return nil, true, rn.wrapError("read servers", err)
	}
	id, _, _ := rn.Leader()
	return f.Configuration().Servers, id == "", nil
}

// AddVoter adds a master as a voter, or changes its address.
func (rn *Node) AddVoter(ctx context.Context, id raft.ServerID, addr string) error {
	return rn.awaitRaftCall(ctx, "add voter", func() raft.Future { return rn.raft.AddVoter(id, raft.ServerAddress(addr), 0, proposeTimeout) })
}

// AddNonvoter adds a master that receives the log but does not vote.
func (rn *Node) AddNonvoter(ctx context.Context, id raft.ServerID, addr string) error {
	return rn.awaitRaftCall(ctx, "add non-voting master", func() raft.Future { return rn.raft.AddNonvoter(id, raft.ServerAddress(addr), 0, proposeTimeout) })
}

// RemoveServer removes a master from the Raft configuration. Its ID is never reused.
func (rn *Node) RemoveServer(ctx context.Context, id raft.ServerID) error {
	return rn.awaitRaftCall(ctx, "remove master", rn.withPermits(ctx, allPermits, func() raft.Future { return rn.raft.RemoveServer(id, 0, proposeTimeout) }))
}

// TransferLeadership transfers leadership to the voter with the given ID, or to the most up-to-date voter
// if id is "".
func (rn *Node) TransferLeadership(ctx context.Context, id raft.ServerID) error {
	if id == "" {
		return rn.awaitRaftCall(ctx, "transfer leadership", func() raft.Future { return rn.raft.LeadershipTransfer() })
	}
	// Wait until the target's promotion is committed. Until then, other masters may not know that it is a
	// voter and would refuse to vote for it.
	if err := rn.awaitRaftCall(ctx, "transfer leadership", func() raft.Future { return rn.raft.Barrier(proposeTimeout) }); err != nil {
		return err
	}
	servers, _, err := rn.Servers()
	if err != nil {
		return err
	}
	for _, s := range servers {
		if s.ID == id {
			return rn.awaitRaftCall(ctx, "transfer leadership", func() raft.Future { return rn.raft.LeadershipTransferToServer(s.ID, s.Address) })
		}
	}
	return &crm.Error{Code: crm.CodeNotFound, Op: "transfer leadership", Item: string(id), Message: "no such master"}
}

// DemoteVoter makes a voter a nonvoter.
func (rn *Node) DemoteVoter(ctx context.Context, id raft.ServerID) error {
	demote := func() raft.Future { return rn.raft.DemoteVoter(id, 0, proposeTimeout) }
	return rn.awaitRaftCall(ctx, "demote", rn.withPermits(ctx, allPermits, demote))
}
