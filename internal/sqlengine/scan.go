package sqlengine

import (
	"hash/maphash"
	"math"
	"slices"
	"strconv"
	"strings"

	"modernc.org/sqlite/vtab"
)

// A Scan holds the rows for one use of a table in a query.
type Scan struct {
	Table   *Table
	Columns []int // the indexes of the columns that the query uses
	Keys    []Key // rows that do not match all of these may be left out

	limit     uint64
	fixedRows [][]Value // for information_schema, with all columns
	rows      [][]Value
	read      []bool
}

// A Key is the value that a text column must have.
type Key struct {
	Column int
	Value  string
}

const noLimit = math.MaxUint64

func scanName(i int) string { return "scan" + strconv.Itoa(i) }

// Full reports whether the query needs no more rows.
func (s *Scan) Full() bool { return uint64(len(s.rows)) >= s.limit }

// Add adds a row. It calls value for each of s.Columns. The error comes from memory.
func (s *Scan) Add(memory *Reservation, value func(column int) Value) error {
	row := mapSlice(s.Columns, value)
	s.rows, s.read = append(s.rows, row), append(s.read, false)
	return memory.Grow(rowBytes(row))
}

// WasRead reports whether the query has examined a row, whose values its result or its error may then reveal.
// Rows are numbered from 0 in the order of Add.
func (s *Scan) WasRead(row int) bool { return s.read[row] }

// scanModule presents scans to SQLite as virtual tables. Its arguments are the numbers of a run and of a scan.
type scanModule struct{}

func (m scanModule) Create(ctx vtab.Context, args []string) (vtab.Table, error) {
	return m.Connect(ctx, args)
}

func (scanModule) Connect(ctx vtab.Context, args []string) (_ vtab.Table, err error) {
	defer catch(&err)
	r := runOf(parseValue(Bigint, args[3], nil))
	scan := r.scans[parseValue(Bigint, args[4], nil).(int64)]
	columns := append(mapSlice(scan.Columns, columnName), "unused") // a table needs at least one
	return &virtualTable{Scan: scan, run: r}, ctx.Declare("CREATE TABLE x(" + strings.Join(columns, ", ") + ")")
}

type virtualTable struct {
	*Scan
	run     *run
	indexes []*hashIndex
}

// BestIndex answers equality constraints from a hash index, because SQLite builds no automatic indexes for
// virtual tables and would join them in quadratic time. SQLite still checks the constraints, so hash collisions
// are harmless. IdxNum is the number of the index, from 1, or 0 for a full scan.
func (t *virtualTable) BestIndex(info *vtab.IndexInfo) error {
	var columns []int
	for i, c := range info.Constraints {
		if c.Usable && c.Op == vtab.OpEQ && !slices.Contains(columns, c.Column) {
			info.Constraints[i].ArgIndex = len(columns)
			columns = append(columns, c.Column)
		}
	}
	rows := len(t.rows) + 1
	if columns != nil {
		i := slices.IndexFunc(t.indexes, func(x *hashIndex) bool { return slices.Equal(x.columns, columns) })
		if i < 0 {
			if err := t.run.check(t.run.memory.Grow(indexBytesPerRow * rows)); err != nil {
				return err
			}
			i, t.indexes = len(t.indexes), append(t.indexes, newHashIndex(t.rows, columns))
		}
		info.IdxNum, rows = int64(i+1), rows/(len(t.indexes[i].first)+1)
	}
	info.EstimatedRows, info.EstimatedCost = int64(rows), float64(rows)
	return nil
}

func (t *virtualTable) Open() (vtab.Cursor, error) { return &cursor{table: t}, nil }
func (t *virtualTable) Disconnect() error          { return nil }
func (t *virtualTable) Destroy() error             { return nil }

const indexBytesPerRow = 32

// A hashIndex links the rows whose columns have the same hash. Each list ends with the number of rows.
type hashIndex struct {
	columns []int
	seed    maphash.Seed
	first   map[uint64]int
	next    []int
}

func newHashIndex(rows [][]Value, columns []int) *hashIndex {
	x := &hashIndex{columns, maphash.MakeSeed(), map[uint64]int{}, make([]int, len(rows))}
	key := make([]Value, len(columns))
	for i, row := range slices.Backward(rows) {
		for k, column := range columns {
			key[k] = row[column]
		}
		h := x.hash(key)
		x.next[i], x.first[h] = x.find(h), i
	}
	return x
}

func (x *hashIndex) hash(key []Value) (h uint64) {
	for _, v := range key {
		h = h*31 + maphash.Comparable(x.seed, v)
	}
	return h
}

func (x *hashIndex) find(hash uint64) int {
	if row, ok := x.first[hash]; ok {
		return row
	}
	return len(x.next)
}

type cursor struct {
	table *virtualTable
	index *hashIndex // nil for a full scan
	row   int
}

func (c *cursor) Filter(index int, _ string, key []Value) error {
	if c.index, c.row = nil, 0; index > 0 {
		c.index = c.table.indexes[index-1]
		c.row = c.index.find(c.index.hash(key))
	}
	if slices.Contains(key, nil) { // NULL equals nothing
		c.row = len(c.table.rows)
	}
	return nil
}

func (c *cursor) Next() error {
	if c.index == nil {
		c.row++
	} else {
		c.row = c.index.next[c.row]
	}
	return nil
}

// Eof also marks the row as read, because SQLite calls it after every move.
func (c *cursor) Eof() bool {
	if c.row == len(c.table.rows) {
		return true
	}
	c.table.read[c.row] = true
	return false
}

func (c *cursor) Column(i int) (Value, error) {
	if i == len(c.table.Columns) {
		return nil, nil
	}
	return c.table.rows[c.row][i], nil
}

func (c *cursor) Rowid() (int64, error) { return int64(c.row), nil }
func (c *cursor) Close() error          { return nil }
