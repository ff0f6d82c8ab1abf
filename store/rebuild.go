package store

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"maps"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// upgradeRows rebuilds the rows of all records if a binary that derives other rows has written them.
func (db *DB) upgradeRows() error {
	var current, empty bool
	err := db.View(func(tx *Tx) (err error) {
		current, err = tx.rowsCurrent()
		empty = !current && len(tx.entities()) == 0
		return err
	})
	switch {
	case err != nil || current:
		return err
	case empty: // as every new file is
		return db.Update(func(tx *Tx) error { return tx.setNumber(bucketState, "layout", rowLayout(tx.schema)) })
	}
	return db.rebuild(rebuildOptions{runBytes: defaultRunBytes})
}

type rebuildOptions struct {
	load     func(*crm.Record) error // validates the records that Loaders have staged; if nil, they stay staged
	runBytes int                     // memory for the rows of one sorted run
}

const (
	defaultRunBytes = 2 << 20
	maxBuildWorkers = 4
)

// derivedSpaces are the rows that a rebuild derives from the records.
var derivedSpaces = []space{spaceIndex, spaceRoots, spaceTombstoneLinks, spaceWords, spaceFeed}

// rebuild writes a new file with the same contents and newly derived rows, and replaces the file as [file.Compact]
// does. The rows are sorted with an external merge sort, so that each page is written once. It blocks writers
// throughout. If it fails or is interrupted, the file is unchanged.
func (db *DB) rebuild(o rebuildOptions) error {
	return db.kv.Rewrite("build rows", func(w *boltfile.Writer) error {
		b := &build{
			rebuildOptions: o,
			w:              w,
			runs:           &runSet{path: db.Path() + ".runs", memoryLeft: o.runBytes},
			workers:        min(runtime.GOMAXPROCS(0), maxBuildWorkers),
			written:        map[string]boltfile.BucketRef{},
			counts:         map[crm.EntityID]uint64{},
		}
		defer b.runs.close()
		err := db.View(b.run)
		if errors.Is(err, errRunCorrupt) || errors.Is(err, boltfile.ErrKeyOrder) {
			return db.kv.CorruptError("sorted rows", err)
		}
		return err
	})
}

// A build is one rebuild. One goroutine copies the records and hands them to workers, which derive and sort their
// rows. Then the workers merge the sorted runs, one bucket each.
type build struct {
	rebuildOptions
	tx      *Tx
	w       *boltfile.Writer
	runs    *runSet
	workers int
	written map[string]boltfile.BucketRef // the top-level buckets
	counts  map[crm.EntityID]uint64       // of the loaded records
}

func (b *build) run(tx *Tx) error {
	b.tx = tx
	sorters := make([]rowSorter, b.workers)
	chunks := make(chan recordChunk, 1)
	g, ctx := errgroup.WithContext(context.Background())
	for i := range sorters {
		g.Go(func() error {
			return tx.f.kv.RecoverCorruption(func() error { return sorters[i].sortAll(b, chunks) })
		})
	}
	g.Go(func() error {
		defer close(chunks)
		return tx.kv.RecoverCorruption(func() error { return b.copyRecords(&chunker{ctx: ctx, out: chunks, maxBytes: b.runBytes / 2}) })
	})
	if err := g.Wait(); err != nil {
		return err
	}
	if err := errors.Join(b.writeRows(), b.writeTotals(sorters)); err != nil {
		return err
	}
	b.copyOtherBuckets()
	return b.w.Finish(b.written)
}

// copyRecords writes the live bucket, and passes all records and tombstones to c.
func (b *build) copyRecords(c *chunker) error {
	entities := map[string]boltfile.BucketRef{}
	live := b.tx.topBucket(bucketLive)
	err := live.ForEachBucket(func(name []byte) error {
		entities[string(name)] = live.Bucket(name).CopyTo(b.w)
		return live.Bucket(name).ForEach(func(id, v []byte) error { return b.passStored(c, slices.Concat(name, id), v) })
	})
	if err == nil {
		err = b.tx.topBucket(bucketDead).ForEach(func(k, v []byte) error { return b.passStored(c, k, v) })
	}
	if err == nil && b.load != nil {
		err = b.loadRecords(c, entities)
	}
	if err != nil {
		return err
	}
	b.written[bucketLive.top()] = b.w.WriteParent(entities)
	return c.flush()
}

