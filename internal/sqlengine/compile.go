package sqlengine

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// An Env holds what a query can observe besides the tables.
type Env struct {
	User string
	Now  time.Time
	Zone *time.Location
}

// A Param is a parameter of a query. To learn only the types of a query, leave the values nil.
type Param struct {
	Type  Type // Unknown lets Compile infer it
	Value Value
}

// A Plan is a compiled query. Fill its Scans, and then call Run once.
type Plan struct {
	Columns []Column
	Params  []Param // with their inferred types
	Scans   []*Scan // one for each use of a table of the public schema

	env       Env
	sql       string
	constants []Value // the parameters of sql, from ?2
	allScans  []*Scan // Scans, and those of information_schema
}

// Bounds on the work of the compiler.
const (
	maxTables      = 200
	maxExpressions = 20_000
	maxSQLBytes    = 16 << 20 // the total for all expressions
)

type compiler struct {
	*Plan
	depthCounter
	tables       []*Table
	placeholders map[Value]string
	aliases      int
	expressions  int
	sqlBytes     int
}

// A relation is a compiled query or table. In its SQL, the columns are named c0, c1 and so on.
type relation struct {
	sql     string
	columns []Column // a column that is always NULL may have the type Unknown
}

// Compile checks a Select statement against the tables. The error is an *Error.
func Compile(s Statement, tables []*Table, params []Param, env Env) (_ *Plan, err error) {
	defer catch(&err)
	c := &compiler{Plan: &Plan{Params: slices.Clone(params), env: env}, tables: tables, placeholders: map[Value]string{}}
	r := c.query(nil, s.query)
	c.sql = r.sql
	c.Columns = mapSlice(r.columns, func(col Column) Column { return Column{col.Name, cmp.Or(col.Type, Text)} })
	for i, p := range c.Params {
		c.Params[i].Type = cmp.Or(p.Type, Text)
	}
	return c.Plan, nil
}

func (c *compiler) newAlias() string {
	if c.aliases++; c.aliases > maxTables {
		tooComplex()
	}
	return "t" + strconv.Itoa(c.aliases)
}

func columnName(i int) string { return "c" + strconv.Itoa(i) }

// clause returns the keyword and the items, or "" if there are none.
func clause(keyword string, items []string) string {
	if len(items) == 0 {
		return ""
	}
	return " " + keyword + " " + strings.Join(items, ", ")
}

func (c *compiler) query(outer *scope, q *query) (r relation) {
	defer c.enter()()
	names := &scope{outer: outer, with: map[string]relation{}}
	var with []string
	for _, t := range q.with {
		sub, alias := c.query(names, t.query), c.newAlias()
		with = append(with, alias+" AS ("+sub.sql+")")
		names.with[t.alias] = relation{alias, renamed(sub.columns, t)}
	}
	s := &scope{outer: names}
	if q.left != nil {
		r = c.setOperation(s, q)
	} else {
		r = c.selectCore(s, q)
	}
	r.sql = clause("WITH", with) + " " + r.sql
	limit, offset := c.rowCount(q.limit, -1), c.rowCount(q.offset, 0)
	if limit >= 0 || offset > 0 {
		r.sql += fmt.Sprintf(" LIMIT %d OFFSET %d", limit, offset)
	}
	if limit >= 0 && len(q.from) == 1 && s.columns[0].scan != nil && q.where == nil && q.orderBy == nil && !q.distinct && !s.aggregated && !s.windowed {
		s.columns[0].scan.limit = uint64(limit) + uint64(offset)
	}
	return r
}

// rowCount returns the value of LIMIT or OFFSET, or none if it is missing or NULL.
func (c *compiler) rowCount(n node, none int64) int64 {
	if n == nil {
		return none
	}
	e := c.cast(c.expr(&scope{}, n), Bigint)
	count, ok := e.value.(int64)
	if !e.constant || count < 0 {
		fail(StateInvalidValue, "LIMIT and OFFSET must be a number or a parameter, and not negative")
	}
	if !ok {
		return none
	}
	return count
}

func renamed(columns []Column, t tableRef) []Column {
	if len(t.columnNames) > len(columns) {
		fail(stateSyntax, "%q has more column names than columns", t.alias)
	}
	columns = slices.Clone(columns)
	for i, name := range t.columnNames {
		columns[i].Name = name
	}
	return columns
}

