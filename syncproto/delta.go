package syncproto

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Delta returns the part of the committed record r that a replica with the given cursor is missing: the
// header and the cells set after the cursor. It returns r itself and false if every cell is new, or if the
// record entered its territory after the cursor, because the replica may then not have it. Code that
// brings back a record that replicas may have dropped (a restore after the tombstone was trimmed) must
// update Record.Entered.
func Delta(r *crm.Record, cursor crm.Rev) (delta *crm.Record, partial bool) {
	if r.Entered > cursor {
		return r, false
	}
	p := *r
	p.Cells = nil
	for _, c := range r.Cells {
		if changedAfter(c, cursor) {
			p.Cells = append(p.Cells, c)
		}
	}
	if len(p.Cells) == len(r.Cells) {
		return r, false
	}
	return &p, true
}

func changedAfter(c crm.Cell, cursor crm.Rev) bool {
	return c.Stamp.Rev > cursor || slices.ContainsFunc(c.Elems, func(s crm.Stamp) bool { return s.Rev > cursor })
}

// MergePartial applies delta, a result of Delta, to base and returns the merged record. It modifies
// neither, but shares the cells' inner slices with both. It returns nil if base is nil: the replica is
// then out of sync with the sender and must request the full territory.
func MergePartial(base, delta *crm.Record) *crm.Record {
	if base == nil {
		return nil
	}
	r := *delta
	r.Cells = make([]crm.Cell, 0, max(len(base.Cells), len(delta.Cells)))
	old := base.Cells
	for _, c := range delta.Cells {
		for len(old) > 0 && old[0].Field < c.Field {
			r.Cells, old = append(r.Cells, old[0]), old[1:]
		}
		if len(old) > 0 && old[0].Field == c.Field {
			old = old[1:]
		}
		r.Cells = append(r.Cells, c)
	}
	r.Cells = append(r.Cells, old...)
	return &r
}
