package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/boltfile"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// A space is a kind of derived row, such as index entries or search words. Each space has its own
// top-level bucket.
type space uint8

const (
	spaceIndex space = iota + 1
	spaceRoots
	spaceTombstoneLinks
	spaceWords
	spaceFeed
	spaceTombstoneFeed
	spaceMovedOut
)

// feedSpaces are the spaces that together make up a territory's feed.
var feedSpaces = [...]space{spaceFeed, spaceTombstoneFeed, spaceMovedOut}

func (s space) bucket() bucket {
	return [...]bucket{spaceIndex: bucketIndex, spaceRoots: bucketRoots, spaceTombstoneLinks: bucketTombstoneLinks, spaceWords: bucketWords,
		spaceFeed: bucketFeed, spaceTombstoneFeed: bucketTombstoneFeed, spaceMovedOut: bucketMovedOut}[s]
}

// A row is an entry derived from one record. Its key ends with the record's ID.
type row struct {
	space space
	index uint16 // index ID, for spaceIndex only
	key   []byte
	value []byte
}

func compareRows(a, b row) int {
	return cmp.Or(cmp.Compare(a.space, b.space), cmp.Compare(a.index, b.index), bytes.Compare(a.key, b.key))
}

// A rowMaker builds rows. Their keys stay valid when it is reused.
type rowMaker struct {
	keys      arena
	wordHeads []uint64 // scratch space for wordRows

	planned *crm.Entity // the entity that leads belongs to
	leads   []indexLead // by position of the index
}

// An indexLead is the first field of an index. Most indexes have no row for a given record, so looking these fields up
// by name for every record would cost as much as building the rows.
type indexLead struct {
	*crm.Field
	sparse bool
}

func (m *rowMaker) leadsOf(e *crm.Entity) []indexLead {
	if m.planned != e {
		m.planned, m.leads = e, slices.Grow(m.leads[:0], len(e.Indexes))
		for i := range e.Indexes {
			f := e.Field(e.Indexes[i].Fields[0])
			m.leads = append(m.leads, indexLead{f, isSparse(e, f)})
		}
	}
	return m.leads
}

// rowsOf returns the rows of r under the entity definition e, sorted and without duplicates. A nil record
// has none. A tombstone has only the rows needed to find it when its parent is restored. If e is nil, a
// record has at most its root row.
func rowsOf(e *crm.Entity, r *crm.Record) []row {
	var m rowMaker
	return m.appendRows(nil, e, r)
}

// appendRows appends the rows of r to out; see rowsOf.
func (m *rowMaker) appendRows(out []row, e *crm.Entity, r *crm.Record) []row {
	start := len(out)
	out = m.appendUnsortedRows(out, e, r)
	slices.SortFunc(out[start:], compareRows)
	return out
}

// appendUnsortedRows is like appendRows, but leaves the rows in no particular order.
func (m *rowMaker) appendUnsortedRows(out []row, e *crm.Entity, r *crm.Record) []row {
	switch {
	case r == nil || r.Deleted && e == nil:
		return out
	case r.Deleted:
		return m.tombstoneRows(out, e, r)
	}
	return m.liveRows(out, e, r)
}

func (m *rowMaker) liveRows(out []row, e *crm.Entity, r *crm.Record) []row {
	if !r.Root.IsZero() && r.Root != r.ID {
		out = append(out, row{space: spaceRoots, key: m.keys.keep(appendRecordKey(append(m.keys.buffer(), r.Root[:]...), RecordKey{r.Entity, r.ID}))})
	}
	if e == nil {
		return out
	}
	return m.wordRows(m.indexRows(out, e, r), e, r)
}

func (m *rowMaker) tombstoneRows(out []row, e *crm.Entity, r *crm.Record) []row {
	for _, f := range e.Fields {
		if parent := r.Value(f.ID).Link(); f.Kind == crm.Link && !parent.IsZero() {
			out = append(out, row{space: spaceTombstoneLinks, key: append(tombstonePrefix(parent, f.ID, r.Entity), r.ID[:]...)})
		}
	}
	return out
}

// tombstonePrefix returns the key prefix shared by the rows of one parent's tombstones.
func tombstonePrefix(parent crm.RecordID, f crm.FieldID, e crm.EntityID) []byte {
	b := binary.BigEndian.AppendUint16(append(make([]byte, 0, 36), parent[:]...), uint16(f))
	return binary.BigEndian.AppendUint16(b, uint16(e))
}

