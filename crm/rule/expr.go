package rule

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// An Expr is a compiled expression. It is immutable and safe for concurrent use.
type Expr struct {
	slots      []slot
	program    cel.Program
	resultType *cel.Type
	unit       unit   // of the result
	currency   string // the company's, if the schema shows it; amounts in it need no rates
}

const parseExpressionOp = "parse expression"

// Compile compiles an expression over the records of e. The error is a [crm.Error] whose Item is
// "line:column" and whose code is invalid, unknown_field or too_large.
func Compile(schema *crm.Schema, e *crm.Entity, text string) (*Expr, error) {
	return compile(&binder{schema: schema, entity: e, text: text}, (*binder).bindValue)
}

// CompileCondition is like Compile, but requires a boolean result.
func CompileCondition(schema *crm.Schema, e *crm.Entity, text string) (*Expr, error) {
	return compileCondition(&binder{schema: schema, entity: e, text: text})
}

func compileCondition(b *binder) (*Expr, error) {
	x, err := compile(b, (*binder).bindCondition)
	if err == nil && !x.resultType.IsExactType(cel.BoolType) {
		message := fmt.Sprintf("the expression returns a %s, but a condition must be true or false, such as amount > 0",
			x.resultType)
		return nil, query.ErrorAt(parseExpressionOp, b.text, 0, message)
	}
	return x, err
}

func compile(r *binder, bind func(*binder, ast.Expr) error) (*Expr, error) {
	if len(r.text) > MaxLength {
		message := fmt.Sprintf("the expression has %d bytes; the maximum is %d", len(r.text), MaxLength)
		return nil, &crm.Error{Code: crm.CodeTooLarge, Op: parseExpressionOp, Item: "1:1", Message: message}
	}
	lang, err := celEnv()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", parseExpressionOp, err)
	}
	if err := r.extractPredicates(); err != nil {
		return nil, err
	}
	tree, issues := lang.Parse(r.text)
	if issues.Err() != nil {
		return nil, compileError(issues)
	}
	r.info, r.factory = tree.NativeRep().SourceInfo(), ast.NewExprFactory()
	if err := bind(r, tree.NativeRep().Expr()); err != nil {
		if e, ok := errors.AsType[*crm.Error](err); ok {
			return nil, &crm.Error{Code: e.Code, Op: parseExpressionOp, Item: e.Item, Message: e.Message}
		}
		return nil, err
	}
	r.markResults(tree.NativeRep().Expr())
	if lang, err = lang.Extend(r.variables()...); err != nil {
		return nil, fmt.Errorf("%s: %w", parseExpressionOp, err)
	}
	if tree, issues = lang.Check(tree); issues.Err() != nil {
		return nil, compileError(issues)
	}
	var options []cel.ProgramOption
	if r.hasLoop {
		options = append(options, cel.CostLimit(MaxCost), cel.CostTracking(lengthCost{}))
	}
	x := &Expr{slots: r.slots, resultType: tree.OutputType(), unit: r.unitOf(tree.NativeRep().Expr())}
	x.currency = money.CompanyCurrency(r.schema)
	if x.program, err = lang.Program(tree, options...); err != nil {
		return nil, fmt.Errorf("%s: %w", parseExpressionOp, err)
	}
	return x, nil
}

func (b *binder) variables() []cel.EnvOption {
	out := make([]cel.EnvOption, 0, len(b.slots))
	for i, s := range b.slots {
		t := typeOf(s.constant.Kind())
		switch {
		case s.condition != nil:
			t = cel.BoolType
		case s.path != nil:
			t = typeOf(s.path.Kind())
		}
		out = append(out, cel.Variable(slotPrefix+strconv.Itoa(i), t))
	}
	return out
}

// Records is the input for evaluating an expression.
type Records struct {
	Now *crm.Record
	Was *crm.Record // before the edit; nil for a new record
	// Linked returns the target of a link, or nil if there is none. It is called for each path that follows a
	// link.
	Linked func(crm.EntityID, crm.RecordID) (*crm.Record, error)
	// UTCOffset is that of the edit's author. The function date uses it.
	UTCOffset crm.UTCOffset

	// Filter.Rates compares amounts. View and the rest of Filter are only for [CompileExtended].
	View   crm.View
	Filter query.Options
}

