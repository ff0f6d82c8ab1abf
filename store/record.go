package store

import (
	"bytes"
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// Record returns the live record or its tombstone, or nil if there is neither.
func (tx *Tx) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	k := RecordKey{e, id}
	if tx.sharesRecords {
		return tx.sharedRecord(k)
	}
	s, err := tx.storedRecord(k)
	return s.record, err
}

// sharedRecord is like Record, but uses the recordCache.
func (tx *Tx) sharedRecord(k RecordKey) (*crm.Record, error) {
	if cached, _ := tx.db.records.get(&tx.transaction, k); cached.decoded != nil {
		return cached.decoded, nil
	}
	s, err := tx.storedRecord(k)
	if !tx.Writable() && liveCount(s.record) > 0 && len(s.body) <= maxCachedRecordBytes {
		tx.db.records.put(&tx.transaction, k, cachedRecord{encoded: string(s.body), decoded: s.record})
	}
	return s.record, err
}

// sharedEncoding is like Tx.EncodedRecord, but uses the recordCache. It returns "" if there is no live record.
func sharedEncoding(tx *Tx, k RecordKey) (string, error) {
	if cached, ok := tx.db.records.get(&tx.transaction, k); ok {
		return cached.encoded, nil
	}
	body, err := tx.EncodedRecord(k.Entity, k.ID)
	encoded := string(body)
	if encoded != "" && err == nil && len(encoded) <= maxCachedRecordBytes {
		tx.db.records.put(&tx.transaction, k, cachedRecord{encoded: encoded})
	}
	return encoded, err
}

// ShareRecords lets Record return cached records, which the caller must not modify. It suits the validation of
// an edit, because most edits link to the same few users and accounts.
func (tx *Tx) ShareRecords() { tx.sharesRecords = true }

// EncodedRecord returns a copy of the live record as [crm.AppendRecord] encodes it, or nil if there is none.
// It verifies the checksum but does not decode the record.
func (tx *Tx) EncodedRecord(e crm.EntityID, id crm.RecordID) ([]byte, error) {
	k := RecordKey{e, id}
	v := tx.liveValue(k)
	if v == nil {
		return nil, nil
	}
	body, err := checksum.Verify(tx.recordKey(k), v)
	if err != nil {
		return nil, tx.f.corruptRecordError(k, err)
	}
	return bytes.Clone(body), nil
}

// A storedRecord is a record with the bytes it was decoded from, which stay valid until the next write.
type storedRecord struct {
	record *crm.Record // nil: there is none
	body   []byte
}

func (tx *Tx) storedRecord(k RecordKey) (storedRecord, error) {
	if tx.absent[k] {
		return storedRecord{}, nil
	}
	if v := tx.liveValue(k); v != nil {
		return tx.decode(k, v, false)
	}
	if v := tx.get(bucketDead, tx.recordKey(k)); v != nil {
		return tx.decode(k, v, true)
	}
	tx.noteAbsent(k)
	return storedRecord{}, nil
}

// maxAbsent limits Tx.absent. It is enough for a mutation of an import.
const maxAbsent = 1024

// noteAbsent remembers that there is no record k, until it is written. A new record is looked up for its decision, for
// its event and by Put.
func (tx *Tx) noteAbsent(k RecordKey) {
	switch {
	case !tx.Writable():
		return
	case tx.absent == nil:
		tx.absent = map[RecordKey]bool{}
	case len(tx.absent) == maxAbsent:
		clear(tx.absent)
	}
	tx.absent[k] = true
}

// liveValue returns the stored value of a live record, including its checksum, or nil if there is none.
func (tx *Tx) liveValue(k RecordKey) []byte {
	b := tx.liveBucket(k.Entity)
	if b == nil {
		return nil
	}
	return b.Get(tx.recordKey(k)[recordKeySize-idSize:]) // a slice of k would move it to the heap
}

// decode decodes a value from the live or dead bucket.
func (tx *Tx) decode(k RecordKey, v []byte, dead bool) (storedRecord, error) {
	return tx.decodeInto(new(crm.Record), k, v, dead)
}

// decodeInto is like decode, but reuses the memory of r.
func (tx *Tx) decodeInto(r *crm.Record, k RecordKey, v []byte, dead bool) (storedRecord, error) {
	body, err := checksum.Verify(tx.recordKey(k), v)
	if err == nil {
		err = r.Decode(k.Entity, k.ID, body)
	}
	if err == nil && r.Deleted != dead {
		err = fmt.Errorf("unexpected deleted flag %v", r.Deleted)
	}
	if err != nil {
		return storedRecord{}, tx.f.corruptRecordError(k, err)
	}
	return storedRecord{r, body}, nil
}

func (t *transaction) decodeRecord(k RecordKey, v []byte) (*crm.Record, []byte, error) {
	body, err := checksum.Verify(t.recordKey(k), v)
	if err != nil {
		return nil, nil, err
	}
	r, err := crm.DecodeRecord(k.Entity, k.ID, body)
	return r, body, err
}

// String describes the record for error messages.
func (k RecordKey) String() string { return fmt.Sprintf("record %s of entity %d", k.ID, k.Entity) }

