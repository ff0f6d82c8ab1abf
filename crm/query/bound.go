package query

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Bound is a condition that every matching record meets and that an index on the field can serve. Bounds
// are necessary but not sufficient, so the caller must still call Match; see [Expr.Residual].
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
	var out []Bound
	for _, k := range x.conjuncts() {
		out = k.appendBound(out)
	}
	return out
}

// OfLinked returns conditions that the record behind a link must meet for x to match, or nil if there are none. A
// record without such a linked record does not match x. The result is only for [Expr.Bounds].
func (x *Expr) OfLinked(link *Link) *Expr {
	if x == nil {
		return nil
	}
	var conditions []*Node
	for _, n := range x.conjuncts() {
		if n.Path == nil || n.Other != nil || n.Path.Predicate != nil || n.Path.Link.String() != link.String() || n.Test(crm.Value{}) {
			continue
		}
		own := *n
		own.Path = &Path{Entity: n.Path.Entity, Field: n.Path.Field, Part: n.Path.Part}
		conditions = append(conditions, &own)
	}
	if conditions == nil {
		return nil
	}
	return &Expr{root: &Node{Op: And, Children: conditions}}
}

// conjuncts returns the top-level && conditions.
func (x *Expr) conjuncts() []*Node {
	if x.root.Op == And {
		return x.root.Children
	}
	return []*Node{x.root}
}

// Residual returns the conditions that remain to be tested on a record that an index has selected, or nil
// if there are none. fixed names the fields whose index keys are known to meet an Eq or In bound of x. The
// result is only for [Expr.Match].
func (x *Expr) Residual(fixed []string) *Expr {
	if x == nil || len(fixed) == 0 {
		return x
	}
	all := x.conjuncts()
	var rest []*Node
	for _, n := range all {
		// With several conditions on a field, it is unknown which one the index applied.
		sameField := func(other *Node) bool { return other != n && other.ownField() == n.ownField() }
		if !n.isExactEquality() || !slices.Contains(fixed, n.Path.Field.Name) || slices.ContainsFunc(all, sameField) {
			rest = append(rest, n)
		}
	}
	if rest == nil {
		return nil
	}
	return &Expr{root: &Node{Op: And, Children: rest}}
}

// isExactEquality reports whether n is an equality that index keys alone can decide.
func (n *Node) isExactEquality() bool {
	f := n.ownField()
	isInexact := func(v crm.Value) bool { return !f.HasExactKey(v) }
	return f != nil && (n.Op == Eq || n.Op == In) && !slices.ContainsFunc(n.Values, isInexact) && !slices.ContainsFunc(n.keys, isInexact)
}

// ownField returns the field that n tests, or nil unless that is a whole, unencrypted field of the record
// itself that is compared with literals.
func (n *Node) ownField() *crm.Field {
	if n.Path == nil || n.Path.Link != nil || n.Path.Part != "" || n.Path.Predicate != nil || n.Other != nil || n.matchEncrypted != nil {
		return nil
	}
	return n.Path.Field
}

func (n *Node) appendBound(out []Bound) []Bound {
	f := n.ownField()
	if f == nil {
		return out
	}
	if f.Source != "" {
		return n.appendSettingBound(out)
	}
	for _, v := range n.Values {
		if f.Money && n.matchesOtherCurrencies(v) {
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
