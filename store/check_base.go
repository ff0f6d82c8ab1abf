package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"

	"github.com/tradepost-crm/tradepost/crm"
)

// Check verifies the state that the transaction sees and returns the problems found. It checks the page
// structure, the checksums, and that the change feed, digests, counts and indexes (including the root and
// full-text indexes) have exactly the rows that the records require. It reads the whole file several times.
// Corruption is reported as a Finding; the error comes only from ctx or the file system.
func (tx *Tx) Check(ctx context.Context) ([]Finding, error) {
	c := &baseCheck{checker: checker{ctx: ctx, t: &tx.transaction}, tx: tx,
		sums: map[digestBucketKey]*Bucket{}, counts: map[crm.EntityID]uint64{}}
	return c.finish(tx.f.kv.RecoverCorruption(c.run))
}

// A baseCheck is a check of the base file, which holds the committed records.
type baseCheck struct {
	checker
	tx                        *Tx
	sums                      map[digestBucketKey]*Bucket
	counts                    map[crm.EntityID]uint64
	liveCount, tombstoneCount int
}

func (c *baseCheck) run() error {
	c.tx.Schema()
	if err := c.tx.rows.flush(); err != nil {
		return err
	}
	steps := []func() error{
		c.t.kv.CheckPages, c.checkRecords, c.checkFeed, c.checkDigests, c.checkCounts, c.checkDerivedRows, c.checkOtherBuckets,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// forEachRecord calls fn for every readable record.
func (c *baseCheck) forEachRecord(fn func(k RecordKey, s storedRecord) error) error {
	live := c.tx.topBucket(bucketLive)
	err := live.ForEachBucket(func(name []byte) error {
		e := crm.EntityID(binary.BigEndian.Uint16(name))
		return live.Bucket(name).ForEach(func(id, v []byte) error {
			if len(id) != idSize {
				return c.reportf(bucketLive, fmt.Sprintf("%x", id), "bad key")
			}
			return c.visitRecord(bucketLive, RecordKey{e, crm.RecordID(id)}, v, fn)
		})
	})
	if err != nil {
		return err
	}
	return c.forEachEntry(bucketDead, recordKeySize, func(k, v []byte) error { return c.visitRecord(bucketDead, recordKeyAt(k), v, fn) })
}

func (c *baseCheck) visitRecord(b bucket, k RecordKey, v []byte, fn func(k RecordKey, s storedRecord) error) error {
	if err := c.ctx.Err(); err != nil {
		return err
	}
	s, err := c.tx.decode(k, v, b.name == bucketDead.name)
	if err != nil {
		return c.reportRecordf(0, b, k, "%v", errors.Unwrap(err))
	}
	return fn(k, s)
}

func (c *baseCheck) checkRecords() error {
	return c.forEachRecord(func(k RecordKey, s storedRecord) error {
		feedBucket, t := bucketFeed, s.record.Territory
		if s.record.Deleted {
			feedBucket, t = bucketTombstoneFeed, 0
			c.tombstoneCount++
			if b := c.tx.liveBucket(k.Entity); b != nil && b.Get(k.ID[:]) != nil {
				return c.reportf(bucketDead, k.String(), "the record is both live and deleted")
			}
		} else {
			c.liveCount++
			c.counts[k.Entity]++
			c.addSum(k, s)
		}
		if !c.hasKey(feedBucket, feedKey(s.record.Territory, s.record.Stamp.Rev, k)) {
			return c.reportRecordf(t, feedBucket, k, "no row at territory %d rev %d", s.record.Territory, s.record.Stamp.Rev)
		}
		return nil
	})
}

func (c *baseCheck) addSum(k RecordKey, s storedRecord) {
	bucketKey := digestBucketKey{s.record.Territory, k.digestBucket()}
	if c.sums[bucketKey] == nil {
		c.sums[bucketKey] = &Bucket{}
	}
	c.sums[bucketKey].add(recordHash(k, s.body))
}

// checkFeed compares the number of feed rows with the number of records, to detect rows that belong to no
// record.
func (c *baseCheck) checkFeed() error {
	for b, want := range map[bucket]int{bucketFeed: c.liveCount, bucketTombstoneFeed: c.tombstoneCount, bucketMovedOut: -1} {
		n := 0
		if err := c.forEachEntry(b, feedKeySize, func(_, _ []byte) error { n++; return nil }); err != nil {
			return err
		}
		if want >= 0 && n != want {
			if err := c.reportf(b, "all rows", "%d rows for %d records", n, want); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *baseCheck) checkDigests() error {
	if err := c.tx.flushSumsAndCounts(); err != nil {
		return err
	}
	want := maps.Clone(c.sums)
	err := c.forEachEntry(bucketDigest, 5, func(k, v []byte) error {
		bucketKey := digestBucketKey{territoryAt(k), k[4]}
		sum, ok := decodeBucket(v)
		matches := ok && want[bucketKey] != nil && sum == *want[bucketKey]
		delete(want, bucketKey)
		if !matches {
			return c.reportSumMismatch(bucketKey)
		}
		return nil
	})
	for bucketKey := range want {
		if err == nil {
			err = c.reportSumMismatch(bucketKey)
		}
	}
	return err
}

func (c *checker) reportSumMismatch(bucketKey digestBucketKey) error {
	return c.report(Finding{Bucket: bucketDigest.name, Item: bucketKey.String(), Detail: "the stored sum does not match the records",
		Territory: bucketKey.territory, DigestBucket: bucketKey.bucket})
}

// flushSumsAndCounts writes the digests and counts that a writable transaction has buffered, so that they
// can be checked before Commit.
func (tx *Tx) flushSumsAndCounts() error {
	if !tx.Writable() {
		return nil
	}
	return errors.Join(tx.sums.flush(), tx.counts.flush())
}

func (c *baseCheck) checkCounts() error {
	n := 0
	err := c.forEachEntry(bucketCount, 2, func(k, v []byte) error {
		n++
		e := crm.EntityID(binary.BigEndian.Uint16(k))
		if len(v) != 8 || binary.BigEndian.Uint64(v) != c.counts[e] {
			return c.reportf(bucketCount, fmt.Sprintf("entity %d", e), "stored count is %x, but there are %d records", v, c.counts[e])
		}
		return nil
	})
	if err == nil && n != len(c.counts) {
		err = c.reportf(bucketCount, "all counts", "%d counts, but %d entities have records", n, len(c.counts))
	}
	return err
}

// checkDerivedRows checks the derived rows. It skips rows written by a version with different indexes,
// because those are not corrupt and are rebuilt when the file is opened for writing.
func (c *baseCheck) checkDerivedRows() error {
	if current, err := c.tx.rowsCurrent(); err != nil || !current {
		return err
	}
	return c.checkRows(&c.tx.rows, c.tx.schema, func(fn func(*crm.Record) error) error {
		return c.forEachRecord(func(_ RecordKey, s storedRecord) error { return fn(s.record) })
	})
}

// checkOtherBuckets checks the buckets that hold neither records nor derived rows.
func (c *baseCheck) checkOtherBuckets() error {
	return c.checkValues(bucketHistory, bucketEvents, bucketState, bucketMeta, bucketStage, bucketLoad,
		bucketRefused, bucketNode, bucketOutcome, bucketIdempotency)
}
