package rule

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A binder binds a parsed expression to an entity. Each path becomes a variable, and so does each
// condition that is also valid in a filter. Package query evaluates those conditions, so that rules and
// filters have the same semantics.
type binder struct {
	schema   *crm.Schema
	entity   *crm.Entity
	text     string
	info     *ast.SourceInfo
	factory  ast.ExprFactory
	slots    []slot
	loopVars []string // variables of the enclosing loops, two per loop
	hasLoop  bool     // the expression has a loop

	extended   bool                 // see CompileExtended
	predicates map[string]predicate // by the identifier that replaces each in text
}

// A slot defines a CEL variable that replaces a field path, a condition or a constant in the expression.
// The variables are named @0, @1 and so on.
type slot struct {
	path          *query.Path // nil for a constant
	readsPrevious bool        // read from the record before the edit
	condition     *query.Node // condition on the value; nil for the value itself
	predicate     string      // the source text, if path is a predicate
	constant      crm.Value
	mayBeResult   bool // may be the result of the expression
}

const slotPrefix = "@"

// replaceWithSlot replaces e with a variable for s.
func (b *binder) replaceWithSlot(e ast.Expr, s slot) {
	for _, p := range b.predicates {
		if p.path == s.path {
			s.predicate = p.text
		}
	}
	e.SetKindCase(b.factory.NewIdent(e.ID(), slotPrefix+strconv.Itoa(len(b.slots))))
	b.slots = append(b.slots, s)
}

// slotOf returns the slot that has replaced e, or nil.
func (b *binder) slotOf(e ast.Expr) *slot {
	if n, err := strconv.Atoi(strings.TrimPrefix(e.AsIdent(), slotPrefix)); err == nil {
		return &b.slots[n]
	}
	return nil
}

// markResults marks the variables that may be the result of the expression.
func (b *binder) markResults(e ast.Expr) {
	switch e.Kind() {
	case ast.IdentKind:
		if s := b.slotOf(e); s != nil {
			s.mayBeResult = true
		}
	case ast.CallKind:
		if c := e.AsCall(); c.FunctionName() == operators.Conditional {
			b.markResults(c.Args()[1])
			b.markResults(c.Args()[2])
		}
	}
}

// offsetOf returns the byte offset of e in the text.
func (b *binder) offsetOf(e ast.Expr) int {
	span, _ := b.info.GetOffsetRange(e.ID())
	n := int(span.Start)
	for i := range b.text {
		if n == 0 {
			return i
		}
		n--
	}
	return len(b.text)
}

func (b *binder) errorf(e ast.Expr, format string, args ...any) error {
	return query.ErrorAt(parseExpressionOp, b.text, b.offsetOf(e), fmt.Sprintf(format, args...))
}

// bindCondition binds e in a boolean context, where a boolean field may appear on its own.
func (b *binder) bindCondition(e ast.Expr) error {
	path, readsPrevious, err := b.path(e)
	switch {
	case err != nil:
		return err
	case path == nil:
		return b.bind(e, b.bindCondition)
	case path.Kind() != crm.Bool:
		return b.errorf(e, "%s is not a condition; use a comparison such as %s != null", path, path)
	}
	leaf, err := query.NewCondition(b.schema, b.text, path, query.Eq, b.offsetOf(e), query.RawLiteral{Kind: query.BoolLiteral, Text: "true", At: b.offsetOf(e)})
	b.replaceWithSlot(e, slot{path: path, readsPrevious: readsPrevious, condition: leaf})
	return err
}

// bindValue binds e in a value context.
func (b *binder) bindValue(e ast.Expr) error {
	path, readsPrevious, err := b.path(e)
	if path == nil || err != nil {
		if err != nil {
			return err
		}
		return b.bind(e, b.bindValue)
	}
	b.replaceWithSlot(e, slot{path: path, readsPrevious: readsPrevious})
	return nil
}

// bind binds an expression that is not a path. bindBranch binds the branches of a conditional in the same
// context as e.
func (b *binder) bind(e ast.Expr, bindBranch func(ast.Expr) error) error {
	switch e.Kind() {
	case ast.IdentKind:
		return nil // a loop variable
	case ast.LiteralKind:
		return b.bindConstant(e)
	case ast.CallKind:
		return b.bindCall(e, bindBranch)
	case ast.ListKind:
		return b.bindAll(b.bindValue, e.AsList().Elements()...)
	case ast.ComprehensionKind:
		return b.bindLoop(e.AsComprehension())
	case ast.SelectKind:
		return b.errorf(e, "only a record has fields")
	}
	return b.errorf(e, "maps and objects are not supported; use a list such as [1, 2]")
}

