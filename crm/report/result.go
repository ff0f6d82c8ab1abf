package report

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// A Column describes a column of a result: the groups in their order, then the
// currency if there is one, then the measures.
type Column struct {
	Name    string
	Kind    crm.Kind // kind of its values, which may also be Null
	Bucket  Bucket   // for a group: how its dates are bucketed
	Cycle   Cycle    // see Group
	Width   int64    // see Group
	Percent bool     // for a measure: 100 is the whole

	Overlapping bool // see Group.Overlaps

	money  bool
	source string // the group or measure as the user wrote it
}

// A Result is the table a report yields.
type Result struct {
	Frame *Frame // replaces Columns, Rows and Totals if the report comes from Select

	Columns         []Column
	Rows            [][]crm.Value
	Totals          []crm.Value  // by column, over the groups that pass Spec.Having, regardless of Top and Limit; Null for group columns and mixed currencies
	Pivot           *PivotTotals // nil unless Report.Pivot applies
	Omitted         int          // rows beyond Limit
	Scanned         int          // live records scanned, before filtering; it can depend on hidden records, so never show it to the caller
	MixedCurrencies int          // matching records excluded because they have amounts in several currencies
	Unsplit         bool         // all amounts have one currency, and its rows include records without an amount
	Currencies      []string     // of the matching records, in no order; nil if the report converts them
	Unrated         []Unrated    // matching records excluded because no exchange rate was found, by currency

	// Identified lists the records that Rows identify by a group value, such as a name or an email address. It
	// may contain duplicates, and omits the records that a link value points to.
	Identified []crm.RecordRef
}

func (r *Report) columns() []Column {
	var out []Column
	for _, g := range r.Groups {
		out = append(out, g.column())
	}
	if r.HasAmounts() {
		name := "currency"
		if r.GroupsByCurrency() && slices.ContainsFunc(out, func(c Column) bool { return c.Name == name }) {
			name = "amount_currency"
		}
		out = append(out, Column{Name: name, Kind: crm.Text})
	}
	for _, m := range r.Measures {
		out = append(out, Column{Name: m.Name, Kind: m.Kind, Percent: m.IsPercent(), money: m.Money, source: m.source})
	}
	return out
}

// result turns the accumulated slots into rows.
func (r *run) result() (*Result, error) {
	out := &Result{
		Columns:         r.def.columns(),
		Scanned:         r.primary.liveCount,
		MixedCurrencies: r.mixedCurrencyCount,
		Unsplit:         r.defaultCurrency != 0,
		Unrated:         r.unrated(),
	}
	slots := r.usedSlots()
	if len(slots) == 0 && len(r.def.Groups) == 0 {
		r.grow(1)
		slots = []uint32{0}
	}
	all := r.decodeSlots(slots)
	for i, g := range r.def.Groups {
		if g.Overlaps() {
			if all = r.splitSets(all, i, len(slots)); r.err != nil {
				return nil, r.err
			}
		}
	}
	if err := r.def.checkFormulaCost(len(all)); err != nil {
		return nil, err
	}
	for _, a := range r.accumulators {
		a.finish(r.counts)
	}
	r.sortByGroups(all)
	for _, row := range all {
		if c := r.ts.currencies[row.currency()]; c != "" && !slices.Contains(out.Currencies, c) {
			out.Currencies = append(out.Currencies, c)
		}
	}
	if err := r.computeBases(all); err != nil {
		return nil, err
	}
	rows, values, err := r.passingRows(all)
	if err != nil {
		return nil, err
	}
	if out.Totals, err = r.totals(rows, all); err != nil {
		return nil, err
	}
	var totaled []slotRow
	isPivot := r.def.Pivot && len(r.dims) == 2
	if isPivot {
		totaled = slices.Clone(rows) // rank overwrites rows
	}
	rows = r.rank(rows, values)
	shown := r.limit(rows)
	if isPivot {
		if out.Pivot, err = r.pivotTotals(totaled, shown); err != nil {
			return nil, err
		}
	}
	out.Rows, out.Omitted = make([][]crm.Value, len(shown)), len(rows)-len(shown)
	for i, row := range shown {
		out.Rows[i] = values[row.index]
		for _, s := range r.samples {
			out.Identified = s.appendIdentified(out.Identified, row)
		}
	}
	return out, nil
}

