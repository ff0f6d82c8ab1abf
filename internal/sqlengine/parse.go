package sqlengine

import (
	"cmp"
	"strings"
)

// A Statement is a query or a session command.
type Statement struct {
	Command Command
	Name    string // for Set and Show: the setting, in lower case
	Value   string // for Set

	query *query
}

// A Command is a kind of statement. Its value is PostgreSQL's command tag.
type Command string

// The commands.
const (
	Select   Command = "SELECT"
	Begin    Command = "BEGIN"
	Commit   Command = "COMMIT"
	Rollback Command = "ROLLBACK"
	Set      Command = "SET"
	Show     Command = "SHOW"
)

// A query is a SELECT, a set operation (left, setOp and right), or a query in parentheses (only left).
type query struct {
	with []tableRef

	distinct      bool
	items         []selectItem
	from          []tableRef
	where, having node
	groupBy       []node

	left, right *query
	setOp       string

	orderBy       []sortKey
	limit, offset node
}

type selectItem struct {
	value node
	name  string
}

type sortKey struct {
	value node
	order string // the direction and the position of nulls
}

// A tableRef is an entry of FROM or WITH: a named table or a subquery.
type tableRef struct {
	schema, name string
	query        *query
	alias        string
	columnNames  []string

	join  string // how it joins the preceding entries: "", ",", "inner", "cross", "left", "right" or "full"
	on    node
	using []string
}

// maxDepth bounds the recursion of the parser and the compiler.
const maxDepth = 400

// A depthCounter enforces maxDepth. Use it as: defer d.enter()().
type depthCounter struct{ depth int }

func (d *depthCounter) enter() (leave func()) {
	if d.depth++; d.depth > maxDepth {
		tooComplex()
	}
	return func() { d.depth-- }
}

type parser struct {
	tokenStream
	depthCounter
}

// Parse parses statements that are separated by semicolons. The error is an *Error.
func Parse(text string) (statements []Statement, err error) {
	defer catch(&err)
	p := &parser{tokenStream: tokenStream{lex(text)}}
	refuseSystemCatalog(p.tokenStream)
	for len(p.tokens) > 0 {
		if p.accept(";") {
			continue
		}
		if statements = append(statements, p.statement()); len(p.tokens) > 0 {
			p.expect(";")
		}
	}
	return statements, nil
}

// refuseSystemCatalog fails if the text reads from pg_catalog. It runs before the parser, because the catalog queries
// of clients also use unsupported syntax, and an error about that would not help the user.
func refuseSystemCatalog(s tokenStream) {
	for ; len(s.tokens) > 3; s.tokens = s.tokens[1:] {
		if strings.HasPrefix(s.tokens[3].text, "pg_") && (s.at("from pg_catalog .") || s.at("join pg_catalog .")) {
			fail(StateUnsupported, `pg_catalog is not supported, so commands such as \d do not work; query information_schema.tables and information_schema.columns instead`)
		}
	}
}

// commaList reads one or more items that are separated by commas.
func commaList[T any](p *parser, item func() T) []T {
	items := []T{item()}
	for p.accept(",") {
		items = append(items, item())
	}
	return items
}

// closed reads the closing parenthesis after v.
func closed[T any](p *parser, v T) T {
	p.expect(")")
	return v
}

func (p *parser) statement() Statement {
	switch {
	case p.accept("begin transaction", "begin work", "begin", "start transaction"):
		p.transactionModes()
		return Statement{Command: Begin}
	case p.accept("commit transaction", "commit work", "commit", "end"):
		return Statement{Command: Commit}
	case p.accept("rollback transaction", "rollback work", "rollback"):
		return Statement{Command: Rollback}
	case p.accept("set transaction", "set session characteristics as transaction"):
		p.transactionModes()
		return Statement{Command: Set, Name: "transaction_isolation", Value: "read committed"}
	case p.accept("set session", "set"):
		p.refuse("local")
		name := p.settingName()
		p.accept("to", "=")
		return Statement{Command: Set, Name: name, Value: strings.Join(commaList(p, func() string { return p.next().text }), ", ")}
	case p.accept("show"):
		return Statement{Command: Show, Name: p.settingName()}
	}
	return Statement{Command: Select, query: p.query()}
}

func (p *parser) settingName() string {
	switch {
	case p.accept("time zone"):
		return "timezone"
	case p.accept("transaction isolation level"):
		return "transaction_isolation"
	}
	return strings.ToLower(p.label())
}

func (p *parser) transactionModes() {
	for p.accept(",", "read only", "read write", "isolation level read committed", "isolation level read uncommitted") {
	}
	p.refuse("isolation level repeatable read", "isolation level serializable")
}

