package syncproto

import (
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Delta returns the part of the committed record r that a replica with the given cursor is missing: the
// header and the cells set after the cursor. It returns r itself and false if every cell is new, or if the
// record entered its territory after the cursor, because the replica may then not have it. Code that
// brings back a record that replicas may have dropped (a restore after the tombstone was trimmed) must
// update Record.Entered.
//
// If a cell links to the record's root, the delta's Root refers to that cell; see rootReference.
func Delta(r *crm.Record, cursor crm.Rev) (delta *crm.Record, partial bool) {
	if _, ambiguous := referencedField(r.Root); ambiguous || r.Entered > cursor {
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
	if r.Root != r.ID && !r.Root.IsZero() { // otherwise the root is not encoded
		if i := slices.IndexFunc(r.Cells, func(c crm.Cell) bool { return c.Value.Equal(crm.LinkValue(r.Root)) }); i >= 0 {
			p.Root = rootReference(r.Cells[i].Field)
		}
	}
	return &p, true
}

// rootReference returns the Root that stands for the link in field f of the merged record: 14 bytes 0xff, then
// the field ID. Unlike a random ID, it compresses to almost nothing.
func rootReference(f crm.FieldID) (id crm.RecordID) {
	for i := range id {
		id[i] = 0xff
	}
	binary.BigEndian.PutUint16(id[14:], uint16(f))
	return id
}

// referencedField is the inverse of rootReference. ok is false if root is an ordinary ID.
func referencedField(root crm.RecordID) (f crm.FieldID, ok bool) {
	f = crm.FieldID(binary.BigEndian.Uint16(root[14:]))
	return f, root == rootReference(f)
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
	if f, ok := referencedField(r.Root); ok {
		r.Root = r.Value(f).Link() // if base is corrupt, the digest shows it
	}
	return &r
}
