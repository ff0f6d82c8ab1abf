package crm

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// A Cell is one field of a record: its value and the stamp of the mutation that last set it. A cleared
// field keeps its cell, with a Null value, because clearing a field can also conflict with a concurrent edit.
type Cell struct {
	Field FieldID
	Value Value
	Stamp Stamp
	Elems []Stamp // for Choices: the stamp of the edit that added each element of Value.Set; otherwise nil
}

// A Record is one instance of an entity, as of some revision.
type Record struct {
	Entity    EntityID
	ID        RecordID
	Territory TerritoryID
	Root      RecordID // the root account; zero if none; an account's own id
	Schema    Rev      // version of the schema it was last decided under
	Stamp     Stamp    // the last change of any kind
	Entered   Rev      // when the record entered Territory or was last marked for resending; replicas at a lower revision receive the whole record
	Deleted   bool     // a tombstone: the cells are kept for a restore
	Cells     []Cell   // sorted by Field
}

// Cell returns the field's cell, or nil if it was never set.
func (r *Record) Cell(f FieldID) *Cell {
	if i, ok := r.searchCell(f); ok {
		return &r.Cells[i]
	}
	return nil
}

// searchCell returns the index at which the field's cell is or would be inserted, and whether it exists.
func (r *Record) searchCell(f FieldID) (int, bool) {
	low, high := 0, len(r.Cells) // slices.BinarySearchFunc would copy each cell that it compares
	for low < high {
		switch mid := (low + high) / 2; {
		case r.Cells[mid].Field < f:
			low = mid + 1
		case r.Cells[mid].Field > f:
			high = mid
		default:
			return mid, true
		}
	}
	return low, false
}

// Value returns the field's value, or Null if it was never set. System fields that have no cell are
// computed from the record itself.
func (r *Record) Value(f FieldID) Value {
	switch f {
	case FieldUpdatedAt:
		return InstantMillis(r.Stamp.HLC.Millis())
	case FieldUpdatedBy:
		return TextValue(r.Stamp.Actor)
	case FieldIDField:
		return TextValue(r.ID.String())
	}
	if c := r.Cell(f); c != nil {
		return c.Value
	}
	return Value{}
}

// Clone returns a copy of r with its own Cells slice. Slices inside the cells are shared.
func (r *Record) Clone() *Record {
	c := *r
	c.Cells = slices.Clone(r.Cells)
	return &c
}

// SetCell replaces or inserts the cell.
func (r *Record) SetCell(c Cell) {
	if len(c.Elems) == 0 { // a set cannot be encoded without a stamp for each element
		c.Elems = ElemStamps(c.Value, c.Stamp)
	}
	i, ok := r.searchCell(c.Field)
	if ok {
		r.Cells[i] = c
		return
	}
	r.Cells = slices.Insert(r.Cells, i, c)
}

// recordEncodingVersion is the first byte of an encoded record.
const recordEncodingVersion = 1

const (
	recordDeleted = 1 << 0
	recordHasRoot = 1 << 1 // the root's id follows in the encoding
	recordIsRoot  = 1 << 2 // the record is its own root
)

// AppendRecord appends the canonical encoding of r; see docs/internals/storage-format.md. The entity and id form the key and
// are omitted. Equal records encode to equal bytes, which the digest relies on.
func AppendRecord(dst []byte, r *Record) []byte {
	flags := byte(0)
	if r.Deleted {
		flags |= recordDeleted
	}
	switch {
	case r.Root == r.ID:
		flags |= recordIsRoot
	case !r.Root.IsZero():
		flags |= recordHasRoot
	}
	dst = append(dst, recordEncodingVersion, flags)
	dst = binary.AppendUvarint(dst, uint64(r.Territory))
	if flags&recordHasRoot != 0 {
		dst = append(dst, r.Root[:]...)
	}
	dst = binary.AppendUvarint(dst, uint64(r.Schema))
	dst = binary.AppendUvarint(dst, uint64(r.Entered))
	var buf [typicalMaxStamps]Stamp
	stamps := r.appendDistinctStamps(buf[:0])
	dst = appendStamps(dst, stamps)
	dst = binary.AppendUvarint(dst, uint64(len(r.Cells)))
	return appendCells(dst, r.Cells, stamps)
}