// ErrCostLimit is returned when an expression takes more than MaxCost steps in a loop, reads more than
// MaxReadBytes, or joins too much text.
var ErrCostLimit = &crm.Error{
	Code:    crm.CodeTooLarge,
	Op:      "evaluate",
	Message: "the expression takes too long on this record because it has long text or list values",
}

// Value evaluates the expression and returns Null if the result is undefined. The error is ErrCostLimit, comes
// from r, or has crm.CodeRule if the result depends on a missing exchange rate.
func (x *Expr) Value(r Records) (crm.Value, error) {
	ev := evaluation{slots: x.slots, currency: x.currency, Records: r}
	out, _, err := x.program.Eval(&ev)
	switch {
	case ev.err != nil:
		return crm.Value{}, ev.err
	case errors.As(err, new(interpreter.EvalCancelledError)), errors.Is(err, ErrCostLimit):
		return crm.Value{}, ErrCostLimit
	case err != nil && ev.unrated != "":
		return crm.Value{}, ev.noRateError()
	case err != nil:
		return crm.Value{}, nil
	}
	return fromCEL(out), nil
}

// Holds reports whether the expression evaluates to true.
func (x *Expr) Holds(r Records) (bool, error) {
	v, err := x.Value(r)
	return v.Bool(), err
}

// ReadsPrevious reports whether the expression reads a value from before the edit.
func (x *Expr) ReadsPrevious() bool {
	return slices.ContainsFunc(x.slots, func(s slot) bool { return s.readsPrevious })
}

// Paths returns the paths that the expression reads, possibly with duplicates. A nil Expr has none.
func (x *Expr) Paths() (out []*query.Path) {
	if x == nil {
		return nil
	}
	for _, s := range x.slots {
		if s.path != nil {
			out = append(out, s.path)
		}
	}
	return out
}

// An evaluation resolves the variables of an expression.
type evaluation struct {
	Records
	slots     []slot
	bytesRead int   // total size of the field values read so far
	err       error // from Records, or ErrCostLimit

	currency string           // see Expr
	rates    *money.Converter // nil until two currencies are compared
	unrated  string           // a currency whose rate was missing
}

var _ interpreter.Activation = (*evaluation)(nil)

func (ev *evaluation) Parent() interpreter.Activation { return nil }

func (ev *evaluation) ResolveName(name string) (any, bool) {
	n, err := strconv.Atoi(strings.TrimPrefix(name, slotPrefix))
	if err != nil || n >= len(ev.slots) {
		return nil, false
	}
	s := &ev.slots[n]
	if s.path == nil {
		return ev.toCEL(s.constant), true
	}
	v := ev.value(s)
	if ev.bytesRead += comparedBytes(v); ev.bytesRead > MaxReadBytes {
		ev.err = ErrCostLimit
		return nil, false
	}
	if s.condition != nil {
		return ev.test(s.condition, v), true
	}
	v = s.path.Field.Display(v)
	if query.IsText(v.Kind()) && s.path.Field.IsIdentifier() {
		return celValue{v: v, identifier: s.path.Field}, true
	}
	return ev.toCEL(v), true
}

func (ev *evaluation) toCEL(v crm.Value) ref.Val {
	if v.Currency() != "" {
		return celValue{v: v, ev: ev}
	}
	if v.Kind() == crm.Instant {
		return celValue{v: v, utcOffset: ev.UTCOffset}
	}
	return toCEL(v)
}

func (ev *evaluation) value(s *slot) crm.Value {
	r := ev.Now
	if s.readsPrevious {
		r = ev.Was
	}
	if r != nil && !s.path.IsSimple() {
		return ev.extendedValue(s, r)
	}
	if r == nil || s.path.Link == nil {
		return s.path.Value(r)
	}
	id := r.Value(s.path.Link.From.Field.ID).Link()
	if id.IsZero() || ev.err != nil {
		return crm.Value{}
	}
	if r, ev.err = ev.Linked(s.path.Entity.ID, id); r != nil && r.Deleted {
		r = nil
	}
	return s.path.Value(r)
}
