package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"
	"math/bits"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
)

// A Digest is a hash of all live records of a territory. Two files with equal digests hold the same
// records, byte for byte. An empty territory has the digest of 256 empty buckets.
type Digest [sha256.Size]byte

// DigestBuckets is the number of digest buckets per territory. The last byte of a record's ID selects its
// bucket.
const DigestBuckets = 256

// A Bucket is the order-independent sum of the records in one digest bucket.
type Bucket struct {
	Sum   [4]uint64 // Σ SHA-256(entity ‖ id ‖ record) mod 2²⁵⁶, least significant word first
	Count uint64
}

const bucketSize = 40

func (b *Bucket) add(h [4]uint64) { b.addBucket(Bucket{h, 1}) }

// addBucket adds c to b. Sum wraps modulo 2²⁵⁶ and Count modulo 2⁶⁴, so c may be a negative delta produced
// by subtract.
func (b *Bucket) addBucket(c Bucket) {
	var carry uint64
	for i := range b.Sum {
		b.Sum[i], carry = bits.Add64(b.Sum[i], c.Sum[i], carry)
	}
	b.Count += c.Count
}

func (b *Bucket) subtract(h [4]uint64) {
	var c uint64
	for i := range b.Sum {
		b.Sum[i], c = bits.Sub64(b.Sum[i], h[i], c)
	}
	b.Count--
}

// Append appends the stored form of b: sum:32 count:8, little-endian.
func (b Bucket) Append(dst []byte) []byte {
	for _, w := range b.Sum {
		dst = binary.LittleEndian.AppendUint64(dst, w)
	}
	return binary.LittleEndian.AppendUint64(dst, b.Count)
}

func decodeBucket(v []byte) (b Bucket, ok bool) {
	if len(v) != bucketSize {
		return b, false
	}
	for i := range b.Sum {
		b.Sum[i] = binary.LittleEndian.Uint64(v[8*i:])
	}
	b.Count = binary.LittleEndian.Uint64(v[32:])
	return b, true
}

// DigestOf returns the digest of a territory with these buckets.
func DigestOf(buckets *[DigestBuckets]Bucket) Digest {
	all := make([]byte, 0, DigestBuckets*bucketSize)
	for i := range buckets {
		all = buckets[i].Append(all)
	}
	return sha256.Sum256(all)
}

// recordHash returns the value that a record adds to its bucket's sum: the SHA-256 of its key and
// canonical encoding, as a little-endian number.
func recordHash(k RecordKey, body []byte) (h [4]uint64) {
	var buf [1024]byte
	s := sha256.Sum256(append(appendRecordKey(buf[:0], k), body...))
	for i := range h {
		h[i] = binary.LittleEndian.Uint64(s[8*i:])
	}
	return h
}

// digestBucket returns the number of the record's digest bucket within its territory.
func (k RecordKey) digestBucket() byte { return k.ID[idSize-1] }

type digestBucketKey struct {
	territory crm.TerritoryID
	bucket    byte
}

func (k digestBucketKey) String() string {
	return fmt.Sprintf("territory %d bucket %d", k.territory, k.bucket)
}

func (k digestBucketKey) bytes() []byte {
	return append(appendTerritory(make([]byte, 0, 5), k.territory), k.bucket)
}

// A territorySums buffers a transaction's changes to the digest of a territory until commit, so that each
// digest bucket is read and written once, in key order.
type territorySums struct {
	change [DigestBuckets]sumChange
	delta  [DigestBuckets]Bucket // valid only where change is not sumUnchanged
}

// A sumChange says how a delta is applied.
type sumChange uint8

const (
	sumUnchanged sumChange = iota
	sumAdded               // the delta is added to the bucket
	sumSet                 // the delta replaces the bucket
)

// apply applies the buffered change of a bucket to b.
func (s *territorySums) apply(bucket byte, b *Bucket) {
	switch s.change[bucket] {
	case sumAdded:
		b.addBucket(s.delta[bucket])
	case sumSet:
		*b = s.delta[bucket]
	}
}

