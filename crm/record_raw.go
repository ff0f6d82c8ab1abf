package crm

import (
	"fmt"
	"slices"
	"strings"
)

// A Raw reads individual fields of an encoded record. It is for scans that need a few fields of many
// records, and costs a fraction of [DecodeRecord]. The values that it returns share no memory with the
// encoding or with each other.
//
// The zero Raw is ready for Reset. Reuse one Raw for a whole scan. It is not safe for concurrent use.
type Raw struct {
	record Record // without Cells
	values string // the encoded values of all cells, concatenated
	cells  []rawCell
	err    error
}

// A rawCell locates a field's value in Raw.values.
type rawCell struct {
	field      FieldID
	start, end int
}

// Reset points r at the record that AppendRecord wrote to b. It detects corruption in the header and cell
// table, but not in the values; see Err. It accepts everything that DecodeRecord accepts.
func (r *Raw) Reset(entity EntityID, id RecordID, b []byte) error {
	return r.ResetString(entity, id, string(b))
}

// ResetString is like Reset, but does not copy the encoding.
func (r *Raw) ResetString(entity EntityID, id RecordID, encoded string) error {
	d := decoder{s: encoded}
	r.record = Record{Entity: entity, ID: id}
	r.cells, r.err = r.cells[:0], nil
	d.header(&r.record)
	r.record.Stamp = d.firstStamp()
	r.cells = d.cellOffsets(r.cells)
	r.values = d.s
	if d.err != nil {
		r.err = fmt.Errorf("record %s: %w", id, d.err)
		r.cells = r.cells[:0]
	}
	return r.err
}

// IsEncodedTombstone reports whether the encoded record b is a tombstone.
func IsEncodedTombstone(b []byte) bool { return len(b) > 1 && b[1]&recordDeleted != 0 }

// firstStamp reads the whole stamp table and returns its first entry, the record's own stamp. Only HLC and
// Actor are set.
func (d *decoder) firstStamp() Stamp {
	var first Stamp
	n := d.count(12)
	for i := range n {
		d.uvarint()
		hlc := d.uint64()
		d.uvarint()
		d.uvarint()
		actor := d.take(d.count(1))
		if i == 0 {
			first = Stamp{HLC: HLC(hlc), Actor: actor}
		}
	}
	return first
}

// cellOffsets reads the cell table and appends the location of each value.
func (d *decoder) cellOffsets(out []rawCell) []rawCell {
	field, end := uint64(0), uint64(0)
	for range d.count(3) {
		delta, _, size := d.cellEntry()
		field += delta
		if field > 1<<16-1 || size > uint64(len(d.s)) {
			d.fail("invalid cell: field ID %d, size %d bytes", field, size)
			return out
		}
		out = append(out, rawCell{FieldID(field), int(end), int(end + size)})
		end += size
	}
	if end != uint64(len(d.s)) {
		d.fail("values need %d bytes, have %d", end, len(d.s))
	}
	return out
}

// Deleted reports whether the record is a tombstone.
func (r *Raw) Deleted() bool { return r.record.Deleted }

// Territory returns the record's territory.
func (r *Raw) Territory() TerritoryID { return r.record.Territory }

// Value is like [Record.Value]. It returns Null for a corrupt value, and Err then reports the error.
func (r *Raw) Value(f FieldID) Value { return cloneValue(r.Peek(f)) }

// Peek is like Value but does not copy. Do not retain the result: it keeps the whole encoding in memory.
func (r *Raw) Peek(f FieldID) Value {
	i, ok := slices.BinarySearchFunc(r.cells, f, func(c rawCell, f FieldID) int { return int(c.field) - int(f) })
	if !ok || f == FieldUpdatedAt || f == FieldUpdatedBy || f == FieldIDField {
		return r.record.Value(f)
	}
	d := decoder{s: r.values[r.cells[i].start:r.cells[i].end]}
	v := d.value()
	if d.err != nil && r.err == nil {
		r.err = fmt.Errorf("record %s: field %d: %w", r.record.ID, f, d.err)
	}
	return v
}

// cloneValue copies the strings of v so that they no longer reference the encoding.
func cloneValue(v Value) Value {
	v.str = strings.Clone(v.str)
	for i, s := range v.set {
		v.set[i] = strings.Clone(s)
	}
	return v
}

// Err returns the first decoding error since Reset, or nil.
func (r *Raw) Err() error { return r.err }
