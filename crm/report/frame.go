package report

import (
	"math"
	"math/big"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A Selection lists what a report copies from each record, instead of aggregating.
type Selection struct {
	Paths []*query.Path
	IDs   bool // also copy the record IDs
}

// Select returns a report whose [Result.Frame] has one row for each record of e that passes where, which may
// be nil. [Report.Convert] and Report.Calendar apply as in any report.
func Select(e *crm.Entity, where *query.Expr, s Selection) *Report {
	r := &Report{Entity: e, Where: where, Calendar: DefaultCalendar, Selection: &s}
	for _, p := range s.Paths {
		if p.IsAmount() { // as measures, amounts follow the currency rules of reports
			r.aggregates = append(r.aggregates, &Aggregate{Fn: Sum, Arg: fieldExpr(p)})
		}
	}
	return r
}

// A Frame is a copy of columns, which stays valid after the Tables change. The order of its rows is
// unspecified and differs between nodes.
type Frame struct {
	Len        int            // number of rows
	IDs        []crm.RecordID // by row; nil unless Selection.IDs is set
	Columns    []Vector       // one for each of Selection.Paths
	Currencies []string       // of the amounts other than zero, sorted; "" stands for amounts without a currency
}

// A Vector holds the values at one path. The kind of the path determines which slices are set:
//
//	integer, decimal, bool   Numbers (0 or 1 for a bool)
//	date                     Days
//	instant                  Numbers (Unix milliseconds) and Days (in the report's time zone)
//	link                     Codes and Links
//	any other                Codes and Values
//
// A missing value is 0; see [Vector.IsNull].
type Vector struct {
	Path    *query.Path
	Numbers []float64      // by row
	Days    []int32        // by row: days since 1970-01-01
	Codes   []uint32       // by row: index into Links or Values, whose element 0 is null; every other code is in use
	Links   []crm.RecordID // by code
	Values  []crm.Value    // by code; spellings of the same text share a code, as in a group

	null []bool // by row, up to the last null of Numbers or Days
}

// IsNull reports whether the row has no value.
func (v *Vector) IsNull(row int) bool {
	if v.Codes != nil {
		return v.Codes[row] == 0
	}
	return row < len(v.null) && v.null[row]
}

// frame runs a report that has a Selection.
func (r *run) frame() *Result {
	f := &Frame{Columns: make([]Vector, len(r.def.Selection.Paths))}
	copiers, amounts := make([]copier, len(f.Columns)), r.accumulators
	for i, p := range r.def.Selection.Paths {
		f.Columns[i].Path = p
		c := copier{Vector: &f.Columns[i], term: r.primary.bind(&Expr{Path: p}, r.def.Calendar), days: localDays{r.def.Calendar, map[int64]dayStarts{}}}
		if col := c.term.col; p.IsAmount() {
			c.term, amounts = amounts[0].term, amounts[1:]
		} else if col.kind == dictEncoded || col.kind == links {
			c.dim = newDim(col, Exact, r.def.Calendar)
		}
		copiers[i] = c
	}
	buf := &scratch{slots: make([]uint32, blockSize), codes: make([]uint32, blockSize), byDim: [][]uint32{make([]uint32, blockSize)}}
	used := make([]bool, len(r.ts.currencies))
	for block := range r.blocks() {
		rows, currencies := r.selectRows(buf, block) // without groups, a slot is a currency code
		if len(rows) == 0 {
			continue
		}
		capacity := 0
		if len(rows) > blockSize/selectiveDivisor {
			capacity = r.primary.liveCount
		}
		for _, c := range copiers {
			c.append(rows, f.Len, capacity)
			if c.Path.IsAmount() {
				for i, amount := range c.Numbers[f.Len:] {
					if amount != 0 {
						used[currencies[i]] = true
					}
				}
			}
		}
		if r.def.Selection.IDs {
			ids := appendZeros(&f.IDs, len(rows), capacity)
			for i, row := range rows {
				ids[i] = r.primary.ids[row]
			}
		}
		f.Len += len(rows)
	}
	for _, c := range copiers {
		if c.dim != nil {
			c.compactCodes()
		}
	}
	f.Currencies = r.currencyNames(used)
	return &Result{Frame: f, Scanned: r.primary.liveCount, MixedCurrencies: r.mixedCurrencyCount, Unrated: r.unrated()}
}

func (r *run) currencyNames(used []bool) (names []string) {
	if r.conv != nil {
		return []string{r.conv.Currency}
	}
	for code, name := range r.ts.currencies {
		if used[code] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// appendZeros appends n zeros to *s, reserves at least the given capacity, and returns the new elements.
func appendZeros[T any](s *[]T, n, capacity int) []T {
	from := len(*s)
	*s = slices.Grow(*s, max(n, capacity-from))[:from+n]
	return (*s)[from:]
}

// A copier fills one Vector.
type copier struct {
	*Vector
	term *term
	dim  *dim // nil unless the Vector has Codes
	days localDays
}

// append adds the rows of a block to a Vector that has from rows.
func (c copier) append(rows []uint32, from, capacity int) {
	if c.dim != nil {
		if link := c.term.link; link != nil {
			rows = link.follow(rows, c.term.targets)
		}
		c.dim.fill(rows, appendZeros(&c.Codes, len(rows), capacity))
		if c.dim.spellings != nil {
			c.dim.spellings.count(nil, rows)
		}
		return
	}
	in, kind := c.term.evalBlock(rows), c.Path.Kind()
	for i, present := range in.present {
		if !present {
			c.null = append(extend(c.null, from+i), true)
		}
	}
	if kind == crm.Date || kind == crm.Instant {
		days := appendZeros(&c.Days, len(rows), capacity)
		for i, n := range in.v {
			if kind == crm.Instant && !c.IsNull(from+i) {
				n = c.days.dayOf(n)
			}
			days[i] = int32(n)
		}
	}
	if kind == crm.Date {
		return
	}
	numbers, unit := appendZeros(&c.Numbers, len(rows), capacity), math.Pow10(c.term.scale)
	for i, n := range in.v {
		numbers[i] = float64(n) / unit
	}
	for i, wide := range in.wide {
		if wide && !c.IsNull(from+i) {
			numbers[i], _ = new(big.Rat).SetFrac(c.term.exact(rows[i]), decimal.Pow10(c.term.scale)).Float64()
		}
	}
}

// compactCodes renumbers the codes that are in use. The column's dictionary also has the values of hidden and
// deleted records, which must not be copied.
func (c copier) compactCodes() {
	if c.dim.spellings != nil {
		c.dim.spellings.choose()
	}
	renumbered, old := make([]uint32, c.dim.cardinality), make([]uint32, 1, min(c.dim.cardinality, len(c.Codes)+1))
	for i, code := range c.Codes {
		if code != 0 && renumbered[code] == 0 {
			renumbered[code] = uint32(len(old))
			old = append(old, code)
		}
		c.Codes[i] = renumbered[code]
	}
	if c.dim.col.kind == links {
		c.Links = make([]crm.RecordID, len(old))
		for i, code := range old {
			c.Links[i] = c.dim.col.target.ids[code]
		}
		return
	}
	c.Values = make([]crm.Value, len(old))
	for i, code := range old {
		c.Values[i] = c.dim.valueOf(code)
	}
}
