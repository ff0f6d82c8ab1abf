package sqlengine

import (
	"slices"
	"strconv"
	"strings"
)

// sql returns a call of f. The parameter ?1 identifies the run.
func (f *function) sql(args ...string) string {
	return "apply(?1, " + strconv.Itoa(f.id) + clause(",", args) + ")"
}

// maxArguments bounds the memory of one call, whose arguments are copied.
const maxArguments = 100

func (c *compiler) call(s *scope, n call) expr {
	if len(n.args) > maxArguments {
		tooComplex()
	}
	before := *s
	list := c.exprs(s, n.args)
	name, operands, typ := c.aggregate(n, list)
	if name == "" && n.over != nil {
		name, operands, typ = c.windowFunction(n.name, list)
	}
	if name == "" {
		if n.distinct || n.orderBy != nil || n.filter != nil || n.over != nil {
			noFunction(n.name, typesOf(list))
		}
		return c.scalar(n.name, list)
	}
	sql := name + "("
	if n.distinct {
		sql += "DISTINCT "
	}
	sql += strings.Join(operands, ", ") + c.orderBy(s, n.orderBy) + ")"
	if n.filter != nil {
		sql += " FILTER (WHERE " + c.condition(s, n.filter) + ")"
	}
	if n.over != nil {
		s.windowed = true
		partition := mapSlice(n.over.partitionBy, func(n node) string { return c.typed(s, n).sql })
		return expr{sql: sql + " OVER (" + clause("PARTITION BY", partition) + c.orderBy(s, n.over.orderBy) + " " + n.over.frame + ")", typ: typ}
	}
	if s.ownUses == before.ownUses && s.outerUses > before.outerUses {
		unsupported("an aggregate of only the columns of an outer query")
	}
	s.aggregated, s.ungrouped = true, before.ungrouped
	return expr{sql: sql, typ: typ}
}

func (c *compiler) orderBy(s *scope, keys []sortKey) string {
	return clause("ORDER BY", mapSlice(keys, func(key sortKey) string { return c.typed(s, key.value).sql + " " + key.order }))
}

// aggregate returns SQLite's function for a call, its arguments and its type. name is "" if the call is not an
// aggregate.
func (c *compiler) aggregate(n call, list []expr) (name string, operands []string, typ Type) {
	switch {
	case n.star:
		return "count", []string{"*"}, Bigint
	case n.name == "string_agg" && len(list) == 2:
		return "group_concat", []string{c.widen(list[0], Text), c.widen(list[1], Text)}, Text
	case len(list) != 1:
		return "", nil, Unknown
	}
	switch n.name {
	case "count":
		operands, _ = c.unify(list)
		return n.name, operands, Bigint
	case "min", "max":
		operands, typ = c.unify(list)
		return n.name, operands, typ
	case "bool_and":
		return "min", []string{c.widen(list[0], Boolean)}, Boolean
	case "bool_or":
		return "max", []string{c.widen(list[0], Boolean)}, Boolean
	case "sum", "avg":
		if list[0].typ == Double {
			return n.name, []string{list[0].sql}, Double
		}
		return "numeric_" + n.name, []string{c.widen(list[0], Numeric)}, Numeric
	}
	return "", nil, Unknown
}

// windowFunction is like aggregate, for the functions that require OVER.
func (c *compiler) windowFunction(name string, list []expr) (string, []string, Type) {
	switch name + "/" + strconv.Itoa(len(list)) {
	case "row_number/0", "rank/0", "dense_rank/0":
		return name, nil, Bigint
	case "percent_rank/0", "cume_dist/0":
		return name, nil, Double
	case "ntile/1":
		return name, []string{c.widen(list[0], Bigint)}, Bigint
	case "first_value/1", "last_value/1", "lag/1", "lead/1":
		operands, typ := c.unify(list)
		return name, operands, typ
	case "lag/2", "lead/2", "lag/3", "lead/3":
		offset := c.cast(list[1], Bigint)
		if n, ok := offset.value.(int64); !ok || n < 0 {
			unsupported(name + " with an offset that is negative or not a constant")
		}
		operands, typ := c.unify(slices.Concat(list[:1], list[2:]))
		return name, slices.Insert(operands, 1, offset.sql), typ
	}
	return "", nil, Unknown
}

func (c *compiler) scalar(name string, list []expr) expr {
	switch {
	case name == "coalesce" && len(list) > 1, name == "nullif" && len(list) == 2, (name == "greatest" || name == "least") && len(list) > 0:
		operands, typ := c.unify(list)
		return expr{sql: name + "(" + strings.Join(operands, ", ") + ")", typ: typ}
	case name == "||" && len(list) == 2:
		return expr{sql: "(" + c.cast(list[0], Text).sql + " || " + c.cast(list[1], Text).sql + ")", typ: Text}
	case name == "concat" && len(list) > 0:
		return expr{typ: Text, sql: "concat(" + strings.Join(mapSlice(list, func(e expr) string {
			if e.typ == Boolean { // t or f, unlike in a cast
				return "substr(" + c.cast(e, Text).sql + ", 1, 1)"
			}
			return c.cast(e, Text).sql
		}), ", ") + ")"}
	}
	f := functions().resolve(name, typesOf(list))
	operands := make([]string, len(list))
	for i, e := range list {
		operands[i] = c.cast(e, f.params[i]).sql
	}
	return expr{sql: f.sql(operands...), typ: f.result}
}
