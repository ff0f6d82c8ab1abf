package report

import (
	"iter"
	"math"

	"github.com/tradepost-crm/tradepost/crm"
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

	counts             []int64 // records by slot
	mixedCurrencyCount int
	visited            int // rows of the primary table that the scan read
}

// A side is one side of a join: the primary table or the target table of one link, with the filters and
// groups that read only that table.
type side struct {
	link   *column // nil for the primary table
	table  *table
	filter filter
	dims   []sideDim

	// Used for a link target.
	slotOffsets []int32 // by row: 1 + its part of the slot number (the sum of codes × strides), or 0 if it fails the filter
	candidates  rowSet  // includes every row of the primary table that links to a row that passes; nil if there are many
}

// A sideDim is a dim with its index in the report.
type sideDim struct {
	*dim
	index int
}

// excluded marks a row that is left out of the report because of its currency. It stays negative when a
// currency code is added to it.
const excluded = math.MinInt32 / 4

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
	r.plan()
	r.scan()
	return r.result()
}

// plan assigns groups and the filter to sides and lays out the slots.
func (r *run) plan() {
	r.sides = []*side{{table: r.primary}}
	for i, g := range r.def.Groups {
		s := r.side(g.Path.Link)
		d := newDim(s.table.column(g.Path.Field, g.Path.Part), g.Bucket, r.def.Calendar)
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
	case r.def.splitsByCurrency() && r.def.Conversion != nil:
		r.conv = r.newConversion(r.def.Conversion)
	case r.def.splitsByCurrency():
		currencies = len(r.ts.currencies)
	}
	r.space = newSpace(r.dims, currencies, len(r.primary.ids))
	for i := range r.def.Measures {
		m := &r.def.Measures[i]
		a := &accumulator{measure: m}
		if m.Expr != nil {
			a.term = r.primary.bind(m.Expr)
			if m.isMoney() {
				r.moneyTerms = a.term.appendMoneyTerms(r.moneyTerms)
			}
			if m.isMoney() && r.conv != nil {
				a.term = r.conv.convertTerm(a.term)
			}
		}
		r.accumulators = append(r.accumulators, a)
	}
	r.samples = newSamples(r.sides)
	for _, s := range r.sides[1:] {
		s.computeSlotOffsets(r.space)
	}
}

// side returns the side for a link, adding it if necessary. A nil link means the primary table.
func (r *run) side(link *crm.Field) *side {
	if link == nil {
		return r.sides[0]
	}
	col := r.primary.column(link, "")
	for _, s := range r.sides[1:] {
		if s.link == col {
			return s
		}
	}
	s := &side{link: col, table: col.target}
	r.sides = append(r.sides, s)
	return s
}

