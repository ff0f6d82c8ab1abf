package rule

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// CEL types of field values. Bool uses CEL's own type, and Choices is a list of text.
var (
	textType    = cel.OpaqueType("text")
	numberType  = cel.OpaqueType("number")
	dateType    = cel.OpaqueType("date")
	timeType    = cel.OpaqueType("time")
	linkType    = cel.OpaqueType("link")
	addressType = cel.OpaqueType("address")
	setType     = cel.ListType(textType)
)

func typeOf(k crm.Kind) *cel.Type {
	switch k {
	case crm.Integer, crm.Decimal:
		return numberType
	case crm.Bool:
		return cel.BoolType
	case crm.Date:
		return dateType
	case crm.Instant:
		return timeType
	case crm.Choices:
		return setType
	case crm.Link:
		return linkType
	case crm.Address:
		return addressType
	}
	return textType
}

// A celValue wraps a value other than Null, Bool or Choices for CEL evaluation.
type celValue struct {
	v          crm.Value
	utcOffset  crm.UTCOffset // for an Instant: determines its date
	identifier *crm.Field    // for a text: its field, if that is an identifier
	ev         *evaluation   // for an amount: provides exchange rates
}

var _ ref.Val = celValue{}

func toCEL(v crm.Value) ref.Val {
	switch {
	case v.Kind() == crm.Choices:
		elems := make([]ref.Val, 0, len(v.Set()))
		for _, e := range v.Set() {
			elems = append(elems, celValue{v: crm.TextValue(e)})
		}
		return types.NewRefValList(types.DefaultTypeAdapter, elems)
	case v.IsNull():
		return types.NullValue
	case v.Kind() == crm.Bool:
		return types.Bool(v.Bool())
	}
	return celValue{v: v}
}

func fromCEL(v ref.Val) crm.Value {
	switch v := v.(type) {
	case celValue:
		return v.v
	case types.Bool:
		return crm.BoolValue(bool(v))
	case traits.Lister:
		var elems []string
		for i := v.Iterator(); i.HasNext() == types.True; {
			elems = append(elems, fromCEL(i.Next()).String())
		}
		return crm.ChoicesValue(elems...)
	}
	return crm.Value{}
}

func (d celValue) ConvertToNative(t reflect.Type) (any, error) {
	return nil, fmt.Errorf("cannot convert %s to %v", d.v.Kind(), t)
}
func (d celValue) ConvertToType(t ref.Type) ref.Val { return types.NewErr("no such conversion") }
func (d celValue) Type() ref.Type                   { return typeOf(d.v.Kind()) }
func (d celValue) Value() any                       { return d.v }

// Equal compares like a filter: text is folded unless it is an identifier, phone numbers are normalized, and
// the scale of numbers is ignored.
func (d celValue) Equal(other ref.Val) ref.Val {
	w := fromCEL(other)
	if d.v.Kind() == crm.Phone && w.Kind() == crm.Phone {
		return types.Bool(bytes.Equal(crm.AppendKey(nil, d.v), crm.AppendKey(nil, w)))
	}
	if o, ok := other.(celValue); ok && query.IsText(d.v.Kind()) && query.IsText(w.Kind()) {
		if f := cmp.Or(d.identifier, o.identifier); f != nil {
			return types.Bool(f.EqualityText(d.v.Str()) == f.EqualityText(w.Str()))
		}
	}
	return compare(d, other, query.Eq)
}

// compare evaluates "a op b" for any op but Ne.
func compare(a, b ref.Val, op query.Op) ref.Val {
	v, w := fromCEL(a), fromCEL(b)
	rates, failure := evaluationOf(a, b).ratesFor(v, w)
	if failure != nil {
		return failure
	}
	c, ok := compareValues(v, w, rates)
	return types.Bool(ok && op.Holds(c))
}

// compareValues compares two values of the same type. It reports false if either is Null or a rate is missing.
func compareValues(v, w crm.Value, rates *money.Converter) (int, bool) {
	switch {
	case v.IsNull() || w.IsNull():
		return 0, false
	case query.IsText(v.Kind()) && query.IsText(w.Kind()):
		return cmp.Compare(crm.FoldText(v.Str()), crm.FoldText(w.Str())), true
	case isNumber(v) && isNumber(w):
		return rates.Compare(v, w)
	}
	return crm.Compare(v, w), v.Kind() == w.Kind()
}
