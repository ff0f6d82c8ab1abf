package sqlengine

import (
	"cmp"
	"strconv"
	"strings"
)

// A node is an expression in the syntax tree: one of the types below, or a *column that replaces a star.
type node any

type (
	literal struct {
		typ   Type // Unknown for a string or NULL
		value Value
	}
	paramRef  int // from 0
	columnRef struct{ table, name string }
	star      struct{ table string }
	// An operation is a logical operator or a comparison, which SQLite evaluates as PostgreSQL does.
	operation struct {
		op   string
		args []node
	}
	// A call is a function call or any other operator.
	call struct {
		name           string
		args           []node
		star, distinct bool
		orderBy        []sortKey
		filter         node
		over           *window
	}
	castExpr struct {
		value     node
		to        Type
		modifiers []node // as in numeric(10, 2)
	}
	caseExpr struct {
		operand    node   // may be nil
		when, then []node // then has one more element, for ELSE
	}
	subquery struct {
		query  *query
		exists bool
		member node // the left side of IN
	}
)

type window struct {
	partitionBy []node
	orderBy     []sortKey
	frame       string // keywords and integers only
}

func callOf(name string, args ...node) call { return call{name: name, args: args} }

func operationOf(op string, args ...node) operation { return operation{op, args} }

// defaultName returns the name of a result column that has no alias, or "".
func defaultName(n node) string {
	switch n := n.(type) {
	case columnRef:
		return n.name
	case castExpr:
		return cmp.Or(defaultName(n.value), typeNames[n.to].internal)
	case caseExpr:
		return "case"
	case call:
		if isNameByte(n.name[0]) {
			return n.name
		}
	}
	return ""
}

// The methods from expr to primary are in the order of PostgreSQL's operator precedence.

func (p *parser) expr() node {
	return p.logical("or", func() node { return p.logical("and", p.not) })
}

func (p *parser) logical(op string, operand func() node) node {
	args := []node{operand()}
	for p.accept(op) {
		args = append(args, operand())
	}
	if len(args) == 1 {
		return args[0]
	}
	return operation{op, args}
}

func (p *parser) not() node {
	defer p.enter()()
	if p.accept("not") {
		return operationOf("not", p.not())
	}
	n := p.comparison()
	switch op := p.choose("is not distinct from", "is distinct from", "is not", "is"); op {
	case "":
		return n
	case "is", "is not":
		if !p.at("null") && !p.at("true") && !p.at("false") {
			p.unexpected()
		}
		return operationOf(op, n, p.primary())
	default:
		return operationOf(op, n, p.comparison())
	}
}

func (p *parser) comparison() node {
	n := p.predicate()
	if op := p.choose("=", "<>", "<", "<=", ">", ">="); op != "" {
		return operationOf(op, n, p.predicate())
	}
	return n
}

