package report

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
)

var hundred = big.NewRat(100, 1)

// A quantity is the exact value of a formula: days for a date, and seconds for an instant.
type quantity struct {
	n        *big.Rat // nil for null; never modified
	currency uint32   // for an amount: 1 + the code of its currency; 0 if it has none, or fits any
}

// evaluate computes x, given the values of its aggregates and windows.
func evaluate(x *Expr, c Calendar, operand func(*Expr) quantity) quantity {
	switch {
	case x.Aggregate != nil || x.Window != nil:
		return operand(x)
	case x.Op == 0:
		return quantity{n: big.NewRat(x.Value.Int(), pow10[x.constantScale()])}
	}
	l := evaluate(x.L, c, operand)
	switch {
	case l.n == nil:
		return l
	case x.Op == opDate:
		return quantity{n: big.NewRat(c.dayOf(roundRat(l.n, millisScale).Int64()), 1)}
	case x.Op == opPercent:
		return l.apply('*', quantity{n: hundred})
	}
	out := l.apply(x.Op, evaluate(x.R, c, operand))
	if !x.Money {
		out.currency = 0
	}
	return out
}

// apply returns l op r. That is null for a division by zero, and for amounts in different currencies.
func (l quantity) apply(op byte, r quantity) quantity {
	if l.n == nil || r.n == nil || op == '/' && r.n.Sign() == 0 || l.currency != 0 && r.currency != 0 && l.currency != r.currency {
		return quantity{}
	}
	out := quantity{new(big.Rat), cmp.Or(l.currency, r.currency)}
	switch op {
	case '+':
		out.n.Add(l.n, r.n)
	case '-':
		out.n.Sub(l.n, r.n)
	case '*':
		out.n.Mul(l.n, r.n)
	default:
		out.n.Quo(l.n, r.n)
	}
	return out
}

// roundRat returns n·10^scale, rounded half to even.
func roundRat(n *big.Rat, scale int) *big.Int {
	return decimal.HalfEven(new(big.Int).Mul(n.Num(), decimal.Pow10(scale)), n.Denom())
}

// formulaValue rounds the result n of x, and returns false if it does not fit in a Value.
func formulaValue(x *Expr, n *big.Rat, currency string) (crm.Value, bool) {
	switch {
	case n == nil:
		return crm.Value{}, true
	case x.Kind == crm.Decimal:
		return decimalValue(roundRat(n, AvgScale), AvgScale, min(x.Digits, AvgScale), currency)
	}
	whole := roundRat(n, millisScale*oneIf(x.Kind == crm.Instant))
	return intValue(x.Kind, whole.Int64()), whole.IsInt64()
}

// A scope is a set of records over which measures are computed: a row, or a union of rows.
type scope interface {
	// state returns where the aggregate is accumulated, and its currency as in quantity. The accumulator is nil if
	// there are amounts in several currencies.
	state(r *run, g *Aggregate) (a *accumulator, slot, currency uint32)
}

func (s *slotRow) state(r *run, g *Aggregate) (*accumulator, uint32, uint32) {
	a, currency := r.accumulators[g.index], (1+s.currency())*uint32(oneIf(g.isMoney()))
	if len(s.slots) == 1 {
		return a, s.slots[0], currency
	}
	m := newMerger(a)
	m.merge(s)
	return &m.accumulator, 0, currency
}

func (s *slotRow) currency() uint32 { return s.codes[len(s.codes)-1] }

// A union is the scope of several rows. It merges an aggregate when that is needed, so a median or distinct count is
// computed from the records and not from the rows' results. Appending rows does not repeat earlier work.
type union struct {
	rows   []slotRow
	merged map[*Aggregate]*merger
}

func (u *union) state(r *run, g *Aggregate) (*accumulator, uint32, uint32) {
	m := u.merged[g]
	if m == nil {
		if u.merged == nil {
			u.merged = map[*Aggregate]*merger{}
		}
		m = newMerger(r.accumulators[g.index])
		if slices.ContainsFunc(r.def.Groups, Group.Overlaps) {
			m.slots = sparseSet{}
		}
		u.merged[g] = m
	}
	for ; m.rows < len(u.rows); m.rows++ {
		m.merge(&u.rows[m.rows])
	}
	if m.mixed {
		return nil, 0, 0
	}
	return &m.accumulator, 0, m.currency
}

// compute evaluates x over a scope. base returns the base of a window for that scope.
func (r *run) compute(x *Expr, s scope, base func(*Window) quantity) quantity {
	return evaluate(x, r.def.Calendar, func(y *Expr) quantity {
		if w := y.Window; w != nil {
			return r.windowValue(w, s, base(w))
		}
		a, slot, currency := s.state(r, y.Aggregate)
		if a == nil {
			return quantity{}
		}
		return quantity{a.rat(slot), currency}
	})
}

// measureValue computes a measure over a scope. currency is the code for an amount that is computed from no records.
func (r *run) measureValue(m *Measure, s scope, currency uint32, base func(*Window) quantity) (v crm.Value, err error) {
	unit := func(own uint32) string {
		if !m.Money {
			return ""
		}
		return r.currencyOf(cmp.Or(own, currency+1) - 1)
	}
	fits := true
	if m.Aggregate == nil {
		q := r.compute(m.Expr, s, base)
		v, fits = formulaValue(m.Expr, q.n, unit(q.currency))
	} else if a, slot, own := s.state(r, m.Aggregate); a != nil {
		v, fits = a.value(slot, unit(own))
	}
	if !fits {
		return v, errTooLarge(m.Name)
	}
	return v, nil
}

func errTooLarge(column string) error {
	return &crm.Error{Code: crm.CodeTooLarge, Op: "run report", Item: column,
		Message: fmt.Sprintf("a result exceeds ±%d; add a filter or use finer groups", int64(math.MaxInt64))}
}

// checkFormulaCost rejects a report whose formulas would take more than a few seconds for that many rows.
func (r *Report) checkFormulaCost(rows int) error {
	terms := 0
	for _, m := range r.Measures {
		if m.Aggregate == nil {
			m.contains(func(*Expr) bool { terms++; return false })
		}
	}
	if terms > 0 && rows > maxFormulaSteps/terms {
		return &crm.Error{Code: crm.CodeTooLarge, Op: "run report", Item: "measure",
			Message: fmt.Sprintf("these formulas can be computed for at most %d groups; add a filter, or use fewer groups or measures", maxFormulaSteps/terms)}
	}
	return nil
}
