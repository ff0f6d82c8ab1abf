package query

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// Test reports whether the leaf condition n is true for a record whose value at n.Path is v. n.Other must be
// nil; see [Node.TestPair].
func (n *Node) Test(v crm.Value) bool {
	if v.IsNull() {
		return n.Op == Null || n.Op == Ne
	}
	if n.keys != nil {
		return n.hasKey(v) != (n.Op == Ne)
	}
	if v.Kind() == crm.Choice {
		v = n.Path.Field.Display(v)
	}
	switch n.Op {
	case Present:
		return true
	case Eq:
		return n.equal(v, 0)
	case Ne:
		return !n.equal(v, 0)
	case In:
		for i := range n.Values {
			if n.equal(v, i) {
				return true
			}
		}
	case Elem:
		return n.hasElement(v)
	case Contains:
		return strings.Contains(crm.FoldText(v.Str()), n.folded[0])
	case Prefix:
		return strings.HasPrefix(crm.FoldText(v.Str()), n.folded[0])
	case Suffix:
		return strings.HasSuffix(crm.FoldText(v.Str()), n.folded[0])
	case Lt, Le, Gt, Ge:
		c, ok := n.compare(v, 0)
		return ok && n.Op.Holds(c)
	}
	return false
}

// FoldedTest returns the equivalent of [Node.Test] for a caller that has [crm.FoldText] of a value that is not null. It
// returns nil unless the values are texts whose folded form decides the condition. Every text that passes contains part.
func (n *Node) FoldedTest() (test func(folded string) bool, part string) {
	kind := n.Path.Kind()
	if kind != crm.Text && kind != crm.Email && kind != crm.URL && kind != crm.Phone {
		return nil, ""
	}
	switch isEquality := n.Op == Eq || n.Op == Ne || n.Op == In; {
	case n.Op == Contains:
		return func(s string) bool { return strings.Contains(s, n.folded[0]) }, n.folded[0]
	case n.Op == Prefix:
		return func(s string) bool { return strings.HasPrefix(s, n.folded[0]) }, ""
	case n.Op == Suffix:
		return func(s string) bool { return strings.HasSuffix(s, n.folded[0]) }, ""
	case isEquality && kind != crm.Phone && !n.Path.Field.IsIdentifier():
		return func(s string) bool { return slices.Contains(n.folded, s) != (n.Op == Ne) }, ""
	}
	return nil, ""
}

func (n *Node) hasElement(v crm.Value) bool {
	for _, e := range v.Set() {
		if crm.FoldText(e) == n.folded[0] {
			return true
		}
	}
	return false
}

func (n *Node) equal(v crm.Value, i int) bool {
	if n.matchEncrypted != nil {
		return n.matchEncrypted(v)
	}
	w := n.Values[i]
	switch {
	case v.Kind() != w.Kind():
		return false
	case n.folded != nil && v.Str() == w.Str(): // saves folding v
		return true
	case w.Kind() == crm.Phone:
		return bytes.Equal(crm.AppendKey(nil, v), crm.AppendKey(nil, w))
	case w.Kind() == crm.Link:
		return v.Link() == w.Link()
	case n.folded != nil && n.Path.Field.IsIdentifier():
		return n.Path.Field.EqualityText(v.Str()) == n.Path.Field.EqualityText(w.Str())
	}
	c, ok := n.compare(v, i)
	return ok && c == 0
}

// compare compares v with the i-th value. It returns false if they are not comparable because their kinds
// differ or an exchange rate is missing.
func (n *Node) compare(v crm.Value, i int) (int, bool) {
	w := n.Values[i]
	if v.Kind() != w.Kind() {
		return 0, false
	}
	switch v.Kind() {
	case crm.Integer, crm.Bool, crm.Date, crm.Instant:
		return cmp.Compare(v.Int(), w.Int()), true
	case crm.Decimal:
		return n.rates.Compare(v, w)
	}
	return cmp.Compare(crm.FoldText(v.Str()), n.folded[i]), true
}
