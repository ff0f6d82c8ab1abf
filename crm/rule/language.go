package rule

import (
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/env"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/tradepost-crm/tradepost/crm"
)

// Limits on an expression.
const (
	MaxLength    = 4096    // bytes; the same limit as the field crm.RuleExpression
	maxDepth     = 100     // nesting of parentheses, calls and operators
	maxNodes     = 2000    // names, literals and operators
	MaxCost      = 20_000  // cel-go cost units, for an expression with a loop
	MaxReadBytes = 1 << 20 // bytes read; repeated reads count each time
)

// celEnv returns the CEL environment, with operators for our own types. From the standard library it
// includes only logic, equality and membership.
var celEnv = sync.OnceValues(func() (*cel.Env, error) {
	subset := &env.LibrarySubset{IncludeMacros: []string{operators.Exists, operators.All}}
	for _, name := range []string{operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot, operators.Conditional, operators.Equals, operators.NotEquals,
		operators.In, operators.NotStrictlyFalse} {
		subset.IncludeFunctions = append(subset.IncludeFunctions, &env.Function{Name: name})
	}
	options := []cel.EnvOption{
		cel.StdLib(cel.StdLibSubset(subset)),
		cel.Macros(hasMacro),
		cel.ParserRecursionLimit(maxDepth),
		cel.ParserExpressionSizeLimit(MaxLength),
		cel.ExpressionNodeLimit(maxNodes),
		cel.ExpressionNestingDepthLimit(maxDepth),
	}
	return cel.NewCustomEnv(append(options, functions()...)...)
})

// hasMacro rewrites has(field) to field != null.
var hasMacro = cel.GlobalMacro(operators.Has, 1, func(f cel.MacroExprFactory, _ ast.Expr, args []ast.Expr) (ast.Expr, *cel.Error) {
	return f.NewCall(operators.NotEquals, args[0], f.NewLiteral(types.NullValue)), nil
})

// functionNames lists the functions and methods that an expression can call.
var functionNames = []string{"has", "date", "timestamp", "size", "round", "contains", "startsWith", "endsWith", "exists", "all"}

func functions() []cel.EnvOption {
	var out []cel.EnvOption
	comparisons := []signature{
		binarySignature(textType, cel.BoolType),
		binarySignature(numberType, cel.BoolType),
		binarySignature(dateType, cel.BoolType),
		binarySignature(timeType, cel.BoolType),
	}
	for _, name := range []string{operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals} {
		op := filterOps[name][0]
		out = append(out, declareBinary(name, func(v, w ref.Val) ref.Val { return compare(v, w, op) }, comparisons...))
	}
	textMethods := map[string]func(s, part string) bool{
		"contains":   strings.Contains,
		"startsWith": strings.HasPrefix,
		"endsWith":   strings.HasSuffix,
	}
	for name, holds := range textMethods {
		overload := cel.MemberOverload(name, []*cel.Type{textType, textType}, cel.BoolType)
		out = append(out, cel.Function(name, overload, cel.SingletonBinaryBinding(func(v, w ref.Val) ref.Val {
			part := crm.FoldText(fromCEL(w).Str())
			return types.Bool(part != "" && holds(crm.FoldText(fromCEL(v).Str()), part))
		})))
	}
	number := binarySignature(numberType, numberType)
	return append(out,
		binary(operators.Add, plus, number, binarySignature(textType, textType), signature{dateType, numberType, dateType}),
		binary(operators.Subtract, minus, number, signature{dateType, numberType, dateType}, binarySignature(dateType, numberType)),
		binary(operators.Multiply, nullSafe(multiply), number),
		binary(operators.Divide, nullSafe(divide), number),
		binary("round", nullSafe(func(v, w crm.Value) crm.Value {
			if digits, ok := toInt(w); ok {
				return round(v, digits)
			}
			return crm.Value{}
		}), number),
		unary(operators.Negate, func(v crm.Value) crm.Value { return add(crm.IntegerValue(0), v, true) }, numberType, numberType),
		cel.Function("date", cel.Overload("date time", []*cel.Type{timeType}, dateType), cel.SingletonUnaryBinding(localDate)),
		cel.Function("size", cel.Overload("size_text", []*cel.Type{textType}, numberType), cel.Overload("size_set", []*cel.Type{setType}, numberType),
			cel.SingletonUnaryBinding(size)))
}

