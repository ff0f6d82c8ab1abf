package master

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// suffrageTimeout limits how long Promote and Demote wait for Raft. It is shorter than the default client
// timeout.
const suffrageTimeout = 20 * time.Second

// Promote makes a master a voter and returns once the change has taken effect. It is idempotent and works
// on any master. The error has code not_found, invalid for a replica, no_leader, or timeout if the master
// is not healthy yet. After a timeout, the master is promoted as soon as it is healthy.
func (m *membership) Promote(ctx context.Context, actor string, n crm.NodeID) error {
	return m.setSuffrage(ctx, "promote", actor, n, true)
}

// Demote makes a master a non-voting master, which still serves replicas. A leader transfers leadership first.
// Demote otherwise behaves like Promote, and returns an error with code guard_failed if no healthy quorum
// would remain.
func (m *membership) Demote(ctx context.Context, actor string, n crm.NodeID) error {
	health, err := m.Health(ctx)
	if err != nil {
		return err
	}
	if err := health.CheckDemotion(n); err != nil {
		return err
	}
	return m.setSuffrage(ctx, "demote", actor, n, false)
}

// setSuffrage records in the master's node record whether it should be a voter. It then waits for the
// leader to update the Raft configuration to match; see reconcilePeer.
func (m *membership) setSuffrage(ctx context.Context, op, actor string, n crm.NodeID, wantVoter bool) error {
	ctx, cancel := context.WithTimeout(ctx, suffrageTimeout)
	defer cancel()
	info, err := m.activeMaster(ctx, op, n)
	if err != nil {
		return err
	}
	suffrage := "nonvoter"
	if wantVoter {
		suffrage = "voter"
	}
	if info.Voter != wantVoter {
		if err := m.setChoice(ctx, op, actor, info, crm.NodeSuffrage, suffrage); err != nil {
			return err
		}
	}
	err = m.awaitPeers(ctx, func(peers []Peer) bool {
		return wantVoter == slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == string(raftnode.ServerID(n)) && p.Suffrage == "voter" })
	})
	if err != nil {
		return &crm.Error{Code: crm.CodeTimeout, Op: op, Item: fmt.Sprintf("node %d", n),
			Message: "the node will become a " + suffrage + " automatically as soon as that is safe; " +
				"run `tradepost node list` to see what is blocking it"}
	}
	return nil
}

// activeMaster catches up with the leader and returns the node record of an active master.
func (m *membership) activeMaster(ctx context.Context, op string, n crm.NodeID) (syncserver.NodeInfo, error) {
	err := m.reader.awaitLeaderRev(ctx)
	info, listed := m.nodeInfo(n)
	switch item := fmt.Sprintf("node %d", n); {
	case err != nil:
	case !listed || !info.Active:
		err = &crm.Error{Code: crm.CodeNotFound, Op: op, Item: item, Message: "the cluster has no such node; run `tradepost node list`"}
	case info.Role != auth.RoleMaster:
		err = &crm.Error{Code: crm.CodeInvalid, Op: op, Item: item, Message: "the node is a replica; only a master can vote"}
	}
	return info, err
}
