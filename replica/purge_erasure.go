package replica

import (
	"context"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An erasure is handled like a purge. The change that delivers it removes the old values from the base.
// Both files are then rewritten without those values and without the edits that contained them, and the
// node acknowledges this in the erasure record.

// pendingErasures returns the erasures that this node must still acknowledge, excluding those that predate
// the node. It returns none while the outbox holds an edit of erased data.
func (pg *purger) pendingErasures(j *store.JournalTx, tx *store.Tx) ([]crm.RecordID, error) {
	rd, err := store.NewReader(tx, j)
	if err != nil {
		return nil, err
	}
	membership, err := pg.files.members.At(tx)
	if err != nil {
		return nil, err
	}
	self, err := tx.Record(crm.EntityNode, membership.Nodes[pg.cfg.ID.Node].Record)
	if err != nil || self == nil {
		return nil, err
	}
	var pendingErasures []crm.RecordID
	for e, err := range rd.Scan(tx.Schema().EntityByID(crm.EntityErasure)) {
		if err != nil {
			return nil, err
		}
		if crm.ErasurePending(e, self) {
			pendingErasures = append(pendingErasures, e.ID)
		}
	}
	if len(pendingErasures) == 0 {
		return nil, nil
	}
	for e, err := range j.Outbox(0) {
		if err != nil {
			return nil, err
		}
		if _, hasErasedData, err := redactionReasons(tx, e); hasErasedData || err != nil {
			return nil, err
		}
	}
	return pendingErasures, nil
}

// acknowledgeErasures reports to the masters that the files no longer contain the erased data.
func (pg *purger) acknowledgeErasures(ctx context.Context, pendingErasures []crm.RecordID) error {
	for chunk := range slices.Chunk(pendingErasures, crm.MaxOps) {
		if _, err := pg.committer.commit(ctx, crm.ErasureAckRequest(pg.cfg.ID.Node, chunk), nil); err != nil {
			return fmt.Errorf("acknowledge erasures: %w", err)
		}
	}
	return nil
}

// containsErasedData reports whether op, which is part of entry, contains personal data that has since been
// erased. rec is the record that op changes. If it is nil, the erasure records are searched for it instead.
func containsErasedData(tx *store.Tx, op *crm.Op, rec *crm.Record, entry store.Entry) (bool, error) {
	if rec != nil {
		c := rec.Cell(crm.FieldErasureStatus)
		if c == nil {
			return false, nil
		}
		committedBefore := entry.Rev != 0 && entry.Rev <= c.Stamp.Rev // holds even if this node's clock is fast
		return rec.Erased() || committedBefore || entry.SavedAtMillis <= c.Stamp.HLC.Millis(), nil
	}
	e, erasure := tx.Schema().EntityByID(op.Entity), tx.Schema().EntityByID(crm.EntityErasure)
	if e == nil {
		return false, nil
	}
	for _, err := range tx.Having(erasure, erasure.FieldByID(crm.ErasureRecords), crm.ChoicesValue(crm.SubjectRef(e, op.Record))) {
		return err == nil, err
	}
	return false, nil
}
