package sqlengine

import "slices"

// A column is a column of an entry of FROM.
type column struct {
	Column
	table  string
	sql    string
	merged bool // USING has replaced it, so it is visible only with its table's name

	scan    *Scan   // nil for a subquery
	index   int     // in the table of scan
	primary *column // the primary key of its table; may be nil
}

// A scope holds the names that the expressions of one query can use, and what they have used.
type scope struct {
	outer   *scope
	with    map[string]relation
	columns []*column
	joined  bool // FROM has several entries

	groups     []string  // the SQL of the GROUP BY expressions
	ungrouped  []*column // the columns used outside aggregates and GROUP BY expressions
	aggregated bool
	windowed   bool

	ownUses, outerUses int // the number of references to its own columns, and to those of outer queries
}

// findColumn returns the only column that ref names, or nil.
func findColumn(columns []*column, ref columnRef) (found *column) {
	for _, c := range columns {
		if c.Name != ref.name || !c.isIn(ref.table) {
			continue
		}
		if found != nil {
			fail(stateAmbiguous, "the column %q is ambiguous; qualify it with a unique table name", ref.name)
		}
		found = c
	}
	return found
}

// isIn reports whether the column is visible with a qualifier, which may be "".
func (c *column) isIn(table string) bool {
	if table == "" {
		return !c.merged
	}
	return c.table == table
}

func (s *scope) resolve(ref columnRef) expr {
	for ; s != nil; s = s.outer {
		if c := findColumn(s.columns, ref); c != nil {
			return s.use(c)
		}
		if ref.table != "" && slices.ContainsFunc(s.columns, func(c *column) bool { return c.table == ref.table }) {
			break
		}
		s.outerUses++
	}
	if ref.table != "" {
		ref.name = ref.table + "." + ref.name
	}
	panic(Errorf(stateNoColumn, "the column %.130q does not exist; information_schema.columns lists the columns that you may read", ref.name))
}

func (s *scope) use(c *column) expr {
	s.ownUses++
	if c.scan != nil && !slices.Contains(c.scan.Columns, c.index) {
		c.scan.Columns = append(c.scan.Columns, c.index)
	}
	if !slices.Contains(s.groups, c.sql) && (c.primary == nil || !slices.Contains(s.groups, c.primary.sql)) {
		s.ungrouped = append(s.ungrouped, c)
	}
	return expr{sql: c.sql, typ: c.Type}
}

// maxColumns bounds the columns of a result.
const maxColumns = 1600

// expandStars replaces each star with its columns.
func (s *scope) expandStars(items []selectItem) (out []selectItem) {
	for _, item := range items {
		before := len(out)
		if all, ok := item.value.(star); !ok {
			out = append(out, item)
		} else {
			for _, c := range s.columns {
				if c.isIn(all.table) {
					out = append(out, selectItem{c, c.Name})
				}
			}
		}
		if len(out) == before {
			fail(stateNoTable, "* does not refer to a table in FROM")
		}
		if len(out) > maxColumns {
			tooComplex()
		}
	}
	return out
}
