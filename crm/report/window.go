package report

import (
	"math"
	"math/big"
	"slices"
)

// windowValue returns the value of w in a scope, given its base there.
func (r *run) windowValue(w *Window, s scope, base quantity) quantity {
	if !w.Fn.isPercent() || base.n == nil {
		return base
	}
	own := r.compute(w.own, s, nil)
	if w.Fn == Change {
		own = own.apply('-', base)
		base.n = new(big.Rat).Abs(base.n) // a smaller loss is an increase
	}
	return quantity{n: own.apply('/', base).apply('*', quantity{n: hundred}).n}
}

// computeBases sets r.bases. rows are all rows, in group order.
func (r *run) computeBases(rows []slotRow) error {
	r.bases = map[*Window][]quantity{}
	for _, w := range r.def.windows {
		r.bases[w] = make([]quantity, len(rows))
		switch w.Fn {
		case Overall, Share:
			r.overall(w, rows)
		case Previous, Change:
			r.previous(w, rows)
		case Retention:
			r.lookBack(w, rows, r.def.sinceGroup(), func(int64) (int64, bool) { return 0, true })
		}
	}
	if !slices.ContainsFunc(r.def.windows, func(w *Window) bool { return w.Fn == Running }) {
		return nil
	}
	series, err := r.runningOrder(rows) // last, because the sort order can depend on the other windows
	for _, w := range r.def.windows {
		if w.Fn == Running {
			r.running(w, series)
		}
	}
	return err
}

// partition splits rows into lists that have the same codes wherever same is true, keeping their order. The index
// after the last group is the currency.
func partition(rows []slotRow, same func(dim int) bool) (out [][]slotRow) {
	indexes := map[[MaxGroups + 1]uint32]int{}
	for _, row := range rows {
		var key [MaxGroups + 1]uint32
		for i, code := range row.codes {
			key[i] = code * uint32(oneIf(same(i)))
		}
		i, ok := indexes[key]
		if !ok {
			i, out = len(out), append(out, nil)
			indexes[key] = i
		}
		out[i] = append(out[i], row)
	}
	return out
}

// series splits the rows that have a value on the axis into lists that differ only in that value. If rows are in
// group order, each list is ascending.
func series(rows []slotRow, axis int) [][]slotRow {
	dated := slices.DeleteFunc(slices.Clone(rows), func(s slotRow) bool { return s.codes[axis] == 0 })
	return partition(dated, func(dim int) bool { return dim != axis })
}

func (r *run) position(row slotRow, axis int) int64 {
	return r.dims[axis].valueOf(row.codes[axis]).Int()
}

func (r *run) overall(w *Window, rows []slotRow) {
	perCurrency := w.Arg.readsMoney()
	for _, part := range partition(rows, func(dim int) bool { return dim == len(r.dims) && perCurrency || slices.Contains(w.Within, dim) }) {
		base := r.compute(w.base, &union{rows: part}, nil)
		for _, row := range part {
			r.bases[w][row.index] = base
		}
	}
}

func (r *run) previous(w *Window, rows []slotRow) {
	axis := r.def.axis()
	if axis < 0 {
		for i := range rows {
			r.bases[w][i] = r.compute(w.base, &rows[i], nil)
		}
		return
	}
	// Nothing is known about the time before the first record, which a filter may have cut off.
	g, earliest := r.def.Groups[axis], int64(math.MaxInt64)
	for _, row := range rows {
		if row.codes[axis] != 0 {
			earliest = min(earliest, r.position(row, axis))
		}
	}
	r.lookBack(w, rows, axis, func(at int64) (int64, bool) {
		if g.Since {
			return at - int64(w.Lag), at >= int64(w.Lag)
		}
		at = r.def.Calendar.start(g.Bucket, at, -w.Lag)
		return at, at >= earliest || w.extended
	})
}

// lookBack takes each row's base from another position in its series, or from no records if the series has a gap
// there. If target returns false, the base is null.
func (r *run) lookBack(w *Window, rows []slotRow, axis int, target func(position int64) (int64, bool)) {
	gap := r.compute(w.base, &union{}, nil)
	for _, part := range series(rows, axis) {
		bases := make(map[int64]quantity, len(part))
		for i, row := range part {
			bases[r.position(row, axis)] = r.compute(w.base, &part[i], nil)
			if at, known := target(r.position(row, axis)); known {
				base, found := bases[at]
				if !found {
					base = gap
				}
				r.bases[w][row.index] = base
			}
		}
	}
}

// runningOrder returns the lists of rows along which running totals are computed.
func (r *run) runningOrder(rows []slotRow) ([][]slotRow, error) {
	if axis := r.def.axis(); axis >= 0 {
		return series(rows, axis), nil
	}
	values, err := r.values(rows)
	if err != nil {
		return nil, err
	}
	rows = slices.Clone(rows)
	sortRows(rows, values, r.def.Sort, r.def.rates)
	return r.byOuterGroups(rows), nil
}

// byOuterGroups splits rows into lists that differ only in the last group.
func (r *run) byOuterGroups(rows []slotRow) [][]slotRow {
	return partition(rows, func(dim int) bool { return dim != len(r.dims)-1 })
}

func (r *run) running(w *Window, series [][]slotRow) {
	for _, part := range series {
		var soFar union
		for i, row := range part {
			soFar.rows = part[:i+1]
			r.bases[w][row.index] = r.compute(w.base, &soFar, nil)
		}
	}
}

// totalBase returns the base of w for the totals, or null if it has a meaning only for a single row.
func (r *run) totalBase(w *Window, totaled, all *union) quantity {
	switch {
	case (w.Fn == Overall || w.Fn == Share) && len(w.Within) == 0:
		return r.compute(w.base, all, nil)
	case w.Lag > 0 && r.def.axis() < 0:
		return r.compute(w.base, totaled, nil)
	}
	return quantity{}
}
