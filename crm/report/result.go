package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Column describes a column of a result: the groups in their order, then the
// currency if there is one, then the measures.
type Column struct {
	Name   string
	Kind   crm.Kind // kind of its values, which may also be Null
	Bucket Bucket   // for a group: how its dates are bucketed
}

// A Result is the table a report yields.
type Result struct {
	Frame *Frame // replaces Columns, Rows and Totals if the report comes from Select

	Columns         []Column
	Rows            [][]crm.Value
	Totals          []crm.Value // by column, over all groups regardless of Limit; Null for group columns and mixed currencies
	Omitted         int         // rows beyond Limit
	Scanned         int         // live records scanned, before filtering; it can depend on hidden records, so never show it to the caller
	MixedCurrencies int         // matching records excluded because they have amounts in several currencies
	Unrated         []Unrated   // matching records excluded because no exchange rate was found, by currency

	// Identified lists the records that Rows identify by a group value, such as a name or an email address. It
	// may contain duplicates, and omits the records that a link value points to.
	Identified []crm.RecordRef
}

func (r *Report) columns() []Column {
	var out []Column
	for _, g := range r.Groups {
		k := g.Path.Kind()
		if g.Bucket != Exact {
			k = crm.Date
		}
		out = append(out, Column{g.Name, k, g.Bucket})
	}
	if r.HasAmounts() {
		out = append(out, Column{Name: "currency", Kind: crm.Text})
	}
	for _, m := range r.Measures {
		out = append(out, Column{Name: m.Name, Kind: m.kind()})
	}
	return out
}

func (m Measure) kind() crm.Kind {
	switch m.Fn {
	case Count:
		return crm.Integer
	case Avg:
		return crm.Decimal
	}
	return m.Expr.Kind
}

// result turns the accumulated slots into rows.
func (r *run) result() (*Result, error) {
	out := &Result{Columns: r.def.columns(), Scanned: r.primary.liveCount, MixedCurrencies: r.mixedCurrencyCount, Unrated: r.unrated()}
	slots := r.usedSlots()
	if len(slots) == 0 && len(r.def.Groups) == 0 {
		r.grow(1)
		slots = []uint32{0}
	}
	r.copyRecordCounts()
	all := r.sortSlots(slots)
	selected := all
	if limit := r.def.Limit; limit > 0 && limit < len(all) && len(r.def.Sort) == 0 {
		selected = all[:limit]
	}
	rows, err := r.rows(selected)
	if err != nil {
		return nil, err
	}
	order := rowOrder(rows, r.def.Sort)
	if limit := r.def.Limit; limit > 0 && limit < len(order) {
		order = order[:limit]
	}
	out.Rows = make([][]crm.Value, len(order))
	for i, from := range order {
		out.Rows[i] = rows[from]
		for _, s := range r.samples {
			out.Identified = s.appendIdentified(out.Identified, selected[from])
		}
	}
	out.Omitted = len(all) - len(out.Rows)
	out.Totals, err = r.totals(all)
	return out, err
}

// copyRecordCounts copies each slot's number of records to the measures that count records.
func (r *run) copyRecordCounts() {
	for _, a := range r.accumulators {
		if a.term != nil {
			continue
		}
		for slot, n := range r.counts {
			a.cells[slot].n = n
		}
	}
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

// A slotRow is a slot with the codes of its group values. sortKey packs the sort positions of those values
// into one number, most significant first.
type slotRow struct {
	slot    uint32
	codes   []uint32
	sortKey uint64
}

// sortSlots decodes the slots and returns them sorted by their group values.
func (r *run) sortSlots(slots []uint32) []slotRow {
	width := len(r.dims) + 1 // the currency is last
	rows := make([]slotRow, len(slots))
	backing := make([]uint32, len(slots)*width)
	for i, slot := range slots {
		codes := backing[i*width : (i+1)*width]
		r.space.decode(slot, codes)
		rows[i] = slotRow{slot: slot, codes: codes}
	}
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
	return rows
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

// rows returns the values of slots, group values first.
func (r *run) rows(slots []slotRow) ([][]crm.Value, error) {
	width := len(r.def.columns())
	out := make([][]crm.Value, len(slots))
	backing := make([]crm.Value, 0, len(slots)*width)
	for i, s := range slots {
		start := len(backing)
		var err error
		if backing, err = r.appendRow(backing, s); err != nil {
			return nil, err
		}
		out[i] = backing[start:len(backing):len(backing)]
	}
	return out, nil
}

func (r *run) appendRow(out []crm.Value, s slotRow) ([]crm.Value, error) {
	for i, d := range r.dims {
		out = append(out, d.valueOf(s.codes[i]))
	}
	currency := r.currencyOf(s.codes[len(r.dims)])
	if r.def.HasAmounts() {
		out = append(out, crm.TextValue(currency))
	}
	return r.appendMeasures(out, s.slot, currency)
}

// appendMeasures appends the value of each measure at slot.
func (r *run) appendMeasures(out []crm.Value, slot uint32, currency string) ([]crm.Value, error) {
	for _, a := range r.accumulators {
		unit := ""
		if a.measure.isMoney() {
			unit = currency
		}
		v, err := a.checkedValue(slot, unit)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}

func (a *accumulator) checkedValue(slot uint32, currency string) (crm.Value, error) {
	v, ok := a.value(slot, currency)
	if !ok {
		return v, &crm.Error{Code: crm.CodeTooLarge, Op: "run report", Item: a.measure.Name,
			Message: fmt.Sprintf("a result exceeds ±%d; add a filter or use finer groups", int64(1<<63-1))}
	}
	return v, nil
}

// totals computes each measure over all rows.
func (r *run) totals(rows []slotRow) ([]crm.Value, error) {
	out := make([]crm.Value, len(r.dims), len(r.dims)+1+len(r.accumulators))
	if r.def.HasAmounts() {
		out = append(out, crm.Value{})
	}
	for _, a := range r.accumulators {
		currency, singleCurrency := "", true
		if a.measure.isMoney() {
			currency, singleCurrency = r.commonCurrency(a, rows)
		}
		v, err := a.total().checkedValue(0, currency)
		switch {
		case !singleCurrency:
			v = crm.Value{}
		case err != nil:
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}

// commonCurrency returns the currency that all values of a share, or false if they have several.
func (r *run) commonCurrency(a *accumulator, rows []slotRow) (string, bool) {
	found, hasValue := uint32(0), false
	for _, row := range rows {
		if a.cells[row.slot].n == 0 {
			continue
		}
		code := row.codes[len(r.dims)]
		if hasValue && code != found {
			return "", false
		}
		found, hasValue = code, true
	}
	return r.currencyOf(found), true
}

// rowOrder returns the indexes of rows, sorted by keys. Ties stay in group order.
func rowOrder(rows [][]crm.Value, keys []SortKey) []int {
	order := make([]int, len(rows))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		for _, k := range keys {
			c := crm.Compare(withoutCurrency(rows[a][k.Column]), withoutCurrency(rows[b][k.Column]))
			if k.Desc {
				c = -c
			}
			if c != 0 {
				return c
			}
		}
		return cmp.Compare(a, b)
	})
	return order
}

// withoutCurrency strips the currency from an amount, so that it sorts numerically.
func withoutCurrency(v crm.Value) crm.Value {
	if v.Currency() == "" {
		return v
	}
	return crm.DecimalValue(v.Int(), v.Scale(), "")
}
