package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"iter"
	"maps"
	"os"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm"
)

// noRowLayout is the row layout of a file whose rows are yet to be built.
const noRowLayout = 0

// DeferRows removes all index, word, root and tombstone link rows, and makes the transaction write records
// without them. It is for loading many records: building the rows afterward, in key order, writes each page
// once. Call it in every transaction of the load, and then call [DB.BuildRows]. Until then, or until the file
// is opened again, lookups, lists and searches miss records.
func (tx *Tx) DeferRows() error {
	tx.rowsDeferred = true
	return errors.Join(tx.rows.clear(), tx.setNumber(bucketState, "layout", noRowLayout))
}

// BuildRows builds the rows of all records if they were deferred, or written by a binary that derives other
// rows. Otherwise it does nothing.
//
// It sorts the rows with an external merge sort, writes them and a copy of everything else to a new file, and
// replaces the file as [file.Compact] does. It blocks writers throughout. If it fails or is interrupted, the
// next call starts over. The error has code corrupt if a record is unreadable.
func (db *DB) BuildRows() error { return db.buildRows(defaultRunBytes) }

const (
	defaultRunBytes = 4 << 20 // memory for the rows of one sorted run
	maxSorters      = 4       // the most goroutines that sort rows
)

// derivedBuckets are the buckets that BuildRows fills.
var derivedBuckets = []bucket{bucketIndex, bucketRoots, bucketTombstoneLinks, bucketWords}

func (db *DB) buildRows(runBytes int) error {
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
	db.writerMu.Lock()
	defer db.writerMu.Unlock()
	if err := db.ensureWritable("build rows"); err != nil {
		return err
	}
	if err := db.stopLog(); err != nil {
		return db.wrapError("build rows", err)
	}
	err = db.opts.Disk.runWithHooks(DiskCompact, db.path, func() error {
		path := db.path + ".compact"
		if err := db.copyWithRows(path, runBytes); err != nil {
			return errors.Join(err, os.Remove(path))
		}
		return db.swapFile(path)
	})
	if errors.Is(err, errRunCorrupt) || errors.Is(err, errKeyOrder) {
		return db.corruptError("sorted rows", err)
	}
	return db.wrapError("build rows", err)
}

// copyWithRows writes and syncs a copy of the file that has current rows. The caller must hold db.writerMu, so
// that all of its transactions see the same state, and must have stopped the write-ahead log.
func (db *DB) copyWithRows(path string, runBytes int) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	w, buckets := newBulkWriter(file, db.opts), map[string]bucketRef{}
	runs := &runSet{path: db.path + ".runs", memoryLeft: runBytes}
	defer runs.close()
	var g errgroup.Group
	g.Go(func() error { return db.View(func(tx *Tx) error { return tx.copyOtherBuckets(w, buckets) }) })
	sorters := min(runtime.GOMAXPROCS(0), maxSorters)
	for i := range sorters {
		g.Go(func() error {
			return db.View(func(tx *Tx) error { return tx.sortRows(share{i, sorters}, runs, runBytes) })
		})
	}
	if err = g.Wait(); err == nil {
		err = writeRows(w, runs.merge(), buckets)
	}
	if err == nil {
		err = w.finish(buckets)
	}
	w.abort()
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return db.sync(path)
}

// copyOtherBuckets copies the buckets other than derivedBuckets and adds them to written. The copy says that
// its rows are current.
func (tx *Tx) copyOtherBuckets(w *bulkWriter, written map[string]bucketRef) error {
	for _, b := range bucketsByFileKind[baseFile] {
		var replacements map[string][]byte
		if b == bucketState {
			replacements = map[string][]byte{"layout": addChecksum([]byte("layout"), binary.BigEndian.AppendUint64(nil, rowLayout(tx.schema)))}
		}
		if !slices.Contains(derivedBuckets, b) {
			written[b.top()] = w.copyBucket(tx.topBucket(b).bolt, replacements)
		}
	}
	return w.err
}

// sortRows adds the rows of a share of the records to runs.
func (tx *Tx) sortRows(s share, runs *runSet, runBytes int) error {
	var (
		maker   rowMaker
		keys    = make([]byte, 0, maxChunk)
		rows    []row
		builder runBuilder
	)
	for _, id := range tx.entities() {
		e := tx.schema.EntityByID(id)
		for r, err := range tx.scanShare(id, s) {
			if err != nil {
				return err
			}
			maker.keys.free = keys // the builder copies what it keeps
			rows = maker.appendUnsortedRows(rows[:0], e, r)
			for _, row := range rows {
				builder.add(id, row)
			}
			if builder.size() >= runBytes {
				if err := runs.add(s.number, builder.finish()); err != nil {
					return err
				}
			}
		}
	}
	return runs.add(s.number, builder.finish())
}

// A share is one of several parts, numbered from 0, into which each entity's records are divided by ID. The last
// one also has the tombstones.
type share struct{ number, of int }

// scanShare yields a share of the entity's records in ID order. Each is valid until the next one.
func (tx *Tx) scanShare(e crm.EntityID, s share) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		count, _ := tx.Count(e) // a wrong count only makes the shares uneven
		size, last := count/s.of, s.number == s.of-1
		c := newRowCursor(rowSource{bucket: tx.liveBucket(e)}, keyRange{}, false)
		for i := 0; i < s.number*size && c.key != nil; i++ {
			c.next()
		}
		var r crm.Record
		for i := 0; (i < size || last) && c.key != nil; i++ {
			if len(c.key) != idSize {
				yield(nil, tx.f.corruptError("live", errWrongLength))
				return
			}
			if _, err := tx.decodeInto(&r, RecordKey{e, crm.RecordID(c.key)}, c.value, false); !yield(&r, err) || err != nil {
				return
			}
			c.next()
		}
		if last {
			tx.scanTombstones(e)(yield)
		}
	}
}

// writeRows writes derivedBuckets from sorted groups and adds them to written.
func writeRows(w *bulkWriter, groups iter.Seq2[rowGroup, error], written map[string]bucketRef) error {
	trees := map[string]*blockWriter{} // by the part of a group's key that names its bucket
	var key []byte
	for g, err := range groups {
		if err := cmp.Or(err, w.err); err != nil {
			return err
		}
		t := trees[string(g.key[:groupBucketSize])]
		if t == nil {
			t = &blockWriter{tree: treeWriter{w: w}}
			trees[string(g.key[:groupBucketSize])] = t
		}
		for rest := g.members; len(rest) > 0; {
			end := idSize + 1 + int(rest[idSize])
			key = append(append(key[:0], g.key[groupBucketSize:]...), rest[:idSize]...)
			t.put(key, rest[idSize+1:end])
			rest = rest[end:]
		}
	}
	for _, b := range derivedBuckets {
		top := treeWriter{w: w}
		for _, name := range slices.Sorted(maps.Keys(trees)) {
			switch s := space(name[0]); {
			case s.bucket() != b:
			case s == spaceIndex:
				top.putBucket([]byte(name[1:]), trees[name].flush().finish())
			default:
				top = *trees[name].flush()
			}
		}
		written[b.top()] = top.finish()
	}
	return nil
}
