package report

import (
	"math/big"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
)

// An accumulator computes one measure for every slot. A slot is one combination of group values.
type accumulator struct {
	measure *Measure
	term    *term // nil for a record count, which the run computes itself
	cells   []cell
	big     map[uint32]*big.Int // by slot: the part of the sum, or the minimum or maximum, that does not fit in 64 bits
}

// A cell is the running state of one slot. For Sum and Avg, the sum is num plus the slot's entry in
// accumulator.big. For Min and Max, num is the minimum or maximum of the values that fit in 64 bits.
type cell struct {
	num        int64
	n          int64 // number of values, including those wider than 64 bits
	int64Count int64 // for Min and Max: number of values that fit in 64 bits
}

func (a *accumulator) grow(slots int) { a.cells = extend(a.cells, slots) }

// add accumulates the rows of a block. slots[i] is the slot of rows[i].
func (a *accumulator) add(rows, slots []uint32) {
	if a.term == nil {
		return
	}
	v := a.term.evalBlock(rows)
	if v.present == nil && v.wide == nil && (a.measure.Fn == Sum || a.measure.Fn == Avg) {
		a.addSumsFast(v.v, slots)
		return
	}
	for i, slot := range slots {
		switch {
		case v.present != nil && !v.present[i]:
		case v.wide != nil && v.wide[i] && a.measure.Fn != Count:
			a.addBig(slot, a.term.exact(rows[i]))
		default:
			a.addOne(slot, v.v[i])
		}
	}
}

// addSumsFast is the fast path of addOne for sums whose values are all non-null and fit in 64 bits.
func (a *accumulator) addSumsFast(v []int64, slots []uint32) {
	cells, v := a.cells, v[:len(slots)]
	for i, slot := range slots {
		c := &cells[slot]
		sum, fits := add(c.num, v[i])
		if !fits {
			a.addOne(slot, v[i])
			continue
		}
		c.num = sum
		c.n++
	}
}

func (a *accumulator) addOne(slot uint32, v int64) {
	c := &a.cells[slot]
	c.n++
	switch a.measure.Fn {
	case Sum, Avg:
		sum, fits := add(c.num, v)
		if !fits {
			a.spill(slot, big.NewInt(c.num))
			sum = v
		}
		c.num = sum
	case Min:
		if c.int64Count == 0 || v < c.num {
			c.num = v
		}
		c.int64Count++
	case Max:
		if c.int64Count == 0 || v > c.num {
			c.num = v
		}
		c.int64Count++
	}
}

func (a *accumulator) addBig(slot uint32, v *big.Int) {
	a.cells[slot].n++
	a.spill(slot, v)
}

func (a *accumulator) spill(slot uint32, v *big.Int) {
	if a.big == nil {
		a.big = map[uint32]*big.Int{}
	}
	old := a.big[slot]
	switch {
	case old == nil:
		a.big[slot] = new(big.Int).Set(v)
	case a.measure.Fn == Sum || a.measure.Fn == Avg:
		old.Add(old, v)
	case a.measure.Fn == Min && v.Cmp(old) < 0, a.measure.Fn == Max && v.Cmp(old) > 0:
		old.Set(v)
	}
}

// total returns an accumulator that merges all of a's slots into one.
func (a *accumulator) total() *accumulator {
	t := &accumulator{measure: a.measure, term: a.term, cells: make([]cell, 1)}
	for slot, c := range a.cells {
		if c.n == 0 {
			continue
		}
		if c.int64Count > 0 || a.measure.Fn == Sum || a.measure.Fn == Avg {
			t.addOne(0, c.num)
			t.cells[0].n--
		}
		if v := a.big[uint32(slot)]; v != nil {
			t.spill(0, v)
		}
		t.cells[0].n += c.n
	}
	return t
}

// exact returns the sum, minimum or maximum of a slot, with arbitrary precision. The slot must have at
// least one value.
func (a *accumulator) exact(slot uint32) *big.Int {
	c, wide := a.cells[slot], a.big[slot]
	n := big.NewInt(c.num)
	switch {
	case wide == nil:
		return n
	case a.measure.Fn == Sum || a.measure.Fn == Avg:
		return n.Add(n, wide)
	case c.int64Count == 0, a.measure.Fn == Min && wide.Cmp(n) < 0, a.measure.Fn == Max && wide.Cmp(n) > 0:
		return wide
	}
	return n
}

// AvgScale is the number of decimals an average is rounded to.
const AvgScale = 6

// value returns the measure for a slot, and false if it does not fit in a Value.
func (a *accumulator) value(slot uint32, currency string) (crm.Value, bool) {
	c := a.cells[slot]
	switch {
	case a.measure.Fn == Count:
		return crm.IntegerValue(c.n), true
	case c.n == 0:
		return crm.Value{}, true
	case a.measure.Fn == Avg:
		return a.average(slot, currency)
	}
	x := a.measure.Expr
	if len(a.big) == 0 && x.Kind != crm.Decimal {
		return intValue(x.Kind, c.num), true
	}
	if len(a.big) == 0 && a.term.scale <= crm.MaxScale {
		return decimalWithDigits(c.num, uint8(a.term.scale), x.Digits, currency), true
	}
	n := a.exact(slot)
	if x.Kind != crm.Decimal {
		return intValue(x.Kind, n.Int64()), n.IsInt64()
	}
	return decimalValue(n, a.term.scale, x.Digits, currency)
}

// average returns the slot's sum divided by its count, rounded half to even. It returns false if the
// result does not fit in a Value.
func (a *accumulator) average(slot uint32, currency string) (crm.Value, bool) {
	num := a.exact(slot)
	num = new(big.Int).Mul(num, decimal.Pow10(AvgScale))
	den := new(big.Int).Mul(big.NewInt(a.cells[slot].n), decimal.Pow10(a.term.scale))
	return decimalValue(decimal.HalfEven(num, den), AvgScale, min(a.measure.Expr.Digits, AvgScale), currency)
}
