package report

import (
	"math"

	"github.com/tradepost-crm/tradepost/crm"
)

// A run is one execution of a report. It scans the primary table, which is that of the report's entity, in
// blocks. For each record that is not excluded, it finds the slot for the record's group values and adds
// the measures to that slot.
//
// Filters and groups that depend only on a linked record are computed first, once per row of the linked
// table; see side.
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
}

// A side is one side of a join: the primary table or the target table of one link, with the filters and
// groups that read only that table.
type side struct {
	link        *column // nil for the primary table
	table       *table
	masks       []mask
	dims        []sideDim
	slotOffsets []int32 // for a link target, by row: its part of the slot number (the sum of codes × strides), or excluded
}

// A sideDim is a dim with its index in the report.
type sideDim struct {
	*dim
	index int
}

// excluded marks a row that is left out of the report. It stays negative when a slot number is added to
// it, because slot numbers are below -excluded.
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
		s.masks = append(s.masks, s.table.mask(n, s.link != nil))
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

// computeSlotOffsets computes slotOffsets for every row of a link's target table.
func (s *side) computeSlotOffsets(sp *space) {
	s.slotOffsets = make([]int32, len(s.table.ids))
	codes := make([]uint32, blockSize)
	pass := make([]bool, blockSize)
	for from := 0; from < len(s.slotOffsets); from += blockSize {
		sums := s.slotOffsets[from:min(from+blockSize, len(s.slotOffsets))]
		if sp.dense {
			s.addCodes(sp, from, sums, codes)
		}
		s.excludeFiltered(from, sums, pass)
	}
}

// addCodes adds codes × strides of the side's dims to the slots.
func (s *side) addCodes(sp *space, from int, slots []int32, codes []uint32) {
	for _, d := range s.dims {
		c := codes[:len(slots)]
		d.fill(from, c)
		stride := int32(sp.strides[d.index])
		for i, code := range c {
			slots[i] += int32(code) * stride
		}
	}
}

// excludeFiltered sets the slot to excluded for each row that fails one of the side's filters.
func (s *side) excludeFiltered(from int, slots []int32, pass []bool) {
	for _, m := range s.masks {
		p := pass[:len(slots)]
		m(from, p)
		for i, ok := range p {
			if !ok {
				slots[i] = excluded
			}
		}
	}
}

// A scratch holds the buffers for one block.
type scratch struct {
	slots         []int32
	codes         []uint32
	pass          []bool
	offsets       []uint32   // block offsets of the included rows
	includedSlots []uint32   // their slots
	byDim         [][]uint32 // for a sparse space: codes by dim, with the currency last
}

func (r *run) scan() {
	buf := &scratch{slots: make([]int32, blockSize), codes: make([]uint32, blockSize), pass: make([]bool, blockSize), offsets: make([]uint32, blockSize), includedSlots: make([]uint32, blockSize)}
	for range len(r.dims) + 1 {
		buf.byDim = append(buf.byDim, make([]uint32, blockSize))
	}
	for from := 1; from < len(r.primary.ids); from += blockSize {
		size := min(blockSize, len(r.primary.ids)-from)
		r.computeSlots(buf, from, size)
		r.accumulateBlock(buf, from, size)
	}
	for _, d := range r.dims {
		if d.spellings != nil {
			d.spellings.choose()
		}
	}
}

// computeSlots computes the slot of each row in a block, or excluded for a row that is left out. In a
// sparse space all slots are 0 at this stage.
func (r *run) computeSlots(buf *scratch, from, size int) {
	slots := buf.slots[:size]
	clear(slots)
	base := r.sides[0]
	if r.space.dense {
		base.addCodes(r.space, from, slots, buf.codes)
	}
	base.excludeFiltered(from, slots, buf.pass)
	if r.primary.liveCount < len(r.primary.ids)-1 {
		for i, live := range r.primary.live[from : from+size] {
			if !live {
				slots[i] = excluded
			}
		}
	}
	for _, s := range r.sides[1:] {
		for i, target := range s.link.visibleLinks()[from : from+size] {
			slots[i] = max(slots[i]+s.slotOffsets[target], excluded)
		}
	}
	switch {
	case r.conv != nil:
		r.resolveRates(from, slots)
	case len(r.moneyTerms) > 0:
		r.addCurrency(buf, from, slots)
	}
}

// addCurrency adds each row's currency code to its slot, and excludes the rows that have several
// currencies. The currency is the last dim, so its stride is 1.
func (r *run) addCurrency(buf *scratch, from int, slots []int32) {
	if single := r.moneyTerms[0]; len(r.moneyTerms) == 1 && single.link == nil && r.space.dense {
		for i, code := range single.col.currency[from : from+len(slots)] {
			slots[i] += int32(code)
		}
		return
	}
	codes := buf.byDim[len(r.dims)][:len(slots)]
	r.resolveCurrencies(from, slots, codes)
	if r.space.dense {
		for i, code := range codes {
			slots[i] += int32(code)
		}
	}
}

// resolveCurrencies finds each row's currency from all the money fields read, and excludes rows that have
// more than one.
func (r *run) resolveCurrencies(from int, slots []int32, codes []uint32) {
	for i := range slots {
		if slots[i] < 0 {
			continue
		}
		code, _, mixed := r.rowCurrency(uint32(from + i))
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
func (r *run) accumulateBlock(buf *scratch, from, size int) {
	k := 0
	for i, slot := range buf.slots[:size] {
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
		r.fillCodes(buf, from, size)
		r.space.assignSlots(buf.byDim, at, includedSlots)
	}
	r.grow(r.space.slotCount())
	for _, slot := range includedSlots {
		r.counts[slot]++
	}
	for _, a := range r.accumulators {
		a.add(from, size, at, includedSlots)
	}
	for _, s := range r.samples {
		s.add(from, at, includedSlots)
	}
	for _, s := range r.sides {
		for _, d := range s.dims {
			if d.spellings != nil {
				d.spellings.count(s.link, from, at)
			}
		}
	}
}

// fillCodes writes the codes of every dim for a sparse space.
func (r *run) fillCodes(buf *scratch, from, size int) {
	for _, s := range r.sides {
		for _, d := range s.dims {
			out := buf.byDim[d.index][:size]
			if s.link == nil {
				d.fill(from, out)
				continue
			}
			for i, target := range s.link.visibleLinks()[from : from+size] {
				d.fill(int(target), out[i:i+1])
			}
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