// passingRows returns the rows that are in the report's period and pass its having filter, and the values of those that
// can be shown.
func (r *run) passingRows(all []slotRow) (rows []slotRow, values [][]crm.Value, err error) {
	rows = all
	if count := r.def.inPeriod; count != nil {
		rows = slices.DeleteFunc(slices.Clone(rows), func(s slotRow) bool {
			a, slot, _ := s.state(r, count)
			return a.cells[slot].n == 0
		})
	}
	needed, filtered := rows, r.def.having.filter != nil
	if len(r.def.Sort) == 0 && !filtered {
		needed = r.limit(rows)
	}
	if values, err = r.values(needed); err == nil && filtered {
		rows = slices.DeleteFunc(slices.Clone(rows), func(s slotRow) bool { return !r.def.having.match(values[s.index]) })
	}
	return rows, values, err
}

// rank sorts rows and applies Report.Top, in place.
func (r *run) rank(rows []slotRow, values [][]crm.Value) []slotRow {
	if r.def.Top == 0 {
		sortRows(rows, values, r.def.Sort, r.def.rates)
		return rows
	}
	out := rows[:0]
	for _, part := range r.byOuterGroups(rows) {
		sortRows(part, values, r.def.Sort, r.def.rates)
		out = append(out, part[:min(len(part), r.def.Top)]...)
	}
	if len(r.dims) == 1 && len(r.def.Sort) > 0 && r.def.Sort[0].Column == 0 { // the parts are currencies, which must not split the order
		sortRows(out, values, r.def.Sort, r.def.rates)
	}
	return out
}

func (r *run) limit(rows []slotRow) []slotRow {
	return rows[:min(len(rows), cmp.Or(r.def.Limit, len(rows)))]
}

// usedSlots returns the slots that have at least one record.
func (r *run) usedSlots() []uint32 {
	var slots []uint32
	for slot, n := range r.counts {
		if n > 0 {
			slots = append(slots, uint32(slot))
		}
	}
	return slots
}

// A slotRow is a result row with the codes of its group values. sortKey packs the sort positions of those values
// into one number, most significant first.
type slotRow struct {
	slots   []uint32 // those with its records: one, unless a group is a set
	index   uint32   // position in group order
	codes   []uint32
	sortKey uint64
}

// decodeSlots returns a row for each slot.
func (r *run) decodeSlots(slots []uint32) []slotRow {
	width := len(r.dims) + 1 // the currency is last
	rows := make([]slotRow, len(slots))
	backing := make([]uint32, len(slots)*width)
	for i, slot := range slots {
		codes := backing[i*width : (i+1)*width]
		r.space.decode(slot, codes)
		rows[i] = slotRow{slots: slots[i : i+1], codes: codes}
	}
	return rows
}

// sortByGroups sorts rows by their group values, and sets their indexes.
func (r *run) sortByGroups(rows []slotRow) {
	ranks, keyOverflowed := r.ranks(rows), false
	for i := range rows {
		rows[i].sortKey, keyOverflowed = r.space.sortKey(rows[i].codes, ranks)
	}
	slices.SortFunc(rows, func(a, b slotRow) int {
		if !keyOverflowed {
			return cmp.Compare(a.sortKey, b.sortKey)
		}
		for i, rank := range ranks {
			if c := cmp.Compare(rank[a.codes[i]], rank[b.codes[i]]); c != 0 {
				return c
			}
		}
		return 0
	})
	for i := range rows {
		rows[i].index = uint32(i)
	}
}

func (r *run) ranks(rows []slotRow) [][]uint32 {
	var out [][]uint32
	used := make([]uint32, len(rows))
	for i, d := range r.dims {
		for j, row := range rows {
			used[j] = row.codes[i]
		}
		out = append(out, d.ranks(used))
	}
	return append(out, rankTexts(r.ts.currencies))
}

