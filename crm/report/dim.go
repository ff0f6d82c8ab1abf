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
	calendar    Calendar
	cardinality int
	isPeriod    bool // the values are buckets, cycles or cohorts

	lookup    []uint32 // for integers: codes indexed by lookupKey minus lookupMin; if nil, use codes
	lookupMin int64
	days      dayStarts   // for bucketed instants with a lookup table: the days from lookupMin
	codes     []uint32    // by row, if there is no lookup table
	values    []crm.Value // by code, for integers, decimals and the elements of sets

	spellings *spellings // for text that has several spellings of a value; otherwise nil
}

// lookupLimit is the largest range of values that gets a lookup table.
const lookupLimit = 1 << 17

func newDim(c *column, b Bucket, calendar Calendar) *dim {
	d := &dim{col: c, bucket: b, calendar: calendar, isPeriod: b != Exact}
	switch c.kind {
	case dictEncoded:
		d.codes, d.cardinality = c.codes, len(c.dict)
		d.spellings = newSpellings(c)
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
		if span := uint64(hi) - uint64(lo); span < lookupLimit && (!d.groupsByLocalDay() || isBucketed(lo) && isBucketed(hi)) {
			d.buildLookup(lo, int(span)+1)
			return
		}
	}
	d.enumerate()
}

// lookupKey returns the lookup key for n: the value itself, or the local day for a bucketed instant.
func (d *dim) lookupKey(n int64) int64 {
	if d.groupsByLocalDay() {
		return d.calendar.dayOf(n)
	}
	return n
}

func (d *dim) groupsByLocalDay() bool { return d.bucket != Exact && d.col.path.Kind() == crm.Instant }

func (d *dim) buildLookup(lo int64, n int) {
	d.lookupMin, d.lookup = lo, make([]uint32, n)
	if d.bucket == Day {
		d.values = slices.Grow(d.values, n)
	}
	if d.groupsByLocalDay() {
		d.days = d.calendar.dayStarts(lo, n+1)
	}
	last := int64(0)
	for i := range d.lookup {
		start := d.calendar.start(d.bucket, lo+int64(i), 0)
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
	days := localDays{d.calendar, map[int64]dayStarts{}}
	for row := range d.codes {
		if c.isNull(uint32(row)) {
			continue
		}
		v := c.value(uint32(row))
		switch {
		case d.groupsByLocalDay():
			v = d.value(d.calendar.start(d.bucket, days.dayOf(v.Int()), 0))
		case c.kind == integers:
			v = d.value(d.calendar.start(d.bucket, v.Int(), 0))
		default:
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

// fill writes the codes of rows to out, which has the same length.
func (d *dim) fill(rows, out []uint32) {
	if d.lookup == nil {
		for i, row := range rows {
			out[i] = d.codes[row]
		}
		if d.spellings != nil {
			d.spellings.unify(out)
		}
		return
	}
	c := d.col
	days := d.days
	for i, row := range rows {
		v := c.ints[row]
		if c.isNull(row) {
			out[i] = 0
			continue
		}
		if days != nil {
			out[i] = d.lookup[days.index(v)]
		} else {
			out[i] = d.lookup[v-d.lookupMin]
		}
	}
}

// valueOf returns the group value that a code represents.
func (d *dim) valueOf(code uint32) crm.Value {
	switch {
	case d.values != nil:
		return d.values[code]
	case d.col.kind == links:
		return crm.LinkValue(d.col.target.ids[code])
	case d.spellings != nil:
		code = d.spellings.shown[code]
	}
	return d.col.path.Field.Display(d.col.dict[code])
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
		slices.SortFunc(used, func(a, b uint32) int { return compareGroups(d.col.path.Field, d.valueOf(a), d.valueOf(b)) })
	}
	rank := make([]uint32, d.cardinality)
	for i, code := range used {
		rank[code] = uint32(i)
	}
	return rank
}
