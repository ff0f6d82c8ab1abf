package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// BucketOf returns the digest bucket of a record. Each territory has [DigestBuckets] of them.
func (tx *Tx) BucketOf(id crm.RecordID) byte { return RecordKey{ID: id}.digestBucket() }

// BucketRecords yields the keys of the live records in one digest bucket of the territory, in revision
// order. It scans only the territory's feed keys, at about 50 ns per record in the territory. Do not write
// to the transaction while iterating.
func (tx *Tx) BucketRecords(t crm.TerritoryID, bucket byte) iter.Seq2[RecordKey, error] {
	return func(yield func(RecordKey, error) bool) {
		for k, err := range tx.feedRecords(t) {
			if (err != nil || k.digestBucket() == bucket) && (!yield(k, err) || err != nil) {
				return
			}
		}
	}
}

// feedRecords yields the live records of the territory as its feed lists them.
func (tx *Tx) feedRecords(t crm.TerritoryID) iter.Seq2[RecordKey, error] {
	return func(yield func(RecordKey, error) bool) {
		c := newRowCursor(rowSource{bucket: tx.rows.bucket(spaceFeed, 0, 0)}, prefixRange(appendTerritory(nil, t)), false)
		for ; c.key != nil; c.next() {
			if len(c.key) != feedKeySize {
				yield(RecordKey{}, tx.f.kv.CorruptError("feed", errWrongLength))
				return
			}
			if !yield(recordKeyAt(c.key), nil) {
				return
			}
		}
	}
}

// DropBucket removes all live records in one digest bucket of the territory without leaving move-out
// markers. It also cleans up unreadable records, dangling rows and records without a feed row. It returns
// the number of records removed and resets the bucket's sum. To repair the bucket, put the correct records
// in the same transaction. Existing tombstones and move-out markers stay.
//
// It scans the keys of the territory's feed and of all live records, at about 0.1 µs per record in the
// file. If a record is unreadable, it also scans the keys of all derived rows.
func (tx *Tx) DropBucket(t crm.TerritoryID, bucket byte) (int, error) {
	at := digestBucketKey{t, bucket}
	inFeed, err := tx.deleteBucketFeedRows(at)
	if err != nil {
		return 0, err
	}
	tx.sums.set(at, Bucket{}) // discard the stored sum; it is reset again after the drops
	var readable, unreadable []RecordKey
	for _, k := range tx.recountAndListBucket(bucket) {
		s, err := tx.storedRecord(k)
		switch {
		case crm.CodeOf(err) == crm.CodeCorrupt && inFeed[k]:
			unreadable = append(unreadable, k)
		case err == nil && s.record.Territory == t:
			readable = append(readable, k)
		}
	}
	n := len(readable) + len(unreadable)
	for k := range inFeed {
		if tx.liveValue(k) == nil && !tx.topBucket(bucketDead).Has(tx.recordKey(k)) {
			unreadable = append(unreadable, k)
		}
	}
	for _, k := range readable {
		if _, err := tx.Drop(k.Entity, k.ID); err != nil {
			return 0, err
		}
	}
	if _, err := tx.removeUnreadable(unreadable...); err != nil {
		return 0, err
	}
	tx.sums.set(at, Bucket{})
	return n, nil
}

// deleteBucketFeedRows deletes all feed rows of a digest bucket and returns the records they referred to.
func (tx *Tx) deleteBucketFeedRows(at digestBucketKey) (map[RecordKey]bool, error) {
	inFeed := map[RecordKey]bool{}
	for k, err := range tx.feedRecords(at.territory) {
		if err != nil {
			return nil, err
		}
		if k.digestBucket() == at.bucket {
			inFeed[k] = true
		}
	}
	rb := rowBucket{space: spaceFeed}
	tx.rows.deleteRows(rb, prefixRange(appendTerritory(nil, at.territory)), func(key []byte) bool { return inFeed[recordKeyAt(key)] })
	return inFeed, nil
}

// recountAndListBucket recomputes the record count of every entity, and returns the live records in the
// given digest bucket of any territory.
func (tx *Tx) recountAndListBucket(bucket byte) []RecordKey {
	var out []RecordKey
	tx.counts.changed = map[crm.EntityID]uint64{}
	countCursor := tx.topBucket(bucketCount).Cursor()
	for k, _ := countCursor.First(); len(k) == 2; k, _ = countCursor.Next() {
		tx.counts.changed[crm.EntityID(binary.BigEndian.Uint16(k))] = 0
	}
	for _, e := range tx.entities() {
		live := tx.liveBucket(e)
		if live == nil {
			continue
		}
		ids := live.Cursor()
		for id, _ := ids.First(); id != nil; id, _ = ids.Next() {
			tx.counts.changed[e]++
			if len(id) == idSize && id[idSize-1] == bucket {
				out = append(out, RecordKey{e, crm.RecordID(id)})
			}
		}
	}
	return out
}