func (b *binder) bindAll(bindExpr func(ast.Expr) error, list ...ast.Expr) error {
	for _, e := range list {
		if err := bindExpr(e); err != nil {
			return err
		}
	}
	return nil
}

func (b *binder) bindLoop(c ast.ComprehensionExpr) error {
	if len(b.loopVars) > 0 {
		return b.errorf(c.IterRange(), "nested loops are not supported")
	}
	if err := b.bindValue(c.IterRange()); err != nil {
		return err
	}
	b.loopVars, b.hasLoop = []string{c.IterVar(), c.AccuVar()}, true
	defer func() { b.loopVars = nil }()
	return b.bindAll(b.bindCondition, c.AccuInit(), c.LoopCondition(), c.LoopStep(), c.Result())
}

func (b *binder) bindCall(e ast.Expr, bindBranch func(ast.Expr) error) error {
	c := e.AsCall()
	args := c.Args()
	if c.IsMemberFunction() {
		args = slices.Concat([]ast.Expr{c.Target()}, args)
	}
	switch name := c.FunctionName(); name {
	case operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot, operators.NotStrictlyFalse:
		return b.bindAll(b.bindCondition, args...)
	case operators.Conditional:
		if err := b.bindCondition(args[0]); err != nil {
			return err
		}
		return b.bindAll(bindBranch, args[1:]...)
	case "date", "timestamp":
		if _, ok, err := b.literal(e); ok || err != nil {
			if err != nil {
				return err
			}
			return b.bindConstant(e)
		}
	default:
		if _, isOperator := operators.FindReverse(name); !isOperator && !slices.Contains(functionNames, name) {
			return b.errorf(e, "unknown function %s; the functions are %s%s", name, strings.Join(functionNames, ", "), query.Suggest(name, functionNames))
		}
	}
	done, err := b.bindComparison(e, c.FunctionName(), args)
	if done || err != nil {
		return err
	}
	if err := b.bindAll(b.bindValue, args...); err != nil {
		return err
	}
	if _, compares := filterOps[c.FunctionName()]; compares && len(args) == 2 {
		return b.bindThresholds(args)
	}
	return nil
}

// filterOps maps the operators that filters also support to their query.Op. The first element applies if
// the path is on the left, and the second if the literal is.
var filterOps = map[string][2]query.Op{
	operators.Equals: {query.Eq, query.Eq}, operators.NotEquals: {query.Ne, query.Ne},
	operators.Less: {query.Lt, query.Gt}, operators.LessEquals: {query.Le, query.Ge},
	operators.Greater: {query.Gt, query.Lt}, operators.GreaterEquals: {query.Ge, query.Le},
	operators.In: {query.In, query.Elem}, "contains": {query.Contains}, "startsWith": {query.Prefix}, "endsWith": {query.Suffix},
}

// bindComparison binds e if it compares a path with a literal, and reports whether it does.
func (b *binder) bindComparison(e ast.Expr, name string, args []ast.Expr) (bool, error) {
	ops, ok := filterOps[name]
	if !ok || len(args) != 2 {
		return false, nil
	}
	for i, op := range ops {
		path, readsPrevious, err := b.path(args[i])
		if err != nil {
			return false, err
		}
		if path == nil || op == 0 || op == query.Elem && path.Kind() != crm.Choices {
			continue
		}
		literals, ok, err := b.literals(op, args[1-i])
		if !ok || err != nil {
			return false, err
		}
		if (op == query.Contains || op == query.Prefix || op == query.Suffix) && (!query.IsText(path.Kind()) || literals[0].Kind != query.TextLiteral) {
			return false, b.errorf(e, "%s needs a text field and a text argument; %s is of kind %s", name, path, path.Kind())
		}
		leaf, err := query.NewCondition(b.schema, b.text, path, op, b.offsetOf(e), literals...)
		b.replaceWithSlot(e, slot{path: path, readsPrevious: readsPrevious, condition: leaf})
		return true, err
	}
	return false, nil
}

func (b *binder) literals(op query.Op, e ast.Expr) ([]query.RawLiteral, bool, error) {
	list := []ast.Expr{e}
	if op == query.In {
		if e.Kind() != ast.ListKind {
			return nil, false, nil
		}
		list = e.AsList().Elements()
	}
	out := make([]query.RawLiteral, 0, len(list))
	for _, e := range list {
		lit, ok, err := b.literal(e)
		if !ok || err != nil {
			return nil, false, err
		}
		out = append(out, lit)
	}
	return out, true, nil
}

