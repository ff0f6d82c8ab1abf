package report

import (
	"bytes"
	"math"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A mask evaluates a condition for rows of a table, into out[i] for rows[i].
type mask func(rows []uint32, out []bool)

// A filter is a conjunction of conditions on one table. Each condition is evaluated only for the rows that
// passed the earlier ones.
type filter struct {
	ranges []valueRange // at most one per column; evaluated first, because they are the cheapest
	masks  []mask
	pass   []bool // buffer for the masks
}

// A valueRange is the condition that a column is not null and within lo and hi, inclusive.
type valueRange struct {
	col    *column
	lo, hi int64
}

// add adds the condition n on the rows of t. onLinkTarget is as in [table.mask].
func (f *filter) add(t *table, n *query.Node, onLinkTarget bool) {
	if p := n.Path; p != nil && (p.Link == nil || onLinkTarget) && p.Predicate == nil && n.Other == nil && n.Op != query.Ne && !n.Test(crm.Value{}) {
		if c := t.column(n.Path.Field, n.Path.Part); c.kind == integers || c.kind == decimals {
			if lo, hi, ok := c.interval(n); ok {
				f.addRange(valueRange{c, lo, hi})
				return
			}
		}
	}
	f.masks = append(f.masks, t.mask(n, onLinkTarget))
}

func (f *filter) addRange(r valueRange) {
	for i, old := range f.ranges {
		if old.col == r.col {
			f.ranges[i] = valueRange{r.col, max(old.lo, r.lo), min(old.hi, r.hi)}
			return
		}
	}
	f.ranges = append(f.ranges, r)
}

// apply removes the rows that fail the filter, in place.
func (f *filter) apply(rows []uint32) []uint32 {
	for _, r := range f.ranges {
		rows = r.apply(rows)
	}
	for _, m := range f.masks {
		f.pass = extend(f.pass, len(rows))
		pass := f.pass[:len(rows)]
		m(rows, pass)
		k := 0
		for i, row := range rows {
			rows[k] = row
			k += oneIf(pass[i])
		}
		rows = rows[:k]
	}
	return rows
}

func (r valueRange) apply(rows []uint32) []uint32 {
	if r.lo > r.hi {
		return nil
	}
	ints, width, k := r.col.ints, uint64(r.hi-r.lo), 0
	for _, row := range rows {
		rows[k] = row
		k += oneIf(uint64(ints[row]-r.lo) <= width)
	}
	if r.lo > 0 || r.hi < 0 { // null is stored as 0
		return rows[:k]
	}
	return slices.DeleteFunc(rows[:k], r.col.isNull)
}

// oneIf compiles to no branch, so the speed of a loop that counts with it does not depend on the data.
func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// conjuncts returns the parts of the filter that must all hold.
func conjuncts(x *query.Expr) []*query.Node {
	switch root := x.Root(); {
	case root == nil:
		return nil
	case root.Op == query.And:
		return root.Children
	default:
		return []*query.Node{root}
	}
}

// commonLink returns the link that all paths in n follow, or nil if none of them follows a link. It
// returns false if the paths differ in this respect.
func commonLink(n *query.Node) (*query.Link, bool) {
	if n.Path != nil {
		return n.Path.Link, n.Other == nil || n.Other.Link.String() == n.Path.Link.String()
	}
	first, ok := commonLink(n.Children[0])
	for _, childNode := range n.Children[1:] {
		link, sameLink := commonLink(childNode)
		ok = ok && sameLink && link.String() == first.String()
	}
	return first, ok
}

// mask compiles n for the rows of t. If onLinkTarget is set, t is the target of the paths' link and the
// paths are resolved in t directly. Otherwise they follow their link.
func (t *table) mask(n *query.Node, onLinkTarget bool) mask {
	link, sameLink := commonLink(n)
	switch {
	case sameLink && link != nil && !onLinkTarget:
		return t.linkedMask(n, t.link(link))
	case n.Other != nil:
		return t.pairMask(n, onLinkTarget)
	case n.Op == query.And || n.Op == query.Or:
		return t.joinedMask(n, onLinkTarget)
	case n.Op == query.Not:
		child := t.mask(n.Children[0], onLinkTarget)
		return func(rows []uint32, out []bool) {
			child(rows, out)
			for i, v := range out {
				out[i] = !v
			}
		}
	}
	return t.valuesOf(n.Path).mask(n)
}

// linkedMask evaluates n once per row of the link's target and looks up the results.
func (t *table) linkedMask(n *query.Node, link *column) mask {
	passes := make([]bool, len(link.target.ids))
	m := link.target.mask(n, true)
	for rows := range allRows(0, len(passes)) {
		m(rows, passes[rows[0]:][:len(rows)])
	}
	targets := link.visibleLinks()
	return func(rows []uint32, out []bool) {
		for i, row := range rows {
			out[i] = passes[targets[row]]
		}
	}
}

func (t *table) joinedMask(n *query.Node, onLinkTarget bool) mask {
	children := make([]mask, len(n.Children))
	for i, childNode := range n.Children {
		children[i] = t.mask(childNode, onLinkTarget)
	}
	and := n.Op == query.And
	var buf []bool
	return func(rows []uint32, out []bool) {
		children[0](rows, out)
		buf = extend(buf, len(out))
		for _, child := range children[1:] {
			childResult := buf[:len(out)]
			child(rows, childResult)
			for i, v := range childResult {
				if and {
					out[i] = out[i] && v
				} else {
					out[i] = out[i] || v
				}
			}
		}
	}
}

// mask compiles a single comparison on the column.
func (c *column) mask(n *query.Node) mask {
	switch c.kind {
	case dictEncoded:
		return c.dictMask(n)
	case links:
		return c.linksMask(n)
	}
	lo, hi, ok := c.interval(n)
	if !ok && n.Rates().Currency() != "" && n.Op != query.In && len(c.oversized) == 0 {
		return c.amountMask(n)
	}
	if !ok {
		return c.fallbackMask(n)
	}
	negate, onNull := n.Op == query.Ne, n.Test(crm.Value{})
	return func(rows []uint32, out []bool) {
		for i, row := range rows {
			if c.isNull(row) {
				out[i] = onNull
				continue
			}
			out[i] = (c.ints[row] >= lo && c.ints[row] <= hi) != negate
		}
	}
}

// dictMask evaluates n at most once per dictionary value.
func (c *column) dictMask(n *query.Node) mask {
	const fails, unknown = 0, 2
	results := bytes.Repeat([]byte{unknown}, len(c.dict))
	test := func(code uint32) bool { return n.Test(c.dict[code]) }
	if testFolded, part := n.FoldedTest(); testFolded != nil {
		c.folded.update(c)
		test = func(code uint32) bool { return testFolded(c.folded.at(code)) }
		if part != "" {
			clear(results)
			for code := range c.folded.candidates(part) {
				results[code] = unknown
			}
		}
	}
	results[0] = byte(oneIf(n.Test(crm.Value{})))
	return func(rows []uint32, out []bool) {
		for i, row := range rows {
			code := c.codes[row]
			if results[code] == unknown {
				results[code] = byte(oneIf(test(code)))
			}
			out[i] = results[code] != fails
		}
	}
}

// linksMask handles the only comparisons that links support: ==, !=, in and null checks.
func (c *column) linksMask(n *query.Node) mask {
	passes := make([]bool, len(c.target.ids))
	defaultResult := n.Op == query.Ne || n.Op == query.Present
	for row := range passes {
		passes[row] = defaultResult
	}
	passes[0] = n.Test(crm.Value{})
	for _, v := range n.Values {
		if row := c.target.rowOf(v.Link()); row != 0 {
			passes[row] = !defaultResult
		}
	}
	return func(rows []uint32, out []bool) {
		for i, row := range rows {
			out[i] = passes[c.links[row]]
		}
	}
}

// fallbackMask tests each value individually.
func (c *column) fallbackMask(n *query.Node) mask {
	return func(rows []uint32, out []bool) {
		for i, row := range rows {
			out[i] = n.Test(c.value(row))
		}
	}
}

// interval converts the comparison n to an inclusive range of the column's stored numbers. For Ne, the
// caller must negate the result. It returns false if n cannot be expressed as a range.
func (c *column) interval(n *query.Node) (lo, hi int64, ok bool) {
	lo, hi = math.MinInt64, math.MaxInt64
	if n.Op == query.Present {
		return lo, hi, true
	}
	if n.Op == query.Null || n.Op == query.In || len(c.oversized) > 0 {
		return 0, 0, false
	}
	v, ok := c.toStored(n.Values[0])
	if !ok || c.needsRates(n) {
		return 0, 0, false
	}
	switch n.Op {
	case query.Eq, query.Ne:
		return v, v, true
	case query.Le:
		return lo, v, true
	case query.Ge:
		return v, hi, true
	case query.Lt:
		return lo, v - 1, v > lo
	case query.Gt:
		return v + 1, hi, v < hi
	}
	return 0, 0, false
}

// toStored converts v to the column's stored representation. It returns false if that would be inexact.
func (c *column) toStored(v crm.Value) (int64, bool) {
	switch {
	case c.kind == integers:
		return v.Int(), true
	case v.Scale() > c.scale:
		return 0, false
	}
	return mul(v.Int(), pow10[c.scale-v.Scale()])
}
