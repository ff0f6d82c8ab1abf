package store

import (
	"bytes"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// A plan is a query plan for a list: a full scan, ranges of one index, or the records that the filter names.
type plan struct {
	ids           []crm.RecordID // if not nil, the only candidates, in ascending order; the other fields are then zero
	index         *crm.Index     // nil for a full scan in ID order
	ranges        []keyRange
	prefixLengths []int    // for each range, the length of the key prefix fixed by equality bounds
	ordered       bool     // yields records in the requested order
	selective     bool     // the ranges exclude some records
	boundFields   []string // the leading index fields that the ranges restrict
	fixedFields   []string // those of boundFields that equality bounds restrict
}

// subsumes reports whether p is at least as good as other whatever the data: it applies all of other's
// bounds, and is ordered if other is.
func (p plan) subsumes(other plan) bool {
	return (p.ordered || !other.ordered) && !slices.ContainsFunc(other.boundFields, func(name string) bool { return !slices.Contains(p.boundFields, name) })
}

// maxRanges limits the key ranges generated from the values of `in` conditions. A condition that would
// exceed it is not used to narrow the index scan.
const maxRanges = 256

// maxCountedRows is the maximum number of rows counted to compare plans. Reading 1,000 keys costs about as
// much as reading 20 records.
const maxCountedRows = 1000

// smallScanRows is the row count up to which reading all rows is always preferred to an ordered scan that
// stops at a full page.
const smallScanRows = 100

// choosePlan chooses a query plan. It prefers the most selective index if that selects few records, then
// an index in the requested order, whose scan can stop once the page is full, and otherwise falls back to
// the most selective index. Rows are counted only to choose between plans of which none subsumes another.
func (l *lister) choosePlan() plan {
	bounds := l.q.Where.Bounds()
	if ids := namedIDs(bounds); ids != nil {
		return plan{ids: ids}
	}
	plans := l.candidatePlans(bounds)
	if len(plans) == 1 {
		return plans[0]
	}
	best, rows := l.mostSelective(plans)
	if rows <= maxCountedRows && (best.ordered || l.cheaperThanOrderedScan(rows)) {
		return best
	}
	// An ordered plan that is not selective remains only if it is the only ordered one.
	if i := slices.IndexFunc(plans, func(p plan) bool { return p.ordered }); i >= 0 {
		return plans[i]
	}
	return best
}

// namedIDs returns the sorted values of an equality bound on the ID, or nil if there is no such bound.
func namedIDs(bounds []query.Bound) []crm.RecordID {
	for _, b := range bounds {
		if b.Field.ID != crm.FieldIDField || b.Op != query.Eq && b.Op != query.In {
			continue
		}
		ids := []crm.RecordID{}
		for _, v := range b.Values {
			if id, err := crm.ParseRecordID(crm.FoldText(v.Str())); err == nil { // any other text matches no record
				ids = append(ids, id)
			}
		}
		slices.SortFunc(ids, func(a, b crm.RecordID) int { return bytes.Compare(a[:], b[:]) })
		return slices.Compact(ids)
	}
	return nil
}

// candidatePlans returns the plans that no other subsumes. If there are several, at least one is selective.
func (l *lister) candidatePlans(bounds []query.Bound) []plan {
	plans := []plan{{ordered: len(l.order.keys) == 0}}
	for i := range l.q.Entity.Indexes {
		x := &l.q.Entity.Indexes[i]
		if !hasBound(bounds, x.Fields[0]) && !l.sortedBy(x.Fields) {
			continue
		}
		p := l.indexPlan(x, bounds)
		if !slices.ContainsFunc(plans, func(other plan) bool { return other.subsumes(p) }) {
			plans = append(slices.DeleteFunc(plans, p.subsumes), p)
		}
	}
	return plans
}

func hasBound(bounds []query.Bound, field string) bool {
	return slices.ContainsFunc(bounds, func(b query.Bound) bool { return b.Field.Name == field })
}

// cheaperThanOrderedScan reports whether reading that many rows costs less than an ordered scan that stops
// at a full page. With evenly distributed matches, that scan reads pageSize × total ÷ rows records.
func (l *lister) cheaperThanOrderedScan(rows int) bool {
	if rows <= smallScanRows {
		return true
	}
	all, err := l.r.base.Count(l.q.Entity.ID)
	return err != nil || rows*rows <= l.pageSize*all
}

// mostSelective returns the selective plan with the fewest rows in the base, and their number. It counts
// the rows of all plans in step, so the cost depends only on the smallest. If all have more than
// maxCountedRows, it returns the first plan and maxCountedRows+1.
func (l *lister) mostSelective(plans []plan) (best plan, rows int) {
	var counters []rowCounter
	for i, p := range plans {
		if p.selective {
			counters = append(counters, rowCounter{plan: &plans[i], ranges: p.ranges, bucket: l.r.base.rows.bucket(spaceIndex, l.q.Entity.ID, p.index.ID)})
		}
	}
	for ; rows <= maxCountedRows; rows++ {
		for i := range counters {
			if !counters[i].next() {
				return *counters[i].plan, rows
			}
		}
	}
	return *counters[0].plan, rows
}

// A rowCounter steps through the base's rows of a plan.
type rowCounter struct {
	plan   *plan
	bucket *kv.Table  // nil if the index has no rows
	ranges []keyRange // those not yet begun
	cursor *rowCursor
}

// next reports whether there is another row.
func (c *rowCounter) next() bool {
	if c.cursor != nil {
		c.cursor.next()
	}
	for c.cursor == nil || c.cursor.key == nil {
		if c.bucket == nil || len(c.ranges) == 0 {
			return false
		}
		c.cursor, c.ranges = newRowCursor(rowSource{bucket: c.bucket}, c.ranges[0], false), c.ranges[1:]
	}
	return true
}

// indexPlan returns the plan for index x: equality bounds on its leading fields, then a range on the next
// field.
func (l *lister) indexPlan(x *crm.Index, bounds []query.Bound) plan {
	p := plan{index: x}
	prefixes := [][]byte{nil}
	rest := x.Fields
	for len(rest) > 0 {
		extended := extendPrefixes(prefixes, bounds, rest[0])
		if extended == nil {
			break
		}
		prefixes, rest, p.selective = extended, rest[1:], true
	}
	fixed := x.Fields[:len(x.Fields)-len(rest)]
	p.boundFields, p.fixedFields = fixed, fixed
	p.ordered = l.sortedBy(rest) && !l.startsWithSet(rest)
	if p.ordered && hasCollated(l.order.entity, rest) {
		// Only the collated index is in order, but it cannot serve a bound on a collated field.
		if p.ordered = !hasBound(bounds, rest[0]) && !hasCollated(l.order.entity, fixed); p.ordered {
			p.index = &crm.Index{ID: x.ID + collatedIndex, Fields: x.Fields}
		}
	}
	for _, prefix := range prefixes {
		rng := prefixRange(prefix)
		if len(rest) > 0 {
			narrowedRange := narrowRange(rng, prefix, bounds, rest[0])
			if !bytes.Equal(narrowedRange.lo, rng.lo) || !bytes.Equal(narrowedRange.hi, rng.hi) {
				p.selective, p.boundFields = true, x.Fields[:len(fixed)+1]
			}
			rng = narrowedRange
		}
		p.ranges, p.prefixLengths = append(p.ranges, rng), append(p.prefixLengths, len(prefix))
	}
	if p.ordered && !p.selective && isSparse(l.order.entity, l.q.Entity.Field(x.Fields[0])) {
		p.ordered = false // the list includes nulls, and the index does not
	}
	return p
}

// startsWithSet reports whether the first field is a set, whose index has zero or more rows per record.
func (l *lister) startsWithSet(fields []string) bool {
	return len(fields) > 0 && l.q.Entity.Field(fields[0]).Kind == crm.Choices
}

// sortedBy reports whether rows ordered by the remaining index fields are in the requested order.
func (l *lister) sortedBy(fields []string) bool {
	return l.order.rates == nil && l.order.titles == nil && l.order.hasSingleDirection() &&
		slices.EqualFunc(fields, l.order.keys, func(name string, k query.Key) bool { return name == k.Field.Name && !sortsByPosition(k) })
}

// extendPrefixes appends each value of the field's equality bound to each prefix. It returns nil if the
// field has no such bound.
func extendPrefixes(prefixes [][]byte, bounds []query.Bound, field string) [][]byte {
	for _, b := range bounds {
		if b.Field.Name != field || b.Op != query.Eq && b.Op != query.In || len(prefixes)*len(b.Values) > maxRanges {
			continue
		}
		out := [][]byte{}
		for _, p := range prefixes {
			for _, v := range b.Values {
				key := crm.AppendKey(slices.Clone(p), v)
				if !slices.ContainsFunc(out, func(o []byte) bool { return bytes.Equal(o, key) }) {
					out = append(out, key)
				}
			}
		}
		return out
	}
	return nil
}

// narrowRange restricts rng to the range bounds on field. Bounds on truncated keys are slightly too wide,
// which is safe because the filter is still evaluated.
func narrowRange(rng keyRange, prefix []byte, bounds []query.Bound, field string) keyRange {
	for _, b := range bounds {
		if b.Field.Name != field || b.Field.Kind == crm.Choices {
			continue
		}
		key := crm.AppendKey(slices.Clone(prefix), b.Values[0])
		switch b.Op {
		case query.Prefix:
			start := crm.AppendTextPrefix(slices.Clone(prefix), b.Field.Kind, b.Values[0].Str())
			rng = rng.from(start).below(prefixEnd(start))
		case query.Ge, query.Gt:
			rng = rng.from(key)
		case query.Le, query.Lt:
			rng = rng.from(append(slices.Clone(prefix), 1)).below(prefixEnd(key))
		}
	}
	return rng
}

// from restricts the range to keys >= lo. Its counterpart, below, restricts it to keys < hi.
func (r keyRange) from(lo []byte) keyRange {
	if bytes.Compare(lo, r.lo) > 0 {
		r.lo = lo
	}
	return r
}

func (r keyRange) below(hi []byte) keyRange {
	if hi != nil && (r.hi == nil || bytes.Compare(hi, r.hi) < 0) {
		r.hi = hi
	}
	return r
}

// newMerge returns a merge that iterates over the plan's rows. An ordered plan resumes at the list's
// cursor.
func (p plan) newMerge(l *lister) *merge {
	if p.ids != nil {
		return l.r.mergeIDs(l.q.Entity.ID, p.ids)
	}
	desc := p.ordered && l.order.idDesc
	var from []byte
	if p.ordered && l.from != nil {
		from = slices.Clone(l.from)
		if desc {
			invert(from)
		}
	}
	if p.index == nil {
		return l.r.mergeRecords(l.q.Entity.ID, desc, from)
	}
	m := newMerge(l.r, l.q.Entity.ID)
	m.desc, m.after = desc, from
	m.nullsLast = p.ordered && !desc && len(l.order.keys) > 0
	for i, rng := range p.ranges {
		m.add(spaceIndex, l.q.Entity.ID, p.index.ID, rng, p.prefixLengths[i])
	}
	return m
}
