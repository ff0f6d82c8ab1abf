package report

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A List selects one page of records. Their order is that of their sort keys: the key of each term, followed by the ID.
type List struct {
	Entity *crm.Entity
	Where  *query.Expr // nil: every record
	Only   Visibility  // further limits the listed records, but not those that Where and Order read; may be nil
	Order  []SortTerm
	IDDesc bool   // the bits of the ID are inverted in the sort key
	After  []byte // the page has only records with a greater sort key; may be nil
	Offset int    // records to skip before the page
	Limit  int    // at least 1
}

// A SortTerm computes one part of a sort key from the fields of a record, or of a record that it links to.
type SortTerm struct {
	Name   string      // identifies Append among the terms that read the same entity, because its results are cached
	Link   *query.Link // nil for the record itself
	Fields []*crm.Field

	// Append appends a key of less than 64 KiB that is not a prefix of another. value returns one of Fields, or Null if
	// Link leads to no visible record.
	Append func(dst []byte, value func(crm.FieldID) crm.Value) []byte
}

// Needs returns the columns that the list reads, for [Tables.Extend]. It may return duplicates.
func (l *List) Needs() []Need {
	needs := AppendNeeds([]Need{{Entity: l.Entity}}, l.Where.Paths()...)
	for _, term := range l.Order {
		e := l.Entity
		if term.Link != nil {
			e = term.Link.To
		}
		for _, f := range term.Fields {
			needs = AppendNeeds(needs, &query.Path{Link: term.Link, Entity: e, Field: f})
		}
	}
	return needs
}

// List returns the records of the page in order, and the number of records that pass the filter. The Tables must have
// the list's needs. It takes time linear in the number of records, whatever the offset.
func (ts *Tables) List(l *List) (page []crm.RecordID, total int) {
	t := ts.tables[l.Entity.ID]
	var where filter
	for _, n := range conjuncts(l.Where) {
		where.add(t, n, false)
	}
	if allowed, limited := l.Only[l.Entity.ID]; limited {
		where.masks = append(where.masks, func(rows []uint32, out []bool) {
			for i, row := range rows {
				out[i] = int(row) < len(allowed) && allowed[row]
			}
		})
	}
	order := t.orderOf(l)
	wanted := min(l.Offset, t.liveCount) + l.Limit
	var kept []uint32
	var last uint32 // if not 0, rows that sort after this one cannot be on the page
	for block := range allRows(1, len(t.ids)) {
		rows := where.apply(t.liveRows(block))
		total += len(rows)
		for _, row := range rows {
			if (last == 0 || order.compare(row, last) < 0) && (l.After == nil || order.follows(row, l.After)) {
				kept = append(kept, row)
			}
		}
		if len(kept) >= 2*wanted {
			order.partition(kept, wanted-1)
			kept, last = kept[:wanted], kept[wanted-1]
		}
	}
	order.partition(kept, l.Offset)
	kept = kept[min(l.Offset, len(kept)):]
	order.partition(kept, l.Limit)
	kept = kept[:min(l.Limit, len(kept))]
	slices.SortFunc(kept, order.compare)
	for _, row := range kept {
		page = append(page, t.ids[row])
	}
	return page, total
}

// Count returns the number of records of an entity that Extend has added.
func (ts *Tables) Count(e crm.EntityID) int { return ts.tables[e].liveCount }

// Elements returns each element of a multi-value column with the number of records that contain it.
func (ts *Tables) Elements(e crm.EntityID, f *crm.Field) map[string]int {
	t := ts.tables[e]
	c := t.column(f, "")
	byCode, out := make([]int, len(c.dict)), map[string]int{}
	for row, code := range c.codes {
		byCode[code] += oneIf(t.live[row])
	}
	for code, n := range byCode {
		if n == 0 { // its records are hidden or have changed
			continue
		}
		for _, element := range c.dict[code].Set() {
			out[element] += n
		}
	}
	return out
}

// A rowOrder compares the rows of a table by their sort keys.
type rowOrder struct {
	terms  []boundTerm
	ids    []crm.RecordID
	idDesc bool
}

// A boundTerm has the key of a SortTerm for each row.
type boundTerm struct {
	*sortKeys
	targets []uint32 // by row: the row in sortKeys; nil if it is the same
}

func (b *boundTerm) key(row uint32) []byte {
	if b.targets != nil {
		row = b.targets[row]
	}
	return b.at(row)
}

func (t *table) orderOf(l *List) *rowOrder {
	o := &rowOrder{ids: t.ids, idDesc: l.IDDesc}
	for _, term := range l.Order {
		source, targets := t, []uint32(nil)
		if term.Link != nil {
			link := t.link(term.Link)
			source, targets = link.target, link.visibleLinks()
		}
		o.terms = append(o.terms, boundTerm{source.sortKeys.get(source, term), targets})
	}
	return o
}

func (o *rowOrder) compare(a, b uint32) int {
	for i := range o.terms {
		if c := bytes.Compare(o.terms[i].key(a), o.terms[i].key(b)); c != 0 {
			return c
		}
	}
	if o.idDesc {
		a, b = b, a
	}
	return bytes.Compare(o.ids[a][:], o.ids[b][:])
}

// follows reports whether the row's sort key is greater than sortKey.
func (o *rowOrder) follows(row uint32, sortKey []byte) bool {
	for i := range o.terms {
		key := o.terms[i].key(row)
		if c := bytes.Compare(key, sortKey[:min(len(key), len(sortKey))]); c != 0 {
			return c > 0
		}
		sortKey = sortKey[len(key):]
	}
	id := o.ids[row]
	if o.idDesc {
		for i := range id {
			id[i] = ^id[i]
		}
	}
	return bytes.Compare(id[:], sortKey) > 0
}

// partition reorders the rows so that rows[n] is in its sorted position, with the lesser rows before it. It does nothing if
// there is no such row. This is Hoare's quickselect, which falls back to sorting as in Musser, "Introspective Sorting and
// Selection Algorithms" (1997).
func (o *rowOrder) partition(rows []uint32, n int) {
	if n >= len(rows) {
		return
	}
	for rounds := 2 * bits.Len(uint(len(rows))); rounds > 0 && len(rows) > 1; rounds-- {
		middle, end, lesser := len(rows)/2, len(rows)-1, 0
		rows[middle], rows[end] = rows[end], rows[middle]
		for i, row := range rows[:end] {
			if o.compare(row, rows[end]) < 0 {
				rows[i], rows[lesser] = rows[lesser], row
				lesser++
			}
		}
		rows[lesser], rows[end] = rows[end], rows[lesser]
		switch {
		case n == lesser:
			return
		case n < lesser:
			rows = rows[:lesser]
		default:
			rows, n = rows[lesser+1:], n-lesser-1
		}
	}
	slices.SortFunc(rows, o.compare)
}