// RecomputeDigests rebuilds the territory's digest from the live records in its feed, at about 0.5 µs
// each. Use it when the records are correct but the digest is not. An unreadable record is an error with
// code corrupt.
func (tx *Tx) RecomputeDigests(t crm.TerritoryID) error {
	var sums [DigestBuckets]Bucket
	for k, err := range tx.feedRecords(t) {
		if err != nil {
			return err
		}
		body, err := checksum.Verify(tx.recordKey(k), tx.liveValue(k))
		if err != nil {
			return tx.f.corruptRecordError(k, err)
		}
		sums[k.digestBucket()].add(recordHash(k, body))
	}
	for b, sum := range sums {
		tx.sums.set(digestBucketKey{t, byte(b)}, sum)
	}
	return nil
}

// removeUnreadable removes unreadable records and tombstones along with all data derived from them, and
// returns their territories where known. Derived rows are found by the record key, which ends each row's
// key. The digest bucket of each live record is recomputed.
func (tx *Tx) removeUnreadable(unreadable ...RecordKey) (map[RecordKey]crm.TerritoryID, error) {
	if len(unreadable) == 0 {
		return nil, nil
	}
	if err := tx.checkRepairable(); err != nil {
		return nil, err
	}
	set := map[RecordKey]bool{}
	for _, k := range unreadable {
		set[k] = true
	}
	from := tx.deleteUnreadableFeedRows(set)
	err := errors.Join(tx.rows.deleteUnreadableRows(set), tx.history.eraseByScan(set))
	for _, k := range unreadable {
		if err == nil {
			err = tx.removeUnreadableValue(k, from[k])
		}
	}
	return from, err
}

// deleteUnreadableFeedRows deletes the feed and tombstone_feed rows of the records and returns their
// territories.
func (tx *Tx) deleteUnreadableFeedRows(unreadable map[RecordKey]bool) map[RecordKey]crm.TerritoryID {
	from := map[RecordKey]crm.TerritoryID{}
	for _, s := range []space{spaceFeed, spaceTombstoneFeed} {
		tx.rows.deleteRows(rowBucket{space: s}, keyRange{}, func(key []byte) bool {
			if len(key) != feedKeySize || !unreadable[recordKeyAt(key)] {
				return false
			}
			from[recordKeyAt(key)] = territoryAt(key)
			return true
		})
	}
	return from
}

// removeUnreadableValue removes the stored value of an unreadable record and corrects the count and
// digest. t is its territory, or 0 if unknown.
func (tx *Tx) removeUnreadableValue(k RecordKey, t crm.TerritoryID) error {
	tx.noteChange(k)
	tx.discardedCorrupt = append(tx.discardedCorrupt, k)
	tx.noteSchemaChange(k.Entity)
	if tx.liveValue(k) == nil { // a tombstone, or only dangling rows
		return tx.delete(bucketDead, k.bytes())
	}
	if err := tx.remove(k, false); err != nil {
		return err
	}
	if err := tx.counts.add(k.Entity, -1); err != nil || t == 0 {
		return err
	}
	sum := Bucket{}
	for other, err := range tx.BucketRecords(t, k.digestBucket()) {
		if err != nil {
			return err
		}
		if body, err := checksum.Verify(tx.recordKey(other), tx.liveValue(other)); err == nil { // unreadable records are left out of the sum
			sum.add(recordHash(other, body))
		}
	}
	tx.sums.set(digestBucketKey{t, k.digestBucket()}, sum)
	return nil
}

// checkRepairable returns an error with code corrupt if any page is corrupt. Removing the rows of an
// unreadable record makes bbolt traverse all pages, which could hang on a corrupt one. Such a file must be
// replaced instead of repaired.
func (t *transaction) checkRepairable() error {
	if t.pagesChecked {
		return nil
	}
	err := t.kv.CheckPages()
	t.pagesChecked = err == nil
	return err
}

// deleteUnreadableRows deletes all rows of unreadable records except their feed rows. It scans the keys of
// all rows.
func (t *rowTable) deleteUnreadableRows(unreadable map[RecordKey]bool) error {
	entities := map[crm.EntityID]bool{}
	for k := range unreadable {
		entities[k.Entity] = true
	}
	for _, s := range []space{spaceRoots, spaceTombstoneLinks, spaceWords} {
		t.deleteRows(rowBucket{space: s}, keyRange{}, func(key []byte) bool { return len(key) >= recordKeySize && unreadable[recordKeyAt(key)] })
	}
	return t.t.topBucket(bucketIndex).ForEachBucket(func(name []byte) error {
		if len(name) != 4 {
			return nil
		}
		e, index := crm.EntityID(binary.BigEndian.Uint16(name)), binary.BigEndian.Uint16(name[2:])
		if entities[e] {
			rb := rowBucket{spaceIndex, index, e}
			t.deleteRows(rb, keyRange{}, func(key []byte) bool { return len(key) >= idSize && unreadable[RecordKey{e, idAt(key)}] })
		}
		return nil
	})
}

// deleteRows deletes the rows in a range of one bucket whose key satisfies match.
func (t *rowTable) deleteRows(rb rowBucket, rng keyRange, match func(key []byte) bool) {
	b := t.bucket(rb.space, rb.entity, rb.index)
	if b == nil {
		return
	}
	for c := newRowCursor(rowSource{bucket: b}, rng, false); c.key != nil; c.next() {
		if match(c.key) {
			t.delete(rb.entity, row{space: rb.space, index: rb.index, key: bytes.Clone(c.key)})
		}
	}
}
