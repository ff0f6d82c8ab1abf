package query

import (
	"cmp"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// comparePaths builds a comparison of two fields.
func (p *parser) comparePaths(left *Path, op Op, at int, right *Path) (*Node, error) {
	for _, path := range []*Path{left, right} {
		if k := path.Kind(); k == crm.Choices || k == crm.Address || k.Opaque() {
			return nil, p.notComparableError(path, at)
		}
	}
	switch {
	case comparedAs(left.Kind()) != comparedAs(right.Kind()):
		return nil, p.errorf(at, "%s is of kind %s, so it cannot be compared with %s, which is of kind %s", left, left.Kind(), right, right.Kind())
	case left.Field.Target != right.Field.Target:
		return nil, p.errorf(at, "%s and %s link to different entities, so they cannot be compared", left, right)
	case op != Eq && op != Ne && !isOrdered(left.Kind()):
		return nil, p.errorf(at, "values of kind %s cannot be ordered; use == or !=", left.Kind())
	}
	n := &Node{Op: op, Path: left, Other: right, zone: cmp.Or(p.zone, time.UTC)}
	return n, p.bindRates(n)
}

// comparedAs returns the same kind for all kinds that can be compared with each other.
func comparedAs(k crm.Kind) crm.Kind {
	switch k {
	case crm.Choice, crm.Email, crm.URL:
		return crm.Text
	case crm.Integer:
		return crm.Decimal
	case crm.Date:
		return crm.Instant
	}
	return k
}

// TestPair reports whether a comparison of two fields is true for the value v at n.Path and w at n.Other.
func (n *Node) TestPair(v, w crm.Value) bool {
	if v.IsNull() || w.IsNull() {
		both := v.IsNull() && w.IsNull()
		return n.Op == Eq && both || n.Op == Ne && !both
	}
	c, ok := n.comparePair(v, w)
	if !ok {
		return n.Op == Ne
	}
	return n.Op.Holds(c)
}

// Holds reports whether the comparison op is true for operands that compare as c.
func (op Op) Holds(c int) bool {
	return c < 0 && (op == Lt || op == Le || op == Ne) || c == 0 && (op == Eq || op == Le || op == Ge) || c > 0 && (op == Gt || op == Ge || op == Ne)
}

// comparePair returns false if an exchange rate is missing.
func (n *Node) comparePair(v, w crm.Value) (int, bool) {
	switch comparedAs(v.Kind()) {
	case crm.Decimal:
		return n.rates.Compare(v, w)
	case crm.Instant:
		if v.Kind() != w.Kind() {
			v, w = n.instantOf(v), n.instantOf(w)
		}
		return cmp.Compare(v.Int(), w.Int()), true
	case crm.Text:
		v, w = n.Path.Field.Display(v), n.Other.Field.Display(w)
		for _, f := range []*crm.Field{n.Path.Field, n.Other.Field} {
			if f.IsIdentifier() && (n.Op == Eq || n.Op == Ne) {
				return cmp.Compare(f.EqualityText(v.Str()), f.EqualityText(w.Str())), true
			}
		}
		return cmp.Compare(crm.FoldText(v.Str()), crm.FoldText(w.Str())), true
	}
	return cmp.Compare(n.Path.Field.EqualityKey(v), n.Path.Field.EqualityKey(w)), true
}

func (n *Node) instantOf(v crm.Value) crm.Value {
	if v.Kind() == crm.Date {
		return crm.InstantValue(crm.StartOfDay(v, n.zone))
	}
	return v
}
