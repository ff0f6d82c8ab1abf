package store

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// A rowTable manages the derived rows of one file. Changes are buffered until their bucket is read or the
// transaction commits, and are then written in key order. bbolt splits pages only at commit, so each
// out-of-order insert into a growing page would cost time proportional to the page's size. In a file with a
// write-ahead log, changes go straight to its buffer, which does the same.
type rowTable struct {
	t         *transaction
	lists     map[rowBucket]*rowList
	appenders []namedAppender // the buckets that have been written; a search is cheaper than building a path
	err       error           // error from flushing a bucket before a read

	dropped map[crm.EntityID]map[crm.RecordID]*droppedRecord // records whose rows are yet to be updated; see dropLater

	rowMaker
	old, updated []row     // scratch space for replace
	values       [2][]byte // scratch space for fieldDiffers
}

// A rowBucket identifies a bucket of rows. entity and index are 0 unless space is spaceIndex.
type rowBucket struct {
	space  space
	index  uint16
	entity crm.EntityID
}

func rowBucketOf(s space, e crm.EntityID, index uint16) rowBucket {
	if s != spaceIndex {
		return rowBucket{space: s}
	}
	return rowBucket{s, index, e}
}

func (b rowBucket) path() kv.Path {
	if b.space != spaceIndex {
		return kv.Path{Top: b.space.bucket().top()}
	}
	return kv.Path{Top: bucketIndex.top(), Nested: string(indexKey(b.entity, b.index))}
}

// A rowList is a bucket of rows with its buffered changes.
type rowList struct {
	table    *kv.Table // nil if the bucket is not open or does not exist
	buffered []rowChange
}

// A rowChange puts or deletes a row.
type rowChange struct {
	keyHead  uint64 // first 8 bytes of key, for fast comparison
	position uint32 // position in the buffer; the last change to a row wins
	kv.Item
}

// sameRow reports whether both changes apply to the same row.
func (c rowChange) sameRow(d rowChange) bool {
	return c.keyHead == d.keyHead && bytes.Equal(c.Key, d.Key)
}

func compareChanges(a, b rowChange) int {
	if a.keyHead != b.keyHead {
		return cmp.Compare(a.keyHead, b.keyHead)
	}
	if c := bytes.Compare(a.Key, b.Key); c != 0 {
		return c
	}
	return cmp.Compare(a.position, b.position)
}

func (t *rowTable) list(s space, e crm.EntityID, index uint16) *rowList {
	name := rowBucketOf(s, e, index)
	l := t.lists[name]
	if l == nil {
		if t.lists == nil {
			t.lists = map[rowBucket]*rowList{}
		}
		l = new(rowList)
		t.lists[name] = l
	}
	if l.table == nil {
		l.table = t.open(name)
	}
	return l
}

func (t *rowTable) open(name rowBucket) *kv.Table {
	if name.space != spaceIndex {
		return t.t.topBucket(name.space.bucket())
	}
	return t.t.topBucket(bucketIndex).Bucket(indexKey(name.entity, name.index))
}

// bucket flushes and returns the bucket of the space for reading, or nil if it does not exist. For
// spaceIndex, e and index select the bucket.
func (t *rowTable) bucket(s space, e crm.EntityID, index uint16) *kv.Table {
	t.updateDroppedRows(rowBucketOf(s, e, index).entity)
	l := t.list(s, e, index)
	if len(l.buffered) > 0 {
		t.err = errors.Join(t.err, t.write(rowBucket{s, index, e}, l))
	}
	return l.table
}

// flush writes all buffered changes.
func (t *rowTable) flush() error {
	t.updateDroppedRows(0)
	err := t.err
	for name, l := range t.lists {
		if err == nil && len(l.buffered) > 0 {
			err = t.write(name, l)
		}
	}
	return err
}

// bulkRows is the number of buffered rows from which a write fills pages more tightly, because most rows
// of such a large write are new and adjacent.
const bulkRows = 4096