// passStored passes a value of the live or dead bucket to c.
func (b *build) passStored(c *chunker, key, v []byte) error {
	if len(key) != recordKeySize {
		return b.tx.f.kv.CorruptError("records", errWrongLength)
	}
	body, err := checksum.Verify(key, v)
	if err != nil {
		return b.tx.f.corruptRecordError(recordKeyAt(key), err)
	}
	return c.add(encodedRecord{key: recordKeyAt(key), body: body})
}

// loadRecords writes a bucket for each entity with staged records, adds it to entities, and passes the records to c.
func (b *build) loadRecords(c *chunker, entities map[string]boltfile.BucketRef) error {
	trees := map[crm.EntityID]*boltfile.Tree{}
	value := make([]byte, checksum.Size)
	for it, err := range b.tx.recordsToLoad() {
		if err := cmp.Or(err, b.w.Err()); err != nil {
			return err
		}
		k := recordKeyAt(it.Key)
		if trees[k.Entity] == nil {
			trees[k.Entity] = b.w.NewTree()
		}
		value = checksum.Fill(it.Key, append(value[:checksum.Size], it.Value...))
		trees[k.Entity].Put(k.ID[:], value)
		b.counts[k.Entity]++
		if err := c.add(encodedRecord{k, it.Value, true}); err != nil {
			return err
		}
	}
	occupied := b.tx.entities()
	for _, e := range slices.Sorted(maps.Keys(trees)) {
		if slices.Contains(occupied, e) {
			return b.tx.f.kv.CorruptError(bucketLoad.name, fmt.Errorf("entity %d already has records", e))
		}
		entities[string(entityKey(e))] = trees[e].Finish()
	}
	b.written[bucketLoad.top()] = b.w.WriteParent(nil)
	return nil
}

// An encodedRecord is a record or tombstone whose checksum has been verified.
type encodedRecord struct {
	key    RecordKey
	body   []byte
	loaded bool // it is not in the digest yet
}

// A recordChunk holds consecutive records.
type recordChunk struct {
	number  int
	records []encodedRecord
}

// A chunker groups records into chunks. It fails once ctx is canceled.
type chunker struct {
	ctx             context.Context
	out             chan<- recordChunk
	next            recordChunk
	bytes, maxBytes int
}

func (c *chunker) add(r encodedRecord) error {
	c.next.records = append(c.next.records, r)
	if c.bytes += len(r.body); c.bytes < c.maxBytes {
		return nil
	}
	return c.flush()
}

