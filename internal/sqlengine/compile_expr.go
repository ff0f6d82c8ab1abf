package sqlengine

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// An expr is a compiled expression. Its SQL needs no parentheses. If its type is Unknown, it is a constant that
// has no SQL until it is cast.
type expr struct {
	sql      string
	typ      Type
	constant bool
	value    Value // of a constant
	param    int   // the number of the parameter, from 1, whose type a cast determines
}

func typesOf(list []expr) []Type { return mapSlice(list, func(e expr) Type { return e.typ }) }

// constant returns an expression for a value. Equal values get the same SQL, so that GROUP BY can compare
// expressions as text.
func (c *compiler) constant(t Type, v Value) expr {
	if t != Unknown && c.placeholders[v] == "" {
		if c.constants = append(c.constants, v); len(c.constants) > maxParams {
			tooComplex()
		}
		c.placeholders[v] = "?" + strconv.Itoa(len(c.constants)+1)
	}
	return expr{sql: c.placeholders[v], typ: t, constant: true, value: v}
}

func (c *compiler) cast(e expr, to Type) expr {
	switch {
	case e.typ == to:
		return e
	case e.typ == interval:
		unsupported("an interval that is not added to or subtracted from a time")
	case e.typ == Unknown:
		if e.param > 0 && to != interval { // clients send an interval as text
			c.Params[e.param-1].Type = to
		}
		e.typ = Text
	case !canCast(e.typ, to):
		fail(stateTypeMismatch, "cannot cast %s to %s", e.typ, to)
	}
	switch {
	case !e.constant:
		return expr{sql: functions().cast.sql(e.sql, strconv.Itoa(int(e.typ)), strconv.Itoa(int(to))), typ: to}
	case e.value == nil:
		return c.constant(to, nil)
	}
	return c.constant(to, castValue(e.value, e.typ, to, c.env.Zone))
}

// widen returns the SQL of e as a type that it converts to implicitly.
func (c *compiler) widen(e expr, to Type) string {
	if !e.typ.widensTo(to) {
		fail(stateTypeMismatch, "expected %s, but got %s; add a cast", to, e.typ)
	}
	return c.cast(e, to).sql
}

func commonType(types ...Type) (common Type) {
	for _, t := range types {
		switch {
		case t == interval:
			unsupported("an interval that is not added to or subtracted from a time")
		case common.widensTo(t):
			common = t
		case !t.widensTo(common):
			fail(stateTypeMismatch, "%s and %s cannot be compared or combined; add a cast", common, t)
		}
	}
	return common
}

// unify converts expressions to their common type, and returns their SQL.
func (c *compiler) unify(list []expr) ([]string, Type) {
	t := cmp.Or(commonType(typesOf(list)...), Text)
	return mapSlice(list, func(e expr) string { return c.cast(e, t).sql }), t
}

// typed compiles an expression whose context does not suggest a type.
func (c *compiler) typed(s *scope, n node) expr {
	e := c.expr(s, n)
	return c.cast(e, cmp.Or(commonType(e.typ), Text))
}

func (c *compiler) condition(s *scope, n node) string { return c.widen(c.expr(s, n), Boolean) }

func (c *compiler) exprs(s *scope, nodes []node) []expr {
	return mapSlice(nodes, func(n node) expr { return c.expr(s, n) })
}

func (c *compiler) expr(s *scope, n node) (e expr) {
	defer c.enter()()
	ungrouped := len(s.ungrouped)
	switch n := n.(type) {
	case literal:
		e = c.constant(n.typ, n.value)
	case paramRef:
		for len(c.Params) <= int(n) {
			c.Params = append(c.Params, Param{})
		}
		e = c.constant(c.Params[n].Type, c.Params[n].Value)
		e.param = int(n) + 1
	case columnRef:
		e = s.resolve(n)
	case *column:
		e = s.use(n)
	case operation:
		e = expr{sql: "(" + c.operation(s, n) + ")", typ: Boolean}
	case call:
		e = c.call(s, n)
	case castExpr:
		if e = c.cast(c.expr(s, n.value), n.to); n.modifiers != nil {
			e = c.scalar("::"+n.to.String(), append([]expr{e}, c.exprs(s, n.modifiers)...))
		}
	case caseExpr:
		e = c.caseExpr(s, n)
	case subquery:
		e = c.subquery(s, n)
	default:
		unsupported("* inside an expression")
	}
	c.expressions++
	if c.sqlBytes += len(e.sql); c.expressions > maxExpressions || c.sqlBytes > maxSQLBytes {
		tooComplex()
	}
	if slices.Contains(s.groups, e.sql) {
		s.ungrouped = s.ungrouped[:ungrouped]
	}
	return e
}

func (c *compiler) operation(s *scope, n operation) string {
	switch n.op {
	case "not":
		return "NOT " + c.condition(s, n.args[0])
	case "and", "or":
		return strings.Join(mapSlice(n.args, func(arg node) string { return c.condition(s, arg) }), " "+n.op+" ")
	}
	operands, _ := c.unify(c.exprs(s, n.args))
	switch n.op {
	case "between":
		return operands[0] + " BETWEEN " + operands[1] + " AND " + operands[2]
	case "in":
		return s.in(operands[0], strings.Join(operands[1:], ", "))
	}
	return operands[0] + " " + n.op + " " + operands[1]
}

// in returns the SQL of a membership test. In a join, a unary plus keeps SQLite from looking up every element of
// the set for every row of the other tables.
func (s *scope) in(member, set string) string {
	if s.joined {
		member = "+" + member
	}
	return member + " IN (" + set + ")"
}

func (c *compiler) caseExpr(s *scope, n caseExpr) expr {
	var sql strings.Builder
	var when []string
	if n.operand == nil {
		when = mapSlice(n.when, func(n node) string { return c.condition(s, n) })
	} else {
		when, _ = c.unify(append(c.exprs(s, n.when), c.expr(s, n.operand)))
		sql.WriteString(when[len(n.when)])
	}
	then, typ := c.unify(c.exprs(s, n.then))
	for i := range n.when {
		sql.WriteString(" WHEN " + when[i] + " THEN " + then[i])
	}
	return expr{sql: "(CASE " + sql.String() + " ELSE " + then[len(n.when)] + " END)", typ: typ}
}

func (c *compiler) subquery(s *scope, n subquery) expr {
	r := c.query(s, n.query)
	if n.exists {
		return expr{sql: "(EXISTS (" + r.sql + "))", typ: Boolean}
	}
	if len(r.columns) != 1 {
		fail(stateSyntax, "the subquery must return one column")
	}
	typ := cmp.Or(r.columns[0].Type, Text)
	if n.member == nil { // SQLite would use the first of several rows
		return expr{sql: fmt.Sprintf("(SELECT CASE WHEN %s THEN min(c0) END FROM (%s))", functions().singleRow.sql("count(*)"), r.sql), typ: typ}
	}
	member := c.expr(s, n.member)
	typ = commonType(typ, member.typ)
	return expr{sql: "(" + s.in(c.cast(member, typ).sql, c.project(r, []Column{{Type: typ}})) + ")", typ: Boolean}
}