// A sumTable manages the digest buckets of one transaction.
type sumTable struct {
	t       *transaction
	changed map[crm.TerritoryID]*territorySums
}

// delta returns the buffered delta of a bucket for the caller to modify.
func (d *sumTable) delta(k digestBucketKey) *Bucket {
	s := d.changesOf(k.territory)
	if s.change[k.bucket] == sumUnchanged {
		s.change[k.bucket], s.delta[k.bucket] = sumAdded, Bucket{}
	}
	return &s.delta[k.bucket]
}

func (d *sumTable) set(k digestBucketKey, b Bucket) {
	s := d.changesOf(k.territory)
	s.change[k.bucket], s.delta[k.bucket] = sumSet, b
}

func (d *sumTable) changesOf(t crm.TerritoryID) *territorySums {
	s := d.changed[t]
	if s == nil {
		if d.changed == nil {
			d.changed = map[crm.TerritoryID]*territorySums{}
		}
		s = new(territorySums)
		d.changed[t] = s
	}
	return s
}

func (d *sumTable) stored(k digestBucketKey) (Bucket, error) {
	v := d.t.get(bucketDigest, k.bytes())
	if v == nil {
		return Bucket{}, nil
	}
	s, ok := decodeBucket(v)
	if !ok {
		return s, d.t.f.kv.CorruptError(fmt.Sprintf("digest of territory %d", k.territory), errWrongLength)
	}
	return s, nil
}

// recordsPerBucket returns the average number of records per digest bucket of the territory.
func (d *sumTable) recordsPerBucket(t crm.TerritoryID) uint64 {
	n := uint64(0)
	prefix, c := appendTerritory(nil, t), d.t.topBucket(bucketDigest).Cursor()
	for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
		if sum, ok := decodeBucket(v); ok && len(k) == len(prefix)+1 {
			n += sum.Count
		}
	}
	return n / DigestBuckets
}

// digestUpdatesDisabled is set only by a benchmark, to measure the cost of digest updates.
var digestUpdatesDisabled bool

func (d *sumTable) add(k RecordKey, t crm.TerritoryID, body []byte) {
	if !digestUpdatesDisabled {
		d.delta(digestBucketKey{t, k.digestBucket()}).add(recordHash(k, body))
	}
}

func (d *sumTable) subtract(k RecordKey, t crm.TerritoryID, body []byte) {
	if !digestUpdatesDisabled {
		d.delta(digestBucketKey{t, k.digestBucket()}).subtract(recordHash(k, body))
	}
}

// flush writes the buffered digest changes.
func (d *sumTable) flush() error {
	for t, s := range d.changed {
		d.t.topBucket(bucketDigest).FillPercent = boltfile.SequentialFillPercent // the rows have a fixed size and are replaced in place
		if err := d.addStored(t, s); err != nil {
			return err
		}
		values := make([]byte, 0, s.changedCount()*bucketSize)
		for b := range DigestBuckets {
			if s.change[b] == sumUnchanged {
				continue
			}
			var err error
			if k := (digestBucketKey{t, byte(b)}); s.delta[b].Count == 0 {
				err = d.t.delete(bucketDigest, k.bytes())
			} else {
				at := len(values)
				values = s.delta[b].Append(values)
				err = d.t.put(bucketDigest, k.bytes(), values[at:len(values):len(values)])
			}
			if err != nil {
				return err
			}
		}
		clear(s.change[:])
	}
	return nil
}

func (s *territorySums) changedCount() int {
	n := 0
	for _, c := range s.change {
		if c != sumUnchanged {
			n++
		}
	}
	return n
}

// minSeekDistance is the minimum gap, in rows, at which the cursor seeks instead of stepping row by row.
const minSeekDistance = 16

