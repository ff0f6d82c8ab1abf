package master

import (
	"cmp"
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// witnessEvery is the least time between two heads: every branch hears of each.
const witnessEvery = time.Hour

// announce makes this master's own record say where it is reached now, and how far its witness
// is: every branch then holds a head that the master could not take back. It can do so only
// while it hears from a leader.
func (m *Master) announce(ctx context.Context) error {
	n, listed := m.facts(m.node)
	if id, _, _ := m.ledger.leader(); !listed || !n.Active || id == "" {
		return nil
	}
	witness := m.tellable(n)
	var cells []crm.Input
	for _, c := range []struct {
		field    crm.FieldID
		old, now string
	}{{crm.NodeSync, n.Sync, m.cfg.SyncAddress}, {crm.NodeHTTP, n.HTTP, m.cfg.HTTPAddress}, {crm.NodeCity, n.City, m.cfg.City}, {crm.NodeRaft, n.Raft, m.cfg.RaftAddress}, {crm.NodeWitness, n.Witness, witness}} {
		if c.old != c.now {
			cells = append(cells, crm.Input{Field: c.field, Value: crm.TextValue(c.now)})
		}
	}
	if n.Protocol != m.cfg.Protocol {
		cells = append(cells, crm.Input{Field: crm.NodeProtocol, Value: crm.IntegerValue(int64(m.cfg.Protocol))})
	}
	if len(cells) == 0 {
		return nil
	}
	m.log.Info("this master's record is brought up to date", "fields", len(cells))
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	_, err := m.Commit(ctx, crm.Request{Actor: "cluster", Intent: "node.announce", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: n.Record, Seen: n.Token, Cells: cells}}})
	return err
}

// tellable returns the head of this master's witness, or the one that was told while that is
// not long ago.
func (m *Master) tellable(own syncserver.NodeFacts) string {
	if m.cfg.Witness == nil || m.cfg.Now().Sub(own.Told) < witnessEvery {
		return own.Witness
	}
	return cmp.Or(m.cfg.Witness(), own.Witness)
}
