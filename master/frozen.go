package master

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A node whose numbers name two Mutations is frozen: two disks claim to be it.
// The log says so, so that all masters refuse its edits alike, until somebody has
// thawed it for one of the disks.

// fork freezes a node whose numbers name two Mutations: its disk was cloned, or
// rolled back without being noticed.
func (f *FSM) fork(n *store.NodeState, m *mutation, atMillis int64) (Decided, error) {
	n.Frozen = fmt.Sprintf("edit %d differs from the one decided under that number: two disks claim to be this node", m.Seq)
	f.tellFrozen(n.Node, n.Frozen)
	return Decided{Outcome: crm.Outcome{Node: m.Node, Seq: m.Seq}, Fork: true}, syncserver.SetFrozenSince(f.tx, n.Node, atMillis)
}

func (f *FSM) tellFrozen(n crm.NodeID, reason string) {
	f.cfg.Logger.Error("a node is frozen: its edits wait at its site until an administrator lets one of its disks go on, with tradepost node thaw", "node", n, "reason", reason)
	if f.cfg.Observe.Frozen != nil {
		f.cfg.Observe.Frozen(n, reason)
	}
}

// freeze refuses a node's Mutations; without a reason it takes them again, from the
// disk that the masters know.
func (f *FSM) freeze(e FreezeEntry) (Verdict, error) {
	if e.Reason == "" {
		f.cfg.Logger.Warn("a node's edits are taken again", "node", e.Node)
	} else {
		f.tellFrozen(e.Node, e.Reason)
	}
	return f.setFrozen("freeze", e.Node, e.Reason, e.AtMillis)
}

func (f *FSM) thaw(e ThawEntry) (Verdict, error) {
	f.cfg.Logger.Warn("a node is thawed: the next of its disks that comes goes on", "node", e.Node, "actor", e.Actor)
	return f.setFrozen("thaw", e.Node, "", e.AtMillis)
}

func (f *FSM) setFrozen(op string, node crm.NodeID, reason string, atMillis int64) (Verdict, error) {
	n, known, err := f.tx.Node(node)
	if err != nil {
		return Verdict{}, err
	}
	if !known {
		return refuse(crm.CodeNotFound, op, node, "no such node"), nil
	}
	n.Frozen = reason
	if err := syncserver.SetFrozenSince(f.tx, node, atMillis); err != nil {
		return Verdict{}, err
	}
	return Verdict{}, f.tx.SetNode(n)
}

// Freeze refuses a node's edits from now on. Only the leader can.
func (m *Master) Freeze(ctx context.Context, n crm.NodeID, reason string) error {
	_, _, err := m.ledger.propose(ctx, FreezeEntry{Node: n, Reason: reason, AtMillis: m.millis()})
	return err
}

// Thaw lets the next disk of the node that comes go on, whatever its history: what
// it has pending is put behind what is decided, and the node's other disks are
// fenced. Only the leader can; the error of another master has code no_leader and
// names it.
func (m *Master) Thaw(ctx context.Context, actor string, n crm.NodeID) error {
	const op = "thaw node"
	item := fmt.Sprintf("node %d", n)
	if leader, _, self := m.ledger.leader(); !self {
		return &crm.Error{Code: crm.CodeNoLeader, Op: op, Item: item, Message: leadsInstead(leader)}
	}
	s, err := m.standing(n)
	if err != nil {
		return err
	}
	switch {
	case !s.Listed || !s.Facts.Active || !s.Admitted:
		return &crm.Error{Code: crm.CodeNotFound, Op: op, Item: item, Message: "the cluster has no such node, or it has never come; tradepost node list shows them"}
	case s.State.Frozen == "" && s.Facts.Role == auth.RoleMaster:
		return &crm.Error{Code: crm.CodeGuard, Op: op, Item: item, Message: "it is a master, and not frozen: there is nothing to thaw"}
	}
	if _, _, err = m.ledger.propose(ctx, ThawEntry{Node: n, AtMillis: m.millis(), Actor: actor}); err != nil {
		return err
	}
	return m.waitFor(ctx, "the thaw of a node", func(tx *store.Tx) (bool, error) {
		st, _, err := tx.Node(n)
		return st.Frozen == "", err
	})
}

// frozen returns the frozen nodes that are part of the cluster, by number.
func (m *Master) frozen(tx *store.Tx) (out []api.Frozen, err error) {
	ros, err := m.server.Rosters().At(tx)
	if err != nil {
		return nil, err
	}
	for st, err := range tx.Nodes() {
		if err != nil {
			return nil, err
		}
		n := ros.Nodes[st.Node]
		if st.Frozen == "" || !n.Active {
			continue
		}
		since, err := syncserver.FrozenSince(tx, st.Node)
		if err != nil {
			return nil, err
		}
		out = append(out, api.Frozen{Node: st.Node, Site: n.Site, Reason: st.Frozen, Since: instant(since)})
	}
	return out, nil
}

// instant returns the time of Unix milliseconds, the zero time for 0.
func instant(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis).UTC()
}
