package replica

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// dropRevoked drops the territories that are no longer granted to the site, and queues a purge receipt for
// each. A site without a record has no grants.
func (c *change) dropRevoked(position) error {
	granted, err := grantsOf(c.tx, c.cfg.ID.Site)
	if err != nil {
		return err
	}
	for _, t := range slices.Collect(c.tx.Territories()) {
		if granted.writable(t) || c.hasDigest(t) {
			continue
		}
		if err := c.purgeTerritory(t); err != nil {
			return err
		}
	}
	return nil
}

// hasDigest reports whether the batch has a digest for t, which means that the master considers t granted
// to this node.
func (c *change) hasDigest(t crm.TerritoryID) bool {
	for _, d := range c.batch.Digests {
		if d.Territory == t {
			return true
		}
	}
	return false
}

func (c *change) purgeTerritory(t crm.TerritoryID) error {
	code, err := territoryCode(c.tx, t)
	if err != nil {
		return err
	}
	n, err := c.dropTerritory(t)
	if err != nil {
		return err
	}
	c.needsCompaction = true
	c.cfg.Logger.Warn("the site lost a territory; purging its records", "territory", code, "records", n, "rev", c.batch.To)
	list, err := readPurges(c.tx)
	if err != nil {
		return err
	}
	return setPurges(c.tx, append(list, purge{t, code, c.batch.To, c.batch.Timeline, n}))
}

func territoryCode(tx *store.Tx, t crm.TerritoryID) (string, error) {
	for rec, err := range tx.Scan(crm.EntityTerritory) {
		if err != nil {
			return "", err
		}
		if crm.TerritoryID(rec.Value(crm.TerritoryNumber).Int()) == t {
			return rec.Value(crm.TerritoryCode).Str(), nil
		}
	}
	return fmt.Sprint(t), nil
}

// checkMergeSurvivors requests a compaction if a record was merged into one that is not on this node. The
// survivor may have arrived and moved out within the batch, in which case nothing else requests one.
func (c *change) checkMergeSurvivors(position) error {
	for _, k := range c.mergedTombstones {
		survivor, err := crm.Survivor(c.tx.Record, k.Entity, k.ID)
		if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
			return err
		}
		c.needsCompaction = c.needsCompaction || survivor == nil
	}
	return nil
}
