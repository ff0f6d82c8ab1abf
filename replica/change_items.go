package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica/internal/rebase"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// applyItems writes the staged items and then the new ones.
func (c *change) applyItems(position) error {
	if !c.hasEarlierParts {
		return c.writeItems()
	}
	if err := c.putStaged(func(crm.EntityID) bool { return true }); err != nil {
		return err
	}
	return c.tx.ClearStaged()
}

// writeItems writes the new items in key order, so that pages fill sequentially.
func (c *change) writeItems() error {
	schemaChanged := false
	for it := range latestItems(c.items) {
		if schemaChanged && !isMetadata(it.Entity) { // activate the schema, so that the other records are indexed only once
			if err := c.tx.SchemaErr(); err != nil {
				return err
			}
		}
		schemaChanged = isMetadata(it.Entity)
		if err := c.writeItemOrDeferCorruption(it); err != nil {
			return err
		}
	}
	return nil
}

// writeItemOrDeferCorruption calls writeItem. If the batch has bucket sums and local corruption prevents
// the write, it adds the item's bucket to unwritableBuckets instead of failing. The batch must get as far
// as comparing the sums, which is the only way to find all buckets that need repair.
func (c *change) writeItemOrDeferCorruption(it *syncproto.Item) error {
	err := c.writeItem(it)
	if err == nil || len(c.batch.Sums) == 0 {
		return err
	}
	err = c.asDivergence(err)
	d, ok := errors.AsType[*divergence](err)
	if !ok {
		return err
	}
	if c.unwritableBuckets == nil {
		c.unwritableBuckets = buckets{}
	}
	for t, set := range d.buckets {
		c.unwritableBuckets.add(t, set)
	}
	return nil
}

// writeItem writes one item. During a bootstrap it skips reading the previous state where it can.
func (c *change) writeItem(it *syncproto.Item) error {
	var old *crm.Record
	if c.batch.From > 0 || it.Partial || it.Kind == syncproto.ItemLeft {
		var err error
		old, err = c.tx.Record(it.Entity, it.ID)
		if _, corrupt := errors.AsType[*store.CorruptRecordError](err); corrupt && !it.Partial {
			err, c.fullRebase = nil, true // the item replaces the corrupt record
		}
		if err != nil {
			return err
		}
	}
	updated, err := c.recordAfter(it, old)
	if err != nil {
		return err
	}
	if it.Territory != 0 && c.cfg.Relay != nil {
		if err := c.tx.MarkMovedOut(store.RecordKey{Entity: it.Entity, ID: it.ID}, it.Territory, it.Rev); err != nil {
			return err
		}
	}
	if movedOut := it.Kind == syncproto.ItemLeft; movedOut != (updated == nil) {
		return nil
	}
	c.recordEffects(it, old, updated)
	if updated == nil {
		_, err := c.tx.Drop(it.Entity, it.ID)
		return err
	}
	if err := c.tx.Put(updated); err != nil || old == nil || c.losses == nil {
		return err
	}
	// A timeline switch keeps no history. The resent territories were dropped with their history, but old may be
	// in a territory that the site does not have in the new timeline, and its values may never have existed there.
	return c.tx.EraseHistory(updated)
}

// recordAfter returns the record after the item is applied, or nil if it moved out. A move-out item does
// not remove a record that is now in another territory or has since returned.
//
// If the item is a delta, there is no local record, and the territory is being resent in full, then the
// record has moved out. The delta predates the resend, which would have replaced it if the record were still
// in the territory.
//
// The result is valid until the next call.
func (c *change) recordAfter(it *syncproto.Item, old *crm.Record) (*crm.Record, error) {
	if it.Kind == syncproto.ItemLeft {
		if it.Territory != 0 && old != nil && (old.Territory != it.Territory || old.Stamp.Rev > it.Rev) {
			return old, nil
		}
		return nil, nil
	}
	rec := &c.decoded
	if err := rec.Decode(it.Entity, it.ID, it.Body); err != nil {
		return nil, badBatch("%v", err)
	}
	if rec.Deleted != (it.Kind == syncproto.ItemDeleted) {
		return nil, badBatch("record %s has deleted=%v but was sent as %s", rec.ID, rec.Deleted, it.Kind)
	}
	if it.Partial {
		delta := rec
		if rec = syncproto.MergePartial(old, delta); rec == nil {
			if slices.Contains(c.fullTerritories, delta.Territory) {
				return nil, nil
			}
			missing := &divergence{buckets: buckets{}, cause: fmt.Sprintf("record %s is missing", it.ID)}
			missing.buckets.addBucket(delta.Territory, c.tx.BucketOf(it.ID))
			return nil, missing
		}
	}
	if len(c.requestedBuckets) > 0 || len(c.fullTerritories) > 0 {
		old = nil // the local record may be the one under repair
	}
	return rec, validateRecord(old, rec, c.batch.To)
}

// recordEffects records the item's effects on pending mutations and subscribers.
func (c *change) recordEffects(it *syncproto.Item, old, updated *crm.Record) {
	k := store.RecordKey{Entity: it.Entity, ID: it.ID}
	d, wasDropped := c.dropped[k]
	delete(c.dropped, k)
	if old == nil && updated == nil && !wasDropped {
		return
	}
	if c.losses != nil && updated != nil {
		c.losses.verifyPreFork(k, d.hash, updated)
	}
	if updated != nil && !updated.Deleted && c.inResentBucket(updated) {
		if d.hash == hashRecord(updated) {
			return
		}
		c.countRepaired(updated.Territory, updated.Stamp.Rev)
	}
	ch := crm.Change{Entity: it.Entity, Record: it.ID, Rev: it.Rev, MovedOut: updated == nil}
	// Compact after an undone merge too, because it removes the merged record's values. Usually, removing that
	// record's tombstone triggers compaction, but this node may never have had the tombstone.
	c.needsCompaction = c.needsCompaction || updated == nil || max(updated.ErasureRev(), updated.MergeUndoneRev()) > c.batch.From
	c.receivedErasure = c.receivedErasure || it.Entity == crm.EntityErasure
	if updated != nil {
		ch.Rev, ch.Deleted = updated.Stamp.Rev, updated.Deleted
		c.newestHLC = max(c.newestHLC, updated.Stamp.HLC)
	}
	if c.batch.From == 0 {
		return
	}
	c.changed = append(c.changed, ch)
	if updated != nil {
		c.observeVisibility(updated.Stamp)
		c.collectTraced(updated)
		if updated.Merged() {
			c.mergedTombstones = append(c.mergedTombstones, k)
		}
	}
	if it.Entity.Properties().AffectsDecisions {
		c.reapplyAll = true
	}
	if !c.fullRebase {
		e := c.tx.Schema().EntityByID(it.Entity)
		c.reapplyAll = c.reapplyAll || e != nil && e.OptionSource
	}
	if !c.fullRebase && (old != nil || updated != nil) {
		c.changedKeys = rebase.AppendChangeKeys(c.changedKeys, c.tx.Schema(), old, updated)
	}
}

// countRepaired counts a record that a repair changed. A record whose revision is above the cursor is not
// counted, because it is an ordinary update.
func (c *change) countRepaired(t crm.TerritoryID, rev crm.Rev) {
	if rev > c.batch.From {
		return
	}
	if c.repairedRecords == nil {
		c.repairedRecords = map[crm.TerritoryID]int{}
	}
	c.repairedRecords[t]++
}
