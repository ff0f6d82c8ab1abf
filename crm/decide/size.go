package decide

import "github.com/tradepost-crm/tradepost/crm"

// maxListed bounds the bytes of a rejected Mutation's ops as text in its note.
const maxListed = crm.MaxEncoded - 1<<18

// checkSizes rejects a Mutation that makes a record too large, or a note.
func (d *decider) checkSizes() error {
	for _, id := range d.order {
		if size := valueSize(d.work[id]); size > crm.MaxRecord {
			return reject(crm.CodeTooLarge, id.String(), "the record would hold %d bytes; at most %d fit", size, crm.MaxRecord)
		}
	}
	for _, id := range d.order {
		if size := encodedSize(d.work[id]); size > crm.MaxEncoded {
			return reject(crm.CodeTooLarge, id.String(), "the record would take %d bytes with the names of all who set its values; at most %d fit: remove elements from its sets", size, crm.MaxEncoded)
		}
	}
	for _, n := range d.notes {
		if size := encodedSize(n) + noteRoom; size > crm.MaxEncoded {
			return reject(crm.CodeTooLarge, d.m.Intent, "it met an edit that its author had not seen, and a note of both would take %d bytes; at most %d fit", size, crm.MaxEncoded)
		}
	}
	return nil
}

// noteRoom is what placeNotes adds to a note at most, in bytes.
const noteRoom = 64

// valueSize is about how much the values of r take, in bytes.
func valueSize(r *crm.Record) int {
	size := 0
	for _, c := range r.Cells {
		size += c.Value.Len() + 16
		for _, e := range c.Value.Set() {
			size += len(e) + 2
		}
	}
	return size
}

// encodedSize is what AppendRecord makes of r, in bytes, or more if that is far
// below MaxEncoded: most records need not be encoded to know that they fit.
func encodedSize(r *crm.Record) int {
	const stamp = 40 // numbers of one, and the cell's own
	most := stamp + len(r.Stamp.Actor) + valueSize(r)
	for i := range r.Cells {
		c := &r.Cells[i]
		most += stamp + len(c.Stamp.Actor)
		for j := range c.Elems {
			most += stamp + len(c.Elems[j].Actor)
		}
	}
	if most < crm.MaxEncoded/2 {
		return most
	}
	return len(crm.AppendRecord(nil, r))
}

// listed is what a rejected Mutation would have done, as text for its note; Null if
// that is too long for a record.
func (d *decider) listed(ops []crm.Op) crm.Value {
	v := opsText(d.Schema(), ops)
	if v.Len() > maxListed {
		return crm.Value{}
	}
	return v
}
