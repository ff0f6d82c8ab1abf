package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Limits of a report.
const (
	MaxGroups   = 8
	MaxMeasures = 32
	maxLength   = 8 << 10 // bytes in the groups text and in the measures text
	maxTerms    = 64      // fields and numbers in one measure
	maxDepth    = 64      // nesting depth of parentheses
)

// A Report defines how to summarize the records of an entity.
type Report struct {
	Entity     *crm.Entity
	Where      *query.Expr // nil: every record
	Groups     []Group     // if empty, the result has one row for all records
	Measures   []Measure   // at least one
	Sort       []SortKey   // ties are sorted by the groups, ascending
	Limit      int         // maximum number of result rows, applied after sorting; 0 means no limit
	Conversion *Conversion // nil: amounts stay in their currencies; see Convert
	Calendar   Calendar    // Parse sets it to DefaultCalendar
	Selection  *Selection  // nil unless the report comes from Select
}

// A Group splits the records by the value at a path.
type Group struct {
	Name   string // name of the result column
	Path   *query.Path
	Bucket Bucket
}

// A Measure is a number computed for each group.
type Measure struct {
	Name string // name of the result column
	Fn   Fn
	Expr *Expr // nil for a count of records
}

// A Fn is the aggregate function of a measure.
type Fn uint8

// The aggregate functions. They ignore nulls. If there are no values, Count is 0 and the others are null.
const (
	Count Fn = iota
	Sum
	Avg
	Min
	Max
)

var fnNames = []string{"count", "sum", "avg", "min", "max"}

// String returns the function's name in report syntax.
func (f Fn) String() string { return fnNames[f] }

// A SortKey is a column by which a result is sorted.
type SortKey struct {
	Column int // index into Result.Columns
	Desc   bool
}

// Parse parses a report over the records of e.
//
//   - groups: paths, each with an optional :day, :week, :month, :quarter, :year, :fiscal_quarter or
//     :fiscal_year, as in "account.name, order_date:month"
//   - measures: count, or count, sum, avg, min or max of an expression made of number fields, decimals,
//     parentheses and the operators +, - and *. min and max also accept a date or instant. Blank text
//     means "count"
//   - where: a filter; see [query.Parse]
//   - sort: column names, with a leading minus for descending order
//
// A group or measure may end in "as name". Otherwise its column is named after its text, without spaces.
// Errors are of type [crm.Error], with "line:column" as Item.
func Parse(schema *crm.Schema, e *crm.Entity, groups, measures, where, sort string, limit int) (*Report, error) {
	if limit < 0 {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: "parse report", Item: "limit", Message: "the limit must not be negative; use 0 for all rows"}
	}
	x, err := query.Parse(schema, e, where)
	if err != nil {
		return nil, err
	}
	r := &Report{Entity: e, Where: x, Limit: limit, Calendar: DefaultCalendar}
	if r.Groups, err = parseGroups(schema, e, groups); err != nil {
		return nil, err
	}
	if strings.TrimSpace(measures) == "" {
		measures = "count"
	}
	if r.Measures, err = parseMeasures(schema, e, measures); err != nil {
		return nil, err
	}
	if err := r.checkNames(); err != nil {
		return nil, err
	}
	r.Sort, err = r.parseSort(sort)
	return r, err
}

func (r *Report) checkNames() error {
	names := map[string]bool{}
	for _, c := range r.columns() {
		if names[c.Name] {
			return &crm.Error{Code: crm.CodeInvalid, Op: "parse report", Item: c.Name, Message: "two columns have this name; rename one with as"}
		}
		names[c.Name] = true
	}
	return nil
}

func (r *Report) parseSort(text string) ([]SortKey, error) {
	const op = "parse sort"
	columns := r.columns()
	var keys []SortKey
	s := scanner{op: op, src: text}
	for part := range s.parts() {
		desc := strings.HasPrefix(part.text, "-")
		name := strings.TrimPrefix(strings.Join(strings.Fields(part.text), ""), "-")
		i := slices.IndexFunc(columns, func(c Column) bool { return c.Name == name })
		if i < 0 {
			columnNames := make([]string, len(columns))
			for j, c := range columns {
				columnNames[j] = c.Name
			}
			return nil, query.ErrorAt(op, text, part.at, fmt.Sprintf("unknown column %q; the columns are %s", name, strings.Join(columnNames, ", ")))
		}
		keys = append(keys, SortKey{i, desc})
	}
	return keys, nil
}

