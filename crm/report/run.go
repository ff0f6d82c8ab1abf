package report

import (
	"iter"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A run is one execution of a report. It scans the primary table, which is that of the report's entity, in
// blocks. For each record that is not excluded, it finds the slot for the record's group values and adds
// the measures to that slot.
//
// Filters and groups that depend only on a linked record are computed first, once per row of the linked
// table; see side. If few of those rows pass, the scan visits only the rows that may link to them.
type run struct {
	ts           *Tables
	def          *Report
	primary      *table
	dims         []*dim
	sides        []*side // side 0 is the primary table
	space        *space
	moneyTerms   []*term     // the money fields that the measures read
	conv         *conversion // nil: amounts stay in their currencies
	accumulators []*accumulator
	samples      []*sample
	err          error // from computing a group

	defaultCurrency uint16 // the code for records without an amount
	hasPlainAmounts bool   // an amount has no currency; reliable only if defaultCurrency is set

	counts             []int64 // records by slot
	mixedCurrencyCount int
	visited            int // rows of the primary table that the scan read

	bases map[*Window][]quantity // by slotRow.index
}

// A side is one side of a join: the primary table or the target table of one link, with the filters and
// groups that read only that table.
type side struct {
	name   string  // the text of the link
	link   *column // nil for the primary table
	table  *table
	filter filter
	dims   []sideDim

	// Used for a link target.
	slotOffsets []uint32 // by row: 1 + its part of the slot number (the sum of codes × strides), or 0 if it fails the filter
	passing     []uint32 // the rows that pass the filter, if selective
	selective   bool     // few rows pass the filter
}

// A sideDim is a dim with its index in the report.
type sideDim struct {
	*dim
	index int
}

// Run computes the report. Errors are of type [crm.Error], with code internal if Extend was not called
// with the report's needs, or too_large if a result does not fit in a Value.
func (ts *Tables) Run(def *Report) (*Result, error) {
	for _, n := range def.Needs() {
		t := ts.tables[n.Entity.ID]
		if t == nil || !t.needed || n.Field != nil && t.column(n.Field, n.Part) == nil {
			return nil, &crm.Error{Code: crm.CodeInternal, Op: "run report", Item: n.Entity.Name, Message: "a column is missing; call Extend first"}
		}
	}
	r := &run{ts: ts, def: def, primary: ts.tables[def.Entity.ID]}
	if r.plan(); r.err != nil {
		return nil, r.err
	}
	if def.Selection != nil {
		return r.frame(), nil
	}
	r.scan()
	if code := r.onlyCurrency(); code != 0 {
		unsplit := &run{ts: ts, def: def, primary: r.primary, defaultCurrency: code}
		unsplit.plan()
		if unsplit.scan(); !unsplit.hasPlainAmounts {
			r = unsplit
		}
	}
	return r.result()
}

// onlyCurrency returns the code of the records' currency if some have none and all others have the same, or else 0.
func (r *run) onlyCurrency() uint16 {
	if len(r.moneyTerms) == 0 || r.conv != nil {
		return 0
	}
	row, only, hasNone := slotRow{codes: make([]uint32, len(r.dims)+1)}, uint32(0), false
	for _, slot := range r.usedSlots() {
		switch r.space.decode(slot, row.codes); {
		case row.currency() == 0:
			hasNone = true
		case only != 0 && only != row.currency():
			return 0
		default:
			only = row.currency()
		}
	}
	if !hasNone {
		return 0
	}
	return uint16(only)
}

// plan assigns groups and the filter to sides and lays out the slots.
func (r *run) plan() {
	r.sides = []*side{{table: r.primary}}
	for i, g := range r.def.Groups {
		s := r.side(g.link())
		d := r.dimOf(g, s.table)
		r.dims = append(r.dims, d)
		s.dims = append(s.dims, sideDim{d, i})
	}
	for _, n := range conjuncts(r.def.Where) {
		link, single := commonLink(n)
		s := r.sides[0]
		if single {
			s = r.side(link)
		}
		s.filter.add(s.table, n, s.link != nil)
	}
	currencies := 1
	switch {
	case r.def.HasAmounts() && r.def.Conversion != nil:
		r.conv = r.newConversion(r.def.Conversion)
	case r.def.HasAmounts():
		currencies = len(r.ts.currencies)
	}
	r.space = newSpace(r.dims, currencies, len(r.primary.ids))
	for _, a := range r.def.aggregates {
		r.accumulators = append(r.accumulators, r.newAccumulator(a))
	}
	r.samples = newSamples(r.sides)
	for _, s := range r.sides[1:] {
		s.computeSlotOffsets(r.space)
	}
}

// side returns the side for a link, adding it if necessary. A nil link means the primary table.
func (r *run) side(link *query.Link) *side {
	if link == nil {
		return r.sides[0]
	}
	name := link.String()
	for _, s := range r.sides[1:] {
		if s.name == name {
			return s
		}
	}
	col := r.primary.link(link)
	s := &side{name: name, link: col, table: col.target}
	r.sides = append(r.sides, s)
	return s
}

// appendMoneyTerms appends the terms of the expression that read a money field, without duplicates.
func (n *term) appendMoneyTerms(out []*term) []*term {
	switch {
	case n.r != nil:
		return n.r.appendMoneyTerms(n.l.appendMoneyTerms(out))
	case n.col != nil && n.col.currency != nil:
		for _, existing := range out {
			if existing.col == n.col && existing.link == n.link {
				return out
			}
		}
		return append(out, n)
	}
	return out
}

// selectiveDivisor says what few rows are: at most 1/selectiveDivisor of a table. With more, finding the rows
// to scan costs more than it saves.
const selectiveDivisor = 4

// computeSlotOffsets filters a link's target table, and sets slotOffsets, passing and selective.
func (s *side) computeSlotOffsets(sp *space) {
	s.slotOffsets = extend((*slotOffsetBuffers.Get().(*[]uint32))[:0], len(s.table.ids))
	codes, buf := make([]uint32, blockSize), make([]uint32, blockSize)
	s.selective = true
	for rows := range allRows(0, len(s.slotOffsets)) {
		rows = s.filter.apply(rows)
		sums := buf[:len(rows)]
		clear(sums)
		s.addCodes(sp, rows, sums, codes)
		for i, row := range rows {
			s.slotOffsets[row] = 1 + sums[i]
		}
		if s.selective = s.selective && len(s.passing)+len(rows) <= len(s.slotOffsets)/selectiveDivisor; s.selective {
			s.passing = append(s.passing, rows...)
		}
	}
}

// slotOffsetBuffers holds *[]uint32. They are most of the memory that a selective report allocates.
var slotOffsetBuffers = sync.Pool{New: func() any { return new([]uint32) }}

func (s *side) releaseSlotOffsets() {
	slotOffsetBuffers.Put(new(s.slotOffsets))
	s.slotOffsets = nil
}

// candidates returns a set that includes every row of the primary table whose target passes the filter, or nil
// if that set is not small.
func (s *side) candidates() rowSet {
	if !s.selective || s.link.sources == nil || s.slotOffsets[0] != 0 { // sources does not list the rows without a visible target
		return nil
	}
	set, budget := newRowSet(len(s.link.links)), len(s.link.links)/selectiveDivisor
	for _, target := range s.passing {
		if int(target) >= len(s.link.sources) {
			break
		}
		rows := s.link.sources[target]
		if budget -= int(rows.end - rows.start); budget < 0 {
			return nil
		}
		set.add(rows)
	}
	return set
}

// addCodes adds codes × strides of the side's dims to the slots. It does nothing in a sparse space.
func (s *side) addCodes(sp *space, rows, slots, codes []uint32) {
	if !sp.dense {
		return
	}
	for _, d := range s.dims {
		c := codes[:len(slots)]
		d.fill(rows, c)
		stride := uint32(sp.strides[d.index])
		for i, code := range c {
			slots[i] += code * stride
		}
	}
}

// join adds the slot offset of each row's target to its slot, and removes the rows whose target fails the
// side's filter, in place.
func (s *side) join(rows, slots []uint32) (_, _ []uint32) {
	targets, offsets, k := s.link.visibleLinks(), s.slotOffsets, 0
	slots = slots[:len(rows)]
	for i, row := range rows {
		offset := offsets[targets[row]]
		rows[k], slots[k] = row, slots[i]+offset-1
		k += oneIf(offset != 0)
	}
	return rows[:k], slots[:k]
}

// A scratch holds the buffers for one block.
type scratch struct {
	slots []uint32
	codes []uint32
	byDim [][]uint32 // for a sparse space: codes by dim, with the currency last
}

func (r *run) scan() {
	buf := &scratch{slots: make([]uint32, blockSize), codes: make([]uint32, blockSize)}
	for range len(r.dims) + 1 {
		buf.byDim = append(buf.byDim, make([]uint32, blockSize))
	}
	for block := range r.blocks() {
		r.visited += len(block)
		if rows, slots := r.selectRows(buf, block); len(rows) > 0 {
			r.accumulateBlock(buf, rows, slots)
		}
	}
	for _, d := range r.dims {
		if d.spellings != nil {
			d.spellings.choose()
		}
	}
	for _, s := range r.sides[1:] {
		s.releaseSlotOffsets()
	}
}

// blocks returns the rows of the primary table that may pass the filter.
func (r *run) blocks() iter.Seq[[]uint32] {
	for _, s := range r.sides[1:] {
		if set := s.candidates(); set != nil {
			return set.blocks()
		}
	}
	return allRows(1, len(r.primary.ids))
}

// selectRows removes the rows that the report leaves out from the block, in place, and returns the rest with
// their slots. In a sparse space all slots are 0 at this stage.
func (r *run) selectRows(buf *scratch, block []uint32) (rows, slots []uint32) {
	rows = r.primary.liveRows(r.sides[0].filter.apply(block))
	slots = buf.slots[:len(rows)]
	clear(slots)
	for _, s := range r.sides[1:] {
		rows, slots = s.join(rows, slots)
	}
	r.sides[0].addCodes(r.space, rows, slots, buf.codes)
	switch {
	case r.conv != nil:
		return r.resolveRates(rows, slots)
	case len(r.moneyTerms) > 0:
		return r.addCurrency(buf, rows, slots)
	}
	return rows, slots
}

// liveRows removes the rows that are not live, in place.
func (t *table) liveRows(rows []uint32) []uint32 {
	if t.liveCount == len(t.ids)-1 {
		return rows
	}
	live, k := t.live, 0
	for _, row := range rows {
		rows[k] = row
		k += oneIf(live[row])
	}
	return rows[:k]
}

// addCurrency adds each row's currency code to its slot, and removes the rows that have several currencies,
// in place. The currency is the last dim, so its stride is 1.
func (r *run) addCurrency(buf *scratch, rows, slots []uint32) (_, _ []uint32) {
	if single := r.moneyTerms[0]; len(r.moneyTerms) == 1 && single.link == nil && r.space.dense && r.defaultCurrency == 0 {
		currency := single.col.currency
		for i, row := range rows {
			slots[i] += uint32(currency[row])
		}
		return rows, slots
	}
	codes, k := buf.byDim[len(r.dims)], 0
	for i, row := range rows {
		code, hasAmount, mixed := r.rowCurrency(row)
		if mixed {
			r.mixedCurrencyCount++
			continue
		}
		if code == 0 {
			code, r.hasPlainAmounts = r.defaultCurrency, r.hasPlainAmounts || hasAmount
		}
		rows[k], slots[k], codes[k] = row, slots[i], uint32(code)
		if r.space.dense {
			slots[k] += uint32(code)
		}
		k++
	}
	return rows[:k], slots[:k]
}

// rowCurrency returns the currency code of the row's amounts (0 if they have no currency), whether the row
// has any amount, and whether its currencies are mixed.
func (r *run) rowCurrency(row uint32) (code uint16, hasAmount, mixed bool) {
	for _, n := range r.moneyTerms {
		at := row
		if n.link != nil {
			at = n.link.visibleLinks()[row]
		}
		if n.col.isNull(at) {
			continue
		}
		c := n.col.currency[at]
		if hasAmount && c != code {
			return 0, true, true
		}
		code, hasAmount = c, true
	}
	return code, hasAmount, false
}

// accumulateBlock adds each row to its slot.
func (r *run) accumulateBlock(buf *scratch, rows, slots []uint32) {
	if !r.space.dense {
		r.fillCodes(buf, rows)
		r.space.assignSlots(buf.byDim, slots)
	}
	r.grow(r.space.slotCount())
	counts := r.counts
	for _, slot := range slots {
		counts[slot]++
	}
	for _, a := range r.accumulators {
		a.add(rows, slots)
	}
	for _, s := range r.samples {
		s.add(rows, slots)
	}
	for _, s := range r.sides {
		for _, d := range s.dims {
			if d.spellings != nil {
				d.spellings.count(s.link, rows)
			}
		}
	}
}

// fillCodes writes the codes of every dim for a sparse space.
func (r *run) fillCodes(buf *scratch, rows []uint32) {
	for _, s := range r.sides {
		sideRows := rows
		if s.link != nil {
			sideRows = s.link.follow(rows, buf.codes)
		}
		for _, d := range s.dims {
			d.fill(sideRows, buf.byDim[d.index][:len(rows)])
		}
	}
}

func (r *run) grow(slots int) {
	if slots <= len(r.counts) {
		return
	}
	r.counts = extend(r.counts, slots)
	for _, a := range r.accumulators {
		a.grow(slots)
	}
	for _, s := range r.samples {
		s.bySlot = extend(s.bySlot, slots)
	}
}