// liveBucket returns the entity's bucket, nil if it has no records.
func (tx *Tx) liveBucket(e crm.EntityID) *kv.Table {
	for _, l := range tx.live {
		if l.entity == e {
			return l.table
		}
	}
	b := tx.topBucket(bucketLive).Bucket(entityKey(e))
	if b != nil {
		tx.cacheLiveBucket(e, b)
	}
	return b
}

// A liveTable is the opened bucket of one entity.
type liveTable struct {
	entity crm.EntityID
	table  *kv.Table
}

func (tx *Tx) cacheLiveBucket(e crm.EntityID, b *kv.Table) {
	// IDs increase over time, so inserts append and pages can be kept full.
	b.FillPercent = boltfile.SequentialFillPercent
	tx.live = append(tx.live, liveTable{e, b})
}

func (tx *Tx) makeLiveBucket(e crm.EntityID) (*kv.Table, error) {
	if b := tx.liveBucket(e); b != nil {
		return b, nil
	}
	b, err := tx.topBucket(bucketLive).CreateBucket(entityKey(e))
	if err != nil {
		return nil, tx.f.kv.WrapError("write live", err)
	}
	tx.cacheLiveBucket(e, b)
	return b, nil
}

// recordsPerYield is the number of records between two yields of a bulk write. They take a few hundred microseconds.
const recordsPerYield = 8

// Put inserts or replaces a live or deleted record. It also moves the record's feed row to r.Stamp.Rev,
// leaves a move-out marker if the territory changed, saves the replaced values for [Tx.History], and
// updates index rows, search words, the digest and counters. A changed metadata record takes effect at the
// next call to Schema or Commit. Put does not retain r.
//
// An unreadable record is replaced too. That takes time proportional to the file size and is counted in
// [Stats]. If pages are corrupt, it fails with code corrupt.
func (tx *Tx) Put(r *crm.Record) error {
	tx.puts.YieldEvery(recordsPerYield)
	k := RecordKey{r.Entity, r.ID}
	old, from, err := tx.loadForReplace(k)
	if err != nil {
		return err
	}
	if err := tx.removeFromFeedAndTotals(k, old); err != nil {
		return err
	}
	if from != 0 && from != r.Territory {
		if err := tx.markMoved(k, from, r); err != nil {
			return err
		}
	}
	if err := tx.write(k, r, old.record); err != nil {
		return err
	}
	tx.noteChange(k)
	tx.noteSchemaChange(r.Entity)
	if err := tx.replaceRows(old.record, r); err != nil {
		return err
	}
	if err := tx.history.add(k, old.record, r); err != nil {
		return err
	}
	if erasesOutcome(r) {
		if err := tx.eraseOutcomeMessage(r); err != nil {
			return err
		}
	}
	return tx.raiseNextNumber(r)
}

// erasesOutcome reports whether r is an erased review item, whose message must also leave its edit's outcome.
func erasesOutcome(r *crm.Record) bool { return r.Entity == crm.EntityReview && r.ErasureRev() != 0 }

// loadForReplace returns the record that is about to be replaced and its territory, which is 0 if there is
// no record. If the record is unreadable, it removes the record and its derived data.
func (tx *Tx) loadForReplace(k RecordKey) (storedRecord, crm.TerritoryID, error) {
	old, err := tx.storedRecord(k)
	switch {
	case crm.CodeOf(err) == crm.CodeCorrupt:
		from, err := tx.removeUnreadable(k)
		return storedRecord{}, from[k], err
	case err != nil || old.record == nil:
		return storedRecord{}, 0, err
	}
	return old, old.record.Territory, nil
}

// markMoved writes a move-out marker for r in the territory it left. It deletes any marker at the same
// revision in r's new territory, since the record has moved back.
func (tx *Tx) markMoved(k RecordKey, from crm.TerritoryID, r *crm.Record) error {
	tx.rows.delete(0, tx.rows.feedRow(spaceMovedOut, r.Territory, r.Stamp.Rev, k))
	return tx.rows.put(0, tx.rows.feedRow(spaceMovedOut, from, r.Stamp.Rev, k))
}

// MarkMovedOut writes a move-out marker saying that the record left the territory at rev, even if this
// node never held the record. Downstream nodes that are behind need the marker.
func (tx *Tx) MarkMovedOut(k RecordKey, from crm.TerritoryID, rev crm.Rev) error {
	return tx.rows.put(0, tx.rows.feedRow(spaceMovedOut, from, rev, k))
}

