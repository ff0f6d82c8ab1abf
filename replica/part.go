package replica

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// writePart stores one part of a catch-up. It normally writes to the staging area, so that readers see the
// old revision until the catch-up is complete. During a bootstrap there are no readers, so it writes
// directly to the base, and leaves the indexes to buildRows.
func (c *change) writePart() error {
	direct := c.batch.From == 0
	err := c.tryPart(direct, direct)
	if direct && isIncompleteSchema(err) {
		err = c.tryPart(true, false)
	}
	if err != nil {
		return fmt.Errorf("store items up to revision %d: %w", c.batch.Upto, err)
	}
	c.r.cfg.Metrics.batchSize.WithLabelValues("base").Observe(float64(len(c.items)))
	c.r.updatePosition(func(p *position) { p.stagedRev, p.targetRev = c.batch.Upto, c.batch.To })
	return nil
}

// buildRows builds the indexes that the parts of a bootstrap left out. An unreadable record is a divergence,
// which restarts the bootstrap.
func (c *change) buildRows() error {
	if c.batch.From > 0 {
		return nil
	}
	err := c.r.base.BuildRows()
	if crm.CodeOf(err) == crm.CodeCorrupt {
		return &divergence{cause: err.Error()}
	}
	return err
}

// tryPart writes the items to the base if direct is set, and otherwise to the staging area. Entity and
// field definitions are always staged unless applyMetadata is set, because a partial catalog may not be a
// valid schema.
func (c *change) tryPart(direct, applyMetadata bool) error {
	return c.r.base.Update(func(tx *store.Tx) error {
		c.tx, c.changed, c.changedKeys = tx, nil, nil
		if direct {
			if err := tx.DeferRows(); err != nil {
				return err
			}
		}
		if applyMetadata {
			if err := c.putStagedMetadata(); err != nil {
				return err
			}
		}
		if err := c.writeItems(direct, applyMetadata); err != nil {
			return err
		}
		if applyMetadata {
			if err := c.activateSchema(); err != nil {
				return err
			}
		}
		for _, o := range c.outcomes {
			if err := tx.PutOutcome(o); err != nil {
				return err
			}
		}
		progress := binary.BigEndian.AppendUint64(nil, uint64(c.batch.Upto))
		if err := tx.SetMeta(metaStaged, binary.BigEndian.AppendUint64(progress, uint64(c.batch.To))); err != nil {
			return err
		}
		if err := errors.Join(addStagedFullTerritories(tx, c.fullTerritories), addStagedBuckets(tx, c.resentBuckets)); err != nil {
			return err
		}
		if !direct {
			return nil // staged items are not part of the base yet
		}
		return tx.SetTimeline(c.batch.Timeline)
	})
}

// writeItems writes the items in key order, so that pages fill sequentially. Of two items with the same
// key, the later one wins.
func (c *change) writeItems(direct, applyMetadata bool) error {
	sortItems(c.items)
	for i := range c.items {
		it := &c.items[i]
		if i+1 < len(c.items) && sameKey(it, &c.items[i+1]) {
			continue
		}
		write := stageItem
		if direct && (applyMetadata || !isMetadata(it.Entity)) {
			write = func(_ *store.Tx, it *syncproto.Item) error { return c.writeItemOrDeferCorruption(it) }
		}
		if err := write(c.tx, it); err != nil {
			return err
		}
		if applyMetadata && isMetadata(it.Entity) && (i+1 == len(c.items) || !isMetadata(c.items[i+1].Entity)) {
			if err := c.activateSchema(); err != nil {
				return err
			}
		}
	}
	return nil
}