func (p *parser) query() *query {
	defer p.enter()()
	var with []tableRef
	if p.refuse("with recursive"); p.accept("with") {
		with = commaList(p, func() tableRef {
			t := tableRef{alias: p.name(), columnNames: p.nameList()}
			p.expect("as (", "as materialized (", "as not materialized (")
			t.query = closed(p, p.query())
			return t
		})
	}
	q := p.setOperation(func() *query { return p.setOperation(p.selectCore, "intersect") }, "union all", "union", "except")
	q.with, q.orderBy = with, p.orderBy()
	for {
		switch {
		case p.accept("limit all"):
		case q.limit == nil && p.accept("limit"):
			q.limit = p.expr()
		case q.limit == nil && p.accept("fetch first", "fetch next"):
			q.limit = p.primary()
			p.expect("rows only", "row only")
		case q.offset == nil && p.accept("offset"):
			q.offset = p.expr()
			p.accept("rows", "row")
		default:
			return q
		}
	}
}

func (p *parser) setOperation(operand func() *query, ops ...string) *query {
	q := operand()
	for op := p.choose(ops...); op != ""; op = p.choose(ops...) {
		q = &query{left: q, setOp: op, right: operand()}
	}
	return q
}

func (p *parser) selectCore() *query {
	if p.accept("(") {
		return &query{left: closed(p, p.query())}
	}
	if word := p.choose("insert", "update", "delete", "merge", "truncate", "create", "alter", "drop", "grant", "revoke", "copy", "vacuum", "attach", "pragma"); word != "" {
		fail(stateReadOnly, "%s is not allowed, because the SQL endpoint is read-only; use the HTTP API to change records", strings.ToUpper(word))
	}
	p.expect("select")
	p.refuse("distinct on")
	q := &query{distinct: p.choose("distinct", "all") == "distinct", items: commaList(p, p.selectItem)}
	if p.accept("from") {
		q.from = p.from()
	}
	if p.accept("where") {
		q.where = p.expr()
	}
	if p.accept("group by") {
		q.groupBy = commaList(p, p.expr)
	}
	if p.accept("having") {
		q.having = p.expr()
	}
	return q
}

func (p *parser) selectItem() selectItem {
	if p.accept("*") {
		return selectItem{value: star{}}
	}
	value := p.expr()
	return selectItem{value, cmp.Or(p.alias(), defaultName(value), "?column?")}
}

func (p *parser) alias() string {
	if p.accept("as") || p.atName() {
		return p.label()
	}
	return ""
}

// nameList reads an optional list of names in parentheses.
func (p *parser) nameList() []string {
	if !p.accept("(") {
		return nil
	}
	return closed(p, commaList(p, p.name))
}

func (p *parser) from() []tableRef {
	tables := []tableRef{p.table()}
	for afterComma := false; ; {
		join := p.choose(",", "inner", "cross", "left", "right", "full")
		switch {
		case join == ",":
			afterComma = true
		case join == "" && !p.at("join"):
			return tables
		case afterComma && (join == "right" || join == "full"): // SQLite gives a comma the precedence of JOIN
			unsupported("RIGHT JOIN or FULL JOIN after a comma")
		default:
			p.expect("join", "outer join")
		}
		t := p.table()
		switch t.join = cmp.Or(join, "inner"); {
		case join == "," || join == "cross":
		case p.expect("on", "using (") == "on":
			t.on = p.expr()
		default:
			t.using = closed(p, commaList(p, p.name))
		}
		tables = append(tables, t)
	}
}

func (p *parser) table() (t tableRef) {
	if p.refuse("lateral"); p.accept("(") {
		t.query = closed(p, p.query())
	} else if t.name = p.name(); p.accept(".") {
		t.schema, t.name = t.name, p.label()
		if t.schema == Database && p.accept(".") {
			t.schema, t.name = t.name, p.label()
		}
	}
	if p.at("(") {
		unsupported("a function in FROM")
	}
	t.alias, t.columnNames = cmp.Or(p.alias(), t.name), p.nameList()
	return t
}

func (p *parser) orderBy() []sortKey {
	if !p.accept("order by") {
		return nil
	}
	return commaList(p, func() sortKey {
		value, direction, nulls := p.expr(), p.choose("asc", "desc"), "nulls last" // the opposite of SQLite's default
		if direction == "desc" {
			nulls = "nulls first"
		}
		return sortKey{value, direction + " " + cmp.Or(p.choose("nulls first", "nulls last"), nulls)}
	})
}
