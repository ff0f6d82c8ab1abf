package master

import (
	"cmp"
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// auditHeadInterval is the minimum time between two published audit log heads, because each one is
// replicated to every branch.
const auditHeadInterval = time.Hour

// updateOwnNodeRecord updates this master's node record with its current addresses and the tree head of
// its audit log. The record replicates to every branch, so the master cannot later rewrite its audit log
// unnoticed. It does nothing while no leader is known.
func (m *membership) updateOwnNodeRecord(ctx context.Context) error {
	n, listed := m.nodeInfo(m.node)
	if id, _, _ := m.raftNode.Leader(); !listed || !n.Active || id == "" {
		return nil
	}
	auditHead := m.auditHeadToPublish(n)
	var cells []crm.Input
	for _, c := range []struct {
		field              crm.FieldID
		oldValue, newValue string
	}{
		{crm.NodeSyncAddr, n.SyncAddr, m.cfg.SyncAddress},
		{crm.NodeURL, n.URL, cmp.Or(m.cfg.URL, n.URL)},
		{crm.NodeCity, n.City, m.cfg.City},
		{crm.NodeRaftAddr, n.RaftAddr, m.cfg.RaftAddress},
		{crm.NodeAuditHead, n.AuditHead, auditHead},
	} {
		if c.oldValue != c.newValue {
			cells = append(cells, crm.Input{Field: c.field, Value: crm.TextValue(c.newValue)})
		}
	}
	if n.MaxProtocol != m.cfg.Protocol {
		cells = append(cells, crm.Input{Field: crm.NodeProtocol, Value: crm.IntegerValue(int64(m.cfg.Protocol))})
	}
	if len(cells) == 0 {
		return nil
	}
	m.log.Info("updating this master's node record", "fields", len(cells))
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	op := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: n.Record, BaseVersion: n.RecordVersion, Cells: cells}
	_, err := m.committer.Commit(ctx, crm.Request{Actor: "cluster", Intent: "node.announce", Ops: []crm.Op{op}})
	return err
}

// auditHeadToPublish returns the current head of this master's audit log, or the last published head if
// that is less than auditHeadInterval old.
func (m *membership) auditHeadToPublish(self syncserver.NodeInfo) string {
	if m.cfg.AuditHead == nil || m.cfg.Now().Sub(self.AuditReportedAt).Abs() < auditHeadInterval {
		return self.AuditHead
	}
	return cmp.Or(m.cfg.AuditHead(), self.AuditHead)
}

// setChoice commits a new value for a choice field of a node record.
func (m *membership) setChoice(ctx context.Context, verb, actor string, n syncserver.NodeInfo, f crm.FieldID, value string) error {
	cells := []crm.Input{{Field: f, Value: crm.ChoiceValue(value)}}
	op := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: n.Record, BaseVersion: n.RecordVersion, Cells: cells}
	_, err := m.committer.Commit(ctx, crm.Request{Actor: actor, Intent: "node." + verb, Ops: []crm.Op{op}})
	return err
}