func (c *compiler) setOperation(s *scope, q *query) relation {
	r := c.query(s, q.left)
	if q.right == nil {
		r.sql = c.project(r, r.columns)
	} else {
		right, columns := c.query(s, q.right), slices.Clone(r.columns)
		if len(right.columns) != len(columns) {
			fail(stateSyntax, "both sides of %s must have the same number of columns", strings.ToUpper(q.setOp))
		}
		for i := range columns {
			columns[i].Type = commonType(columns[i].Type, right.columns[i].Type)
		}
		r = relation{c.project(r, columns) + " " + q.setOp + " " + c.project(right, columns), columns}
	}
	r.sql += clause("ORDER BY", mapSlice(q.orderBy, func(key sortKey) string {
		i := outputIndex(key.value, r.columns)
		if i < 0 {
			fail(stateNoColumn, "this ORDER BY must use the names or positions of result columns")
		}
		return fmt.Sprint(i+1, " ", key.order)
	}))
	return r
}

// project returns a SELECT that converts the columns of r to the types of to.
func (c *compiler) project(r relation, to []Column) string {
	items := make([]string, len(to))
	for i, col := range r.columns {
		items[i] = c.cast(expr{sql: columnName(i), typ: cmp.Or(col.Type, to[i].Type)}, to[i].Type).sql + " AS " + columnName(i)
	}
	return clause("SELECT", items) + " FROM (" + r.sql + ")"
}

// outputIndex returns the index of the result column whose name or position is n, or -1.
func outputIndex(n node, columns []Column) int {
	switch n := n.(type) {
	case literal:
		if i, _ := n.value.(int64); n.typ == Bigint && 1 <= i && i <= int64(len(columns)) {
			return int(i - 1)
		}
		fail(stateNoColumn, "a constant in GROUP BY or ORDER BY must be a column position from 1 to %d", len(columns))
	case columnRef:
		named := func(c Column) bool { return n.table == "" && c.Name == n.name }
		i := slices.IndexFunc(columns, named)
		if slices.ContainsFunc(columns[i+1:], named) {
			fail(stateAmbiguous, "several result columns are named %q; use a position or an alias", n.name)
		}
		return i
	}
	return -1
}

func (c *compiler) selectCore(s *scope, q *query) relation {
	body := c.from(s, q.from)
	if q.where != nil {
		body += " WHERE " + c.condition(s, q.where)
		c.findKeys(s, q.where)
	}
	items := s.expandStars(q.items)
	columns := mapSlice(items, func(item selectItem) Column { return Column{Name: item.name} })
	s.groups = mapSlice(q.groupBy, func(n node) string {
		if ref, ok := n.(columnRef); !ok || findColumn(s.columns, ref) == nil { // unlike in ORDER BY, input columns come first
			if i := outputIndex(n, columns); i >= 0 {
				n = items[i].value
			}
		}
		return c.typed(s, n).sql
	})
	if s.aggregated || s.windowed {
		fail(stateGrouping, "aggregate and window functions are not allowed in JOIN, WHERE or GROUP BY; use HAVING or a subquery")
	}
	body += clause("GROUP BY", s.groups)
	s.ungrouped, s.aggregated = nil, q.groupBy != nil || q.having != nil
	var values, list []string
	for i, item := range items {
		e := c.typed(s, item.value)
		if item.value != (literal{}) {
			columns[i].Type = e.typ
		}
		values, list = append(values, e.sql), append(list, e.sql+" AS "+columnName(i))
	}
	if q.having != nil {
		body += " HAVING " + c.condition(s, q.having)
	}
	body += clause("ORDER BY", mapSlice(q.orderBy, func(key sortKey) string {
		if i := outputIndex(key.value, columns); i >= 0 {
			return fmt.Sprint(i+1, " ", key.order)
		}
		e := c.typed(s, key.value)
		if q.distinct && !slices.Contains(values, e.sql) {
			fail(stateGrouping, "with SELECT DISTINCT, ORDER BY may use only selected expressions")
		}
		return e.sql + " " + key.order
	}))
	if s.aggregated && len(s.ungrouped) > 0 { // SQLite would take the value from an arbitrary row
		fail(stateGrouping, "the column %q must appear in GROUP BY or be used in an aggregate function", s.ungrouped[0].Name)
	}
	if q.distinct {
		return relation{clause("SELECT DISTINCT", list) + body, columns}
	}
	return relation{clause("SELECT", list) + body, columns}
}

