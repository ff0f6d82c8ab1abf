package replica

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A recordHash is the hash of a record before it was dropped, used to detect what a repair changed. It is
// zero if the record was unreadable or was not read.
type recordHash [sha256.Size]byte

func hashRecord(r *crm.Record) recordHash { return sha256.Sum256(crm.AppendRecord(nil, r)) }

// dropBuckets empties the buckets that are sent in full.
func (c *change) dropBuckets(p position) error {
	if p.rev == 0 {
		return nil
	}
	all, err := stagedBuckets(c.tx)
	if err != nil {
		return err
	}
	for t, set := range c.resentBuckets {
		all.add(t, set)
	}
	c.resentBuckets = all
	for _, t := range slices.Sorted(maps.Keys(all)) {
		if err := c.dropBucketSet(t, all[t]); err != nil {
			return err
		}
	}
	return nil
}

// dropBucketSet drops the live records in the given buckets of a territory, and remembers their hashes.
func (c *change) dropBucketSet(t crm.TerritoryID, set syncproto.BucketSet) error {
	c.beginDrop()
	for e, err := range c.tx.Feed(t, 0) {
		if err != nil {
			return err
		}
		if e.MovedOut || !set.Has(c.tx.BucketOf(e.ID)) {
			continue
		}
		if err := c.rememberDropped(t, store.RecordKey{Entity: e.Entity, ID: e.ID}); err != nil {
			return err
		}
	}
	if set == syncproto.AllBuckets() {
		_, err := c.clearTerritory(t)
		return err
	}
	for b := range set.All() {
		if _, err := c.tx.DropBucket(t, b); err != nil {
			return err
		}
	}
	return nil
}

// rememberDropped stores the hash of a live record that is about to be dropped.
func (c *change) rememberDropped(t crm.TerritoryID, k store.RecordKey) error {
	rec, err := c.tx.Record(k.Entity, k.ID)
	switch {
	case crm.CodeOf(err) == crm.CodeCorrupt:
		c.dropped[k] = dropped{t, recordHash{}}
	case err != nil:
		return err
	case rec != nil && !rec.Deleted:
		c.dropped[k] = dropped{t, hashRecord(rec)}
	}
	return nil
}

// inResentBucket reports whether the record is in a bucket that was sent in full.
func (c *change) inResentBucket(r *crm.Record) bool {
	return c.resentBuckets[r.Territory].Has(c.tx.BucketOf(r.ID))
}

// verifyDigests compares every territory's digest with the master's before the transaction commits.
func (c *change) verifyDigests(position) error {
	mismatch := &divergence{buckets: buckets{}, cause: "digests differ", byDigest: true}
	maps.Copy(mismatch.buckets, c.unwritableBuckets)
	for _, want := range c.batch.Digests {
		corrupt, err := c.recomputeDigest(want.Territory)
		if err != nil {
			return err
		}
		got, err := c.tx.Digest(want.Territory)
		if err != nil {
			return err
		}
		if string(got[:len(want.Sum)]) == string(want.Sum[:]) && corrupt.IsEmpty() {
			continue
		}
		set, err := c.differingBuckets(want.Territory, corrupt)
		if err != nil {
			return err
		}
		mismatch.buckets.add(want.Territory, set)
	}
	if len(mismatch.buckets) > 0 {
		return mismatch
	}
	return nil
}

// recomputeDigest rebuilds the digest of a territory under repair from its records, because the stored
// digest may itself be wrong. It returns the buckets that cannot be hashed because they contain corrupt
// records.
func (c *change) recomputeDigest(t crm.TerritoryID) (corrupt syncproto.BucketSet, err error) {
	if _, requested := c.requestedBuckets[t]; !requested {
		return corrupt, nil
	}
	if err := c.tx.RecomputeDigests(t); err == nil || crm.CodeOf(err) != crm.CodeCorrupt {
		return corrupt, err
	}
	for e, err := range c.tx.Feed(t, 0) {
		if err != nil {
			return corrupt, err
		}
		if e.MovedOut {
			continue
		}
		rec, err := c.tx.Record(e.Entity, e.ID)
		if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
			return corrupt, err
		}
		if err != nil || rec == nil {
			corrupt.Add(c.tx.BucketOf(e.ID))
		}
	}
	return corrupt, nil
}