// rankTexts returns the ascending sort position of each string.
func rankTexts(texts []string) []uint32 {
	order := make([]uint32, len(texts))
	for i := range order {
		order[i] = uint32(i)
	}
	slices.SortFunc(order, func(a, b uint32) int { return cmp.Compare(texts[a], texts[b]) })
	rank := make([]uint32, len(texts))
	for i, code := range order {
		rank[code] = uint32(i)
	}
	return rank
}

// currencyOf returns the currency of the amounts in a slot that has the given currency code. If the report
// converts amounts, it is the target currency.
func (r *run) currencyOf(code uint32) string {
	if r.conv != nil {
		return r.conv.Currency
	}
	return r.ts.currencies[code]
}

// values returns the columns of rows, by slotRow.index. rows must be in group order.
func (r *run) values(rows []slotRow) ([][]crm.Value, error) {
	if len(rows) == 0 {
		return nil, nil
	}
	out, hasAmounts := make([][]crm.Value, rows[len(rows)-1].index+1), r.def.HasAmounts()
	backing := make([]crm.Value, 0, len(rows)*len(r.def.columns()))
	for i := range rows {
		row, start := &rows[i], len(backing)
		for j, d := range r.dims {
			backing = append(backing, d.valueOf(row.codes[j]))
		}
		if hasAmounts {
			backing = append(backing, crm.TextValue(r.currencyOf(row.currency())))
		}
		for j := range r.def.Measures {
			v, err := r.measureValue(&r.def.Measures[j], row, row.currency(), func(w *Window) quantity { return r.bases[w][row.index] })
			if err != nil {
				return nil, err
			}
			backing = append(backing, v)
		}
		out[row.index] = slices.Clip(backing[start:])
	}
	return out, nil
}

// totals computes each measure over the records of rows, which are a subset of all.
func (r *run) totals(rows, all []slotRow) ([]crm.Value, error) {
	out := make([]crm.Value, len(r.dims)+oneIf(r.def.HasAmounts()))
	totaled, whole := &union{rows: rows}, &union{rows: all}
	for i := range r.def.Measures {
		v, err := r.measureValue(&r.def.Measures[i], totaled, 0, func(w *Window) quantity { return r.totalBase(w, totaled, whole) })
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}

// sortRows sorts rows, which are in group order, by keys. Ties stay in that order. Amounts sort by value, followed by
// those without a rate.
func sortRows(rows []slotRow, values [][]crm.Value, keys []SortKey, rates *money.Converter) {
	if len(keys) == 0 {
		return
	}
	slices.SortFunc(rows, func(a, b slotRow) int {
		for _, k := range keys {
			x, y := values[a.index][k.Column], values[b.index][k.Column]
			if rates.Currency() != "" && x.Kind() == crm.Decimal && y.Kind() == crm.Decimal {
				var okX, okY bool
				x, okX = rates.Value(x)
				y, okY = rates.Value(y)
				if c := cmp.Or(oneIf(okY)-oneIf(okX), cmp.Compare(x.Currency(), y.Currency())); c != 0 {
					return c
				}
			}
			c := compareGroups(k.field, withoutCurrency(x), withoutCurrency(y))
			if k.Desc || x.IsNull() || y.IsNull() { // a null compares lowest, and sorts last
				c = -c
			}
			if c != 0 {
				return c
			}
		}
		return cmp.Compare(a.index, b.index)
	})
}

// compareGroups is [crm.Compare] for displayed values of f, which may be nil. As in a list, choices are in the order of
// the field's options, followed by other values.
func compareGroups(f *crm.Field, a, b crm.Value) int {
	if f == nil || a.IsNull() || b.IsNull() {
		return crm.Compare(a, b)
	}
	position := func(v crm.Value) uint { // the largest if there is no such option
		return uint(slices.IndexFunc(f.Options, func(o crm.Option) bool { return o.Value == v.Str() }))
	}
	return cmp.Or(cmp.Compare(position(a), position(b)), crm.Compare(a, b))
}

// withoutCurrency strips the currency from an amount, so that it sorts numerically.
func withoutCurrency(v crm.Value) crm.Value {
	if v.Currency() == "" {
		return v
	}
	return crm.DecimalValue(v.Int(), v.Scale(), "")
}