// findKeys tells the scans which text constants a WHERE condition requires their columns to equal. This is
// also valid for outer joins, because the condition rejects the rows that they fill with NULL.
func (c *compiler) findKeys(s *scope, where node) {
	switch n, _ := where.(operation); n.op {
	case "and":
		for _, arg := range n.args {
			c.findKeys(s, arg)
		}
	case "=":
		var value Value
		switch right := n.args[1].(type) {
		case literal:
			value = right.value
		case paramRef:
			value = c.Params[right].Value
		}
		ref, _ := n.args[0].(columnRef)
		if col := findColumn(s.columns, ref); value != nil && col != nil && col.scan != nil && col.Type == Text {
			col.scan.Keys = append(col.scan.Keys, Key{col.index, value.(string)})
		}
	}
}

func (c *compiler) from(s *scope, tables []tableRef) (sql string) {
	s.joined = len(tables) > 1
	for _, t := range tables {
		switch t.join {
		case "":
			sql += " FROM "
		case ",", "cross": // SQLite would not reorder a CROSS JOIN
			sql += " JOIN "
		default:
			sql += " " + t.join + " JOIN "
		}
		r, scan := c.table(s.outer, t)
		alias, first := c.newAlias(), len(s.columns)
		sql += r.sql + " AS " + alias
		for i, col := range renamed(r.columns, t) {
			added := &column{Column: Column{col.Name, cmp.Or(col.Type, Text)}, table: t.alias, sql: alias + "." + columnName(i), scan: scan, index: i}
			if s.columns = append(s.columns, added); scan != nil && t.schema != informationSchema {
				added.primary = s.columns[first]
			}
		}
		if len(s.columns) > 2*maxColumns {
			tooComplex()
		}
		if t.on != nil {
			sql += " ON " + c.condition(s, t.on)
		} else if t.using != nil {
			sql += " ON " + c.using(s, t, first)
		}
	}
	return sql
}

// using merges the USING columns of t, whose own columns start at index first, and returns the join condition.
func (c *compiler) using(s *scope, t tableRef, first int) string {
	var merged []*column
	var conditions []string
	for _, name := range t.using {
		left, right := findColumn(s.columns[:first], columnRef{name: name}), findColumn(s.columns[first:], columnRef{name: name})
		if left == nil || right == nil {
			fail(stateNoColumn, "the column %q of USING must be in both tables", name)
		}
		left.merged, right.merged = true, true
		sides, typ := c.unify(c.exprs(s, []node{left, right}))
		col := &column{Column: Column{name, typ}, sql: sides[0]}
		if t.join == "right" || t.join == "full" {
			col.sql = "coalesce(" + sides[0] + ", " + sides[1] + ")"
		}
		merged, conditions = append(merged, col), append(conditions, sides[0]+" = "+sides[1])
	}
	s.columns = append(merged, s.columns...)
	return strings.Join(conditions, " AND ")
}

// table resolves an entry of FROM. The Scan is nil for a subquery or a name from WITH.
func (c *compiler) table(s *scope, t tableRef) (relation, *Scan) {
	if t.query != nil {
		r := c.query(s, t.query)
		return relation{"(" + r.sql + ")", r.columns}, nil
	}
	for ; s != nil && t.schema == ""; s = s.outer {
		if r, ok := s.with[t.name]; ok {
			return r, nil
		}
	}
	scan := &Scan{limit: noLimit}
	switch t.schema {
	case informationSchema:
		scan.Table, scan.fixedRows = informationTable(t.name, c.tables)
	case "", PublicSchema:
		if i := slices.IndexFunc(c.tables, func(table *Table) bool { return table.Name == t.name }); i >= 0 {
			scan.Table, c.Scans = c.tables[i], append(c.Scans, scan)
		}
	}
	if scan.Table == nil {
		fail(stateNoTable, "the table %.60q does not exist, or you do not have permission to export it; information_schema.tables lists your tables", t.name)
	}
	c.allScans = append(c.allScans, scan)
	return relation{scanName(len(c.allScans) - 1), scan.Table.Columns}, scan
}
