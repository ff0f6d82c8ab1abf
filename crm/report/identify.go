package report

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	// smallGroup is the most records that a row may summarize and still show the text of each.
	smallGroup = 5
	// maxCategories is the most distinct values that a text field may have and still be a category.
	maxCategories = 100
)

// A sample collects the first records of one side for each slot, to find the records that a row identifies.
type sample struct {
	side   *side
	dims   []sideDim                // those that can identify a record
	bySlot [][smallGroup + 1]uint32 // distinct rows of the side's table, followed by zeros
}

// newSamples returns a sample for each side that has a group that can identify a record.
func newSamples(sides []*side) (out []*sample) {
	for _, s := range sides {
		dims := slices.DeleteFunc(slices.Clone(s.dims), func(d sideDim) bool { return d.identifiesUpTo() == 0 })
		if len(dims) > 0 {
			out = append(out, &sample{side: s, dims: dims})
		}
	}
	return out
}

// identifiesUpTo returns the most records that may share a value of the dim for that value to identify them.
// It is 0 for categories, periods and regions, and for links, whose value is itself a record.
func (d *dim) identifiesUpTo() int {
	switch p := d.col.path; {
	case d.isPeriod, p.Kind() == crm.Choice, p.Kind() == crm.Choices, p.Kind() == crm.Bool, p.Kind() == crm.Link,
		p.Part == "currency", p.Part == "country", p.Part == "state", p.Part == "city":
		return 0
	case d.col.kind == dictEncoded:
		return smallGroup
	}
	return 1
}

// isPersonal reports whether a value of the dim can name a person or company however many records repeat it,
// as the delivery address of a customer's orders does.
func (d *dim) isPersonal() bool {
	if d.col.kind != dictEncoded {
		return false
	}
	p := d.col.path
	isContactDetail := p.Kind() == crm.Email || p.Kind() == crm.Phone
	return isContactDetail || slices.Contains(p.Entity.Title, p.Field.Name) || d.cardinality > maxCategories
}

// add adds the rows of a block, like [accumulator.add].
func (s *sample) add(block, slots []uint32) {
	var targets []uint32
	if s.side.link != nil {
		targets = s.side.link.visibleLinks()
	}
	for i, slot := range slots {
		rows := &s.bySlot[slot]
		if rows[smallGroup] != 0 {
			continue
		}
		row := block[i]
		if targets != nil {
			row = targets[row]
		}
		for j, known := range rows {
			if known == row || known == 0 {
				rows[j] = row
				break
			}
		}
	}
}

// appendIdentified appends the records that a result row identifies: all of a small group, and the first of
// a large group that shows a personal value.
func (s *sample) appendIdentified(out []crm.RecordRef, row slotRow) []crm.RecordRef {
	rows := make([]uint32, 0, smallGroup+1)
	for _, slot := range row.slots {
		for _, r := range s.bySlot[slot] {
			if r != 0 && len(rows) <= smallGroup && !slices.Contains(rows, r) {
				rows = append(rows, r)
			}
		}
	}
	n := 0
	for _, d := range s.dims {
		switch {
		case row.codes[d.index] == 0: // null
		case len(rows) <= d.identifiesUpTo():
			n = len(rows)
		case d.isPersonal():
			n = max(n, 1)
		}
	}
	for _, r := range rows[:n] {
		out = append(out, s.side.table.entity.Ref(s.side.table.ids[r]))
	}
	return out
}