// appendDistinctStamps appends the record's stamp table to dst, which must be empty: the record's own
// stamp, then the other distinct stamps, newest first. Cells refer to stamps by index, so a shared stamp
// is encoded only once.
func (r *Record) appendDistinctStamps(dst []Stamp) []Stamp {
	dst = append(dst, r.Stamp)
	addStamp := func(s *Stamp) {
		if !slices.Contains(dst[:min(len(dst), typicalMaxStamps)], *s) && *s != dst[len(dst)-1] {
			dst = append(dst, *s)
		}
	}
	for i := range r.Cells {
		c := &r.Cells[i]
		addStamp(&c.Stamp)
		for j := range c.Elems {
			addStamp(&c.Elems[j])
		}
	}
	slices.SortFunc(dst[1:], CompareStampsNewestFirst)
	if len(dst) > typicalMaxStamps {
		dst = slices.Compact(dst)
	}
	return dst
}

// stampIndex returns the index of s in the result of appendDistinctStamps. It is almost always 0.
func stampIndex(stamps []Stamp, s *Stamp) int {
	for i := range stamps[:min(len(stamps), typicalMaxStamps)] {
		if stamps[i] == *s {
			return i
		}
	}
	i, _ := slices.BinarySearchFunc(stamps[1:], *s, CompareStampsNewestFirst)
	return i + 1
}

// Most records have at most typicalMaxStamps stamps and typicalMaxValueBytes bytes of values.
const (
	typicalMaxStamps     = 8
	typicalMaxValueBytes = 512
)

func appendStamps(dst []byte, stamps []Stamp) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(stamps)))
	for _, s := range stamps {
		dst = binary.AppendUvarint(dst, uint64(s.Rev))
		dst = binary.BigEndian.AppendUint64(dst, uint64(s.HLC))
		dst = binary.AppendUvarint(dst, uint64(s.Node))
		dst = binary.AppendUvarint(dst, uint64(s.Seq))
		dst = appendString(dst, s.Actor)
	}
	return dst
}

// appendCells appends the cell table and then the values. Each table entry has the difference from the
// previous field id, the stamp index and the value's length.
func appendCells(dst []byte, cells []Cell, stamps []Stamp) []byte {
	var buf [typicalMaxValueBytes]byte
	values := buf[:0]
	prev := FieldID(0)
	for i := range cells {
		c := &cells[i]
		start := len(values)
		values = appendCellValue(values, c, stamps)
		dst = binary.AppendUvarint(dst, uint64(c.Field-prev))
		dst = binary.AppendUvarint(dst, uint64(stampIndex(stamps, &c.Stamp)))
		dst = binary.AppendUvarint(dst, uint64(len(values)-start))
		prev = c.Field
	}
	return append(dst, values...)
}

func appendCellValue(dst []byte, c *Cell, stamps []Stamp) []byte {
	dst = AppendValue(dst, c.Value)
	for i := range c.Elems {
		dst = binary.AppendUvarint(dst, uint64(stampIndex(stamps, &c.Elems[i])))
	}
	return dst
}

// DecodeRecord decodes what AppendRecord wrote under the given key. It never panics on corrupt input.
func DecodeRecord(entity EntityID, id RecordID, b []byte) (*Record, error) {
	r := new(Record)
	if err := r.Decode(entity, id, b); err != nil {
		return nil, err
	}
	return r, nil
}

// Decode is like [DecodeRecord], but overwrites r and the array of its Cells. r is undefined after an error.
func (r *Record) Decode(entity EntityID, id RecordID, b []byte) error {
	return r.DecodeFields(entity, id, string(b), nil)
}

// DecodeFields is like [Record.Decode]. If fields is not nil, it skips the cells of all other fields, unless the
// record has pending edits, because its version then depends on all cells. Text values refer to encoded.
func (r *Record) DecodeFields(entity EntityID, id RecordID, encoded string, fields []FieldID) error {
	d := decoder{s: encoded}
	*r = Record{Entity: entity, ID: id, Cells: r.Cells}
	d.header(r)
	var buf [typicalMaxStamps]Stamp
	stamps := d.stamps(buf[:0])
	if len(stamps) > 0 {
		r.Stamp = stamps[0]
	}
	if r.Stamp.Rev == Pending {
		fields = nil
	}
	r.Cells = d.cells(r.Cells, fields, stamps)
	if err := d.finish(); err != nil {
		return fmt.Errorf("record %s: %w", id, err)
	}
	return nil
}

