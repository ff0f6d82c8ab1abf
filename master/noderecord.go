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
	req := ownRecordEdit("node.announce", n,
		textChange{crm.NodeSyncAddr, n.SyncAddr, m.cfg.SyncAddress},
		textChange{crm.NodeURL, n.URL, cmp.Or(m.cfg.URL, n.URL)},
		textChange{crm.NodeCity, n.City, m.cfg.City},
		textChange{crm.NodeRaftAddr, n.RaftAddr, m.cfg.RaftAddress},
		textChange{crm.NodeAuditHead, n.AuditHead, m.auditHeadToPublish(n)})
	op := &req.Ops[0]
	if n.MaxProtocol != m.cfg.Protocol {
		op.Cells = append(op.Cells, crm.Input{Field: crm.NodeProtocol, Value: crm.IntegerValue(int64(m.cfg.Protocol))})
	}
	if len(op.Cells) == 0 {
		return nil
	}
	m.log.Info("updating this master's node record", "fields", len(op.Cells))
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	_, err := m.committer.Commit(ctx, req)
	return err
}

type textChange struct {
	field              crm.FieldID
	oldValue, newValue string
}

// ownRecordEdit returns a master's edit of its own node record. It has one op, with the values that differ.
//
// After a restart or a timeout, self can lack an earlier edit of the master that is still being committed. The new edit
// would then conflict with it and leave a review item. Guards make it fail instead, and the next round repeats it.
func ownRecordEdit(intent string, self syncserver.NodeInfo, changes ...textChange) crm.Request {
	req := crm.Request{Actor: "cluster", Intent: intent}
	op := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: self.Record, BaseVersion: self.RecordVersion}
	for _, c := range changes {
		if c.oldValue != c.newValue {
			op.Cells = append(op.Cells, crm.Input{Field: c.field, Value: crm.TextValue(c.newValue)})
			req.Guards = append(req.Guards, crm.Guard{
				Kind: crm.GuardEquals, Entity: op.Entity, Record: op.Record, Field: c.field, Value: crm.TextValue(c.oldValue)})
		}
	}
	req.Ops = []crm.Op{op}
	return req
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
