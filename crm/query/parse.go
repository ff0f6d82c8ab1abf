package query

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Limits of a filter. MaxLength is in bytes and applies to both the input and its canonical form. MaxDepth
// limits nested parentheses and negations.
const (
	MaxLength = 8 << 10
	MaxDepth  = 64
)

// Parse reads a filter over the records of e. Blank text is the nil Expr, which
// matches everything. The error is a [crm.Error] whose Item is "line:column"
// and whose code is invalid, unknown_field or too_large.
func Parse(schema *crm.Schema, e *crm.Entity, text string) (*Expr, error) {
	return ParseWith(schema, e, text, Options{})
}

// A Finder makes an encrypted field searchable. It returns a function that reports whether an encrypted
// value of field f equals the plaintext text.
type Finder func(f *crm.Field, e *crm.Entity, text string) func(crm.Value) bool

// Options adapt a filter to the user who wrote it.
type Options struct {
	// Find allows == and != on encrypted fields, for users with permission to search them. If it is nil,
	// such filters are rejected.
	Find Finder
	// Zone determines when a date begins if it is compared with an instant. If it is nil, UTC applies.
	Zone *time.Location
	// International converts a national phone number to international format. If it is not nil, ==, != and
	// in compare a phone field with both forms of a number.
	International func(crm.Value) (crm.Value, error)
	// Segments resolves segment("name") while the filter is parsed, and its errors are returned unchanged. If it is
	// nil, such filters are rejected.
	Segments Segments
	// Rates is called if the filter compares an amount, and its errors are returned unchanged. If it is nil, amounts
	// are compared by the nil [money.Converter].
	Rates Rates
	// AnyChoice allows comparing a choice with a value that is not one of its options.
	AnyChoice bool
}

// ParseWith is like Parse, with options.
func ParseWith(schema *crm.Schema, e *crm.Entity, text string, opts Options) (*Expr, error) {
	if len(text) > MaxLength {
		message := fmt.Sprintf("the filter is %d bytes long; the limit is %d", len(text), MaxLength)
		return nil, &crm.Error{Code: crm.CodeTooLarge, Op: parseFilterOp, Item: "1:1", Message: message}
	}
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	tokens, message, at := lex(text)
	if at >= 0 {
		return nil, ErrorAt(parseFilterOp, text, at, message)
	}
	p := parser{
		schema:        schema,
		entity:        e,
		src:           text,
		tokens:        tokens,
		paths:         map[string]*Path{},
		find:          opts.Find,
		zone:          opts.Zone,
		international: opts.International,
		segments:      opts.Segments,
		anyChoice:     opts.AnyChoice,
		rates:         opts.Rates,
	}
	return p.parse()
}

const parseFilterOp = "parse filter"

type parser struct {
	schema    *crm.Schema
	anyChoice bool // see Options.AnyChoice
	entity    *crm.Entity
	src       string
	tokens    []token // the last token has kind end
	depth     int
	paths     map[string]*Path // keyed by the text of the path
	pathOrder []*Path
	find      Finder
	zone      *time.Location // nil: UTC

	international func(crm.Value) (crm.Value, error) // may be nil
	segments      Segments                           // may be nil
	rates         Rates                              // may be nil
	predicates    int                                // number parsed so far
}

// An operand is one side of a comparison. kind says which of cond, path, list and lit is set.
type operand struct {
	at   int
	cond *Node // a complete condition
	path *Path
	list []RawLiteral
	kind operandKind
	lit  RawLiteral
}

type operandKind uint8

const (
	isLiteral operandKind = iota
	isCondition
	isPath
	isList
)

func (p *parser) parse() (*Expr, error) {
	root, err := p.or()
	if err != nil {
		return nil, err
	}
	if t := p.peek(); t.kind != end {
		return nil, p.errorf(t.at, "unexpected %s; join conditions with && or ||", t.describe())
	}
	x := p.exprOf(root)
	if len(x.text) > MaxLength {
		message := fmt.Sprintf("the filter is %d bytes long in canonical form; the limit is %d", len(x.text), MaxLength)
		return nil, &crm.Error{Code: crm.CodeTooLarge, Op: parseFilterOp, Item: "1:1", Message: message}
	}
	return x, nil
}

