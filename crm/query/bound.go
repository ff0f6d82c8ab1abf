package query

import "github.com/tradepost-crm/tradepost/crm"

// A Bound is a condition that every matching record meets and that an index on the field can serve. Bounds
// are necessary but not sufficient, so the caller must still call Match.
//
// Op is Eq, In, Lt, Le, Gt, Ge or Prefix. For a Choices field, Eq holds one element that the set must
// contain. Prefix holds a value of the field's kind, for use with crm.AppendTextPrefix. Values compare
// like their index keys. Text keys are truncated, so strict bounds on text are widened to Le and Ge.
//
// Values are never Null, and a record whose field is null never meets a bound. The one exception is != on
// a Bool field, which becomes In with the opposite value and Null.
type Bound struct {
	Field  *crm.Field
	Op     Op
	Values []crm.Value // exactly one, or any number for In
}

// Bounds returns the filter's top-level && conditions that an index on the entity's own fields can serve.
func (x *Expr) Bounds() []Bound {
	if x == nil {
		return nil
	}
	if x.root.Op != And {
		return x.root.appendBound(nil)
	}
	var out []Bound
	for _, k := range x.root.Children {
		out = k.appendBound(out)
	}
	return out
}

func (n *Node) appendBound(out []Bound) []Bound {
	if n.Path == nil || n.Path.Link != nil || n.Path.Part != "" || n.matchEncrypted != nil {
		return out
	}
	f := n.Path.Field
	for _, v := range n.Values {
		if f.Money && v.Kind() == crm.Decimal && v.Currency() == "" {
			return out
		}
	}
	switch n.Op {
	case Eq, In, Le, Ge:
		return append(out, Bound{f, n.Op, n.Values})
	case Ne:
		if f.Kind == crm.Bool {
			return append(out, Bound{f, In, []crm.Value{{}, crm.BoolValue(!n.Values[0].Bool())}})
		}
	case Elem:
		return append(out, Bound{f, Eq, n.Values})
	case Lt, Gt:
		return append(out, Bound{f, n.indexOp(), n.Values})
	case Prefix:
		if f.Kind != crm.Phone {
			return append(out, Bound{f, Prefix, []crm.Value{textValueOfKind(f.Kind, n.Values[0].Str())}})
		}
	}
	return out
}

// indexOp widens < and > to <= and >= for kinds where different values can have the same index key.
func (n *Node) indexOp() Op {
	switch {
	case n.folded == nil:
		return n.Op
	case n.Op == Lt:
		return Le
	}
	return Ge
}

func textValueOfKind(k crm.Kind, s string) crm.Value {
	switch k {
	case crm.Choice:
		return crm.ChoiceValue(s)
	case crm.Email:
		return crm.EmailValue(s)
	case crm.URL:
		return crm.URLValue(s)
	}
	return crm.TextValue(s)
}