// appendMoneyTerms appends the terms of the expression that read a money field, without duplicates.
func (n *term) appendMoneyTerms(out []*term) []*term {
	switch {
	case n.op != 0:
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

// computeSlotOffsets filters a link's target table, and sets slotOffsets and candidates.
func (s *side) computeSlotOffsets(sp *space) {
	s.slotOffsets = make([]int32, len(s.table.ids))
	s.candidates = newRowSet(len(s.link.links))
	budget := len(s.link.links) / 4 // beyond this, collecting candidates costs more than it saves
	codes, sums := make([]uint32, blockSize), make([]int32, blockSize)
	for rows := range allRows(0, len(s.slotOffsets)) {
		rows = s.filter.apply(rows)
		s.sumCodes(sp, rows, sums[:len(rows)], codes)
		for i, row := range rows {
			s.slotOffsets[row] = 1 + sums[i]
		}
		if s.slotOffsets[0] != 0 { // rows without a visible target pass, and sources does not list them
			s.candidates = nil
		}
		if s.candidates != nil {
			budget = s.addCandidates(rows, budget)
		}
	}
}

// addCandidates adds the rows that may link to the targets, and returns what is left of the budget of rows.
// It gives up the candidates if the budget runs out.
func (s *side) addCandidates(targets []uint32, budget int) int {
	for _, target := range targets {
		if int(target) >= len(s.link.sources) {
			break
		}
		rows := s.link.sources[target]
		if budget -= int(rows.end - rows.start); budget < 0 {
			s.candidates = nil
			break
		}
		s.candidates.add(rows)
	}
	return budget
}

// sumCodes sets the slots to the sum of codes × strides of the side's dims, or to 0 in a sparse space.
func (s *side) sumCodes(sp *space, rows []uint32, slots []int32, codes []uint32) {
	clear(slots)
	if !sp.dense {
		return
	}
	for _, d := range s.dims {
		c := codes[:len(slots)]
		d.fill(rows, c)
		stride := int32(sp.strides[d.index])
		for i, code := range c {
			slots[i] += int32(code) * stride
		}
	}
}

// join removes the rows of the primary table whose target fails the side's filter, in place.
func (s *side) join(rows []uint32) []uint32 {
	targets, offsets, k := s.link.visibleLinks(), s.slotOffsets, 0
	for _, row := range rows {
		rows[k] = row
		k += oneIf(offsets[targets[row]] != 0)
	}
	return rows[:k]
}

// A scratch holds the buffers for one block.
type scratch struct {
	slots         []int32
	codes         []uint32
	offsets       []uint32   // block offsets of the included rows
	includedSlots []uint32   // their slots
	byDim         [][]uint32 // for a sparse space: codes by dim, with the currency last
}

func (r *run) scan() {
	buf := &scratch{slots: make([]int32, blockSize), codes: make([]uint32, blockSize), offsets: make([]uint32, blockSize), includedSlots: make([]uint32, blockSize)}
	for range len(r.dims) + 1 {
		buf.byDim = append(buf.byDim, make([]uint32, blockSize))
	}
	for rows := range r.blocks() {
		r.visited += len(rows)
		if rows = r.selectRows(rows); len(rows) > 0 {
			r.computeSlots(buf, rows)
			r.accumulateBlock(buf, rows)
		}
	}
	for _, d := range r.dims {
		if d.spellings != nil {
			d.spellings.choose()
		}
	}
}

// blocks returns the rows of the primary table that may pass the filter.
func (r *run) blocks() iter.Seq[[]uint32] {
	for _, s := range r.sides[1:] {
		if s.candidates != nil {
			return s.candidates.blocks()
		}
	}
	return allRows(1, len(r.primary.ids))
}

// selectRows removes the rows that are not live or fail a filter, in place.
func (r *run) selectRows(rows []uint32) []uint32 {
	rows = r.sides[0].filter.apply(rows)
	for _, s := range r.sides[1:] {
		rows = s.join(rows)
	}
	if r.primary.liveCount == len(r.primary.ids)-1 {
		return rows
	}
	live, k := r.primary.live, 0
	for _, row := range rows {
		rows[k] = row
		k += oneIf(live[row])
	}
	return rows[:k]
}

// computeSlots computes the slot of each selected row, or excluded for a row that is left out because of
// its currency. In a sparse space all slots are 0 at this stage.
func (r *run) computeSlots(buf *scratch, rows []uint32) {
	slots := buf.slots[:len(rows)]
	r.sides[0].sumCodes(r.space, rows, slots, buf.codes)
	for _, s := range r.sides[1:] {
		targets, offsets := s.link.visibleLinks(), s.slotOffsets
		for i, row := range rows {
			slots[i] += offsets[targets[row]] - 1
		}
	}
	switch {
	case r.conv != nil:
		r.resolveRates(rows, slots)
	case len(r.moneyTerms) > 0:
		r.addCurrency(buf, rows, slots)
	}
}

// addCurrency adds each row's currency code to its slot, and excludes the rows that have several
// currencies. The currency is the last dim, so its stride is 1.
func (r *run) addCurrency(buf *scratch, rows []uint32, slots []int32) {
	if single := r.moneyTerms[0]; len(r.moneyTerms) == 1 && single.link == nil && r.space.dense {
		currency := single.col.currency
		for i, row := range rows {
			slots[i] += int32(currency[row])
		}
		return
	}
	codes := buf.byDim[len(r.dims)][:len(slots)]
	r.resolveCurrencies(rows, slots, codes)
	if r.space.dense {
		for i, code := range codes {
			slots[i] += int32(code)
		}
	}
}

// resolveCurrencies finds each row's currency from all the money fields read, and excludes rows that have
// more than one.
func (r *run) resolveCurrencies(rows []uint32, slots []int32, codes []uint32) {
	for i, row := range rows {
		code, _, mixed := r.rowCurrency(row)
		codes[i] = uint32(code)
		if mixed {
			r.mixedCurrencyCount++
			slots[i] = excluded
		}
	}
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

// accumulateBlock adds the rows of a block that are not excluded to their slots.
func (r *run) accumulateBlock(buf *scratch, rows []uint32) {
	k := 0
	for i, slot := range buf.slots[:len(rows)] {
		buf.offsets[k], buf.includedSlots[k] = uint32(i), uint32(slot)
		if slot >= 0 {
			k++
		}
	}
	if k == 0 {
		return
	}
	at, includedSlots := buf.offsets[:k], buf.includedSlots[:k]
	if !r.space.dense {
		r.fillCodes(buf, rows)
		r.space.assignSlots(buf.byDim, at, includedSlots)
	}
	r.grow(r.space.slotCount())
	for _, slot := range includedSlots {
		r.counts[slot]++
	}
	for _, a := range r.accumulators {
		a.add(rows, at, includedSlots)
	}
	for _, s := range r.samples {
		s.add(rows, at, includedSlots)
	}
	for _, s := range r.sides {
		for _, d := range s.dims {
			if d.spellings != nil {
				d.spellings.count(s.link, rows, at)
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