func (c *chunker) flush() error {
	select {
	case c.out <- c.next:
		c.next, c.bytes = recordChunk{c.next.number + 1, make([]encodedRecord, 0, cap(c.next.records))}, 0
		return nil
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
}

// A rowSorter turns chunks of records into sorted runs of their rows.
type rowSorter struct {
	sums map[crm.TerritoryID]*[DigestBuckets]Bucket // of the loaded records
}

func (s *rowSorter) sortAll(b *build, chunks <-chan recordChunk) error {
	var (
		r       crm.Record
		maker   rowMaker
		keys    = make([]byte, 0, maxChunk)
		rows    []row
		builder = new(runBuilder)
	)
	for chunk := range chunks {
		for i, encoded := range chunk.records {
			k := encoded.key
			if err := r.Decode(k.Entity, k.ID, encoded.body); err != nil {
				return b.tx.f.corruptRecordError(k, err)
			}
			maker.keys.free = keys // the builder copies what it keeps
			if rows = maker.appendUnsortedRows(rows[:0], b.tx.schema.EntityByID(k.Entity), &r); !r.Deleted {
				rows = append(rows, maker.feedRow(spaceFeed, r.Territory, r.Stamp.Rev, k))
			}
			for _, row := range rows {
				builder.add(k.Entity, row)
			}
			if encoded.loaded {
				if err := b.load(&r); err != nil {
					return err
				}
				s.addSum(r.Territory, encoded)
			}
			if builder.size() < b.runBytes && i < len(chunk.records)-1 {
				continue
			}
			if err := b.runs.add(chunk.number, builder.finish()); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *rowSorter) addSum(t crm.TerritoryID, r encodedRecord) {
	if s.sums == nil {
		s.sums = map[crm.TerritoryID]*[DigestBuckets]Bucket{}
	}
	if s.sums[t] == nil {
		s.sums[t] = new([DigestBuckets]Bucket)
	}
	s.sums[t][r.key.digestBucket()].add(recordHash(r.key, r.body))
}

// writeRows merges the runs into the buckets of derivedSpaces.
func (b *build) writeRows() error {
	var (
		g       errgroup.Group
		mu      sync.Mutex // protects indexes and b.written
		indexes = map[string]boltfile.BucketRef{}
	)
	if g.SetLimit(b.workers); !b.runs.spilled() {
		g.SetLimit(1) // the same input then gives the same pages, so that simulated disk faults are reproducible
	}
	for _, name := range b.runs.largestFirst() {
		g.Go(func() error {
			ref, err := writeRowBucket(b.w, name, b.runs.merge(name))
			mu.Lock()
			defer mu.Unlock()
			if path := name.path(); name.space == spaceIndex {
				indexes[path.Nested] = ref
			} else {
				b.written[path.Top] = ref
			}
			return err
		})
	}
	err := g.Wait()
	b.written[bucketIndex.top()] = b.w.WriteParent(indexes)
	for _, s := range derivedSpaces {
		if _, ok := b.written[s.bucket().top()]; !ok {
			b.written[s.bucket().top()] = b.w.WriteParent(nil)
		}
	}
	return err
}

// writeRowBucket writes one bucket from its sorted groups.
func writeRowBucket(w *boltfile.Writer, name rowBucket, groups iter.Seq2[rowGroup, error]) (boltfile.BucketRef, error) {
	tree := w.NewTree()
	blocks, put := kv.NewBlockWriter(tree), tree.Put
	if isPacked(name.path().Top) {
		put = blocks.Put
	}
	var key []byte
	for g, err := range groups {
		if err := cmp.Or(err, w.Err()); err != nil {
			return boltfile.BucketRef{}, err
		}
		key = append(key[:0], g.key...)
		for rest := g.members; len(rest) > 0; {
			end := memberSize(rest)
			key = append(key[:len(g.key)], rest[:idSize]...)
			put(key, rest[idSize+1:end])
			rest = rest[end:]
		}
	}
	blocks.Flush()
	return tree.Finish(), nil
}

// writeTotals writes the state, and the counts and digests with the loaded records added. They are not recomputed
// from the other records, because that would hide a lost one.
func (b *build) writeTotals(sorters []rowSorter) error {
	counts, digests, sums := map[string][]byte{}, map[string][]byte{}, map[digestBucketKey]Bucket{}
	for e, n := range b.counts {
		counts[string(entityKey(e))] = binary.BigEndian.AppendUint64(nil, n)
	}
	for _, s := range sorters {
		for t, buckets := range s.sums {
			for i, added := range buckets {
				if k := (digestBucketKey{t, byte(i)}); added.Count > 0 {
					added.addBucket(sums[k])
					sums[k] = added
				}
			}
		}
	}
	for k, added := range sums {
		sum, err := b.tx.sums.stored(k)
		if err != nil {
			return err
		}
		sum.addBucket(added)
		digests[string(k.bytes())] = sum.Append(nil)
	}
	b.copyWith(bucketCount, counts)
	b.copyWith(bucketDigest, digests)
	b.copyWith(bucketState, map[string][]byte{"layout": checksum.Add([]byte("layout"), binary.BigEndian.AppendUint64(nil, rowLayout(b.tx.schema)))})
	return nil
}

// copyWith copies a small bucket, with entries added or replaced. It modifies entries.
func (b *build) copyWith(name bucket, entries map[string][]byte) {
	c := b.tx.topBucket(name).Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		if entries[string(k)] == nil {
			entries[string(k)] = v
		}
	}
	t := b.w.NewTree()
	for _, k := range slices.Sorted(maps.Keys(entries)) {
		t.Put([]byte(k), entries[k])
	}
	b.written[name.top()] = t.Finish()
}

// copyOtherBuckets copies the buckets that have not been written.
func (b *build) copyOtherBuckets() {
	for _, name := range bucketsByFileKind[baseFile] {
		if _, ok := b.written[name.top()]; !ok {
			b.written[name.top()] = b.tx.topBucket(name).CopyTo(b.w)
		}
	}
}
