package report

import (
	"bytes"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A dim (dimension) assigns a code to each value of one report group. Codes range from 0, which is null,
// to cardinality-1.
type dim struct {
	col         *column
	bucket      Bucket
	cardinality int

	lookup    []uint32 // for integers: codes indexed by lookupKey minus lookupMin; if nil, use codes
	lookupMin int64
	codes     []uint32    // by row, if there is no lookup table
	values    []crm.Value // by code, for integers and decimals
}

// lookupLimit is the largest range of values that gets a lookup table.
const lookupLimit = 1 << 17

func newDim(c *column, b Bucket) *dim {
	d := &dim{col: c, bucket: b}
	switch c.kind {
	case dictEncoded:
		d.codes, d.cardinality = c.codes, len(c.dict)
	case links:
		d.codes, d.cardinality = c.links, len(c.target.ids)
	default:
		d.assignCodes()
	}
	return d
}

// assignCodes assigns codes to integers and decimals.
func (d *dim) assignCodes() {
	c := d.col
	d.values = make([]crm.Value, 1)
	if c.kind == integers && c.min <= c.max {
		lo, hi := d.lookupKey(c.min), d.lookupKey(c.max)
		if span := uint64(hi) - uint64(lo); span < lookupLimit {
			d.buildLookup(lo, int(span)+1)
			return
		}
	}
	d.enumerate()
}

// lookupKey returns the lookup key for n: the value itself, or the day for a bucketed instant.
func (d *dim) lookupKey(n int64) int64 {
	if d.bucket != Exact && d.col.path.Kind() == crm.Instant {
		return floorDiv(n, millisPerDay)
	}
	return n
}

func (d *dim) buildLookup(lo int64, n int) {
	d.lookupMin, d.lookup = lo, make([]uint32, n)
	last := int64(0)
	for i := range d.lookup {
		start := d.bucket.start(lo + int64(i))
		if i == 0 || start != last {
			d.values = append(d.values, d.value(start))
			last = start
		}
		d.lookup[i] = uint32(len(d.values) - 1)
	}
	d.cardinality = len(d.values)
}

// value returns the Value for the start of a bucket or for an exact integer.
func (d *dim) value(n int64) crm.Value {
	if d.bucket != Exact {
		return crm.DateDays(n)
	}
	return intValue(d.col.path.Kind(), n)
}

// enumerate assigns a code to each distinct value, in order of first appearance. It is used when a lookup
// table is not possible.
func (d *dim) enumerate() {
	c := d.col
	d.codes = make([]uint32, len(c.ints))
	codeByKey := map[string]uint32{}
	var key []byte
	for row := range d.codes {
		if c.isNull(uint32(row)) {
			continue
		}
		v := c.value(uint32(row))
		if c.kind == integers {
			v = d.value(d.bucket.start(d.lookupKey(v.Int())))
		} else {
			v = decimalWithDigits(v.Int(), v.Scale(), min(c.path.Field.Scale, crm.MaxScale), v.Currency())
		}
		key = crm.AppendKey(key[:0], v)
		code, ok := codeByKey[string(key)]
		if !ok {
			d.values = append(d.values, v)
			code = uint32(len(d.values) - 1)
			codeByKey[string(key)] = code
		}
		d.codes[row] = code
	}
	d.cardinality = len(d.values)
}

// fill writes the codes of len(out) rows, starting at row from.
func (d *dim) fill(from int, out []uint32) {
	if d.lookup == nil {
		copy(out, d.codes[from:])
		return
	}
	c := d.col
	instant := d.bucket != Exact && c.path.Kind() == crm.Instant
	for i, v := range c.ints[from : from+len(out)] {
		if c.isNull(uint32(from + i)) {
			out[i] = 0
			continue
		}
		if instant {
			v = floorDiv(v, millisPerDay)
		}
		out[i] = d.lookup[v-d.lookupMin]
	}
}

// valueOf returns the group value that a code represents.
func (d *dim) valueOf(code uint32) crm.Value {
	switch d.col.kind {
	case dictEncoded:
		return d.col.dict[code]
	case links:
		return crm.LinkValue(d.col.target.ids[code])
	}
	return d.values[code]
}

// ranks returns a slice, indexed by code, with each code's position when the used codes are sorted by
// value in ascending order.
func (d *dim) ranks(used []uint32) []uint32 {
	slices.Sort(used)
	used = slices.Compact(used)
	if d.col.kind == links {
		ids := d.col.target.ids
		slices.SortFunc(used, func(a, b uint32) int { return bytes.Compare(ids[a][:], ids[b][:]) })
	} else {
		slices.SortFunc(used, func(a, b uint32) int { return crm.Compare(d.valueOf(a), d.valueOf(b)) })
	}
	rank := make([]uint32, d.cardinality)
	for i, code := range used {
		rank[code] = uint32(i)
	}
	return rank
}