func (m *rowMaker) indexRows(out []row, e *crm.Entity, r *crm.Record) []row {
	for i := range e.Indexes {
		out = m.rowsOfIndex(out, e, i, r)
	}
	return out
}

// isSparse reports whether an index that begins with the field f omits the records in which f is null. Most
// records leave most optional links, choices and texts empty, and no filter selects nulls through an index.
// The cost is that a sparse index gives the order of a list only if the filter excludes nulls, so the fields
// that lists are usually sorted by keep their nulls: titles and all other kinds, such as dates.
func isSparse(e *crm.Entity, f *crm.Field) bool {
	return e != nil && !f.Required && (f.Kind == crm.Link || f.Kind == crm.Choice || f.Kind == crm.Text) && !slices.Contains(e.Title, f.Name)
}

func (m *rowMaker) rowsOfIndex(out []row, e *crm.Entity, position int, r *crm.Record) []row {
	x, f := &e.Indexes[position], m.leadsOf(e)[position]
	first := r.Value(f.ID)
	if first.IsNull() && f.sparse {
		return out
	}
	if len(x.Fields) == 1 && f.Kind == crm.Choices {
		start := len(out)
		for _, elem := range first.Set() {
			out = append(out, m.indexRow(x.ID, crm.AppendKey(m.keys.buffer(), crm.ChoicesValue(elem)), r.ID))
		}
		// Elements that differ only in case or accents share a row.
		slices.SortFunc(out[start:], compareRows)
		return out[:start+len(slices.CompactFunc(out[start:], func(a, b row) bool { return bytes.Equal(a.key, b.key) }))]
	}
	key := crm.AppendKey(m.keys.buffer(), first)
	for _, name := range x.Fields[1:] {
		key = crm.AppendKey(key, r.Value(e.Field(name).ID))
	}
	return m.collatedRow(append(out, m.indexRow(x.ID, key, r.ID)), e, x, r)
}

// collatedRow appends the row of r in the collated index of x, if x has one.
func (m *rowMaker) collatedRow(out []row, e *crm.Entity, x *crm.Index, r *crm.Record) []row {
	if !hasCollated(e, x.Fields) {
		return out
	}
	key := m.keys.buffer()
	for _, name := range x.Fields {
		f := e.Field(name)
		key = appendSortKey(key, e, f, r.Value(f.ID))
	}
	return append(out, m.indexRow(x.ID+collatedIndex, key, r.ID))
}

func (m *rowMaker) indexRow(index uint16, key []byte, id crm.RecordID) row {
	return row{space: spaceIndex, index: index, key: m.keys.keep(append(key, id[:]...))}
}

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

// keyHead returns the first eight bytes of a key as an integer with the same sort order.
func keyHead(key []byte) uint64 {
	if len(key) >= 8 {
		return binary.BigEndian.Uint64(key)
	}
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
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
	l.buffered = append(l.buffered, rowChange{keyHead(it.Key), uint32(len(l.buffered)), it})
}

// feedRow returns a row of one of the feedSpaces.
func (m *rowMaker) feedRow(s space, territory crm.TerritoryID, rev crm.Rev, k RecordKey) row {
	return row{space: s, key: m.keys.keep(appendFeedKey(m.keys.buffer(), territory, rev, k))}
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

// An arena allocates many small byte slices from larger chunks. The slices may outlive the arena.
type arena struct {
	free []byte // its capacity is the unused part of the current chunk
	size int    // size of the current chunk
}

const (
	minChunk       = 1 << 10
	maxChunk       = 64 << 10
	minBufferBytes = 256 // room for most keys
)

// buffer returns an empty slice to append to and then pass to keep.
func (a *arena) buffer() []byte {
	if cap(a.free) < minBufferBytes {
		a.size = min(max(2*a.size, minChunk), maxChunk)
		a.free = make([]byte, 0, a.size)
	}
	return a.free
}

// keep marks the bytes of b as used and returns b. b must be the result of appending to the slice from
// buffer, and must not be modified afterward.
func (a *arena) keep(b []byte) []byte {
	if len(b) <= cap(a.free) {
		a.free = a.free[len(b):len(b)]
	}
	return b[:len(b):len(b)]
}

// clone returns a copy of b.
func (a *arena) clone(b []byte) []byte {
	if len(b) > maxChunk/8 {
		return bytes.Clone(b)
	}
	if len(b) > cap(a.buffer()) {
		a.free, a.size = make([]byte, 0, maxChunk), maxChunk
	}
	return a.keep(append(a.free, b...))
}