func (p *parser) predicate() node {
	n := p.arithmetic(0)
	op, negated := strings.CutPrefix(p.choose("between", "not between", "in (", "not in (", "like", "not like", "ilike", "not ilike"), "not ")
	switch op {
	case "between":
		low := p.arithmetic(0)
		p.expect("and")
		n = operationOf(op, n, low, p.arithmetic(0))
	case "in (":
		if p.at("select") || p.at("with") {
			n = subquery{query: closed(p, p.query()), member: n}
		} else {
			n = operation{"in", append([]node{n}, closed(p, commaList(p, p.expr))...)}
		}
	case "like", "ilike":
		pattern, escape := p.arithmetic(0), node(literal{Text, `\`})
		if p.accept("escape") {
			escape = p.primary()
		}
		n = callOf(op, n, pattern, escape)
	}
	if negated {
		return operationOf("not", n)
	}
	return n
}

var arithmeticLevels = [][]string{{"||"}, {"+", "-"}, {"*", "/", "%"}, {"at time zone"}}

func (p *parser) arithmetic(level int) node {
	if level == len(arithmeticLevels) {
		return p.unary()
	}
	n, ops := p.arithmetic(level+1), arithmeticLevels[level]
	for op := p.choose(ops...); op != ""; op = p.choose(ops...) {
		n = callOf(op, n, p.arithmetic(level+1))
	}
	return n
}

func (p *parser) unary() node {
	defer p.enter()()
	if op := p.choose("-", "+"); op != "" {
		return callOf(op, literal{Bigint, int64(0)}, p.unary())
	}
	n := p.primary()
	for p.accept("::") {
		n = p.castTo(n)
	}
	return n
}

// maxParams bounds the parameters and the distinct constants of a statement.
const maxParams = 5000

func (p *parser) primary() node {
	p.refuse("any", "some", "all", "array")
	switch t := p.peek(0); {
	case t.kind == tokenString:
		return literal{Unknown, p.next().text}
	case t.kind == tokenNumber:
		if n, err := strconv.ParseInt(p.next().text, 10, 64); err == nil {
			return literal{Bigint, n}
		}
		return literal{Numeric, parseValue(Numeric, t.text, nil)}
	case t.kind == tokenParam:
		n, err := strconv.Atoi(p.next().text)
		if err != nil || n < 1 || n > maxParams {
			fail(stateSyntax, "a parameter must be one of $1 to $%d", maxParams)
		}
		return paramRef(n - 1)
	case p.accept("null"):
		return literal{}
	case p.accept("true", "false"):
		return literal{Boolean, BoolValue(t.text == "true")}
	case p.accept("exists ("):
		return subquery{query: closed(p, p.query()), exists: true}
	case p.accept("("):
		if p.at("select") || p.at("with") {
			return subquery{query: closed(p, p.query())}
		}
		return closed(p, p.expr())
	case p.accept("case"):
		return p.caseExpr()
	case p.accept("cast ("):
		value := p.expr()
		p.expect("as")
		return closed(p, p.castTo(value))
	case p.accept("current_date", "current_timestamp", "localtimestamp", "current_user", "current_schema ( )", "current_schema"):
		return callOf(t.text)
	case p.accept("left (", "right ("):
		return p.call(t.text)
	}
	start := p.tokenStream
	if typ := p.typeName(); typ != Unknown && p.peek(0).kind == tokenString { // as in date '2026-01-31'
		text := p.next().text
		if typ == interval {
			text += " " + p.choose("year", "month", "day", "hour", "minute", "second")
		}
		return castExpr{value: literal{Unknown, text}, to: typ}
	}
	p.tokenStream = start
	return p.reference()
}

// reference reads a column, a table's star or a function call.
func (p *parser) reference() node {
	p.accept("pg_catalog .")
	ref := columnRef{name: p.name()}
	if p.accept("(") {
		return p.call(ref.name)
	}
	for (ref.table == "" || ref.table == PublicSchema || ref.table == informationSchema) && p.accept(".") {
		if p.accept("*") {
			return star{ref.name}
		}
		ref = columnRef{ref.name, p.label()}
	}
	return ref
}

func (p *parser) typeName() Type {
	switch {
	case p.accept("boolean", "bool"):
		return Boolean
	case p.accept("bigint", "integer", "int", "smallint", "int2", "int4", "int8"):
		return Bigint
	case p.accept("numeric", "decimal"):
		return Numeric
	case p.accept("double precision", "float8", "float"):
		return Double
	case p.accept("text", "varchar", "character varying"):
		return Text
	case p.accept("date"):
		return Date
	case p.accept("timestamptz", "timestamp with time zone"):
		return TimestampTZ
	case p.accept("timestamp without time zone", "timestamp"):
		return Timestamp
	case p.accept("interval"):
		return interval
	}
	return Unknown
}

func (p *parser) castTo(value node) node {
	c := castExpr{value: value, to: p.typeName()}
	if c.to == Unknown {
		unsupported("the type " + p.label())
	}
	if (c.to == Numeric || c.to == Text) && p.accept("(") {
		c.modifiers = closed(p, commaList(p, func() node { return literal{Bigint, p.integer()} }))
	}
	return c
}

func (p *parser) integer() int64 {
	if p.peek(0).kind != tokenNumber {
		p.unexpected()
	}
	return parseValue(Bigint, p.next().text, nil).(int64)
}

func (p *parser) caseExpr() (c caseExpr) {
	if !p.at("when") {
		c.operand = p.expr()
	}
	for word := p.expect("when"); ; word = p.expect("when", "else", "end") {
		switch word {
		case "when":
			c.when = append(c.when, p.expr())
			p.expect("then")
			c.then = append(c.then, p.expr())
		case "else":
			c.then = append(c.then, p.expr())
			p.expect("end")
			return c
		default:
			c.then = append(c.then, literal{})
			return c
		}
	}
}

// call reads a function call after its opening parenthesis.
func (p *parser) call(name string) node {
	c := call{name: name}
	switch {
	case name == "extract":
		field := p.next().text
		p.expect("from")
		c.args = []node{literal{Text, field}, p.expr()}
	case name == "position":
		part := p.arithmetic(0)
		p.expect("in")
		c.args = []node{p.arithmetic(0), part}
	case name == "count" && p.accept("*"):
		c.star = true
	case !p.at(")"):
		c.distinct, c.args, c.orderBy = p.accept("distinct"), commaList(p, p.expr), p.orderBy()
		if name == "substring" && p.accept("from") {
			if c.args = append(c.args, p.expr()); p.accept("for") {
				c.args = append(c.args, p.expr())
			}
		}
	}
	p.expect(")")
	if p.refuse("within group"); p.accept("filter ( where") {
		c.filter = closed(p, p.expr())
	}
	if p.accept("over (") {
		c.over = closed(p, p.window())
	}
	return c
}

func (p *parser) window() *window {
	w := &window{}
	if p.accept("partition by") {
		w.partitionBy = commaList(p, p.expr)
	}
	w.orderBy = p.orderBy()
	unit := p.choose("rows", "range")
	bound := func() string {
		if phrase := p.choose("unbounded preceding", "unbounded following", "current row"); phrase != "" {
			return phrase
		}
		if unit == "range" {
			unsupported("RANGE with an offset")
		}
		return strconv.FormatInt(p.integer(), 10) + " " + p.expect("preceding", "following")
	}
	switch {
	case unit == "":
	case p.accept("between"):
		w.frame = unit + " between " + bound() + " " + p.expect("and") + " " + bound()
	default:
		w.frame = unit + " " + bound()
	}
	return w
}
