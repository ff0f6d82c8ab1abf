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
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// suffrageWait bounds how long Promote and Demote wait for Raft; it ends before a client's usual patience does.
const suffrageWait = 20 * time.Second

// Promote gives a master a vote, and returns once it has it. It may be called at any master, and again. Errors:
// not_found, invalid for a replica, no_leader, and timeout if the master is not healthy yet: it votes when it is.
func (m *Master) Promote(ctx context.Context, actor string, n crm.NodeID) error {
	return m.setSuffrage(ctx, "promote", actor, n, true)
}

// Demote takes a master's vote: it goes on as a relay. A leader hands over first. It is otherwise as Promote, and
// returns an error of code guard_failed if no healthy majority would be left.
func (m *Master) Demote(ctx context.Context, actor string, n crm.NodeID) error {
	health, err := m.Health(ctx)
	if err != nil {
		return err
	}
	if err := health.MayLeave(n); err != nil {
		return err
	}
	return m.setSuffrage(ctx, "demote", actor, n, false)
}

// setSuffrage changes the master's record only: whoever leads makes Raft follow, see seat.
func (m *Master) setSuffrage(ctx context.Context, op, actor string, n crm.NodeID, votes bool) error {
	ctx, cancel := context.WithTimeout(ctx, suffrageWait)
	defer cancel()
	facts, err := m.activeMaster(ctx, op, n)
	if err != nil {
		return err
	}
	suffrage := "nonvoter"
	if votes {
		suffrage = "voter"
	}
	if facts.Votes != votes {
		if err := m.setChoice(ctx, op, actor, facts, crm.NodeSuffrage, suffrage); err != nil {
			return err
		}
	}
	err = m.awaitPeers(ctx, func(peers []Peer) bool {
		return votes == slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == string(serverID(n)) && p.Suffrage == "voter" })
	})
	if err != nil {
		return &crm.Error{Code: crm.CodeTimeout, Op: op, Item: fmt.Sprintf("node %d", n),
			Message: "it becomes a " + suffrage + " by itself as soon as that is safe; `tradepost operator autopilot state` shows what is in the way"}
	}
	return nil
}

// activeMaster returns the record of a master by all that is decided.
func (m *Master) activeMaster(ctx context.Context, op string, n crm.NodeID) (syncserver.NodeFacts, error) {
	rev, err := m.leaderRev(ctx)
	if err == nil {
		err = m.ledger.waitRev(ctx, rev)
	}
	facts, listed := m.facts(n)
	switch item := fmt.Sprintf("node %d", n); {
	case err != nil:
	case !listed || !facts.Active:
		err = &crm.Error{Code: crm.CodeNotFound, Op: op, Item: item, Message: "the cluster has no such node; `tradepost node list` shows them"}
	case facts.Role != auth.RoleMaster:
		err = &crm.Error{Code: crm.CodeInvalid, Op: op, Item: item, Message: "it is a replica; only a master can vote"}
	}
	return facts, err
}

// setChoice has a field of a node's record decided.
func (m *Master) setChoice(ctx context.Context, verb, actor string, n syncserver.NodeFacts, f crm.FieldID, value string) error {
	_, err := m.Commit(ctx, crm.Request{Actor: actor, Intent: "node." + verb, Ops: []crm.Op{{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: n.Record, Seen: n.Token,
		Cells: []crm.Input{{Field: f, Value: crm.ChoiceValue(value)}}}}})
	return err
}

// awaitPeers returns once ok holds of Raft's configuration.
func (m *Master) awaitPeers(ctx context.Context, ok func([]Peer) bool) error {
	tick := time.NewTicker(memberEvery / 4)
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

// unseat takes the vote of a master whose record says so. A leader lets another one do that to it.
func (m *Master) unseat(ctx context.Context, n crm.NodeID) error {
	// A new leader may not have applied yet that the master was promoted.
	if facts, err := m.activeMaster(ctx, "demote", n); err != nil || facts.Votes {
		return err
	}
	if n == m.node {
		return m.ledger.transfer(ctx, "")
	}
	m.log.Info("a master votes no more", "node", n)
	l := m.ledger
	return l.change(ctx, "demote", l.seated(ctx, allSeats, func() raft.Future { return l.raft.DemoteVoter(serverID(n), 0, proposeTimeout) }))
}

// reap marks a dead voter as removed, once another has taken its place.
func (m *Master) reap(ctx context.Context, health api.AutopilotState, r *syncserver.Roster) error {
	n := health.Replaced()
	if !r.Nodes[n].Active {
		return nil
	}
	m.log.Warn("a dead master was replaced, and is removed", "node", n, "silent", health.Server(n).LastContact)
	return m.setChoice(ctx, "remove", "cluster", r.Nodes[n], crm.NodeStatus, "removed")
}
