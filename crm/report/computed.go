package report

import (
	"iter"
	"math/big"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// dimOf returns the dim of g over the rows of t, which is the table that g.link leads to. A computed group gets a
// column of its own for this run.
func (r *run) dimOf(g Group, t *table) *dim {
	if g.Field() != nil {
		return newDim(t.valuesOf(g.Path), g.Bucket, r.def.Calendar)
	}
	out := r.ts.newColumn(t, &crm.Field{Name: g.Name, Kind: g.column().Kind}, "")
	switch {
	case g.Expr != nil:
		r.computeFormula(g, out)
	case g.Cohort != nil:
		r.computeCohort(g, out)
	default:
		computeCycle(g.Cycle, t.valuesOf(g.Path), r.def.Calendar.Zone, out)
	}
	d := newDim(out, Exact, r.def.Calendar)
	d.isPeriod = g.Expr == nil
	return d
}

func computeCycle(c Cycle, in *column, zone *time.Location, out *column) {
	unit := int64(1)
	if in.path.Kind() == crm.Date {
		unit, zone = millisPerDay, time.UTC
	}
	for row, n := range in.ints {
		if !in.isNull(uint32(row)) {
			out.setInt(uint32(row), c.of(time.UnixMilli(n*unit).In(zone)), true)
		}
	}
}

// matching returns the live rows that pass where, in blocks that are not empty.
func (t *table) matching(where *query.Expr) iter.Seq[[]uint32] {
	var f filter
	for _, n := range conjuncts(where) {
		f.add(t, n, false)
	}
	return func(yield func([]uint32) bool) {
		for rows := range allRows(1, len(t.ids)) {
			if rows = t.liveRows(f.apply(rows)); len(rows) > 0 && !yield(rows) {
				return
			}
		}
	}
}

func (r *run) computeFormula(g Group, out *column) {
	x := r.primary.bind(g.Expr, r.def.Calendar)
	width := big.NewInt(max(g.Width, 1))
	step := new(big.Int).Mul(width, decimal.Pow10(x.scale))
	for rows := range r.primary.matching(r.def.Where) {
		v := x.evalBlock(rows)
		for i, row := range rows {
			value, fits := crm.Value{}, true
			switch {
			case v.isNull(i):
			case out.kind == decimals:
				value, fits = decimalValue(x.exact(row), x.scale, 0, "")
			case !v.isWide(i) && step.IsInt64():
				var n int64
				n, fits = mul(floorDiv(v.v[i], step.Int64()), width.Int64())
				value = crm.IntegerValue(n)
			default:
				n := x.exact(row)
				n.Mul(n.Div(n, step), width)
				value, fits = crm.IntegerValue(n.Int64()), n.IsInt64()
			}
			if !fits {
				r.err = errTooLarge(g.Name)
				return
			}
			out.set(row, value)
		}
	}
}

// A coder finds the codes of a group for rows of the primary table.
type coder struct {
	*dim
	link         *column // leads to the dim's table; nil for the primary table
	targets, out []uint32
}

func (r *run) newCoder(g Group) *coder {
	c, t := &coder{targets: make([]uint32, blockSize), out: make([]uint32, blockSize)}, r.primary
	if l := g.link(); l != nil {
		c.link = t.link(l)
		t = c.link.target
	}
	c.dim = r.dimOf(g, t)
	return c
}

// codesOf returns the codes of a block. The result is valid until the next call.
func (c *coder) codesOf(rows []uint32) []uint32 {
	if c.link != nil {
		rows = c.link.follow(rows, c.targets)
	}
	c.fill(rows, c.out[:len(rows)])
	return c.out[:len(rows)]
}

// computeCohort finds the first bucket of each key in one pass, and assigns it to the records in a second one. It
// ignores the report's period, so that a returning customer does not appear as a new one.
func (r *run) computeCohort(g Group, out *column) {
	keys, dates := r.newCoder(Group{Path: g.Cohort}), r.newCoder(Group{Path: g.Path, Bucket: g.Bucket})
	positions := make([]int64, dates.cardinality) // by date code
	for code := 1; code < len(positions); code++ {
		if positions[code] = dates.values[code].Int(); g.Since {
			positions[code] = g.Bucket.ordinal(positions[code])
		}
	}
	first, blocks := make([]uint32, keys.cardinality), r.primary.matching(r.def.anyPeriod) // date codes by key code
	for rows := range blocks {
		date := dates.codesOf(rows)
		for i, key := range keys.codesOf(rows) {
			if key != 0 && date[i] != 0 && (first[key] == 0 || positions[date[i]] < positions[first[key]]) {
				first[key] = date[i]
			}
		}
	}
	for rows := range blocks {
		date := dates.codesOf(rows)
		for i, key := range keys.codesOf(rows) {
			if g.Since {
				out.setInt(rows[i], positions[date[i]]-positions[first[key]], key != 0 && date[i] != 0)
			} else {
				out.setInt(rows[i], positions[first[key]], first[key] != 0)
			}
		}
	}
}
