package raftnode

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// peerCheckInterval is how often open connections are checked for masters that have been removed.
	peerCheckInterval = time.Second
	// removalCheckInterval is how often a master without a leader asks the other masters whether it has been
	// removed.
	removalCheckInterval = 10 * time.Second
)

// A removed master's certificate stays valid for months, and its process may still run or may restart from
// an old disk. Raft obeys any RPC with a higher term, so each master must reject removed masters itself,
// based on the committed node records.
//
// There are two exceptions. First, a removed master is accepted until it has also left the Raft
// configuration, because a removed leader still has to transfer leadership. Second, unknown nodes are
// accepted, because a lagging master may not know the masters that joined recently. That is safe because node
// IDs are never reused.

// checkRemoved returns an error with code node_removed if this master's committed state shows that the
// node was removed.
func (rn *Node) checkRemoved(n crm.NodeID) error {
	var st syncserver.NodeStatus
	err := rn.data.View(func(tx *store.Tx) (err error) {
		st, err = rn.membershipCache.NodeStatus(tx, n)
		return err
	})
	if err == nil && st.InMembership && !st.Info.Active {
		err = &crm.Error{Code: crm.CodeRemoved, Op: "join Raft", Item: fmt.Sprintf("node %d", n),
			Message: "this master was removed from the cluster; stop it permanently and join a new master with an empty data directory"}
	}
	return err
}

// authorizePeer returns an error with code node_removed for a master whose connections must be rejected.
func (rn *Node) authorizePeer(n crm.NodeID) error {
	removedErr := rn.checkRemoved(n)
	if crm.CodeOf(removedErr) != crm.CodeRemoved {
		return removedErr
	}
	servers, err := rn.currentServers()
	if err != nil || slices.ContainsFunc(servers, func(s raft.Server) bool { return NodeOf(s.ID) == n }) {
		return err
	}
	return removedErr
}

// verifyPeer checks that the master responding at addr is the expected one, so that one master's
// acknowledgments never count as another's.
func (rn *Node) verifyPeer(addr string, n crm.NodeID) error {
	servers, err := rn.currentServers()
	if err != nil {
		return err
	}
	for _, s := range servers {
		if string(s.Address) == addr && NodeOf(s.ID) != n {
			return fmt.Errorf("node %d responded at the address of %s", n, s.ID)
		}
	}
	return rn.authorizePeer(n)
}

// currentServers returns the latest Raft configuration. The error has code unavailable while Raft is
// starting.
func (rn *Node) currentServers() ([]raft.Server, error) {
	select {
	case <-rn.opened:
	default:
		return nil, &crm.Error{Code: crm.CodeUnavailable, Op: "read servers", Message: "this master is starting"}
	}
	servers, _, err := rn.Servers()
	return servers, err
}

// watchRemovals disconnects masters that were removed while connected, and stops this master if another
// one reports that it was removed.
func (rn *Node) watchRemovals(ctx context.Context) {
	disconnectTick, removalTick := time.NewTicker(peerCheckInterval), time.NewTicker(removalCheckInterval)
	defer disconnectTick.Stop()
	defer removalTick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-disconnectTick.C:
			rn.stream.disconnectRemoved(rn.authorizePeer)
		case <-removalTick.C:
			if id, _, _ := rn.Leader(); id == "" {
				rn.checkOwnRemoval(ctx)
			}
		}
	}
}

// checkOwnRemoval asks all other known masters, concurrently, whether this master was removed.
func (rn *Node) checkOwnRemoval(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, removalCheckInterval)
	defer cancel()
	servers, err := rn.currentServers()
	if err != nil {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, s := range servers {
		if s.ID == rn.cfg.ID {
			continue
		}
		wg.Go(func() {
			err := rn.stream.askRemoved(ctx, string(s.Address))
			if crm.CodeOf(err) == crm.CodeRemoved {
				rn.Fail(err)
			} else if err != nil {
				rn.cfg.Logger.Debug("failed to ask a master whether this one was removed", "master", s.ID, "error", err)
			}
		})
	}
}
