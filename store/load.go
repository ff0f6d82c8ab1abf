package store

import (
	"bytes"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// A Loader stages records for [DB.Load], which is several times faster than putting them one by one. Until then
// the records are not visible, and [Tx.ClearStaged] drops them. A Loader is valid until its transaction ends.
type Loader struct {
	tx       *Tx
	part     uint32 // numbers the Loaders of a file; the record of a later one wins
	block    []byte // a checksum, then rows of record keys and encoded records
	blocks   uint32 // blocks written
	occupied map[crm.EntityID]bool
}

// loadBlockBytes is the size at which a block of the load bucket is full.
const loadBlockBytes = 128 << 10

// NewLoader returns a Loader, which the caller must flush.
func (tx *Tx) NewLoader() *Loader {
	l := &Loader{tx: tx, occupied: map[crm.EntityID]bool{}}
	if last, _ := tx.topBucket(bucketLoad).Cursor().Last(); len(last) == loadKeySize {
		l.part = binary.BigEndian.Uint32(last) + 1
	}
	for _, e := range tx.entities() {
		l.occupied[e] = true
	}
	return l
}

// Accepts reports whether a record, as encoded by [crm.AppendRecord], can be loaded. It must be live, the file must
// hold no record of its entity, and [Tx.Put] must have no effect on anything but the record.
func (l *Loader) Accepts(k RecordKey, encoded []byte) bool {
	if k.Entity == crm.EntityReview {
		if r, err := crm.DecodeRecord(k.Entity, k.ID, encoded); err != nil || erasesOutcome(r) {
			return false
		}
	}
	_, numbered := numberField[k.Entity]
	return !crm.IsEncodedTombstone(encoded) && !l.occupied[k.Entity] && !numbered && !DefinesSchema(k.Entity)
}

// Add stages a record that Accepts has accepted. Keys must be ascending. Put no record of its entity before the load.
func (l *Loader) Add(k RecordKey, encoded []byte) error {
	if l.block == nil {
		l.block = make([]byte, checksum.Size, loadBlockBytes+maxCachedRecordBytes)
	}
	if l.block = kv.AppendRow(l.block, l.tx.recordKey(k), encoded); len(l.block) < loadBlockBytes {
		return nil
	}
	return l.Flush()
}

// Flush writes the added records to the transaction.
func (l *Loader) Flush() error {
	if l.block == nil {
		return nil
	}
	key, block := loadKey(l.part, l.blocks), l.block
	l.block, l.blocks = nil, l.blocks+1
	return l.tx.put(bucketLoad, key, checksum.Fill(key, block))
}

const loadKeySize = 4 + 4

func loadKey(part, block uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, part), block)
}

// Load inserts the records that Loaders have staged, all or none, by rewriting the file; see [DB.rebuild]. It does
// nothing if there are none. Several goroutines call validate with the records, which it must not retain. The error
// is that of validate, or has code corrupt if a record is unreadable.
func (db *DB) Load(validate func(*crm.Record) error) error {
	var first []byte
	err := db.View(func(tx *Tx) error {
		first, _ = tx.topBucket(bucketLoad).Cursor().First()
		return nil
	})
	if err != nil || first == nil {
		return err
	}
	return db.rebuild(rebuildOptions{load: validate, runBytes: defaultRunBytes})
}

// recordsToLoad yields the key and the latest encoding of each staged record, in key order. They are valid until the
// transaction ends.
func (tx *Tx) recordsToLoad() iter.Seq2[kv.Item, error] {
	return func(yield func(kv.Item, error) bool) {
		parts, err := tx.loadParts()
		if err != nil {
			yield(kv.Item{}, tx.f.kv.CorruptError(bucketLoad.name, err))
			return
		}
		var last []byte
		for heap.Init(&parts); len(parts) > 0; {
			if it := parts[0].head; !bytes.Equal(it.Key, last) {
				if last = it.Key; !yield(it, nil) {
					return
				}
			}
			switch err := parts[0].next(); {
			case err != nil:
				yield(kv.Item{}, tx.f.kv.CorruptError(bucketLoad.name, err))
				return
			case parts[0].head.Key == nil:
				heap.Pop(&parts)
			default:
				heap.Fix(&parts, 0)
			}
		}
	}
}

// loadParts returns a reader at the first record of each part.
func (tx *Tx) loadParts() (parts minHeap[*partReader], err error) {
	err = tx.topBucket(bucketLoad).ForEach(func(k, v []byte) error {
		if len(k) != loadKeySize {
			return errWrongLength
		}
		if binary.BigEndian.Uint32(k[4:]) == 0 || len(parts) == 0 {
			parts = append(parts, &partReader{number: len(parts)})
		}
		p := parts[len(parts)-1]
		p.blocks = append(p.blocks, kv.Item{Key: k, Value: v})
		return nil
	})
	for _, p := range parts {
		err = errors.Join(err, p.next())
	}
	return parts, err
}

// A partReader reads the records of one Loader.
type partReader struct {
	number int
	head   kv.Item   // the current record; its key is nil at the end
	rest   []byte    // the rows after it in its block
	blocks []kv.Item // the blocks after that one
}

func (p *partReader) next() (err error) {
	if len(p.rest) == 0 {
		if len(p.blocks) == 0 {
			p.head = kv.Item{}
			return nil
		}
		if p.rest, err = checksum.Verify(p.blocks[0].Key, p.blocks[0].Value); err != nil {
			return fmt.Errorf("block %x: %w", p.blocks[0].Key, err)
		}
		p.blocks = p.blocks[1:]
	}
	if p.head, p.rest = kv.CutRow(p.rest); len(p.head.Key) != recordKeySize {
		return errWrongLength
	}
	return nil
}

// Less orders readers by their current key, and then the latest part first.
func (p *partReader) Less(q *partReader) bool {
	c := bytes.Compare(p.head.Key, q.head.Key)
	return c < 0 || c == 0 && p.number > q.number
}