// localDate returns the date of a time for the author of the edit, or null for null.
func localDate(v ref.Val) ref.Val {
	if t, ok := v.(celValue); ok {
		return toCEL(t.utcOffset.Date(t.v.Time()))
	}
	return types.NullValue
}

// A signature is the types of two operands and of the result.
type signature [3]*cel.Type

func binarySignature(t, result *cel.Type) signature { return signature{t, t, result} }

func binary(name string, f func(v, w crm.Value) ref.Val, signatures ...signature) cel.EnvOption {
	return declareBinary(name, func(v, w ref.Val) ref.Val { return evaluationOf(v, w).attach(f(fromCEL(v), fromCEL(w))) }, signatures...)
}

func declareBinary(name string, f func(v, w ref.Val) ref.Val, signatures ...signature) cel.EnvOption {
	var options []cel.FunctionOpt
	for _, s := range signatures {
		options = append(options, cel.Overload(name+" "+s[0].String()+" "+s[1].String(), []*cel.Type{s[0], s[1]}, s[2]))
	}
	return cel.Function(name, append(options, cel.SingletonBinaryBinding(f))...)
}

// unary declares a one-argument function that returns null for null.
func unary(name string, f func(crm.Value) crm.Value, from, to *cel.Type) cel.EnvOption {
	return cel.Function(name, cel.Overload(name+" "+from.String(), []*cel.Type{from}, to), cel.SingletonUnaryBinding(func(v ref.Val) ref.Val {
		if v == types.NullValue {
			return v
		}
		return evaluationOf(v, nil).attach(toCEL(f(fromCEL(v))))
	}))
}

// nullSafe wraps f to return null if either operand is null.
func nullSafe(f func(v, w crm.Value) crm.Value) func(v, w crm.Value) ref.Val {
	return func(v, w crm.Value) ref.Val {
		if v.IsNull() || w.IsNull() {
			return types.NullValue
		}
		return toCEL(f(v, w))
	}
}

// maxJoinedText limits the result of a concatenation, in bytes. It allows two long texts and an ordinary one.
const maxJoinedText = 2*crm.MaxLongText + crm.MaxText

// plus adds two numbers, adds days to a date, or concatenates two texts, either of which may be empty.
func plus(v, w crm.Value) ref.Val {
	if !isNumber(v) && !isNumber(w) && v.Kind() != crm.Date {
		if len(v.Str())+len(w.Str()) > maxJoinedText {
			return types.WrapErr(ErrCostLimit)
		}
		return toCEL(crm.TextValue(v.Str() + w.Str()))
	}
	return nullSafe(func(v, w crm.Value) crm.Value {
		if v.Kind() == crm.Date {
			return addDays(v, w, 1)
		}
		return add(v, w, false)
	})(v, w)
}

// minus subtracts two numbers, days from a date, or two dates.
func minus(v, w crm.Value) ref.Val {
	return nullSafe(func(v, w crm.Value) crm.Value {
		switch {
		case v.Kind() == crm.Date && w.Kind() == crm.Date:
			return crm.IntegerValue(v.Int() - w.Int())
		case v.Kind() == crm.Date:
			return addDays(v, w, -1)
		}
		return add(v, w, true)
	})(v, w)
}

// addDays adds sign × days to date. It returns Null outside the years 1000 to 9999.
func addDays(date, days crm.Value, sign int64) crm.Value {
	n, ok := toInt(days)
	if !ok || n > 1e7 || n < -1e7 {
		return crm.Value{}
	}
	d := crm.DateDays(date.Int() + sign*n)
	if y := d.Time().Year(); y < 1000 || y > 9999 {
		return crm.Value{}
	}
	return d
}

// size returns the number of characters in a text or elements in a set.
func size(v ref.Val) ref.Val {
	w := fromCEL(v)
	if w.Kind() == crm.Choices {
		return toCEL(crm.IntegerValue(int64(len(w.Set()))))
	}
	return toCEL(crm.IntegerValue(int64(len([]rune(w.Str())))))
}
