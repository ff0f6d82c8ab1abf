package report

import (
	"hash/maphash"
	"math"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

type columnKind uint8

const (
	integers    columnKind = iota // integer, date, instant, bool
	decimals                      // decimal, with a currency for money fields
	dictEncoded                   // everything else, dictionary-encoded
	links                         // link, stored as a row number in the target's table
)

// A column holds one field, or part of an address, of every row of a table.
type column struct {
	path *query.Path // only its Entity, Field and Part are set
	kind columnKind

	// Used if kind is integers or decimals.
	ints      []int64  // 0 if null; decimals are stored unscaled, all at the same scale
	present   []uint64 // bitmap: bit row%64 of word row/64 is set unless null
	min, max  int64    // for integers: range of all values ever stored; min > max if none
	scale     uint8
	oversized map[uint32]crm.Value // decimals that overflow 64 bits at scale; their entry in ints is 0
	currency  []uint16             // indexes into Tables.currencies, 0 if null; nil unless it is a money field

	currencies []uint16 // the distinct currencies of all amounts ever stored

	// Used if kind is dictEncoded.
	codes []uint32 // by row: index into dict; 0 is null
	dict  []crm.Value
	index hashIndex // of dict, by dictKey

	textBytes  int // total length of the texts in dict
	textGroups *textGroups
	folded     *foldedTexts

	// Used if kind is links.
	links   []uint32 // by row: the linked row of target, or 0 if there is none
	target  *table
	visible []uint32   // a copy of links with 0 for each link to a hidden record; see visibleLinks
	sources []rowRange // by row of target: a range that contains every row that links to it; may be shorter than target, and is nil for a computed link

	owner *Tables
}

func (ts *Tables) newColumn(t *table, f *crm.Field, part string) *column {
	c := &column{path: &query.Path{Entity: t.entity, Field: f, Part: part}, owner: ts, min: math.MaxInt64, max: math.MinInt64}
	switch c.path.Kind() {
	case crm.Integer, crm.Date, crm.Instant, crm.Bool:
		c.kind = integers
	case crm.Decimal:
		c.kind = decimals
		if f.Money {
			c.currency = []uint16{}
		}
	case crm.Link:
		c.kind, c.target = links, ts.table(ts.schema.Entity(f.Target))
	default:
		c.kind, c.dict = dictEncoded, make([]crm.Value, 1)
		c.textGroups, c.folded = new(textGroups), new(foldedTexts)
	}
	c.grow(len(t.ids))
	return c
}

// grow extends the column to n rows. The new rows are null.
func (c *column) grow(n int) {
	switch c.kind {
	case integers, decimals:
		c.ints = extend(c.ints, n)
		c.present = extend(c.present, (n+63)/64)
		if c.currency != nil {
			c.currency = extend(c.currency, n)
		}
	case dictEncoded:
		c.codes = extend(c.codes, n)
	case links:
		c.links = extend(c.links, n)
	}
}

// reserve makes room for n more rows.
func (c *column) reserve(n int) {
	switch c.kind {
	case integers, decimals:
		c.ints = slices.Grow(c.ints, n)
	case dictEncoded:
		c.codes = slices.Grow(c.codes, n)
	case links:
		c.links = slices.Grow(c.links, n)
	}
}

func extend[T any](s []T, n int) []T {
	if n <= len(s) {
		return s
	}
	return append(s, make([]T, n-len(s))...)
}

// set stores v, or null if v is not of the column's kind.
func (c *column) set(row uint32, v crm.Value) {
	if v.Kind() != c.path.Kind() {
		v = crm.Value{}
	}
	switch c.kind {
	case integers:
		c.setInt(row, v.Int(), !v.IsNull())
	case decimals:
		c.setDecimal(row, v)
	case dictEncoded:
		c.codes[row] = c.code(v)
	case links:
		target := uint32(0)
		if !v.IsNull() {
			target = c.target.row(v.Link()) // may grow c.links, if the link is to its own entity
			c.sources = extend(c.sources, int(target)+1)
			c.sources[target].include(row)
		}
		c.links[row] = target
	}
}

func (c *column) setInt(row uint32, n int64, present bool) {
	bit := uint64(1) << (row % 64)
	if !present {
		c.present[row/64] &^= bit
		c.ints[row] = 0
		return
	}
	c.present[row/64] |= bit
	c.ints[row] = n
	c.min, c.max = min(c.min, n), max(c.max, n)
}

func (c *column) setDecimal(row uint32, v crm.Value) {
	delete(c.oversized, row)
	if c.currency != nil {
		c.currency[row] = c.owner.currencyCode(v.Currency())
		if !v.IsNull() && !slices.Contains(c.currencies, c.currency[row]) {
			c.currencies = append(c.currencies, c.currency[row])
		}
	}
	if v.IsNull() || v.Currency() != "" && c.currency == nil {
		c.setInt(row, 0, false)
		return
	}
	if v.Scale() > c.scale {
		c.rescale(v.Scale())
	}
	n, ok := mul(v.Int(), pow10[c.scale-v.Scale()])
	c.setInt(row, n, true)
	if !ok {
		c.putOversized(row, v)
	}
}

func (c *column) putOversized(row uint32, v crm.Value) {
	if c.oversized == nil {
		c.oversized = map[uint32]crm.Value{}
	}
	c.oversized[row] = v
	c.ints[row] = 0
}

// rescale raises the scale of every row. Values that no longer fit move to c.oversized.
func (c *column) rescale(scale uint8) {
	f := pow10[scale-c.scale]
	for row, n := range c.ints {
		scaled, ok := mul(n, f)
		if !ok {
			c.putOversized(uint32(row), crm.DecimalValue(n, c.scale, c.currencyOf(uint32(row))))
			continue
		}
		c.ints[row] = scaled
	}
	c.scale = scale
}

func (c *column) currencyOf(row uint32) string {
	if c.currency == nil {
		return ""
	}
	return c.owner.currencies[c.currency[row]]
}

func (ts *Tables) currencyCode(currency string) uint16 {
	code, ok := ts.currencyCodes[currency]
	if !ok {
		code = uint16(len(ts.currencies))
		ts.currencyCodes[currency] = code
		ts.currencies = append(ts.currencies, currency)
	}
	return code
}

func (c *column) code(v crm.Value) uint32 {
	if v.IsNull() {
		return 0
	}
	key := dictKey(v)
	hash := uint32(maphash.String(hashSeed, key))
	code := c.index.find(hash, func(code uint32) bool { return dictKey(c.dict[code]) == key })
	if code == 0 {
		code = uint32(len(c.dict))
		c.index.add(hash, code)
		if n := len(c.dict); n == cap(c.dict) && n < cap(c.codes) { // append would copy a large dictionary five times
			c.dict = append(make([]crm.Value, 0, min(2*n, cap(c.codes))), c.dict...)
		}
		c.dict = append(c.dict, v)
		c.textBytes += len(v.Str())
	}
	return code
}

func dictKey(v crm.Value) string {
	if key := v.Str(); key != "" {
		return key
	}
	return string(crm.AppendValue(nil, v))
}

// visibleLinks returns, for each row, the target row whose columns may be read.
func (c *column) visibleLinks() []uint32 {
	if !c.target.limited {
		return c.links
	}
	if c.visible == nil {
		c.visible = make([]uint32, len(c.links))
		for row, target := range c.links {
			c.visible[row] = target * uint32(oneIf(c.target.live[target]))
		}
	}
	return c.visible
}

// follow returns the visible target of each of the rows, in buf.
func (c *column) follow(rows, buf []uint32) []uint32 {
	targets, out := c.visibleLinks(), buf[:len(rows)]
	for i, row := range rows {
		out[i] = targets[row]
	}
	return out
}

func (c *column) isNull(row uint32) bool { return c.present[row/64]>>(row%64)&1 == 0 }

// value returns the stored value. Decimals are at the column's scale.
func (c *column) value(row uint32) crm.Value {
	switch c.kind {
	case dictEncoded:
		return c.dict[c.codes[row]]
	case links:
		return crm.LinkValue(c.target.ids[c.links[row]])
	}
	if c.isNull(row) {
		return crm.Value{}
	}
	if c.kind == integers {
		return intValue(c.path.Kind(), c.ints[row])
	}
	if v, ok := c.oversized[row]; ok {
		return v
	}
	return crm.DecimalValue(c.ints[row], c.scale, c.currencyOf(row))
}

func intValue(k crm.Kind, n int64) crm.Value {
	switch k {
	case crm.Date:
		return crm.DateDays(n)
	case crm.Instant:
		return crm.InstantMillis(n)
	case crm.Bool:
		return crm.BoolValue(n != 0)
	}
	return crm.IntegerValue(n)
}

// bytes estimates the column's memory use.
func (c *column) bytes() int {
	n := 8*cap(c.ints) + 8*cap(c.present) + 2*cap(c.currency) + 4*cap(c.codes) + 4*cap(c.links) + 8*cap(c.sources) + 96*len(c.oversized) + 72*cap(c.dict)
	if c.textGroups != nil {
		n += c.textBytes + c.index.bytes() + c.textGroups.bytes() + c.folded.bytes()
	}
	return n
}
