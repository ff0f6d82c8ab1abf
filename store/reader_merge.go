package store

import (
	"bytes"
	"errors"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// A merge iterates over several sorted lists of base and overlay rows as one list. Keys are compared
// without their list's prefix (mergeList.prefixLen). It omits base rows of records that are in the
// overlay.
type merge struct {
	r            *Reader
	entity       crm.EntityID // entity of all rows; 0 if each key includes its entity
	holdsRecords bool         // the rows hold the records themselves, rather than index entries that refer to them
	tombstones   bool         // the rows refer to tombstones
	hasOverlay   bool         // the overlay has records of the entity
	filter       *idFilter    // if not nil, rows of records that it excludes are skipped
	desc         bool
	nullsLast    bool   // the lists are ascending index ranges, each read by a nullsLastScan
	after        []byte // if not nil, the sortKey after which the merge starts
	lists        []mergeList

	sortKey     []byte    // key of the current row, without its list's prefix
	prevSortKey []byte    // sortKey of the previous row
	key         RecordKey // record of the current row
	value       []byte
	inOverlay   bool // the record is in the overlay
	currentList int  // index of the list that holds the current row; initially -1

	raw crm.Raw // scratch space for isBodyVisible
}

type mergeList struct {
	*rowCursor
	prefixLen int
	overlay   bool
	scan      *nullsLastScan // nil for key order
}

func (l *mergeList) advance() {
	l.next()
	if l.scan != nil {
		l.rowCursor = l.scan.reposition(l.rowCursor)
	}
}

// mergeRows returns a merge of the base and overlay rows in one key range of a space.
func (r *Reader) mergeRows(s space, e crm.EntityID, index uint16, rng keyRange) *merge {
	m := newMerge(r, e)
	m.add(s, e, index, rng, 0)
	return m
}

func newMerge(r *Reader, e crm.EntityID) *merge {
	return &merge{r: r, entity: e, hasOverlay: r.overlay != nil && r.overlay.hasOverlayForEntity(e), currentList: -1}
}

func (m *merge) add(s space, e crm.EntityID, index uint16, rng keyRange, prefixLen int) {
	if b := m.r.base.rows.bucket(s, e, index); b != nil {
		m.addList(rowSource{bucket: b}, rng, prefixLen, false)
	}
	if m.hasOverlay {
		m.addList(m.r.overlaySource(s, e, index), rng, prefixLen, true)
	}
}

func (m *merge) addList(source rowSource, rng keyRange, prefixLen int, overlay bool) {
	l := mergeList{prefixLen: prefixLen, overlay: overlay}
	if m.nullsLast {
		l.scan = &nullsLastScan{source: source}
		l.rowCursor = l.scan.start(scanPart{rng, prefixLen}, m.after)
	} else {
		if m.after != nil {
			rng = rangeAfter(rng, slices.Concat(rng.lo[:prefixLen], m.after), m.desc)
		}
		l.rowCursor = newRowCursor(source, rng, m.desc)
	}
	m.lists = append(m.lists, l)
}

// mergeRecords returns a merge of all records of an entity in ID order. If from is not nil, it starts
// after that ID.
func (r *Reader) mergeRecords(e crm.EntityID, desc bool, from []byte) *merge {
	m := newMerge(r, e)
	m.holdsRecords, m.desc = true, desc
	if b := r.base.liveBucket(e); b != nil {
		m.addList(rowSource{bucket: b}, rangeAfter(keyRange{}, from, desc), 0, false)
	}
	if m.hasOverlay {
		prefix := entityKey(e)
		rng := prefixRange(prefix)
		if from != nil {
			rng = rangeAfter(rng, append(prefix, from...), desc)
		}
		m.addList(rowSource{bucket: r.overlay.topBucket(bucketOverlay)}, rng, len(prefix), true)
	}
	return m
}

// mergeIDs is like mergeRecords for only the given records, which must be in ascending order and need not exist.
func (r *Reader) mergeIDs(e crm.EntityID, ids []crm.RecordID) *merge {
	m := newMerge(r, e)
	m.holdsRecords = true
	add := func(overlay bool, get func(RecordKey) []byte) {
		var rows []row
		for i, id := range ids {
			if v := get(RecordKey{e, id}); v != nil {
				rows = append(rows, row{key: ids[i][:], value: v})
			}
		}
		m.addList(rowSource{rows: rows}, keyRange{}, 0, overlay)
	}
	if add(false, r.base.liveValue); m.hasOverlay {
		add(true, func(k RecordKey) []byte { return r.overlay.get(bucketOverlay, r.overlay.recordKey(k)) })
	}
	return m
}

// rangeAfter restricts rng to the keys after key in the direction of iteration.
func rangeAfter(rng keyRange, key []byte, desc bool) keyRange {
	switch {
	case key == nil:
	case desc:
		if rng.hi == nil || bytes.Compare(key, rng.hi) < 0 {
			rng.hi = key
		}
	default:
		if next := append(bytes.Clone(key), 0); bytes.Compare(next, rng.lo) > 0 {
			rng.lo = next
		}
	}
	return rng
}

// overlaySource returns the overlay's rows. They come from the journal, or from rebuildOverlayRows if the
// journal's rows do not match the base's schema. Any overlay write brings the journal's rows up to date.
func (r *Reader) overlaySource(s space, e crm.EntityID, index uint16) rowSource {
	if r.rebuiltOverlayRows == nil || r.overlay.overlayChanged {
		return rowSource{bucket: r.overlay.rows.bucket(s, e, index)}
	}
	all := r.rebuiltOverlayRows[e]
	lo, _ := slices.BinarySearchFunc(all, row{space: s, index: index}, compareRows)
	hi := lo
	for hi < len(all) && all[hi].space == s && all[hi].index == index {
		hi++
	}
	return rowSource{rows: all[lo:hi]}
}

// rebuildOverlayRows builds the rows of all overlay records in memory. Index rows are grouped by entity.
// Other rows include the entity in their key and are grouped under 0.
func (r *Reader) rebuildOverlayRows() error {
	r.rebuiltOverlayRows = map[crm.EntityID][]row{}
	for rec, err := range r.overlay.overlayRecords(nil) {
		if err != nil {
			return err
		}
		for _, row := range rowsOf(r.Schema().EntityByID(rec.Entity), rec) {
			e := rec.Entity
			if row.space != spaceIndex {
				e = 0
			}
			r.rebuiltOverlayRows[e] = append(r.rebuiltOverlayRows[e], row)
		}
	}
	for _, rows := range r.rebuiltOverlayRows {
		slices.SortFunc(rows, compareRows)
	}
	return nil
}

// next advances to the next row. A record that several ranges yield at the same sort position is returned
// once.
func (m *merge) next() bool {
	hasPrev := m.currentList >= 0
	m.prevSortKey, m.sortKey = m.sortKey, m.prevSortKey
	for {
		if m.currentList >= 0 {
			m.lists[m.currentList].advance()
		}
		if m.currentList = m.nextList(); m.currentList < 0 {
			return false
		}
		if m.loadRow(&m.lists[m.currentList]) && !(hasPrev && bytes.Equal(m.prevSortKey, m.sortKey)) {
			return true
		}
	}
}

func (m *merge) nextList() int {
	at := -1
	for i, l := range m.lists {
		if l.key == nil {
			continue
		}
		if at < 0 {
			at = i
			continue
		}
		if c := bytes.Compare(l.key[l.prefixLen:], m.lists[at].key[m.lists[at].prefixLen:]); c < 0 && !m.desc || c > 0 && m.desc {
			at = i
		}
	}
	return at
}

// loadRow loads the current row of l and reports whether the merge should yield it.
func (m *merge) loadRow(l *mergeList) bool {
	size := recordKeySize
	if m.entity != 0 {
		size = idSize
	}
	if len(l.key) < size {
		return false
	}
	if m.entity != 0 {
		m.key = RecordKey{m.entity, idAt(l.key)}
	} else {
		m.key = recordKeyAt(l.key)
	}
	if m.filter != nil && !m.filter.mayContain(m.key.ID) {
		return false
	}
	m.sortKey, m.value, m.inOverlay = append(m.sortKey[:0], l.key[l.prefixLen:]...), l.value, l.overlay
	return m.inOverlay || !m.hasOverlay || !m.shadowedByOverlay()
}

// shadowedByOverlay reports whether the record of the current base row is in the overlay. In a merge from
// mergeRecords both lists have the same order, so it is enough to check the overlay's cursor.
func (m *merge) shadowedByOverlay() bool {
	if !m.holdsRecords {
		return m.r.overlay.hasOverlay(m.key)
	}
	overlay := &m.lists[len(m.lists)-1]
	return overlay.key != nil && idAt(overlay.key) == m.key.ID
}

// record returns the current record of m, or nil if it is deleted in the overlay or not visible.
func (m *merge) record() (*crm.Record, error) {
	rec, err := m.decode()
	switch {
	case err != nil:
		return nil, err
	case rec != nil && rec.Deleted == m.tombstones:
		return m.r.applyScope(rec, nil)
	case m.inOverlay && m.holdsRecords:
		return nil, nil
	case m.inOverlay:
		return nil, m.r.overlay.f.kv.CorruptError(m.key.String(), errDanglingRow)
	}
	return nil, m.r.base.f.kv.CorruptError(m.key.String(), errDanglingRow)
}

// body returns the encoding of the current live record of m, or nil if it is deleted in the overlay or
// not visible. The result is valid until the transactions end.
func (m *merge) body() ([]byte, error) {
	body, err := m.unscopedBody()
	if body == nil {
		return nil, err
	}
	if ok, err := m.isBodyVisible(body); !ok {
		return nil, err
	}
	return body, nil
}

// unscopedBody is like body, but also returns a record that is not visible.
func (m *merge) unscopedBody() ([]byte, error) {
	v, f := m.value, m.r.base.f
	switch {
	case m.inOverlay && !m.holdsRecords:
		v, f = m.r.overlay.topBucket(bucketOverlay).Get(m.r.overlay.recordKey(m.key)), m.r.overlay.f
	case m.inOverlay:
		f = m.r.overlay.f
	case !m.holdsRecords:
		v = nil
		if live := m.r.base.liveBucket(m.key.Entity); live != nil {
			v = live.Get(m.key.ID[:])
		}
	}
	if v == nil {
		return nil, f.kv.CorruptError(m.key.String(), errDanglingRow)
	}
	body, err := checksum.Verify(m.r.base.recordKey(m.key), v)
	if err == nil && crm.IsEncodedTombstone(body) {
		if m.inOverlay && m.holdsRecords {
			return nil, nil
		}
		err = errDanglingRow
	}
	if err != nil {
		return nil, m.r.corruptRecordError(m.key, m.inOverlay, err)
	}
	return body, nil
}

// corruptRecordError returns the error for a corrupt record in the overlay or the base.
func (r *Reader) corruptRecordError(k RecordKey, overlay bool, err error) error {
	if overlay {
		return r.overlay.f.kv.CorruptError(k.String(), err)
	}
	return r.base.f.corruptRecordError(k, err)
}

var errDanglingRow = errors.New("a row refers to a record that does not exist")

func (m *merge) decode() (*crm.Record, error) {
	switch {
	case m.inOverlay && m.holdsRecords:
		return m.r.overlay.decodeOverlay(m.key, m.value)
	case m.inOverlay:
		return m.r.overlay.Overlay(m.key.Entity, m.key.ID)
	case m.holdsRecords:
		s, err := m.r.base.decode(m.key, m.value, false)
		return s.record, err
	}
	return m.r.base.Record(m.key.Entity, m.key.ID)
}

// records yields the records that a merge finds.
func (m *merge) records() iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for m.next() {
			rec, err := m.record()
			if err == nil && rec == nil {
				continue
			}
			if !yield(rec, err) || err != nil {
				return
			}
		}
	}
}

// isBodyVisible is like isVisible for an encoded record.
func (m *merge) isBodyVisible(body []byte) (bool, error) {
	if m.r.ShowsAll(m.key.Entity) {
		return true, nil
	}
	if err := m.raw.Reset(m.key.ID, body); err != nil {
		return false, m.r.corruptRecordError(m.key, m.inOverlay, err)
	}
	return m.r.isVisible(m.key, &m.raw)
}

// countVisible returns the number of visible records in m, up to limit. A limit of 0 counts all.
func (m *merge) countVisible(limit int) (n int, err error) {
	for (limit == 0 || n < limit) && m.next() {
		body, err := m.body()
		if err != nil {
			return n, err
		}
		if body != nil {
			n++
		}
	}
	return n, nil
}

// readRaw loads the current record of m into raw. m must come from mergeRecords.
func (m *merge) readRaw(raw *crm.Raw) error {
	body, err := checksum.Verify(m.r.base.recordKey(m.key), m.value)
	if err == nil {
		err = raw.Reset(m.key.ID, body)
	}
	if err == nil && raw.Deleted() && !m.inOverlay {
		err = errDanglingRow
	}
	if err != nil {
		return m.r.corruptRecordError(m.key, m.inOverlay, err)
	}
	return nil
}