// write applies the buffered changes of one bucket.
func (t *rowTable) write(name rowBucket, l *rowList) (err error) {
	if l.table == nil {
		created, err := t.t.topBucket(bucketIndex).CreateBucket(indexKey(name.entity, name.index))
		if err != nil {
			return t.t.f.kv.WrapError("write rows", err)
		}
		l.table = created
	}
	if name.space == spaceFeed || len(l.buffered) >= bulkRows {
		l.table.FillPercent = boltfile.SequentialFillPercent
	}
	slices.SortFunc(l.buffered, compareChanges)
	err = l.table.WriteSorted(l.lastChanges)
	l.buffered = nil
	return t.t.f.kv.WrapError("write rows", err)
}

// lastChanges yields the last change to each row. The buffer must be sorted.
func (l *rowList) lastChanges(yield func(kv.Item) bool) {
	for i, c := range l.buffered {
		if (i+1 == len(l.buffered) || !c.sameRow(l.buffered[i+1])) && !yield(c.Item) {
			return
		}
	}
}

// replace updates the rows of one record of entity e. It replaces the rows of before, built with the
// entity definition old, by the rows of after, built with the entity definition updated. Either record may
// be nil.
func (t *rowTable) replace(e crm.EntityID, old *crm.Entity, before *crm.Record, updated *crm.Entity, after *crm.Record) error {
	if t.old, t.updated = t.old[:0], t.updated[:0]; t.updated == nil {
		t.updated = make([]row, 0, 48) // enough for most records
	}
	switch {
	case before == nil || after == nil: // nothing to compare
		t.old = t.appendUnsortedRows(t.old, old, before)
		t.updated = t.appendUnsortedRows(t.updated, updated, after)
	case old == updated && onlyFieldsDiffer(before, after):
		t.buildChangedRows(updated, before, after)
	default:
		t.old = t.appendRows(t.old, old, before)
		t.updated = t.appendRows(t.updated, updated, after)
	}
	return t.applyRowDiff(e, t.old, t.updated)
}

// A droppedRecord is a removed record with the entity definition that its rows were built with.
type droppedRecord struct {
	entity    *crm.Entity
	record    *crm.Record
	successor *crm.Record // what has been put in its place since; may be nil
}

// dropLater deletes the rows of r when they are next read or flushed. A rebase drops records and puts most of
// them back, edit by edit, until they are nearly unchanged. Only the final difference is written.
func (t *rowTable) dropLater(e *crm.Entity, r *crm.Record) {
	if t.dropped == nil {
		t.dropped = map[crm.EntityID]map[crm.RecordID]*droppedRecord{}
	}
	if t.dropped[r.Entity] == nil {
		t.dropped[r.Entity] = map[crm.RecordID]*droppedRecord{}
	}
	t.dropped[r.Entity][r.ID] = &droppedRecord{entity: e, record: r}
}

// updateDroppedRows completes dropLater for the records of entity e, or for all records if e is 0.
func (t *rowTable) updateDroppedRows(e crm.EntityID) {
	for id, records := range t.dropped {
		if e != 0 && id != e {
			continue
		}
		delete(t.dropped, id)
		for _, d := range records {
			t.err = errors.Join(t.err, t.replace(id, d.entity, d.record, d.entity, d.successor))
		}
	}
}

// onlyFieldsDiffer reports whether both records are live and have the same root.
func onlyFieldsDiffer(before, after *crm.Record) bool {
	return !before.Deleted && !after.Deleted && before.Root == after.Root
}

// buildChangedRows builds only the rows that depend on a changed field. Most edits change few fields, and
// comparing values is cheaper than building rows.
func (t *rowTable) buildChangedRows(e *crm.Entity, before, after *crm.Record) {
	if e == nil {
		return
	}
	for i := range e.Indexes {
		x := &e.Indexes[i]
		if slices.ContainsFunc(x.Fields, func(name string) bool { return t.fieldDiffers(e.Field(name).ID, before, after) }) {
			t.old, t.updated = t.rowsOfIndex(t.old, e, i, before), t.rowsOfIndex(t.updated, e, i, after)
		}
	}
	if slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.Search && t.fieldDiffers(f.ID, before, after) }) {
		t.old, t.updated = t.wordRows(t.old, e, before), t.wordRows(t.updated, e, after)
	}
	slices.SortFunc(t.old, compareRows)
	slices.SortFunc(t.updated, compareRows)
}

