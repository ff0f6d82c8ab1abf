package report

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// AppendNeeds appends the columns that are read to evaluate the paths.
func AppendNeeds(needs []Need, paths ...*query.Path) []Need {
	for _, p := range paths {
		if l := p.Link; l != nil {
			if needs = AppendNeeds(needs, l.From); l.Key != nil {
				needs = append(needs, Need{Entity: l.To, Field: l.Key})
			}
		}
		switch x := p.Predicate; {
		case x == nil:
			needs = append(needs, Need{p.Entity, p.Field, p.Part})
		case x.InSegment != nil:
			needs = append(needs, Need{Entity: p.Entity})
		default:
			needs = append(needs, Need{Entity: p.Entity}, Need{Entity: x.Related.Entity, Field: x.Related.Field})
			needs = AppendNeeds(needs, x.Where.Paths()...)
		}
	}
	return needs
}

// resolve returns the column that has the values of p, and the link that leads to its rows from those of t. link is
// nil if the column belongs to t.
func (t *table) resolve(p *query.Path) (link, values *column) {
	if p.Link != nil {
		link = t.link(p.Link)
		t = link.target
	}
	return link, t.valuesOf(p)
}

// link returns a column that leads from the rows of t to those of l.To. Unless l is direct, the column is computed
// for the caller, in one pass over t.
func (t *table) link(l *query.Link) *column {
	first, last := t.resolve(l.From)
	if l.Key != nil {
		last = t.owner.tables[l.From.Entity.ID].joinByValue(last, l)
	}
	if first == nil {
		return last
	}
	via := first.visibleLinks()
	return computedLink(last.follow(via, make([]uint32, len(via))), last.target)
}

// computedLink returns a link column. rows must contain no hidden row of target.
func computedLink(rows []uint32, target *table) *column {
	return &column{kind: links, links: rows, visible: rows, target: target}
}

// joinByValue links each row of t to the row of a reference table whose key is its value in from.
func (t *table) joinByValue(from *column, l *query.Link) *column {
	target := t.owner.tables[l.To.ID]
	keys, byKey := target.column(l.Key, ""), make(map[string]uint32, target.liveCount)
	for row, code := range keys.codes {
		if code != 0 && target.live[row] {
			byKey[l.Key.EqualityKey(keys.dict[code])] = uint32(row)
		}
	}
	values := newDim(from, Exact, DefaultCalendar)
	values.spellings = nil // keys that differ in accents are different
	byCode := make([]uint32, values.cardinality)
	for code := 1; code < len(byCode); code++ {
		byCode[code] = byKey[l.Key.EqualityText(values.valueOf(uint32(code)).String())]
	}
	out := make([]uint32, len(t.ids))
	for rows := range allRows(0, len(out)) {
		values.fill(rows, out[rows[0]:][:len(rows)])
	}
	for row, code := range out {
		out[row] = byCode[code]
	}
	return computedLink(out, target)
}

// valuesOf returns the column for p, which must end at t. The column of a predicate is computed for the caller, and
// is true or null.
func (t *table) valuesOf(p *query.Path) *column {
	x := p.Predicate
	if x == nil {
		return t.column(p.Field, p.Part)
	}
	c := t.owner.newColumn(t, p.Field, "")
	if x.InSegment != nil {
		for row, id := range t.ids {
			c.setInt(uint32(row), 1, t.live[row] && x.InSegment(id))
		}
		return c
	}
	related := t.owner.tables[x.Related.Entity.ID]
	var where filter
	for _, n := range conjuncts(x.Where) {
		where.add(related, n, false)
	}
	parents := related.column(x.Related.Field, "").links
	for rows := range allRows(1, len(related.ids)) {
		for _, row := range related.liveRows(where.apply(rows)) {
			c.setInt(parents[row], 1, t.live[parents[row]])
		}
	}
	return c
}

// pairMask compiles a comparison of two fields. onLinkTarget is as in [table.mask].
func (t *table) pairMask(n *query.Node, onLinkTarget bool) mask {
	reader := func(p *query.Path) func(uint32) crm.Value {
		if onLinkTarget || p.Link == nil {
			return t.valuesOf(p).value
		}
		link, values := t.resolve(p)
		targets := link.visibleLinks()
		return func(row uint32) crm.Value { return values.value(targets[row]) }
	}
	left, right := reader(n.Path), reader(n.Other)
	return func(rows []uint32, out []bool) {
		for i, row := range rows {
			out[i] = n.TestPair(left(row), right(row))
		}
	}
}