// differingBuckets returns the corrupt buckets plus, if the batch has sums, those whose sums differ from
// the master's. If the batch has sums and no bucket differs, the master's digest contradicts its own sums,
// and all buckets are returned.
func (c *change) differingBuckets(t crm.TerritoryID, corrupt syncproto.BucketSet) (syncproto.BucketSet, error) {
	for i := range c.batch.Sums {
		if masterSums := &c.batch.Sums[i]; masterSums.Territory == t {
			localBuckets, err := c.tx.Buckets(t)
			if err != nil {
				return corrupt, err
			}
			set := corrupt.Union(syncproto.SumsOf(t, localBuckets).DifferingBuckets(masterSums))
			if set.IsEmpty() {
				set = syncproto.AllBuckets()
			}
			return set, nil
		}
	}
	return corrupt, nil
}

// resolveRepairs removes the pending repairs that this change completed, and those for territories that
// the node no longer holds. It runs after all digests have matched.
func (c *change) resolveRepairs(position) error {
	list, err := readPendingRepairs(c.tx)
	if err != nil || len(list) == 0 {
		return err
	}
	granted, err := grantsOf(c.tx, c.cfg.ID.Site)
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(repair pendingRepair) bool {
		resolved := c.completesRepair(repair) || !granted.writable(repair.territory) && !c.hasDigest(repair.territory)
		if resolved {
			c.resolvedRepairs = append(c.resolvedRepairs, repair)
		}
		return resolved
	})
	return setPendingRepairs(c.tx, list)
}

// completesRepair reports whether the received data completes the pending repair, assuming that the
// digests match.
func (c *change) completesRepair(repair pendingRepair) bool {
	if !c.hasDigest(repair.territory) {
		return false
	}
	if slices.Contains(c.fullTerritories, repair.territory) {
		return true
	}
	if !repair.buckets.IsEmpty() {
		return c.resentBuckets[repair.territory].Covers(repair.buckets)
	}
	_, resent := c.resentBuckets[repair.territory]
	return resent || slices.ContainsFunc(c.batch.Sums, func(b syncproto.BucketSums) bool { return b.Territory == repair.territory })
}

// reportRepaired updates the status, metrics and log for the completed repairs.
func (c *change) reportRepaired() error {
	if len(c.resolvedRepairs) == 0 {
		return nil
	}
	for _, repair := range c.resolvedRepairs {
		took := max(0, c.cfg.Now().Sub(time.UnixMilli(repair.detectedAtMillis))) // the clock may have been set back, and a counter panics if it decreases
		resent, records := c.resentBuckets[repair.territory].Len(), c.repairedRecords[repair.territory]
		c.repairer.count(func(n *repairCounts) {
			n.repairedTerritories, n.repairedRecords = n.repairedTerritories+1, n.repairedRecords+records
		})
		c.cfg.Metrics.repairedTerritories.Inc()
		c.cfg.Metrics.repairedBuckets.Add(float64(resent))
		c.cfg.Metrics.repairedRecords.Add(float64(records))
		c.cfg.Metrics.divergedSeconds.Add(took.Seconds())
		fullResend := slices.Contains(c.fullTerritories, repair.territory)
		c.cfg.Logger.Warn("territory repaired", "territory", repair.territory, "buckets", resent, "records", records,
			"full_resend", fullResend, "duration", took, "rev", c.batch.To)
	}
	return c.repairer.loadPendingRepairs()
}

// stagedBuckets returns the buckets that the current catch-up sends in full.
func stagedBuckets(tx *store.Tx) (buckets, error) {
	v, err := tx.Meta(metaBuckets)
	out := buckets{}
	for ; len(v) >= stagedSetSize; v = v[stagedSetSize:] {
		out.add(crm.TerritoryID(binary.BigEndian.Uint32(v)), syncproto.BucketSet(v[4:stagedSetSize]))
	}
	return out, err
}

// stagedSetSize is the encoded size of a territory ID (4 bytes) and its bucket set (32 bytes).
const stagedSetSize = 4 + 32

func addStagedBuckets(tx *store.Tx, added buckets) error {
	if len(added) == 0 {
		return nil
	}
	all, err := stagedBuckets(tx)
	if err != nil {
		return err
	}
	for t, set := range added {
		all.add(t, set)
	}
	var v []byte
	for _, t := range slices.Sorted(maps.Keys(all)) {
		set := all[t]
		v = append(binary.BigEndian.AppendUint32(v, uint32(t)), set[:]...)
	}
	return tx.SetMeta(metaBuckets, v)
}

// asDivergence converts a corrupt-record error into a divergence, so that the record is repaired.
func (c *change) asDivergence(err error) error {
	d, ok := errors.AsType[*store.CorruptRecordError](err)
	if !ok {
		return err
	}
	found, ok, locateErr := locateBucket(c.tx, d.Record)
	if locateErr != nil || !ok {
		return errors.Join(err, locateErr)
	}
	return &divergence{buckets: found, cause: d.Record.String() + ": " + d.Error()}
}