// fieldDiffers reports whether field f differs between the two records. It compares the encodings, because
// equal values can be spelled differently and so produce different search words.
func (t *rowTable) fieldDiffers(f crm.FieldID, before, after *crm.Record) bool {
	t.values[0] = crm.AppendValue(t.values[0][:0], before.Value(f))
	t.values[1] = crm.AppendValue(t.values[1][:0], after.Value(f))
	return !bytes.Equal(t.values[0], t.values[1])
}

// applyRowDiff writes the difference between the old and new rows of a record of entity e. Both lists must
// be sorted, unless one is empty.
func (t *rowTable) applyRowDiff(e crm.EntityID, old, updated []row) error {
	for len(old) > 0 || len(updated) > 0 {
		c := 0
		switch {
		case len(old) == 0:
			c = 1
		case len(updated) == 0:
			c = -1
		default:
			c = compareRows(old[0], updated[0])
		}
		var err error
		switch {
		case c < 0:
			t.delete(e, old[0])
			old = old[1:]
		case c > 0:
			err = t.put(e, updated[0])
			updated = updated[1:]
		default:
			if !bytes.Equal(old[0].value, updated[0].value) {
				err = t.put(e, updated[0])
			}
			old, updated = old[1:], updated[1:]
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// put adds or replaces a row. The caller must not modify its key afterward.
func (t *rowTable) put(e crm.EntityID, r row) error {
	if err := kv.CheckKey(r.key); err != nil {
		return t.t.f.kv.WrapError("write rows", err)
	}
	if t.t.kv.Logged() {
		t.appender(rowBucketOf(r.space, e, r.index)).Put(r.key, r.value)
		return nil
	}
	if r.value == nil {
		r.value = []byte{}
	}
	t.list(r.space, e, r.index).enqueue(kv.Item{Key: r.key, Value: r.value})
	return nil
}

func (t *rowTable) delete(e crm.EntityID, r row) {
	switch {
	case !t.t.kv.Logged():
		t.list(r.space, e, r.index).enqueue(kv.Item{Key: r.key})
	case r.space == spaceWords: // searches are rare enough to step over deleted rows, so save the lookup of Table.Delete
		t.appender(rowBucket{space: r.space}).Delete(r.key)
	default:
		if b := t.list(r.space, e, r.index).table; b != nil {
			t.err = errors.Join(t.err, b.Delete(r.key))
		}
	}
}

// appender returns a bucket for writing in a file with a write-ahead log.
func (t *rowTable) appender(name rowBucket) kv.Appender {
	i := slices.IndexFunc(t.appenders, func(a namedAppender) bool { return a.name == name })
	if i < 0 {
		i, t.appenders = len(t.appenders), append(t.appenders, namedAppender{name, t.t.kv.Appender(name.path())})
	}
	return t.appenders[i].Appender
}

type namedAppender struct {
	name rowBucket
	kv.Appender
}

func (l *rowList) enqueue(it kv.Item) {
	if len(l.buffered) == cap(l.buffered) { // append would grow a large array by only a quarter
		l.buffered = slices.Grow(l.buffered, len(l.buffered)+1)
	}
	l.buffered = append(l.buffered, rowChange{kv.KeyHead(it.Key), uint32(len(l.buffered)), it})
}

// clear removes all rows of a journal.
func (t *rowTable) clear() error {
	t.dropped, t.appenders, t.lists = nil, nil, nil
	for _, b := range []bucket{bucketIndex, bucketRoots, bucketTombstoneLinks, bucketWords} {
		if err := t.t.clearBucket(b); err != nil {
			return err
		}
	}
	return nil
}

// has reports whether the row is in the file with its value.
func (t *rowTable) has(e crm.EntityID, r row) bool {
	b := t.bucket(r.space, e, r.index)
	if b == nil {
		return false
	}
	k, v := b.Cursor().Seek(r.key)
	return bytes.Equal(k, r.key) && bytes.Equal(v, r.value)
}