// write stores the record and its feed row and adds it to the digest and count. old is the previous
// record, for which removeFromFeedAndTotals must already have been called.
func (tx *Tx) write(k RecordKey, r, old *crm.Record) error {
	delete(tx.absent, k)
	key := k.bytes()
	tx.scratch = crm.AppendRecord(append(tx.scratch[:0], make([]byte, checksum.Size)...), r)
	v := tx.rows.keys.clone(checksum.Fill(key, tx.scratch))
	if old != nil && old.Deleted != r.Deleted {
		if err := tx.remove(k, old.Deleted); err != nil {
			return err
		}
	}
	if r.Deleted {
		if err := tx.rows.put(0, tx.rows.feedRow(spaceTombstoneFeed, r.Territory, r.Stamp.Rev, k)); err != nil {
			return err
		}
		return tx.put(bucketDead, key, v)
	}
	if err := tx.rows.put(0, tx.rows.feedRow(spaceFeed, r.Territory, r.Stamp.Rev, k)); err != nil {
		return err
	}
	b, err := tx.makeLiveBucket(k.Entity)
	if err != nil {
		return err
	}
	if err := b.Put(key[recordKeySize-idSize:], v); err != nil {
		return tx.f.kv.WrapError("write live", err)
	}
	if err := tx.counts.add(k.Entity, 1); err != nil {
		return err
	}
	tx.sums.add(k, r.Territory, v[checksum.Size:])
	return nil
}

// removeFromFeedAndTotals removes the record from the feed, the digest and the count. Its stored value and
// other derived rows stay.
func (tx *Tx) removeFromFeedAndTotals(k RecordKey, old storedRecord) error {
	r := old.record
	if r == nil {
		return nil
	}
	if r.Deleted {
		tx.rows.delete(0, tx.rows.feedRow(spaceTombstoneFeed, r.Territory, r.Stamp.Rev, k))
		return nil
	}
	tx.sums.subtract(k, r.Territory, old.body)
	if err := tx.counts.add(k.Entity, -1); err != nil {
		return err
	}
	tx.rows.delete(0, tx.rows.feedRow(spaceFeed, r.Territory, r.Stamp.Rev, k))
	return nil
}

func (tx *Tx) remove(k RecordKey, dead bool) error {
	if dead {
		return tx.delete(bucketDead, k.bytes())
	}
	return tx.f.kv.WrapError("delete from live", tx.liveBucket(k.Entity).Delete(k.ID[:]))
}

// Drop removes the record or tombstone without leaving a move-out marker, for a replica that is no longer
// allowed to hold it. It reports whether the record existed. Unreadable records are handled as in Put.
func (tx *Tx) Drop(e crm.EntityID, id crm.RecordID) (bool, error) {
	k := RecordKey{e, id}
	old, err := tx.storedRecord(k)
	if crm.CodeOf(err) == crm.CodeCorrupt {
		_, err := tx.removeUnreadable(k)
		return err == nil, err
	}
	if err != nil || old.record == nil {
		return false, err
	}
	if err := tx.removeFromFeedAndTotals(k, old); err != nil {
		return false, err
	}
	if err := tx.remove(k, old.record.Deleted); err != nil {
		return false, err
	}
	if err := tx.history.erase(k, old.record.Stamp.Rev); err != nil {
		return false, err
	}
	tx.noteChange(k)
	tx.noteSchemaChange(e)
	return true, tx.replaceRows(old.record, nil)
}

// DropTerritory removes all records, tombstones and move-out markers of the territory and returns the
// number of records and tombstones. Call [DB.Compact] afterward to remove their bytes from the file.
func (tx *Tx) DropTerritory(t crm.TerritoryID) (int, error) {
	n := 0
	for _, s := range feedSpaces {
		keys, err := tx.feedKeys(s, prefixRange(appendTerritory(nil, t)))
		if err != nil {
			return n, err
		}
		for _, key := range keys {
			if err := tx.dropRow(s, key); err != nil {
				return n, err
			}
		}
		if s != spaceMovedOut {
			n += len(keys)
		}
	}
	return n, nil
}

// dropRow drops the record that a feed or tombstone_feed row refers to, or a move-out marker.
func (tx *Tx) dropRow(s space, key []byte) error {
	if s == spaceMovedOut {
		tx.rows.delete(0, row{space: s, key: key})
		return nil
	}
	k := recordKeyAt(key)
	ok, err := tx.Drop(k.Entity, k.ID)
	if err == nil && !ok {
		err = tx.f.kv.CorruptError(s.bucket().name+" "+k.String(), errDanglingRow)
	}
	return err
}

// feedKeys returns copies of the keys in a range of the feed, tombstone_feed or moved_out bucket.
func (tx *Tx) feedKeys(s space, rng keyRange) ([][]byte, error) {
	var out [][]byte
	for c := newRowCursor(rowSource{bucket: tx.rows.bucket(s, 0, 0)}, rng, false); c.key != nil; c.next() {
		if len(c.key) != feedKeySize {
			return nil, tx.f.kv.CorruptError(s.bucket().name, errWrongLength)
		}
		out = append(out, bytes.Clone(c.key))
	}
	return out, nil
}

// Scan yields all live records of the entity in ID order. Do not write to the transaction while iterating.
func (tx *Tx) Scan(e crm.EntityID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		b := tx.liveBucket(e)
		if b == nil {
			return
		}
		c := b.Cursor()
		for k, v := c.First(); k != nil; k, v = c.Next() {
			if len(k) != idSize {
				yield(nil, tx.f.kv.CorruptError("live", errWrongLength))
				return
			}
			s, err := tx.decode(RecordKey{e, crm.RecordID(k)}, v, false)
			if !yield(s.record, err) || err != nil {
				return
			}
		}
	}
}