func (d *decoder) header(r *Record) {
	if v := d.byte(); v != recordEncodingVersion && d.err == nil {
		d.fail("encoding version %d is not %d", v, recordEncodingVersion)
	}
	flags := d.byte()
	if flags&^(recordDeleted|recordHasRoot|recordIsRoot) != 0 {
		d.fail("unknown flags %#x", flags)
	}
	r.Deleted = flags&recordDeleted != 0
	r.Territory = TerritoryID(d.uvarint())
	switch {
	case flags&recordIsRoot != 0:
		r.Root = r.ID
	case flags&recordHasRoot != 0:
		r.Root = RecordID(d.id())
	}
	r.Schema = Rev(d.uvarint())
	r.Entered = Rev(d.uvarint())
}

// stamps reads the stamp table and appends it to out, which must be empty.
func (d *decoder) stamps(out []Stamp) []Stamp {
	n := d.count(12)
	if n > cap(out) {
		out = make([]Stamp, 0, n)
	}
	for range n {
		out = append(out, Stamp{Rev: Rev(d.uvarint()), HLC: HLC(d.uint64()), Node: NodeID(d.uvarint()), Seq: Seq(d.uvarint()), Actor: d.string()})
	}
	if n == 0 {
		d.fail("no stamp")
	}
	return out
}

// cells decodes the cell table and the values that follow it, into out if it has room. If fields is not nil, it
// skips the cells of other fields. A copy of the decoder reads the table while d reads the values.
func (d *decoder) cells(out []Cell, fields []FieldID, stamps []Stamp) []Cell {
	n := d.count(3)
	room := n
	if fields != nil {
		room = min(n, len(fields))
	}
	if out == nil || cap(out) < room {
		out = make([]Cell, 0, room)
	} else {
		clear(out[:room])
		out = out[:0]
	}
	table := *d
	for range n {
		d.cellEntry()
	}
	field := uint64(0)
	for i := 0; i < n && d.err == nil; i++ {
		delta, stamp, size := table.cellEntry()
		field += delta
		switch {
		case delta > math.MaxUint16 || field > math.MaxUint16 || i > 0 && delta == 0:
			d.fail("fields out of order")
		case stamp >= uint64(len(stamps)):
			d.fail("stamp %d of %d", stamp, len(stamps))
		case size > uint64(len(d.s)):
			d.fail("need %d bytes, have %d", size, len(d.s))
		case fields != nil && !slices.Contains(fields, FieldID(field)):
			d.s = d.s[size:]
		default:
			out = out[:len(out)+1]
			c := &out[len(out)-1]
			c.Field, c.Stamp = FieldID(field), stamps[stamp]
			d.cell(c, int(size), stamps)
		}
	}
	return out
}

// cellEntry reads one entry of the cell table; see appendCells.
func (d *decoder) cellEntry() (fieldDelta, stamp, size uint64) {
	if s := d.s; len(s) >= 3 && s[0]|s[1]|s[2] < 0x80 {
		d.s = s[3:]
		return uint64(s[0]), uint64(s[1]), uint64(s[2])
	}
	return d.uvarint(), d.uvarint(), d.uvarint()
}

// cell decodes the value of c from the next size bytes, which must exist.
func (d *decoder) cell(c *Cell, size int, stamps []Stamp) {
	sub := decoder{s: d.s[:size]}
	d.s = d.s[size:]
	sub.valueInto(&c.Value)
	if n := len(c.Value.set); n > 0 {
		c.Elems = make([]Stamp, n)
	}
	for i := range c.Elems {
		sub.stampAt(&c.Elems[i], stamps)
	}
	if len(sub.s) > 0 || sub.err != nil {
		d.s, d.err = "", sub.finish()
	}
}

func (d *decoder) stampAt(dst *Stamp, stamps []Stamp) {
	i := d.uvarint()
	if i >= uint64(len(stamps)) {
		d.fail("stamp %d of %d", i, len(stamps))
		return
	}
	*dst = stamps[i]
}