func (p *parser) exprOf(root *Node) *Expr {
	var b strings.Builder
	b.Grow(len(p.src))
	root.write(&b, 0)
	return &Expr{root: root, paths: p.pathOrder, text: b.String()}
}

func (p *parser) peek() token { return p.tokens[0] }

// next consumes and returns a token. It never consumes the end token.
func (p *parser) next() token {
	t := p.tokens[0]
	if t.kind != end {
		p.tokens = p.tokens[1:]
	}
	return t
}

func (p *parser) expect(sym string) error {
	if t := p.next(); !t.is(sym) {
		return p.errorf(t.at, "expected %s, found %s", sym, t.describe())
	}
	return nil
}

func (p *parser) errorf(at int, format string, args ...any) error {
	return ErrorAt(parseFilterOp, p.src, at, fmt.Sprintf(format, args...))
}

// increaseDepth increments the nesting depth and fails if it exceeds MaxDepth. The caller must decrement
// p.depth afterward.
func (p *parser) increaseDepth(at int) error {
	if p.depth++; p.depth > MaxDepth {
		return p.errorf(at, "more than %d levels of nesting", MaxDepth)
	}
	return nil
}

func (p *parser) or() (*Node, error)  { return p.parseJoined(Or, "||", p.and) }
func (p *parser) and() (*Node, error) { return p.parseJoined(And, "&&", p.parseComparison) }

// parseJoined parses one or more items separated by sep. Nested nodes with the same operator are flattened.
func (p *parser) parseJoined(op Op, sep string, item func() (*Node, error)) (*Node, error) {
	var children []*Node
	for {
		n, err := item()
		if err != nil {
			return nil, err
		}
		if n.Op == op {
			children = append(children, n.Children...)
		} else {
			children = append(children, n)
		}
		if !p.peek().is(sep) {
			break
		}
		p.next()
	}
	if len(children) == 1 {
		return children[0], nil
	}
	return &Node{Op: op, Children: children}, nil
}

func (p *parser) parseComparison() (*Node, error) {
	left, err := p.unary()
	if err != nil {
		return nil, err
	}
	t := p.peek()
	op := comparisonOp(t)
	if op == 0 {
		return p.condition(left)
	}
	p.next()
	right, err := p.unary()
	if err != nil {
		return nil, err
	}
	if nextToken := p.peek(); comparisonOp(nextToken) != 0 {
		return nil, p.errorf(nextToken.at, "comparisons cannot be chained; join them with &&")
	}
	return p.buildComparison(left, op, t.at, right)
}

// comparisonOp returns the comparison operator for t, or 0 if t is not one.
func comparisonOp(t token) Op {
	if t.kind == name && t.val == "in" {
		return In
	}
	for _, op := range []Op{Eq, Ne, Lt, Le, Gt, Ge} {
		if t.is(opText[op]) {
			return op
		}
	}
	return 0
}

func (p *parser) unary() (operand, error) {
	t := p.peek()
	if !t.is("!") {
		return p.primary()
	}
	p.next()
	if err := p.increaseDepth(t.at); err != nil {
		return operand{}, err
	}
	o, err := p.unary()
	p.depth--
	if err != nil {
		return operand{}, err
	}
	n, err := p.condition(o)
	return operand{kind: isCondition, at: t.at, cond: negate(n)}, err
}

// negate returns the negation of n. It avoids adding a Not node where it can, so that the canonical text
// nests no deeper than the input.
func negate(n *Node) *Node {
	flip := map[Op]Op{Eq: Ne, Ne: Eq, Null: Present, Present: Null}
	switch {
	case n == nil:
		return nil
	case n.Op == Not:
		return n.Children[0]
	case flip[n.Op] != 0:
		c := *n
		c.Op = flip[n.Op]
		return &c
	}
	return &Node{Op: Not, Children: []*Node{n}}
}

