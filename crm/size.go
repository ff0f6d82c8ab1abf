package crm

// What one record may hold. A batch of the feed must be able to carry it: a record
// that no frame holds would keep every replica of its territory where it is.
const (
	MaxRecord  = 768 << 10          // bytes of its values
	MaxEncoded = 1<<20 - 64<<10     // bytes that AppendRecord makes of it, with who set what
	maxListed  = MaxEncoded - 1<<18 // bytes of a rejected Mutation's ops as text in its note
)

// checkSizes rejects a Mutation that makes a record too large, or a note.
func (d *decider) checkSizes() error {
	for _, id := range d.order {
		if size := d.work[id].valueSize(); size > MaxRecord {
			return reject(CodeTooLarge, id.String(), "the record would hold %d bytes; at most %d fit", size, MaxRecord)
		}
	}
	for _, id := range d.order {
		if size := d.work[id].encodedSize(); size > MaxEncoded {
			return reject(CodeTooLarge, id.String(), "the record would take %d bytes with the names of all who set its values; at most %d fit: remove elements from its sets", size, MaxEncoded)
		}
	}
	for _, n := range d.notes {
		if size := n.encodedSize() + noteRoom; size > MaxEncoded {
			return reject(CodeTooLarge, d.m.Intent, "it met an edit that its author had not seen, and a note of both would take %d bytes; at most %d fit", size, MaxEncoded)
		}
	}
	return nil
}

// noteRoom is what placeNotes adds to a note at most, in bytes.
const noteRoom = 64

// valueSize is about how much the values of r take, in bytes.
func (r *Record) valueSize() int {
	size := 0
	for _, c := range r.Cells {
		size += len(c.Value.str) + 16
		for _, e := range c.Value.set {
			size += len(e) + 2
		}
	}
	return size
}

// encodedSize is what AppendRecord makes of r, in bytes, or more if that is far
// below MaxEncoded: most records need not be encoded to know that they fit.
func (r *Record) encodedSize() int {
	const stamp = 40 // numbers of one, and the cell's own
	most := stamp + len(r.Stamp.Actor) + r.valueSize()
	for i := range r.Cells {
		c := &r.Cells[i]
		most += stamp + len(c.Stamp.Actor)
		for j := range c.Elems {
			most += stamp + len(c.Elems[j].Actor)
		}
	}
	if most < MaxEncoded/2 {
		return most
	}
	return len(AppendRecord(nil, r))
}

// listed is what a rejected Mutation would have done, as text for its note; Null if
// that is too long for a record.
func (d *decider) listed(ops []Op) Value {
	v := opsText(d.Schema(), ops)
	if len(v.str) > maxListed {
		return Value{}
	}
	return v
}
