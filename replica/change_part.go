package replica

import (
	"errors"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// writePart stages one part of a catch-up, so that readers see the old revision until the catch-up is complete.
func (c *change) writePart() error {
	if err := c.files.base.UpdateDirect(c.stagePart); err != nil {
		return fmt.Errorf("store items up to revision %d: %w", c.batch.Upto.Rev, err)
	}
	c.cfg.Metrics.batchSize.WithLabelValues("base").Observe(float64(len(c.items)))
	c.state.updatePosition(func(p *position) { p.stagedRev, p.targetRev = c.batch.Upto.Rev, c.batch.To })
	return nil
}

func (c *change) stagePart(tx *store.Tx) error {
	c.tx = tx
	if err := c.stageItems(); err != nil {
		return err
	}
	for _, o := range c.outcomes {
		if err := tx.PutOutcome(o); err != nil {
			return err
		}
	}
	if err := c.saveCheckpoint(); err != nil {
		return err
	}
	if err := errors.Join(addStagedFullTerritories(tx, c.fullTerritories), addStagedBuckets(tx, c.resentBuckets)); err != nil {
		return err
	}
	if c.batch.From > 0 {
		return nil
	}
	return tx.SetTimeline(c.batch.Timeline) // an empty base has none, and needs one to resume
}

// saveCheckpoint records where the next session continues.
func (c *change) saveCheckpoint() error {
	k, err := readCheckpoint(c.tx)
	if err != nil {
		return err
	}
	for _, b := range c.batches {
		k.Advance(b)
	}
	k.Repairs = c.requestedBuckets.repairs()
	v, err := k.MarshalBinary()
	if err != nil {
		return err
	}
	return c.tx.SetMeta(metaStaged, v)
}

// stageItems stages the items. A bootstrap stages most of its records for a bulk load instead; see load. Other staged
// items are applied after the load, so a record that follows one of them must be staged in the same way.
func (c *change) stageItems() error {
	loader := c.tx.NewLoader()
	for it := range latestItems(c.items) {
		var err error
		k := store.RecordKey{Entity: it.Entity, ID: it.ID}
		bootstrapRecord := c.batch.From == 0 && it.Kind == syncproto.ItemRecord && !it.Partial
		if bootstrapRecord && it.Territory == 0 && loader.Accepts(k, it.Body) && !c.tx.HasStaged(stagedKey(it)) {
			err = loader.Add(k, it.Body)
		} else {
			err = stageItem(c.tx, it)
		}
		if err != nil {
			return err
		}
	}
	return loader.Flush()
}

// load inserts the records that the parts of a bootstrap have staged for a bulk load. It first applies the schema,
// which determines their index rows and which only the final batch completes. An unreadable or invalid record is a
// divergence, which restarts the bootstrap.
func (c *change) load() error {
	if c.batch.From > 0 || !c.state.position().hasStaged() {
		return nil
	}
	err := c.files.base.UpdateDirect(func(tx *store.Tx) error {
		c.tx = tx
		return c.putStaged(store.DefinesSchema)
	})
	if err == nil {
		err = c.files.base.Load(func(rec *crm.Record) error { return validateRecord(nil, rec, c.batch.To) })
	}
	if code := crm.CodeOf(err); code == crm.CodeCorrupt || code == syncproto.CodeFrame {
		return &divergence{cause: err.Error()}
	}
	return err
}