// condition converts a standalone operand to a condition.
func (p *parser) condition(o operand) (*Node, error) {
	switch {
	case o.kind == isCondition:
		return o.cond, nil
	case o.kind == isPath && o.path.Kind() == crm.Bool:
		return &Node{Op: Eq, Path: o.path, Values: []crm.Value{crm.BoolValue(true)}}, nil
	case o.kind == isPath:
		return nil, p.errorf(o.at, "%s is not a condition; use a comparison, such as %s != null", o.path, o.path)
	}
	return nil, p.errorf(o.at, "a literal is not a condition; compare it with a field")
}

func (p *parser) primary() (operand, error) {
	switch t := p.next(); {
	case t.is("("):
		return p.group(t.at)
	case t.is("["):
		return p.list(t.at)
	case t.is("-"):
		n := p.next()
		if n.kind != number {
			return operand{}, p.errorf(n.at, "expected a number after -, found %s", n.describe())
		}
		return operand{at: t.at, lit: RawLiteral{NumberLiteral, "-" + n.val, t.at}}, nil
	case t.kind == number:
		return operand{at: t.at, lit: RawLiteral{NumberLiteral, t.val, t.at}}, nil
	case t.kind == text:
		return operand{at: t.at, lit: RawLiteral{TextLiteral, t.val, t.at}}, nil
	case t.kind == name:
		return p.namedOperand(t)
	default:
		return operand{}, p.errorf(t.at, "expected a field or a literal, found %s", t.describe())
	}
}

func (p *parser) group(at int) (operand, error) {
	if err := p.increaseDepth(at); err != nil {
		return operand{}, err
	}
	n, err := p.or()
	p.depth--
	if err != nil {
		return operand{}, err
	}
	return operand{kind: isCondition, at: at, cond: n}, p.expect(")")
}

func (p *parser) list(at int) (operand, error) {
	o := operand{kind: isList, at: at}
	for !p.peek().is("]") {
		item, err := p.listElement()
		if err != nil {
			return o, err
		}
		o.list = append(o.list, item)
		if !p.peek().is(",") {
			break
		}
		p.next()
	}
	return o, p.expect("]")
}

// listElement parses a list element. It rejects nested lists up front, because they would recurse without
// counting toward MaxDepth.
func (p *parser) listElement() (RawLiteral, error) {
	t := p.peek()
	if t.is("(") || t.is("[") {
		return RawLiteral{}, p.errorf(t.at, "a list can contain only literals")
	}
	o, err := p.primary()
	if err == nil && o.kind != isLiteral {
		err = p.errorf(t.at, "a list can contain only literals")
	}
	return o.lit, err
}

// reservedWords lists the reserved words of the Common Expression Language (CEL).
var reservedWords = []string{
	"as", "break", "const", "continue", "else", "for", "function", "if", "import",
	"in", "let", "loop", "namespace", "package", "return", "var", "void", "while",
}

// Reserved reports whether name is a reserved word, which a filter cannot use as a field name.
func Reserved(name string) bool {
	return slices.Contains(reservedWords, name) || slices.Contains([]string{"true", "false", "null"}, name)
}

// namedOperand parses an operand that starts with a name: a keyword literal, a function call, a path or a
// method call.
func (p *parser) namedOperand(t token) (operand, error) {
	switch t.val {
	case "true", "false":
		return operand{at: t.at, lit: RawLiteral{BoolLiteral, t.val, t.at}}, nil
	case "null":
		return operand{at: t.at, lit: RawLiteral{NullLiteral, t.val, t.at}}, nil
	}
	if slices.Contains(reservedWords, t.val) {
		return operand{}, p.errorf(t.at, "%s is a reserved word", t.val)
	}
	if p.peek().is("(") && !isPredicate(t.val) {
		return p.function(t)
	}
	return p.path(t)
}

