package report

import (
	"cmp"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// An Expr is an arithmetic expression over the fields of a record: a binary operator, a field or a
// constant.
type Expr struct {
	Op    byte        // '+', '-' or '*'; 0 for a field or constant
	L, R  *Expr       // an operator's operands
	Path  *query.Path // for a field
	Value crm.Value   // for a constant; a Decimal

	Kind   crm.Kind // kind of the result: Integer, Decimal, Date or Instant
	Money  bool     // the result is an amount of money
	Digits uint8    // minimum number of decimal places in the result
}

func (x *Expr) paths(out []*query.Path) []*query.Path {
	switch {
	case x == nil:
		return out
	case x.Path != nil:
		return append(out, x.Path)
	case x.Op != 0:
		return x.R.paths(x.L.paths(out))
	}
	return out
}

// String returns the expression without spaces or redundant parentheses.
func (x *Expr) String() string {
	switch {
	case x.Path != nil:
		return x.Path.String()
	case x.Op == 0:
		return x.Value.Number()
	}
	l, r := x.L.String(), x.R.String()
	if x.Op == '*' && x.L.additive() {
		l = "(" + l + ")"
	}
	if x.R.additive() || x.Op == '*' && x.R.Op == '*' {
		r = "(" + r + ")"
	}
	return l + string(x.Op) + r
}

func (x *Expr) additive() bool { return x.Op == '+' || x.Op == '-' }

// parseMeasures reads "count, sum(a*b) as revenue".
func parseMeasures(schema *crm.Schema, e *crm.Entity, text string) ([]Measure, error) {
	s := scanner{op: "parse measures", src: text}
	if len(text) > maxLength {
		return nil, s.errorf(0, "the text is %d bytes long; the limit is %d", len(text), maxLength)
	}
	var out []Measure
	for p := range s.parts() {
		m, err := s.measure(schema, e, p)
		if err != nil {
			return nil, err
		}
		if out = append(out, m); len(out) > MaxMeasures {
			return nil, s.errorf(p.at, "at most %d measures", MaxMeasures)
		}
	}
	return out, nil
}

func (s *scanner) measure(schema *crm.Schema, e *crm.Entity, p part) (Measure, error) {
	p, name, err := s.cutAlias(p)
	if err != nil {
		return Measure{}, err
	}
	m := Measure{}
	word, rest, hasArgs := strings.Cut(p.text, "(")
	fn, ok := parseFn(strings.TrimSpace(word))
	switch {
	case !ok:
		return m, s.errorf(p.at, "%q is not a measure; use count, sum(…), avg(…), min(…) or max(…)", strings.TrimSpace(word))
	case !hasArgs && fn != Count:
		return m, s.errorf(p.at+len(word), "missing argument; use %s(field)", fn)
	}
	m.Fn = fn
	if hasArgs {
		a := exprParser{scanner: s, schema: schema, entity: e, pos: p.at + len(word) + 1, end: p.at + len(word) + 1 + len(rest)}
		if m.Expr, err = a.argument(fn); err != nil {
			return m, err
		}
	}
	m.Name = cmp.Or(name, m.String())
	return m, nil
}

func parseFn(name string) (Fn, bool) {
	for i, n := range fnNames {
		if n == name {
			return Fn(i), true
		}
	}
	return 0, false
}

// An exprParser parses the arithmetic expression in src[pos:end].
type exprParser struct {
	*scanner
	schema   *crm.Schema
	entity   *crm.Entity
	pos, end int
	terms    int
	depth    int
}

// argument parses a measure's expression and its closing parenthesis, which must end the input.
func (a *exprParser) argument(fn Fn) (*Expr, error) {
	start := a.pos
	x, err := a.sum()
	if err != nil {
		return nil, err
	}
	if a.peek() != ')' {
		return nil, a.unexpected("+, -, * or )")
	}
	if a.pos++; a.peek() != 0 {
		return nil, a.unexpected("a comma or the end")
	}
	if (x.Kind == crm.Date || x.Kind == crm.Instant) && (fn == Sum || fn == Avg) {
		return nil, a.errorf(start, "%s takes numbers; dates support only min, max and count", fn)
	}
	return x, nil
}

// peek skips blanks and returns the next byte, 0 at the end.
func (a *exprParser) peek() byte {
	for a.pos < a.end && isBlank(a.src[a.pos]) {
		a.pos++
	}
	if a.pos == a.end {
		return 0
	}
	return a.src[a.pos]
}

func (a *exprParser) unexpected(want string) error {
	switch c := a.peek(); c {
	case 0:
		return a.errorf(a.pos, "want %s, not the end", want)
	default:
		r := []rune(a.src[a.pos:a.end])[0]
		return a.errorf(a.pos, "want %s, not %q", want, r)
	}
}

func (a *exprParser) sum() (*Expr, error) {
	x, err := a.product()
	for err == nil && (a.peek() == '+' || a.peek() == '-') {
		op, pos := a.src[a.pos], a.pos
		a.pos++
		var y *Expr
		if y, err = a.product(); err == nil {
			x, err = a.binaryExpr(op, pos, x, y)
		}
	}
	return x, err
}

func (a *exprParser) product() (*Expr, error) {
	x, err := a.factor()
	for err == nil && (a.peek() == '*' || a.peek() == '/') {
		op, pos := a.src[a.pos], a.pos
		a.pos++
		var y *Expr
		if y, err = a.factor(); err == nil && op == '/' {
			y, err = a.reciprocal(pos, y)
		}
		if err == nil {
			x, err = a.binaryExpr('*', pos, x, y)
		}
	}
	return x, err
}

// reciprocal returns 1/y for a constant power of ten, such as the 100 in discount/100.
func (a *exprParser) reciprocal(pos int, y *Expr) (*Expr, error) {
	zeros, ok := strings.CutPrefix(y.Value.String(), "1")
	if y.Op != 0 || y.Path != nil || !ok || strings.Trim(zeros, "0") != "" || len(zeros) > crm.MaxScale {
		return nil, a.errorf(pos, "division is not supported, except by 10, 100 and so on, because it is inexact; multiply by a decimal instead")
	}
	return numberExpr(crm.DecimalValue(1, uint8(len(zeros)), "")), nil
}

func (a *exprParser) factor() (*Expr, error) {
	c := a.peek()
	if c == '(' || c == '-' {
		return a.nested(c)
	}
	if a.terms++; a.terms > maxTerms {
		return nil, a.errorf(a.pos, "more than %d fields and numbers", maxTerms)
	}
	switch {
	case c >= '0' && c <= '9':
		return a.number()
	case isNameByte(c):
		return a.field()
	}
	return nil, a.unexpected("a field, a number or (")
}

// nested parses a parenthesized expression or a negation. It represents -x as 0-x.
func (a *exprParser) nested(open byte) (*Expr, error) {
	if a.depth++; a.depth > maxDepth {
		return nil, a.errorf(a.pos, "more than %d levels of parentheses", maxDepth)
	}
	defer func() { a.depth-- }()
	pos := a.pos
	a.pos++
	if open == '-' {
		x, err := a.factor()
		if err != nil {
			return nil, err
		}
		return a.binaryExpr('-', pos, numberExpr(crm.DecimalValue(0, 0, "")), x)
	}
	x, err := a.sum()
	if err != nil {
		return nil, err
	}
	if a.peek() != ')' {
		return nil, a.unexpected("+, -, * or )")
	}
	a.pos++
	return x, nil
}

func numberExpr(v crm.Value) *Expr {
	if v.Scale() == 0 {
		return &Expr{Value: v, Kind: crm.Integer}
	}
	return &Expr{Value: v, Kind: crm.Decimal}
}

func (a *exprParser) number() (*Expr, error) {
	start := a.pos
	for a.pos < a.end && (isNameByte(a.src[a.pos]) || a.src[a.pos] == '.') {
		a.pos++
	}
	v, ok := crm.ParseDecimal(a.src[start:a.pos])
	if !ok {
		return nil, a.errorf(start, "%q is not a number with at most %d decimals", a.src[start:a.pos], crm.MaxScale)
	}
	return numberExpr(v), nil
}

func (a *exprParser) field() (*Expr, error) {
	start := a.pos
	for a.pos < a.end && (isNameByte(a.src[a.pos]) || a.src[a.pos] == '.') {
		a.pos++
	}
	p, err := query.PathAt(a.schema, a.entity, a.src[start:a.pos], a.op, a.src, start)
	if err != nil {
		return nil, err
	}
	switch k := p.Kind(); k {
	case crm.Integer, crm.Date, crm.Instant:
		return &Expr{Path: p, Kind: k}, nil
	case crm.Decimal:
		return &Expr{Path: p, Kind: k, Money: p.Field.Money, Digits: min(p.Field.Scale, crm.MaxScale)}, nil
	}
	return nil, a.errorf(start, "%s is not a number: its kind is %s", p, p.Kind())
}

// binaryExpr type-checks and builds a binary operation. Dates support only subtraction, which yields days
// for dates and seconds for instants. Amounts cannot be multiplied by amounts, and can be added only to
// amounts. The constant 0 counts as an amount in any currency.
func (a *exprParser) binaryExpr(op byte, pos int, l, r *Expr) (*Expr, error) {
	x := &Expr{Op: op, L: l, R: r, Kind: crm.Decimal, Money: l.Money || r.Money, Digits: max(l.Digits, r.Digits)}
	if op == '-' && l.Kind == r.Kind && (l.Kind == crm.Date || l.Kind == crm.Instant) {
		if l.Kind == crm.Date {
			x.Kind = crm.Integer
		}
		return x, nil
	}
	for _, y := range []*Expr{l, r} {
		if y.Kind == crm.Date || y.Kind == crm.Instant {
			return nil, a.errorf(pos, "%s is a date; dates can only be subtracted from each other, as in end - begin", y)
		}
	}
	switch {
	case op == '*' && l.Money && r.Money:
		return nil, a.errorf(pos, "two amounts of money cannot be multiplied")
	case op != '*' && l.Money != r.Money && !l.isZero() && !r.isZero():
		return nil, a.errorf(pos, "an amount of money and a plain number cannot be added")
	}
	if l.Kind == crm.Integer && r.Kind == crm.Integer {
		x.Kind = crm.Integer
	}
	return x, nil
}

func (x *Expr) isZero() bool { return x.Op == 0 && x.Path == nil && x.Value.Int() == 0 }