func parseGroups(schema *crm.Schema, e *crm.Entity, text string) ([]Group, error) {
	s := scanner{op: "parse groups", src: text}
	if len(text) > maxLength {
		return nil, s.errorf(0, "the text is %d bytes long; the limit is %d", len(text), maxLength)
	}
	var groups []Group
	for part := range s.parts() {
		g, err := s.group(schema, e, part)
		if err != nil {
			return nil, err
		}
		if groups = append(groups, g); len(groups) > MaxGroups {
			return nil, s.errorf(part.at, "at most %d groups", MaxGroups)
		}
	}
	return groups, nil
}

func (s *scanner) group(schema *crm.Schema, e *crm.Entity, p part) (Group, error) {
	p, name, err := s.cutAlias(p)
	if err != nil {
		return Group{}, err
	}
	path, bucket, hasBucket := strings.Cut(p.text, ":")
	g := Group{}
	if g.Path, err = query.PathAt(schema, e, strings.TrimSpace(path), s.op, s.src, p.at); err != nil {
		return g, err
	}
	kind, at := g.Path.Kind(), p.at+len(path)+1
	switch {
	case kind == crm.Choices || kind == crm.Address:
		return g, s.errorf(p.at, "cannot group by a field of kind %s", kind)
	case hasBucket && kind != crm.Date && kind != crm.Instant:
		return g, s.errorf(at, "%s is not a date: its kind is %s", g.Path, kind)
	}
	if hasBucket {
		if g.Bucket, hasBucket = ParseBucket(strings.TrimSpace(bucket)); !hasBucket {
			return g, s.errorf(at, "a date can be grouped by day, week, month, quarter, year, fiscal_quarter or fiscal_year, not %q", strings.TrimSpace(bucket))
		}
	}
	g.Name = cmp.Or(name, g.String())
	return g, nil
}

// String returns the group as Parse reads it, without a name.
func (g Group) String() string {
	if g.Bucket == Exact {
		return g.Path.String()
	}
	return g.Path.String() + ":" + g.Bucket.String()
}

// String returns the measure as Parse reads it, without a name.
func (m Measure) String() string {
	if m.Expr == nil {
		return m.Fn.String()
	}
	return m.Fn.String() + "(" + m.Expr.String() + ")"
}

// isMoney reports whether the measure's values are amounts of a currency.
func (m Measure) isMoney() bool { return m.Fn != Count && m.Expr.Money }

// HasAmounts reports whether a measure is an amount of money. The result is then split by currency.
func (r *Report) HasAmounts() bool { return slices.ContainsFunc(r.Measures, Measure.isMoney) }

// A Need is a column that a report reads: a field of an entity, or one part of an address field. If Field
// is nil, the report needs only the set of records.
type Need struct {
	Entity *crm.Entity
	Field  *crm.Field
	Part   string
}

// Needs returns the columns that the report reads, for [Tables.Extend]. The list may contain duplicates.
func (r *Report) Needs() []Need {
	needs := AppendNeeds([]Need{{Entity: r.Entity}}, r.Paths()...)
	if r.Conversion != nil {
		needs = append(needs, r.Conversion.rateColumns...)
	}
	return needs
}

// RatesEntity returns the entity of the exchange rates, or nil if the report converts no currencies.
func (r *Report) RatesEntity() *crm.Entity {
	if r.Conversion == nil {
		return nil
	}
	return r.Conversion.rateColumns[0].Entity
}

// Paths returns the paths that the report reads. The list may contain duplicates.
func (r *Report) Paths() []*query.Path {
	paths := slices.Clone(r.Where.Paths())
	if r.Selection != nil {
		paths = append(paths, r.Selection.Paths...)
	}
	for _, g := range r.Groups {
		paths = append(paths, g.Path)
	}
	for _, m := range r.Measures {
		paths = m.Expr.paths(paths)
	}
	if r.Conversion != nil {
		paths = append(paths, r.Conversion.Date)
	}
	return paths
}