// path returns e as a path, or nil if it is not one. readsPrevious is true if the path starts with "was",
// which selects the record before the edit.
func (b *binder) path(e ast.Expr) (path *query.Path, readsPrevious bool, err error) {
	var names []string
	root := e
	for ; root.Kind() == ast.SelectKind && !root.AsSelect().IsTestOnly(); root = root.AsSelect().Operand() {
		names = append(names, root.AsSelect().FieldName())
	}
	if root.Kind() != ast.IdentKind || slices.Contains(b.loopVars, root.AsIdent()) {
		return nil, false, nil
	}
	if p, ok := b.predicates[root.AsIdent()]; ok && names == nil {
		return p.path, false, nil
	}
	names = append(names, root.AsIdent())
	slices.Reverse(names)
	if names[0] == "was" && b.entity.Field("was") == nil {
		readsPrevious = true
		if names = names[1:]; len(names) == 0 {
			names = []string{"id"}
		}
	}
	path, err = query.PathAt(b.schema, b.entity, strings.Join(names, "."), parseExpressionOp, b.text, b.offsetOf(root))
	if err == nil && !b.extended && !path.IsSimple() {
		return nil, false, b.errorf(root, notInRules, path)
	}
	return path, readsPrevious, err
}

// literal returns e as a filter literal, or false if it is not one.
func (b *binder) literal(e ast.Expr) (query.RawLiteral, bool, error) {
	lit := query.RawLiteral{At: b.offsetOf(e)}
	if e.Kind() == ast.CallKind {
		c := e.AsCall()
		if c.IsMemberFunction() || len(c.Args()) != 1 || c.Args()[0].Kind() != ast.LiteralKind {
			return lit, false, nil
		}
		text, ok := c.Args()[0].AsLiteral().(types.String)
		lit.Text, lit.At = string(text), b.offsetOf(c.Args()[0])
		switch c.FunctionName() {
		case "date":
			lit.Kind = query.DateLiteral
		case "timestamp":
			lit.Kind = query.TimestampLiteral
		default:
			ok = false
		}
		return lit, ok, nil
	}
	if e.Kind() != ast.LiteralKind {
		return lit, false, nil
	}
	switch v := e.AsLiteral().(type) {
	case types.Null:
		lit.Kind = query.NullLiteral
	case types.String:
		lit.Kind, lit.Text = query.TextLiteral, string(v)
	case types.Bool:
		lit.Kind, lit.Text = query.BoolLiteral, strconv.FormatBool(bool(v))
	case types.Int:
		lit.Kind, lit.Text = query.NumberLiteral, strconv.FormatInt(int64(v), 10)
	case types.Double:
		lit.Kind, lit.Text = query.NumberLiteral, b.numberText(lit.At)
		if f, err := strconv.ParseFloat(lit.Text, 64); err != nil || types.Double(f) != v {
			return lit, false, b.errorf(e, "a number must be digits with an optional decimal point, such as 1265.50")
		}
	default:
		return lit, false, b.errorf(e, "unsupported literal; use text, a number, true, false or null")
	}
	return lit, true, nil
}

// numberText returns the source text of the number at the given byte offset, because CEL's parsed float
// would lose precision.
func (b *binder) numberText(at int) string {
	s, negative := strings.CutPrefix(b.text[at:], "-")
	s = strings.TrimLeft(s, " \t\r\n")
	if end := strings.IndexFunc(s, func(c rune) bool { return c != '.' && (c < '0' || c > '9') }); end >= 0 {
		s = s[:end]
	}
	if negative {
		return "-" + s
	}
	return s
}

// bindConstant replaces a literal with a variable, so that it has the same CEL type as a field value.
func (b *binder) bindConstant(e ast.Expr) error {
	lit, _, err := b.literal(e)
	if err != nil {
		return err
	}
	var v crm.Value
	switch lit.Kind {
	case query.NullLiteral, query.BoolLiteral:
		return nil
	case query.TextLiteral:
		v = crm.TextValue(lit.Text)
	case query.NumberLiteral:
		ok := false
		if v, ok = crm.ParseDecimal(lit.Text); !ok {
			return b.errorf(e, "%s has too many digits", lit.Text)
		}
	case query.DateLiteral, query.TimestampLiteral:
		f, layout := crm.Field{Name: "date", Kind: crm.Date}, time.DateOnly
		if lit.Kind == query.TimestampLiteral {
			f, layout = crm.Field{Name: "timestamp", Kind: crm.Instant}, time.RFC3339Nano
		}
		if _, err = time.Parse(layout, lit.Text); err == nil {
			v, err = f.ParseText(lit.Text)
		}
		if err != nil {
			return b.errorf(e, `invalid date or time %q; use date("2026-01-31") or timestamp("2026-01-31T10:00:00Z")`, lit.Text)
		}
	}
	b.replaceWithSlot(e, slot{constant: v})
	return nil
}
