package query

import (
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// An Op is an operator of a filter.
type Op uint8

// The operators. Not has one child, And and Or have two or more, and the others are leaves.
const (
	And Op = iota + 1
	Or
	Not
	Null     // path == null
	Present  // path != null
	Eq       // one value
	Ne       // one value; true for null
	Lt       // one value
	Le       // one value
	Gt       // one value
	Ge       // one value
	In       // any number of values; an empty list never matches
	Elem     // one value, a single-element set; true if the set at the path contains the element
	Contains // one Text
	Prefix   // one Text
	Suffix   // one Text
)

var opText = [...]string{Eq: "==", Ne: "!=", Lt: "<", Le: "<=", Gt: ">", Ge: ">=", Contains: "contains", Prefix: "startsWith", Suffix: "endsWith"}

// A Node is one operator of a parsed filter. It must not be changed.
type Node struct {
	Op       Op
	Children []*Node
	Path     *Path
	Values   []crm.Value // of the path's kind, but Text for Contains, Prefix and Suffix
	Other    *Path       // replaces Values in a comparison of two fields

	zone           *time.Location       // in which a date begins, if Other is set
	rates          *money.Converter     // compares amounts; may be nil
	folded         []string             // case- and accent-folded forms of the text Values
	keys           []crm.Value          // the stored values for which Values are the names of settings; folded then has their forms
	matchEncrypted func(crm.Value) bool // equality test that replaces Values if the field is encrypted
}

// An Expr is a parsed filter. The nil Expr matches every record.
type Expr struct {
	root  *Node
	paths []*Path
	text  string
}

// Root returns the outermost operator, nil for the nil Expr.
func (x *Expr) Root() *Node {
	if x == nil {
		return nil
	}
	return x.root
}

// Paths returns the distinct paths that the filter reads. Match calls its get function only with these.
func (x *Expr) Paths() []*Path {
	if x == nil {
		return nil
	}
	return x.paths
}

// String returns the canonical text, which parses to an equal filter; "" for
// the nil Expr.
func (x *Expr) String() string {
	if x == nil {
		return ""
	}
	return x.text
}

// Match reports whether a record matches the filter. get must return the record's value at a path (see
// [Evaluator]), or Null if it has none.
func (x *Expr) Match(get func(p *Path) crm.Value) bool {
	return x == nil || x.root.match(get)
}

func (n *Node) match(get func(p *Path) crm.Value) bool {
	switch n.Op {
	case And:
		for _, child := range n.Children {
			if !child.match(get) {
				return false
			}
		}
		return true
	case Or:
		for _, child := range n.Children {
			if child.match(get) {
				return true
			}
		}
		return false
	case Not:
		return !n.Children[0].match(get)
	}
	if n.Other != nil {
		return n.TestPair(get(n.Path), get(n.Other))
	}
	return n.Test(get(n.Path))
}

// write appends the canonical text of n. parentOp is the enclosing operator.
func (n *Node) write(b *strings.Builder, parentOp Op) {
	switch n.Op {
	case And, Or:
		n.writeChildren(b, parentOp)
	case Not:
		b.WriteByte('!')
		n.Children[0].write(b, Not)
	case Contains, Prefix, Suffix:
		b.WriteString(n.Path.String() + "." + opText[n.Op] + "(" + Literal(n.Values[0]) + ")")
	default:
		if parentOp == Not {
			b.WriteString("(" + n.comparisonText() + ")")
			return
		}
		b.WriteString(n.comparisonText())
	}
}

func (n *Node) writeChildren(b *strings.Builder, parentOp Op) {
	parens := parentOp == Not || parentOp == And
	sep := " && "
	if n.Op == Or {
		sep = " || "
	}
	if parens {
		b.WriteByte('(')
	}
	for i, child := range n.Children {
		if i > 0 {
			b.WriteString(sep)
		}
		child.write(b, n.Op)
	}
	if parens {
		b.WriteByte(')')
	}
}

func (n *Node) comparisonText() string {
	switch {
	case n.Other != nil:
		return n.Path.String() + " " + opText[n.Op] + " " + n.Other.String()
	case n.Path.Predicate != nil && n.Op == Ne:
		return "!" + n.Path.String()
	case n.Path.Predicate != nil:
		return n.Path.String()
	}
	switch n.Op {
	case Null:
		return n.Path.String() + " == null"
	case Present:
		return n.Path.String() + " != null"
	case Elem:
		return quote(n.Values[0].Set()[0]) + " in " + n.Path.String()
	case In:
		list := make([]string, len(n.Values))
		for i, v := range n.Values {
			list[i] = Literal(v)
		}
		return n.Path.String() + " in [" + strings.Join(list, ", ") + "]"
	}
	return n.Path.String() + " " + opText[n.Op] + " " + Literal(n.Values[0])
}

// Literal formats v as a literal of the filter language.
func Literal(v crm.Value) string {
	switch v.Kind() {
	case crm.Integer, crm.Bool:
		return v.String()
	case crm.Decimal:
		if v.Currency() == "" {
			return v.Number()
		}
	case crm.Date:
		return "date(" + quote(v.String()) + ")"
	case crm.Instant:
		return "timestamp(" + quote(v.String()) + ")"
	}
	return quote(v.String())
}
