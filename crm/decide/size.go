package decide

import "github.com/tradepost-crm/tradepost/crm"

// maxReviewOpsBytes is the maximum size in bytes of a rejected mutation's ops in its review item.
const maxReviewOpsBytes = crm.MaxEncodedRecord - 1<<18

// checkSizes rejects a mutation that makes a record or a review item too large.
func (rl *reviewList) checkSizes() error {
	for _, r := range rl.written {
		if size := valueSize(r); size > crm.MaxRecord {
			return reject(crm.CodeTooLarge, r.ID.String(), "the record would hold %d bytes; the limit is %d", size, crm.MaxRecord)
		}
	}
	for _, r := range rl.written {
		if size := encodedSize(r); size > crm.MaxEncodedRecord {
			return reject(crm.CodeTooLarge, r.ID.String(),
				"the record would take %d bytes including its authors' names; the limit is %d: remove elements from its sets",
				size, crm.MaxEncodedRecord)
		}
	}
	for _, n := range rl.reviews {
		if size := encodedSize(n) + reviewOverhead; size > crm.MaxEncodedRecord {
			return reject(crm.CodeTooLarge, rl.m.Intent,
				"it conflicts with another edit, and the review item would take %d bytes; the limit is %d",
				size, crm.MaxEncodedRecord)
		}
	}
	return nil
}

// reviewOverhead is the most that placeReviews adds to a review item, in bytes.
const reviewOverhead = 64

// valueSize estimates the size of r's values in bytes.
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

// encodedSize returns the size in bytes of r's encoding. If a cheap upper bound is far below
// MaxEncodedRecord, it returns that instead, so most records are never encoded.
func encodedSize(r *crm.Record) int {
	const stampBytes = 40 // upper bound for the encoded numeric fields of one stamp and one cell
	upperBound := stampBytes + len(r.Stamp.Actor) + valueSize(r)
	for i := range r.Cells {
		c := &r.Cells[i]
		upperBound += stampBytes + len(c.Stamp.Actor)
		for j := range c.Elems {
			upperBound += stampBytes + len(c.Elems[j].Actor)
		}
	}
	if upperBound < crm.MaxEncodedRecord/2 {
		return upperBound
	}
	return len(crm.AppendRecord(nil, r))
}

// reviewOpsValue returns the ops as JSON for a review item, or Null if they would not fit in a record.
func (rl *reviewList) reviewOpsValue(ops []crm.Op) crm.Value {
	v := opsValue(rl.Schema(), ops, rl.m.Definitions...)
	if v.Len() > maxReviewOpsBytes {
		return crm.Value{}
	}
	return v
}
