package rule

import (
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"

	"github.com/tradepost-crm/tradepost/crm"
)

// A unit says whether a value has a currency. The unit of a sum or of a conditional is the larger of the two.
type unit int

const (
	unitPlain unit = iota
	unitMoney
	unitUndefined // the operation has no result; see multiply and divide
)

// unitOf returns the unit of a bound expression.
func (b *binder) unitOf(e ast.Expr) unit {
	if s := b.slotOf(e); s != nil && s.path != nil && s.condition == nil && s.path.IsAmount() {
		return unitMoney
	}
	if e.Kind() != ast.CallKind {
		return unitPlain
	}
	args := make([]unit, max(len(e.AsCall().Args()), 1)) // the call may not be type-checked yet
	for i, arg := range e.AsCall().Args() {
		args[i] = b.unitOf(arg)
	}
	switch e.AsCall().FunctionName() {
	case operators.Conditional:
		return max(args[1], args[2])
	case operators.Add, operators.Subtract:
		return max(args[0], args[1])
	case operators.Negate, "round":
		return args[0]
	case operators.Multiply:
		return min(args[0]+args[1], unitUndefined)
	case operators.Divide:
		if args[0] == unitUndefined || args[0] < args[1] {
			return unitUndefined
		}
		return args[0] - args[1]
	}
	return unitPlain
}

// checkStorable returns an error if f can never store the result of x, or of one of its branches, although the types
// match.
func (x *Expr) checkStorable(f *crm.Field) error {
	switch {
	case f.Kind.Opaque():
		return invalid("field", "a rule cannot set %s: it is encrypted or a file", f.Name)
	case x.unit == unitUndefined:
		return invalid("expression", "the result is undefined: an amount cannot be multiplied by an amount, and a plain number cannot be divided by one")
	case x.unit == unitMoney && f.Kind == crm.Decimal && !f.Money:
		return invalid("expression", "the result has a currency, but %s takes a plain number; make it a money field", f.Name)
	}
	for _, s := range x.slots {
		if s.mayBeResult {
			if err := s.checkStorable(f); err != nil {
				return err
			}
		}
	}
	if slices.ContainsFunc(x.slots, func(s slot) bool { return s.path != nil }) {
		return nil
	}
	v, err := x.Value(Records{})
	if err == nil && coerce(f, v).IsNull() && (!v.IsNull() || x.resultType.IsExactType(numberType)) {
		return invalid("expression", "the result is always %q, which is not a valid value for %s", v, f.Name)
	}
	return err
}

func (s slot) checkStorable(f *crm.Field) error {
	if !s.constant.IsNull() && coerce(f, s.constant).IsNull() {
		_, err := f.ParseText(s.constant.String())
		return invalid("expression", "%s cannot be set to %q: %v", f.Name, s.constant, err)
	}
	if s.path == nil || s.condition != nil {
		return nil
	}
	fits := func(o crm.Option) bool { _, err := f.ParseText(o.Value); return err == nil }
	switch from := s.path.Field; {
	case from.Target != "" && f.Target != "" && from.Target != f.Target:
		return invalid("expression", "%s links to %s, but %s needs a link to %s", s.path, from.Target, f.Name, f.Target)
	case len(from.Options) > 0 && !slices.ContainsFunc(from.Options, fits):
		return invalid("expression", "no option of %s is a valid value for %s", s.path, f.Name)
	}
	return nil
}
