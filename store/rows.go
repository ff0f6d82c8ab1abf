package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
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
// records leave most optional links, choices, texts and phones empty, and no filter selects nulls through an index.
// The cost is that a sparse index gives the order of a list only if the filter excludes nulls, so the fields
// that lists are usually sorted by keep their nulls: titles, searchable phones and all other kinds, such as dates.
func isSparse(e *crm.Entity, f *crm.Field) bool {
	if e == nil {
		return false
	}
	mostlyEmpty := f.Kind == crm.Link || f.Kind == crm.Choice || f.Kind == crm.Text || f.Kind == crm.Phone && !f.Search
	return !f.Required && mostlyEmpty && !slices.Contains(e.Title, f.Name)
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

// feedRow returns a row of one of the feedSpaces.
func (m *rowMaker) feedRow(s space, territory crm.TerritoryID, rev crm.Rev, k RecordKey) row {
	return row{space: s, key: m.keys.keep(appendFeedKey(m.keys.buffer(), territory, rev, k))}
}