func (p *parser) function(t token) (operand, error) {
	p.next()
	switch t.val {
	case "has":
		arg := p.next()
		if arg.kind != name {
			return operand{}, p.errorf(arg.at, "has() requires a field, such as has(email)")
		}
		o, err := p.path(arg)
		if err != nil {
			return o, err
		}
		if o.kind != isPath {
			return o, p.errorf(arg.at, "has() requires a field, such as has(email)")
		}
		return operand{kind: isCondition, at: t.at, cond: &Node{Op: Present, Path: o.path}}, p.expect(")")
	case "date", "timestamp":
		arg := p.next()
		if arg.kind != text {
			return operand{}, p.errorf(arg.at, "%s requires a quoted string", t.val)
		}
		kind := DateLiteral
		if t.val == "timestamp" {
			kind = TimestampLiteral
		}
		return operand{at: t.at, lit: RawLiteral{kind, arg.val, arg.at}}, p.expect(")")
	}
	known := []string{"has", "exists", "segment", "date", "timestamp"}
	return operand{}, p.errorf(t.at, "unknown function %s; use has, exists, segment, date or timestamp%s", truncate(t.val), Suggest(t.val, known))
}

var methods = map[string]Op{"contains": Contains, "startsWith": Prefix, "endsWith": Suffix}

// path parses the dotted path that starts with first. If "(" follows, the last name is a method called on
// the rest of the path.
func (p *parser) path(first token) (operand, error) {
	parts := []token{first}
	for p.peek().is(".") {
		p.next()
		t := p.next()
		if t.kind != name {
			return operand{}, p.errorf(t.at, "expected a name after the dot, found %s", t.describe())
		}
		parts = append(parts, t)
	}
	if p.peek().is("(") && isPredicate(parts[len(parts)-1].val) {
		return p.predicate(parts)
	}
	if !p.peek().is("(") || len(parts) == 1 {
		path, err := p.resolve(parts)
		return operand{kind: isPath, at: first.at, path: path}, err
	}
	path, err := p.resolve(parts[:len(parts)-1])
	if err != nil {
		return operand{}, err
	}
	return p.method(path, parts[len(parts)-1])
}

func (p *parser) resolve(parts []token) (*Path, error) {
	names := make([]string, len(parts))
	for i, t := range parts {
		names[i] = t.val
	}
	key := strings.Join(names, ".")
	if known := p.paths[key]; known != nil {
		return known, nil
	}
	path, perr := resolvePath(p.schema, p.entity, names)
	if perr != nil {
		return nil, perr.at(parseFilterOp, p.src, parts[perr.segment].at)
	}
	p.paths[key] = path
	p.pathOrder = append(p.pathOrder, path)
	return path, nil
}

func (p *parser) method(path *Path, t token) (operand, error) {
	op, ok := methods[t.val]
	if !ok {
		known := []string{"contains", "startsWith", "endsWith"}
		return operand{}, p.errorf(t.at, "unknown method %s; use contains, startsWith or endsWith%s", truncate(t.val), Suggest(t.val, known))
	}
	if !IsText(path.Kind()) {
		return operand{}, p.errorf(t.at, "%s requires a text field, but %s is of kind %s", t.val, path, path.Kind())
	}
	p.next()
	arg := p.next()
	if arg.kind != text {
		return operand{}, p.errorf(arg.at, "%s requires a quoted string, found %s", t.val, arg.describe())
	}
	n, err := p.textMatch(path, op, RawLiteral{TextLiteral, arg.val, arg.at})
	if err != nil {
		return operand{}, err
	}
	return operand{kind: isCondition, at: t.at, cond: n}, p.expect(")")
}

// textMatch builds a Contains, Prefix or Suffix condition for lit.
func (p *parser) textMatch(path *Path, op Op, lit RawLiteral) (*Node, error) {
	folded := crm.FoldText(lit.Text)
	if folded == "" {
		return nil, p.errorf(lit.At, "an empty string matches any text; use %s != null", path)
	}
	return &Node{Op: op, Path: path, Values: []crm.Value{crm.TextValue(lit.Text)}, folded: []string{folded}}, nil
}
