package crm

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// A Raw reads individual fields of an encoded record. It is for scans that need a few fields of many
// records, and costs a fraction of [DecodeRecord], because it copies only the values that it returns.
//
// The zero Raw is ready for Reset. Reuse one Raw for a whole scan. It is not safe for concurrent use.
type Raw struct {
	id        RecordID
	deleted   bool
	territory TerritoryID
	hlc       HLC
	actor     []byte

	fields []FieldID // of the cells, in ascending order
	starts []int     // by cell: the offset of its value in values; the last element is the length of values
	values []byte
	shared string // equal to values after ResetString, and otherwise ""
	buffer []byte // for ResetString
	err    error
}

// Reset points r at the record that AppendRecord wrote to b, which must not change while r is in use. It detects a
// malformed header or cell table, but not a malformed value; see Err. It accepts everything that DecodeRecord accepts.
func (r *Raw) Reset(id RecordID, b []byte) error {
	r.id, r.shared, r.err = id, "", nil
	s := byteScanner{b: b}
	r.readHeader(&s)
	r.readStamps(&s)
	if r.readCells(&s); s.failed {
		r.fields, r.err = r.fields[:0], fmt.Errorf("record %s: %w: invalid header or cell table", id, errCorrupt)
	}
	return r.err
}

// ResetString is like Reset, and lets Peek return parts of encoded.
func (r *Raw) ResetString(id RecordID, encoded string) error {
	r.buffer = append(r.buffer[:0], encoded...)
	if r.Reset(id, r.buffer) == nil {
		r.shared = encoded[len(encoded)-len(r.values):]
	}
	return r.err
}

// IsEncodedTombstone reports whether the encoded record b is a tombstone.
func IsEncodedTombstone(b []byte) bool { return len(b) > 1 && b[1]&recordDeleted != 0 }

// EncodedEntered returns [Record.Entered] of the encoded record b, or 0 if its header is malformed.
func EncodedEntered(b []byte) Rev {
	s := byteScanner{b: b}
	if entered := new(Raw).readHeader(&s); !s.failed {
		return entered
	}
	return 0
}

// A byteScanner reads bytes in place. A decoder would need a copy of them as a string.
type byteScanner struct {
	b      []byte
	at     int
	failed bool
}

func (s *byteScanner) uvarint() uint64 {
	n, size := binary.Uvarint(s.b[s.at:])
	if size <= 0 {
		s.failed = true
		return 0
	}
	s.at += size
	return n
}

// take returns the next n bytes, or nil if there are fewer.
func (s *byteScanner) take(n uint64) []byte {
	rest := s.b[s.at:]
	if n > uint64(len(rest)) {
		s.failed = true
		return nil
	}
	s.at += int(n)
	return rest[:n]
}

// readHeader corresponds to [decoder.header].
func (r *Raw) readHeader(s *byteScanner) (entered Rev) {
	head := s.take(2)
	if s.failed || head[0] != recordEncodingVersion || head[1]&^(recordDeleted|recordHasRoot|recordIsRoot) != 0 {
		s.failed = true
		return 0
	}
	r.deleted, r.territory = IsEncodedTombstone(head), TerritoryID(s.uvarint())
	if head[1]&(recordHasRoot|recordIsRoot) == recordHasRoot {
		s.take(uint64(len(r.id)))
	}
	s.uvarint() // Schema
	return Rev(s.uvarint())
}

// readStamps reads the stamp table, whose first entry is the record's own stamp.
func (r *Raw) readStamps(s *byteScanner) {
	r.hlc, r.actor = 0, nil
	for i := range s.uvarint() {
		s.uvarint()
		hlc := s.take(8)
		s.uvarint()
		s.uvarint()
		actor := s.take(s.uvarint())
		if s.failed {
			return
		}
		if i == 0 {
			r.hlc, r.actor = HLC(binary.BigEndian.Uint64(hlc)), actor
		}
	}
}

// readCells reads the cell table; see appendCells.
func (r *Raw) readCells(s *byteScanner) {
	fields, starts := r.fields[:0], append(r.starts[:0], 0)
	var field, end uint64
	for range s.uvarint() {
		var delta, size uint64
		if b := s.b[s.at:]; len(b) >= 3 && b[0]|b[1]|b[2] < 0x80 {
			delta, size, s.at = uint64(b[0]), uint64(b[2]), s.at+3
		} else {
			delta, _, size = s.uvarint(), s.uvarint(), s.uvarint()
		}
		if field, end = field+delta, end+size; s.failed || field > math.MaxUint16 || size > uint64(len(s.b)) {
			s.failed = true
			return
		}
		fields, starts = append(fields, FieldID(field)), append(starts, int(end))
	}
	r.fields, r.starts, r.values = fields, starts, s.b[s.at:]
	s.failed = s.failed || end != uint64(len(r.values))
}

// Deleted reports whether the record is a tombstone.
func (r *Raw) Deleted() bool { return r.deleted }

// Territory returns the record's territory.
func (r *Raw) Territory() TerritoryID { return r.territory }

// Value is like [Record.Value]. The result shares no memory with the encoding. It is Null for a corrupt value, and
// Err then reports the error.
func (r *Raw) Value(f FieldID) Value { return r.value(f, "") }

// Peek is like Value, but the result may keep the argument of ResetString in memory, so do not retain it.
func (r *Raw) Peek(f FieldID) Value { return r.value(f, r.shared) }

func (r *Raw) value(f FieldID, shared string) (v Value) {
	if f == FieldUpdatedAt || f == FieldUpdatedBy || f == FieldIDField {
		header := Record{ID: r.id, Stamp: Stamp{HLC: r.hlc, Actor: string(r.actor)}}
		return header.Value(f)
	}
	i, ok := slices.BinarySearch(r.fields, f)
	if !ok {
		return Value{}
	}
	var d decoder
	if start, end := r.starts[i], r.starts[i+1]; shared != "" {
		d.s = shared[start:end]
	} else {
		d.s = string(r.values[start:end])
	}
	if d.valueInto(&v); d.err == nil {
		return v
	}
	if r.err == nil {
		r.err = fmt.Errorf("record %s: field %d: %w", r.id, f, d.err)
	}
	return Value{}
}

// FieldBytes returns the size of the encoded value of a field, or 0 if it has no cell.
func (r *Raw) FieldBytes(f FieldID) int {
	if i, ok := slices.BinarySearch(r.fields, f); ok {
		return r.starts[i+1] - r.starts[i]
	}
	return 0
}

// Err returns the first decoding error since Reset, or nil.
func (r *Raw) Err() error { return r.err }