// addStored adds the stored sum to each delta, turning it into the bucket's new value.
func (d *sumTable) addStored(t crm.TerritoryID, s *territorySums) error {
	c := d.t.topBucket(bucketDigest).Cursor()
	var k, v []byte
	last := -minSeekDistance // the bucket that the cursor last moved to
	for b := range DigestBuckets {
		if s.change[b] != sumAdded {
			continue
		}
		key := digestBucketKey{t, byte(b)}.bytes()
		if b-last >= minSeekDistance {
			k, v = c.Seek(key)
		}
		for k != nil && bytes.Compare(k, key) < 0 {
			k, v = c.Next()
		}
		last = b
		if !bytes.Equal(k, key) {
			continue
		}
		stored, ok := decodeBucket(v)
		if !ok {
			return d.t.f.kv.CorruptError(fmt.Sprintf("digest of territory %d", t), errWrongLength)
		}
		s.delta[b].addBucket(stored)
	}
	return nil
}

// Buckets returns the 256 digest buckets of the territory.
func (tx *Tx) Buckets(t crm.TerritoryID) (*[DigestBuckets]Bucket, error) {
	out := new([DigestBuckets]Bucket)
	prefix := appendTerritory(nil, t)
	c := tx.topBucket(bucketDigest).Cursor()
	for k, v := c.Seek(prefix); len(k) == 5 && string(k[:4]) == string(prefix); k, v = c.Next() {
		b, ok := decodeBucket(v)
		if !ok {
			return nil, tx.f.kv.CorruptError(fmt.Sprintf("digest of territory %d", t), errWrongLength)
		}
		out[k[4]] = b
	}
	if s := tx.sums.changed[t]; s != nil {
		for b := range out {
			s.apply(byte(b), &out[b])
		}
	}
	return out, nil
}

// Digest returns the digest of the territory's live records. Computing it takes about 20 µs, and digests
// of committed states are cached.
func (tx *Tx) Digest(t crm.TerritoryID) (Digest, error) {
	cacheable := tx.sums.changed[t] == nil
	if cacheable {
		if d, ok := tx.db.digests.get(t, tx.snapshotID()); ok {
			return d, nil
		}
	}
	b, err := tx.Buckets(t)
	if err != nil {
		return Digest{}, err
	}
	d := DigestOf(b)
	if cacheable {
		tx.db.digests.put(t, tx.snapshotID(), d)
	}
	return d, nil
}

// snapshotID returns the ID of the last committed transaction that this one sees.
func (tx *Tx) snapshotID() int {
	if tx.Writable() {
		return tx.kv.ID() - 1
	}
	return tx.kv.ID()
}

// Territories yields, in order, the territories that have a record, live or
// deleted.
func (tx *Tx) Territories() iter.Seq[crm.TerritoryID] {
	return tx.territoriesIn(spaceFeed, spaceTombstoneFeed)
}

// A digestCache caches digests of committed states. noteChanged must be called before the corresponding
// commit becomes visible.
type digestCache struct {
	mu            sync.Mutex // protects the rest
	lastChangedTx map[crm.TerritoryID]int
	digests       map[crm.TerritoryID]cachedDigest
}

type cachedDigest struct {
	snapshotID int // ID of the snapshot it was computed at
	digest     Digest
}

// noteChanged records that the transaction with ID txID changes the territories if it commits.
func (c *digestCache) noteChanged(ts iter.Seq[crm.TerritoryID], txID int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lastChangedTx == nil {
		c.lastChangedTx = map[crm.TerritoryID]int{}
	}
	for t := range ts {
		c.lastChangedTx[t] = txID
	}
}

// get returns the cached digest if the territory is the same in the given snapshot as in the snapshot at
// which the digest was computed.
func (c *digestCache) get(t crm.TerritoryID, snapshot int) (Digest, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d, ok := c.digests[t]
	return d.digest, ok && d.snapshotID >= c.lastChangedTx[t] && snapshot >= c.lastChangedTx[t]
}

func (c *digestCache) put(t crm.TerritoryID, snapshot int, d Digest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.digests == nil {
		c.digests = map[crm.TerritoryID]cachedDigest{}
	}
	if old, ok := c.digests[t]; !ok || snapshot > old.snapshotID {
		c.digests[t] = cachedDigest{snapshot, d}
	}
}

func (c *digestCache) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastChangedTx, c.digests = nil, nil
}
